"""Stories of six machines in which nobody repairs anything. Only the timers run."""
import os
import time
from pathlib import Path
from random import Random

import oracle
from disks import logical_volumes
from faults import spoil_disks, unplug
from machines import Machine, cut_power, machines, set_up
from model import Snapshot, Volume, all_lvs, device_in, resized, snapshots, volumes
from system import Process, demand, say, write_file

SEEDS = range(500000, 600000)
SERVICES_RETURN = range(545000, 546000)
TWO_DIE = range(546000, 547000)
DEFAULT_DELAY = range(547000, 548000)
TURNED_OFF = range(548000, 549000)
SITE_DIES = range(549000, 550000)
TWO_POOLS = range(550000, 600000)
NAMES = "alpha", "beta", "gamma", "delta", "epsilon", "omega"
DELAY = 180             # seconds, after which a lost node is rebuilt
OVERDUE = DELAY + 200   # by then, each timer has seen that
PATIENCE = 900
EVENTS = "/run/dst-pool/moves.log"
KINDS = {
    "pair": "", "three": "--copies 3", "parity": "--parity 2+1", "plain": "--failover 0",
    "shared": "--shared", "pinned": "", "served": "", "sites": "",
}


class Cluster:
    """
    kinds:     for each volume, its key in KINDS, or "slow" for the one with a class
    services:  the machines that have the services of the volume "served"
    lost:      the machines that will not return, or whose disks have died
    dead_lvs:  the machine and the uuid of each copy in a second pool that has died
    half_moved: a change of the class was interrupted
    """

    def __init__(self, dice: Random) -> None:
        self.dice = dice
        self.kinds: dict[Volume, str] = {}
        self.services: list[Machine] = []
        self.lost: list[Machine] = []
        self.half_moved = False
        self.dead_lvs: set[tuple[Machine, str]] = set()
        self.timers: dict[Machine, Process] = {}
        self.told: dict[Machine, int] = {}

    def working(self, volume: Volume | None = None) -> list[Machine]:
        return [m for m in machines if m.plugged and not m.bad_disk and
                not (volume and (m, volume.uuid) in self.dead_lvs)]

    def anywhere(self, command: str) -> None:
        self.dice.choice(self.working()).must(command)

    def start_timer(self, machine: Machine) -> None:
        self.told[machine] = 0
        self.timers[machine] = machine.start(
            "sh", "-c", "while sleep $((60 - $(date +%s) % 60)); do dstctl machine sync --if-pending; done")

    def boot(self, machine: Machine) -> None:
        machine.boot()
        self.start_timer(machine)

    def pause(self, seconds: float) -> None:
        time.sleep(seconds)
        for machine, timer in self.timers.items():
            lines = timer.output.splitlines()
            say("".join(f"timer on {machine}: {line}\n" for line in lines[self.told[machine]:]))
            self.told[machine] = len(lines)

    def create(self, kind: str) -> None:
        volume = Volume(kind, {}, resized([], 8), failover=kind != "plain")
        options = KINDS.get(kind, "--class hdd")
        if kind == "sites":
            first, second = self.dice.sample(machines[:-1], 2)
            options, volume.failover = f"--on {first},{second} --async-on {machines[-1]}", False
        self.anywhere(f"volume create {kind} --size 8M {options}")
        volume.uuid = next(lv["uuid"] for lv in all_lvs() if lv["volume"] == kind)
        volume.roles = self.places(volume)
        volumes.append(volume)
        self.kinds[volume] = kind
        demand(volume.write(self.dice), f"{volume} is new, but takes no write")
        if kind == "pinned":
            self.anywhere(f"volume set {kind} --heal off")
        if kind == "served":
            self.services = volume.holders("data")
        for machine in self.services if kind == "served" else []:
            with machine.inside():
                os.mkdir("/etc/dst/services")
                write_file("/etc/dst/services/served", "srv.mount\n")
                os.sync()

    def set_up(self, seed: int) -> None:
        two_pools = seed in TWO_POOLS
        set_up(NAMES)
        for machine in machines if two_pools else []:
            machine.create_second_pool()
        machines[0].must(f"machine add {' '.join(NAMES[1:])}")
        if seed not in DEFAULT_DELAY:
            self.anywhere(f"cluster set --heal-after {DELAY}")
        kinds = ["pair", *self.dice.sample(list(KINDS)[1:], 3)]
        if two_pools:
            kinds[-1] = "slow"
        if seed in SERVICES_RETURN:
            kinds = ["pair", "served"]
        if seed in TWO_DIE:
            kinds = ["pair", "pinned", "sites"]
        if seed in SITE_DIES and "sites" not in kinds:
            kinds[-1] = "sites"
        # The second site is known as such from its first asynchronous copy on.
        for kind in sorted(kinds, key=lambda kind: kind != "sites"):
            self.create(kind)
        self.take_snapshot("monday")
        for machine in machines:
            self.start_timer(machine)

    def take_snapshot(self, name: str) -> None:
        volume = next(each for each in volumes if self.kinds[each] == "pair")
        self.anywhere(f"snapshot create {volume} {name}")
        snapshots.append(Snapshot(volume, next(lv for lv in all_lvs() if lv.get("snapshot") == name), volume.data))

    @staticmethod
    def nodes(volume: Volume) -> dict[Machine, dict] | None:
        """Returns the node of each machine, as the primary sees it."""
        if not volume.find_primary():
            return None
        listed = volume.primary.ask(f"node show {volume}").json or []
        return {next((m for m in machines if f"//{m.address}:" in node["where"]), volume.primary): node
                for node in listed}

    def places(self, volume: Volume) -> dict[Machine, str]:
        return {m: "witness" if node["witness"] else "async" if node["zone"] else "data"
                for m, node in (self.nodes(volume) or {}).items()}

    def must_stay(self, volume: Volume, machine: Machine) -> bool:
        return self.kinds[volume] == "pinned" or volume.roles.get(machine) == "async"

    def may_be_down(self, volume: Volume) -> bool:
        """Healing starts no volume, and a volume that does not heal may lose too much."""
        away = [m for m in volume.roles if m not in self.working(volume)]
        return bool(away) and (not volume.failover or len(away) > 1 or
                               (self.kinds[volume] == "served" and
                                not set(self.services) & set(volume.roles) - set(away)))

    def complaint(self, volume: Volume) -> str | None:
        nodes = self.nodes(volume)
        if not nodes or not volume.status["has_votes"] or not volume.status["least_copies"]:
            return None if self.may_be_down(volume) else f"{volume} does not serve"
        places = self.places(volume)
        if sorted(places.values()) != sorted(volume.roles.values()):
            return f"{volume} has the nodes {places}, and had {volume.roles}"
        for machine, node in nodes.items():
            if machine in self.working(volume) and node["state"] not in ("in-sync", "write-behind"):
                return f"the node of {volume} on {machine} is {node['state']}"
            if machine not in self.working(volume) and not self.must_stay(volume, machine):
                return f"{volume} still has its node on {machine}"
        for machine in self.working(volume):
            copy = volume.copy_on(machine)
            if (copy and copy["state"]) != ("ready" if machine in nodes else None):
                return f"{machine} has the copy {copy}, and {volume} the nodes {places}"
            stands_by = bool(volume.status_on(machine))
            if self.kinds[volume] == "served" and machine not in self.services:
                demand(not stands_by, f"{machine} lacks the services, but has attached {volume}")
                if places.get(machine) == "data" and "services-missing" not in str(machine.ask("status").json):
                    return f"the status on {machine} does not say that it lacks the services"
                if places.get(machine) == "data" and set(self.services) & set(self.working()) - set(places):
                    return f"the copy of {volume} stays on {machine}, which lacks the services"
            elif volume.failover and places.get(machine) == "data" and not stands_by:
                return f"{machine} does not stand by for {volume}"
            for snapshot in snapshots:
                if snapshot.volume == volume and places.get(machine) == "data" and machine not in snapshot.holders:
                    return f"{machine} lacks {snapshot}"
        return None

    def check(self, volume: Volume) -> None:
        places = self.places(volume)
        for machine in volume.roles:
            demand(not places or machine in places or not self.must_stay(volume, machine),
                   f"the node of {volume} has left {machine}")
        if "sites" in self.kinds.values():
            demand(places.get(machines[-1], "async") == "async", f"{volume} has a node at the second site")
        if not places or not volume.status["has_votes"] or not volume.status["least_copies"]:
            return
        volume.roles = places
        blocks = oracle.check_data(device_in(volume.status), volume.data, volume)
        volume.data = [{text} for text in blocks]
        for machine in set(volume.holders("data")) & set(self.working(volume)):
            if volume.copy_on(machine).get("pool_class") == "hdd" and not self.half_moved:
                demand(volume.copy_on(machine)["lv"] in logical_volumes(machine.hdd),
                       f"the copy of {volume} on {machine} is not in the pool of its class")
            if self.kinds[volume] != "parity":
                oracle.check_copy(volume, machine, blocks, volume.status["data_offset"])
        demand(volume.write(self.dice), f"{volume} takes no write")

    def await_rest(self) -> None:
        """Each volume is redundant again, and then no pool changes any more."""
        end = time.monotonic() + PATIENCE
        while complaints := [text for text in map(self.complaint, volumes) if text]:
            demand(time.monotonic() < end, "; ".join(complaints))
            self.pause(45)
        for volume in volumes:
            self.check(volume)
        self.nothing_moves(130, "all has healed")
        for snapshot in snapshots:
            demand(snapshot.holders, f"{snapshot} is gone")
            oracle.check_snapshot(snapshot, set(snapshot.holders) & set(self.working(snapshot.volume)))
        say("all is at rest")

    def nothing_moves(self, seconds: float, why: str) -> None:
        def copies() -> list[set[str]]:
            return [{lv["lv"] for lv in m.lvs().values() if "auto" not in lv} for m in machines]

        before = copies()
        self.pause(seconds)
        demand(copies() == before, f"{why}, but the pools have changed from {before} to {copies()}")

    def status_says_why(self, victim: Machine) -> None:
        for volume in volumes:
            if victim in volume.roles and volume.find_primary():
                demand("'healing':" in str(volume.primary.ask(f"status {volume}").json),
                       f"the status does not say why {volume} does not heal")

    def moves_have_events(self, before: dict[Volume, dict[Machine, str]]) -> None:
        """No machine that works may have rebooted since."""
        events = []
        for machine in filter(lambda m: m.plugged, machines):
            with machine.inside():
                events += Path(EVENTS).read_text().splitlines() if os.path.exists(EVENTS) else []
        for volume, roles in before.items():
            for machine in set(volume.roles) - set(roles):
                demand(any(volume.uuid in event and f"It is rebuilt on {machine}" in event for event in events),
                       f"no event tells why {volume} has a node on {machine}")

    def pick_victim(self) -> Machine:
        return self.dice.choice([m for volume in volumes for m in volume.roles if m in self.working()])

    def take_down(self, machine: Machine) -> None:
        self.dice.choice((machine.shut_down, lambda: cut_power([machine], 100)))()


def dies(cluster: Cluster) -> None:
    victim = cluster.pick_victim()
    cut_power([victim], 100)
    cluster.lost.append(victim)


def disk_dies(cluster: Cluster) -> None:
    victim = cluster.pick_victim()
    spoil_disks(victim, "fail 3")
    cluster.lost.append(victim)
    cluster.pause(45)


def returns_soon(cluster: Cluster) -> None:
    victim = cluster.pick_victim()
    cluster.take_down(victim)
    cluster.nothing_moves(DELAY - 50, f"{victim} may still return")
    cluster.boot(victim)


def returns_late(cluster: Cluster, victim: Machine | None = None) -> None:
    victim = victim or cluster.pick_victim()
    cluster.take_down(victim)
    cluster.pause(45)
    cluster.await_rest()
    cluster.boot(victim)


def services_return(cluster: Cluster) -> None:
    returns_late(cluster, cluster.dice.choice(cluster.services))


def maintenance(cluster: Cluster) -> None:
    victim = cluster.pick_victim()
    cluster.anywhere(f"machine set {victim} --maintenance on")
    victim.shut_down()
    cluster.nothing_moves(OVERDUE, f"{victim} is in maintenance")
    cluster.status_says_why(victim)
    cluster.boot(victim)
    cluster.pause(60)
    cluster.anywhere(f"machine set {victim} --maintenance off")


def healing_is_off(cluster: Cluster) -> None:
    victim = cluster.pick_victim()
    cluster.anywhere("cluster set --heal off")
    cluster.take_down(victim)
    cluster.nothing_moves(OVERDUE, "healing is off")
    cluster.status_says_why(victim)
    cluster.anywhere("cluster set --heal on")
    cluster.await_rest()
    cluster.boot(victim)


def default_delay(cluster: Cluster) -> None:
    dies(cluster)
    cluster.nothing_moves(560, "ten minutes have not passed")
    cluster.await_rest()
    cluster.anywhere(f"cluster set --heal-after {DELAY}")


def two_die(cluster: Cluster) -> None:
    """They are two of the five machines of the first site. The first one keeps only a node that must not heal.

    If nothing was healed away from it, DST knows that only while that volume runs. Without a quorum there, it is an outage.
    """
    pair, pinned = (next(each for each in volumes if cluster.kinds[each] == kind) for kind in ("pair", "pinned"))
    cluster.await_rest()
    cluster.lost.append(cluster.dice.choice(list(pinned.roles)))
    spared = [] if cluster.lost[-1] in pair.roles else list(pinned.roles)
    cut_power(cluster.lost[-1:], 100)
    cluster.pause(OVERDUE)
    cluster.await_rest()
    cluster.lost.append(cluster.dice.choice([m for m in pair.roles if m not in spared]))
    cut_power(cluster.lost[-1:], 100)
    cluster.pause(30)


def outage(cluster: Cluster) -> None:
    """Healing may begin when the first machines are back, so all return at once."""
    victims = cluster.dice.sample([m for m in machines[:-1] if m in cluster.working()], 3)
    for machine in victims:
        unplug(machine)
    cluster.nothing_moves(OVERDUE, "many machines are away")
    for machine in victims:
        machine.plug(True)


def returns_in_rebuild(cluster: Cluster) -> None:
    volume = next(each for each in volumes if cluster.kinds[each] == "pair")
    volume.find_primary()
    victim, before = next(m for m in volume.holders("data") if m != volume.primary), volume.roles
    for _ in range(6):
        volume.write(cluster.dice)
    volume.primary.must(f"volume set {volume} --resync-limit 64k")
    cut_power([victim], 100)
    cluster.pause(DELAY - 10)
    for _ in range(OVERDUE // 2):
        if len(nodes := cluster.nodes(volume) or {}) != len(before) or victim not in nodes:
            break
        time.sleep(2)
    volume.primary.must(f"volume set {volume} --resync pause")
    in_time = any(node["state"] == "syncing" for node in (cluster.nodes(volume) or {}).values())
    cluster.boot(victim)
    cluster.pause(150)
    cluster.anywhere(f"volume set {volume} --resync resume --resync-limit none")
    cluster.pause(70)
    demand(not in_time or cluster.places(volume) == before,
           f"{victim} was back in time, but {volume} has the nodes {cluster.places(volume)}")


def power_cut_in_rebuild(cluster: Cluster) -> None:
    """Another machine reboots while the first steps run."""
    dies(cluster)
    cluster.pause(DELAY - 10)
    victim = cluster.dice.choice(cluster.working())
    cluster.timers[victim].wait_for_changes(cluster.dice.randint(1, 4))
    time.sleep(cluster.dice.uniform(0, 0.3))
    cut_power([victim], 100)
    cluster.pause(cluster.dice.choice((5, 40)))
    cluster.boot(victim)


def second_site_dies(cluster: Cluster) -> None:
    cut_power([machines[-1]], 100)
    cluster.lost.append(machines[-1])
    cluster.nothing_moves(OVERDUE, "only the second site is away")


def second_pool_dies(cluster: Cluster) -> None:
    """The other pool of that machine must go on."""
    slow = next(each for each in volumes if cluster.kinds[each] == "slow")
    victim = cluster.dice.choice([m for m in slow.holders("data") if m in cluster.working(slow)])
    say(f"the second pool of {victim} dies")
    cluster.dead_lvs |= {(victim, lv["uuid"]) for lv in logical_volumes(victim.hdd).values()}
    victim.hdd[0].tell("fail 3")
    cluster.lost.append(victim)
    cluster.pause(45)


def power_cut_in_change_of_class(cluster: Cluster) -> None:
    slow = next(each for each in volumes if cluster.kinds[each] == "slow")
    victim = cluster.dice.choice([m for m in slow.holders("data") if m in cluster.working(slow)])
    command = victim.start("dstctl", "volume", "set", str(slow), "--class", "none")
    time.sleep(cluster.dice.uniform(0.5, 6))
    say(f"meanwhile: {command.output}")
    cluster.half_moved = True
    cut_power([victim], cluster.dice.choice((0, 100)))
    cluster.pause(cluster.dice.choice((5, 40)))
    cluster.boot(victim)


FIRST_FAULTS = {SERVICES_RETURN: services_return, TWO_DIE: two_die, DEFAULT_DELAY: default_delay,
                TURNED_OFF: healing_is_off, SITE_DIES: second_site_dies}
POOL_FAULTS = (second_pool_dies, power_cut_in_change_of_class) * 3
FAULTS = (dies, dies, disk_dies, disk_dies, returns_soon, returns_late, maintenance, outage,
          returns_in_rebuild, power_cut_in_rebuild, power_cut_in_rebuild)


def play(seed: int, rounds: int) -> None:
    dice = Random(seed)
    two_pools = seed in TWO_POOLS
    cluster, faults = Cluster(dice), dice.choices(FAULTS + POOL_FAULTS * two_pools, k=rounds)
    faults[0] = next((fault for seeds, fault in FIRST_FAULTS.items() if seed in seeds), faults[0])
    say(f"seed {seed}: nobody repairs {', '.join(each.__name__ for each in faults)}")
    cluster.set_up(seed)
    for number, fault in enumerate(faults):
        # After a third loss, healing would rightly wait.
        if len(cluster.lost) == 2:
            break
        dice.seed(f"{seed} {number}")
        say(f"---- round {number + 1}: {fault.__name__}")
        if number:
            cluster.take_snapshot(f"day{number}")
        before = {volume: volume.roles for volume in volumes}
        fault(cluster)
        cluster.pause(30)
        cluster.await_rest()
        if fault in (dies, disk_dies):
            cluster.moves_have_events(before)
