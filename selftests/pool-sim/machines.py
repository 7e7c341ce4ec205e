# SPDX-License-Identifier: GPL-2.0
"""The machines, on a bridge. Each boot gets new namespaces. /etc/dst is ext4 on its own disk."""
import contextlib
import fcntl
import os
import signal
import struct
import time

from disks import DM_REMOVE, DM_RESUME, Disk, logical_volumes, mapped_devices, tell_mapper
from system import Process, demand, ip, libc, mount, run, say, write_file

POOL_MIB = 1024
PATIENCE = 1200     # seconds for one command
REAL_SSH = os.path.isdir("/x/ssh")
EXT4_SHUTDOWN, WITHOUT_FLUSH = 0x8004587D, struct.pack("I", 2)
LOOP_REMOVE = 0x4C81
# The filter hides the disks of the other machines. The rest only saves CPU time.
LVM_CONF = """
devices { filter = [ %s "r|.*|" ] multipath_component_detection = 0 md_component_detection = 0 }
global { io_memory_size = 4096 use_aio = 0 }
activation { reserved_memory = 0 reserved_stack = 0 monitoring = 0 mlock_filter = [ "/" ] }
allocation { zero_metadata = 0 }
"""
machines = []


def open_namespaces():
    return [os.open(f"/proc/thread-self/ns/{kind}", os.O_RDONLY) for kind in ("uts", "net", "mnt")]


def enter(namespaces):
    os.unshare(os.CLONE_FS)
    for fd in namespaces:
        os.setns(fd)


OUTSIDE = open_namespaces()


class Machine:
    def __init__(self, number, name):
        self.number, self.name = number, name
        self.port, self.group = f"to-{name}", f"dst_{name}"
        self.address = f"10.0.{number}.1"
        self.system_disk, self.disks = Disk(4), [Disk(POOL_MIB)]
        self.hdd = []   # the disk of a second pool
        self.namespaces = self.sshd = self.service = None
        self.plugged = self.bad_disk = False
        run("mke2fs", "-q", "-t", "ext4", "-E", "lazy_journal_init", self.system_disk.path)

    def __repr__(self):
        return self.name

    def __hash__(self):
        return self.number

    @property
    def on(self):
        return self.namespaces is not None

    @contextlib.contextmanager
    def inside(self):
        enter(self.namespaces)
        try:
            yield
        finally:
            enter(OUTSIDE)

    def start(self, *words):
        with self.inside():
            return Process(*words)

    def ask(self, command):
        """Runs dstctl for the simulator. The story does not show that."""
        process = self.start("dstctl", "--json", *command.split())
        demand(process.wait(PATIENCE), f"'{command}' does not end on {self}")
        return process

    def type(self, command, meanwhile=None):
        """Runs dstctl for the operator. meanwhile() gets the process."""
        say(f"{self}# dstctl {command}")
        process = self.start("dstctl", *command.split())
        if meanwhile:
            meanwhile(process)
        ended = process.wait(PATIENCE)
        say("".join(f"    {line}\n" for line in process.said.splitlines()))
        demand(ended, f"'{command}' does not end on {self}")
        demand(process.status >= 0 or process.status == -signal.SIGKILL, f"'{command}' crashes")
        if process.status:
            say(f"    (status {process.status})")
        return process

    def must(self, command):
        demand(not self.type(command).status, f"nothing hinders '{command}', but it fails")

    def lvs(self):
        return logical_volumes(self.disks) | (logical_volumes(self.hdd) if self.hdd else {})

    def device_of(self, lv):
        return next((path for name, path in mapped_devices(self.group).items()
                     if name.endswith("-" + lv.replace("-", "--"))), None)

    def create_pool(self):
        self.must(f"pool create {' '.join(d.path for d in self.disks)} --listen {self.address}")

    def configure_lvm(self):
        with self.inside():
            write_file("/etc/lvm/lvm.conf",
                       LVM_CONF % "".join(f'"a|^{disk.path}$|", ' for disk in self.disks + self.hdd))

    def create_second_pool(self):
        self.hdd = [Disk(POOL_MIB)]
        self.configure_lvm()
        self.must(f"pool create {self.hdd[0].path} --class hdd")

    def attach_disk(self, mib):
        self.disks.append(Disk(mib))
        self.configure_lvm()
        return self.disks[-1]

    def start_sshd(self):
        words = ["/usr/sbin/sshd", "-D"] if REAL_SSH else ["/x/sim/plain-ssh"]
        self.sshd = self.start(*words)

    def plug(self, plugged):
        self.plugged = plugged
        ip(f"link set {self.port} up {'master switch' if plugged else 'nomaster'}")

    def start_system(self):
        os.unshare(os.CLONE_NEWUTS | os.CLONE_NEWNET | os.CLONE_NEWNS)
        self.namespaces = open_namespaces()
        with self.inside():
            write_file("/proc/sys/kernel/hostname", self.name)
            for folder in "/run", "/etc/lvm", "/dev/mapper":
                mount("tmp", folder, "tmpfs")
            for folder in "/run/lock", "/run/sshd":
                os.mkdir(folder, 0o755)
            mount(self.system_disk.path, "/etc/dst", "ext4")
            ip(f"link add eth0 address 2:0:0:0:0:{self.number} type veth peer {self.port} netns 1",
               "link set eth0 addrgenmode none", f"address add {self.address}/16 dev eth0",
               "link set eth0 up", "link set lo up")
        self.configure_lvm()
        self.plug(True)
        self.start_sshd()

    def boot(self):
        say(f"{self} boots")
        for disk in self.system_disk, *self.disks, *self.hdd:
            disk.tell("on")
        self.start_system()
        # As dst.service does.
        self.service = self.start("sh", "-c", "until dstctl config restore; do sleep 15; done")

    def signal_all(self, number):
        """Returns how many processes have got the signal."""
        ours, count = os.fstat(self.namespaces[0]).st_ino, 0
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError):
                if os.stat(f"/proc/{pid}/ns/uts").st_ino == ours:
                    os.kill(int(pid), number)
                    count += 1
        return count

    def stop_hardware(self, percent):
        self.plug(False)
        self.signal_all(signal.SIGKILL)
        for disk in self.disks + self.hdd:
            disk.tell(f"off {percent}")
        with self.inside():
            folder = os.open("/etc/dst", os.O_RDONLY)
            fcntl.ioctl(folder, EXT4_SHUTDOWN, WITHOUT_FLUSH)
            os.close(folder)
            libc.umount2(b"/etc/dst", 2)
        self.system_disk.tell("off 100")    # ext4 does not survive a torn superblock

    def forget_all(self):
        """All machines share one kernel, which must forget what this one has had in memory."""
        for _ in range(60):
            processes = self.signal_all(signal.SIGKILL)
            tell_mapper(DM_RESUME, mapped_devices(self.group))
            commands = [f"{kind} {verb} {each['name']} --force"
                        for kind, verb in (("volume", "stop"), ("export", "remove"))
                        for each in self.ask(f"{kind} list").json or []]
            failures = [command for command in commands if self.ask(command).status]
            tell_mapper(DM_REMOVE, reversed(mapped_devices(self.group)))
            if not (processes or failures or mapped_devices(self.group)):
                break
            time.sleep(1)
        else:
            raise RuntimeError(f"{self} keeps {processes, failures, mapped_devices(self.group)}")
        run("sh", "-c", f"rm -rf /dev/{self.group}*; exec ip link delete {self.port}")
        for fd in self.namespaces:
            os.close(fd)
        self.namespaces = self.service = None

    def shut_down(self):
        say(f"{self} shuts down")
        self.signal_all(signal.SIGTERM)
        self.start("/usr/lib/dst/leave").wait(PATIENCE)
        self.start("sync", "-f", "/etc/dst").wait(PATIENCE)
        self.stop_hardware(0)
        self.forget_all()


def cut_power(victims, percent):
    victims = [m for m in victims if m.on]
    say(f"the power fails on {victims}, with {percent} % of what the caches hold")
    for machine in victims:
        machine.signal_all(signal.SIGSTOP)
    for machine in victims:
        machine.stop_hardware(percent)
    for machine in victims:
        machine.forget_all()


def publish_names():
    write_file("/etc/hosts", "".join(f"{m.address} {m}\n" for m in machines))


def install_ssh():
    if not REAL_SSH:
        os.symlink("/x/sim/plain-ssh", "/usr/local/bin/ssh")
        return
    run("sh", "-ec", """
        cp -r /x/ssh/etc/ssh /x/ssh/etc/passwd /etc/
        cp -a /x/ssh/usr/. /usr/
        mkdir -p /root/.ssh; cd /root/.ssh
        ssh-keygen -q -t ed25519 -N '' -f id_ed25519
        sed 's|^|restrict,command="/usr/sbin/dstctl pool serve" |' id_ed25519.pub > authorized_keys
        sed 's/^/* /' id_ed25519.pub > known_hosts""")
    write_file("/etc/ssh/sshd_config", "HostKey /root/.ssh/id_ed25519\nPerSourcePenalties no\n"
               "KexAlgorithms curve25519-sha256\n")


def set_up(names=("alpha", "beta", "gamma", "delta")):
    os.environ["LC_ALL"] = "C"
    run("modprobe", "-a", "dstblk", "simdisk")
    write_file("/sys/kernel/debug/dst/machines", "1")
    write_file("/etc/nsswitch.conf", "hosts: files\n")
    # Disks hang on purpose. Each command has its own time limit.
    write_file("/proc/sys/kernel/hung_task_timeout_secs", "0")
    # Each run of LVM looks at all block devices.
    with open("/dev/loop-control", "rb", 0) as control:
        for number in range(8):
            fcntl.ioctl(control, LOOP_REMOVE, number)
    install_ssh()
    ip("link add switch up type bridge")
    machines.extend(Machine(*each) for each in enumerate(names, 1))
    publish_names()
    for machine in machines:
        machine.start_system()
        machine.create_pool()
