# SPDX-License-Identifier: GPL-2.0
"""The rounds of a story. Each begins a fault, lets the operator work, and ends the fault."""
import time

import oracle
from admin import await_health, read_statuses, run_timers
from commands import pick, working
from machines import cut_power, machines, publish_names
from model import all_lvs, device_in, snapshots, volumes
from system import demand, say, write_file

NOTICED = 45        # seconds, after which each volume has gone on without a silent machine


def lose_power(dice, victims):
    cut_power(victims, dice.choice((100, 100, 50)))


def unplug(machine):
    say(f"{machine} loses its link")
    machine.plug(False)


def bring_back(dice):
    for machine in dice.sample(machines, len(machines)):
        if not machine.on:
            machine.boot()
            time.sleep(dice.choice((0, 1, 20)))
        elif not machine.plugged:
            say(f"{machine} has its link again")
            machine.plug(True)


def pick_victim(dice, volume):
    """Mostly one that has data, and without which the volume goes on."""
    spare = [m for m in volume.holders("data", "async") if volume.failover or m != volume.primary]
    return dice.choice([*volume.roles, *spare * 3])


def work_without(operator, volume, absent):
    """A command that comes before DST has noticed the fault may fail."""
    dice, serves = operator.dice, False
    if dice.random() < 0.8:
        time.sleep(NOTICED)
        serves = volume.write(dice)
        demand(serves or not volume.failover, f"{volume} has failover, but stops without {absent}")
        if not absent.bad_disk or volume.roles[absent] == "data":
            oracle.check_absence_shows(volume, absent)
    for _ in range(dice.randint(1, 2)):
        command = operator.plan(volume)
        if not command or not operator.give(command, serves and command.tolerant):
            return
        if serves and volume in volumes:
            demand(volume.write(dice), f"{volume} takes no write after the command")
            oracle.check_data(device_in(volume.status), volume.data, volume)
    if dice.random() < 0.3:
        run_timers()


def calm(operator, volume):
    """No fault, but a write or the timers come within the command."""
    def meanwhile(process):
        process.wait_for_changes(operator.dice.randrange(3))
        run_timers()
        if command.online:
            demand(volume.write(operator.dice), f"{volume} takes no write during the command")

    command = operator.plan(volume)
    if command:
        operator.give(command, meanwhile=meanwhile)


def absence(operator, volume):
    """Sometimes all others lose power, too, before they have told the machine anything."""
    dice = operator.dice
    victim = pick_victim(dice, volume)
    dice.choice((victim.shut_down, lambda: unplug(victim), lambda: lose_power(dice, [victim])))()
    work_without(operator, volume, victim)
    if dice.random() < 0.2:
        lose_power(dice, working(machines))
    bring_back(dice)


def relay(operator, volume):
    """Another machine leaves just before or after the first one returns."""
    dice = operator.dice
    first = pick_victim(dice, volume)
    first.shut_down()
    work_without(operator, volume, first)
    first.boot()
    time.sleep(dice.choice((0, 0.3, 30)))
    lose_power(dice, [dice.choice([m for m in volume.roles if m != first] or [first])])
    time.sleep(NOTICED)
    command = not operator.unfinished and operator.plan(volume)
    if command:
        operator.give(command, must_succeed=False)
    bring_back(dice)


def blackout(operator, volume):
    """Right after a command has reported success."""
    command = operator.plan(volume)
    if command:
        operator.give(command)
    lose_power(operator.dice, [m for m in machines if m.lvs() or m in volume.roles])
    bring_back(operator.dice)


def interrupt(operator, volume, strike):
    def meanwhile(process):
        dice = operator.dice
        process.wait_for_changes(dice.randint(1, dice.choice((1, 2)) * len(command.needs) or 2))
        process.wait(dice.uniform(0, dice.choice((0.005, 0.02, 0.06))))
        strike(process, [m for m in machines if m == command.machine or m in command.needs])

    command = operator.plan(volume)
    if command:
        operator.give(command, must_succeed=False, meanwhile=meanwhile)
    bring_back(operator.dice)


def kill(operator, volume):
    interrupt(operator, volume, lambda process, _: process.kill())


def power_cut(operator, volume):
    dice = operator.dice
    interrupt(operator, volume,
              lambda _, busy: lose_power(dice, dice.choice((busy, [dice.choice(busy)]))))


def link_cut(operator, volume):
    interrupt(operator, volume, lambda _, busy: unplug(operator.dice.choice(busy)))


def partition(operator, volume):
    """Two machines lose each other, and still reach the rest."""
    def set_isolated(value):
        for machine in two:
            write_file(f"/sys/class/net/{machine.port}/brport/isolated", value)

    two = operator.dice.sample(list(volume.roles) if len(volume.roles) > 1 else machines, 2)
    say(f"{two} can't reach each other")
    set_isolated("1")
    time.sleep(NOTICED)
    volume.write(operator.dice)
    command = operator.plan(volume)
    if command:
        operator.give(command, must_succeed=False)
    say(f"{two} reach each other again")
    set_isolated("0")


def no_ssh(operator, volume):
    command = operator.plan(volume)
    if not command:
        return
    victim = pick(operator.dice, [m for m in command.needs if m != command.machine])
    if not victim:
        operator.give(command)
        return
    say(f"the sshd of {victim} ends")
    victim.sshd.kill()
    before = all_lvs()
    demand(command.machine.type(command.text).status,
           f"'{command.text}' succeeds, although {victim} runs and has no ssh")
    demand(all_lvs() == before, f"'{command.text}' was refused, but has changed a pool")
    victim.start_sshd()


def spoil_disks(machine, fault):
    say(f"the disks of {machine} get '{fault}' (1: reads, 2: writes, 3: both)")
    machine.bad_disk = not fault.endswith("0")
    for disk in machine.disks + machine.hdd:
        disk.tell(fault)


def hung_disk(operator, volume):
    """Not that of a last copy, for which a command may wait, as each write does."""
    victim = pick_victim(operator.dice, volume)
    if any(each.holders("data") == [victim] for each in volumes):
        absence(operator, volume)
        return
    spoil_disks(victim, operator.dice.choice(("hang 2", "hang 3")))
    work_without(operator, volume, victim)
    if operator.dice.random() < 0.5:
        lose_power(operator.dice, [victim])
    spoil_disks(victim, "hang 0")
    bring_back(operator.dice)


def is_dispensable(machine):
    return all(len(each.roles) > 2 and each.holders("data") != [machine]
               for each in volumes if machine in each.roles)


def dead_disk(operator, volume):
    """Within the redundancy. The machine gets new disks, as pools.md says."""
    victim = pick_victim(operator.dice, volume)
    if not is_dispensable(victim):
        absence(operator, volume)
        return
    lone = [each for each in snapshots if each.copies == 1 and each.holders == [victim]]
    spoil_disks(victim, "fail 3")
    work_without(operator, volume, victim)
    # Without failover, the operator must start these volumes elsewhere.
    stopped = [each for each in volumes if not each.failover and each.find_primary() == victim]
    victim.shut_down()
    spoil_disks(victim, "fail 0")
    say(f"{victim} gets blank disks")
    for disk in victim.disks:
        disk.tell("blank")
        disk.added = False
    snapshots[:] = [each for each in snapshots if each not in lone]
    victim.boot()
    victim.must("pool remove")
    victim.create_pool()
    for each in stopped:
        next(m for m in each.holders("data") if m != victim).type(f"volume assemble {each}")
    if operator.unfinished:
        command = operator.unfinished
        if command.machine == victim:
            command.machine = next(m for m in command.places if m != victim)
        operator.repeat()
    await_health()


def new_identity(operator, volume):
    """A machine returns with another name, another address, or both."""
    victim = pick_victim(operator.dice, volume)
    old, changes = victim.name, operator.dice.choice(("name", "address", "name and address"))
    victim.shut_down()
    work_without(operator, volume, victim)
    if operator.unfinished:
        victim.boot()
        return
    victim.name += "2" * ("name" in changes)
    network, _, host = victim.address.rpartition(".")
    victim.address = f"{network}.{int(host) + ('address' in changes)}"
    say(f"{old} is now {victim} at {victim.address}")
    publish_names()
    victim.boot()
    time.sleep(5)
    if "address" in changes:
        victim.create_pool()
    if "name" in changes:
        victim.must(f"machine rename {old} {victim}")


def write_and_delete(dice, volume, far):
    """Returns a machine with a write that the deletion can't see, and the text of that write."""
    writer, deleter = dice.sample((volume.primary, far), 2)
    if writer == far:
        far.must(f"volume recover {volume} export:{volume.copy_on(far)['lv'][4:]}"
                 " --force-quorum --accept-data-loss")
    text = volume.write(dice, writer)
    if not text:
        return None, None
    if dice.random() < 0.5:
        lose_power(dice, [far] if writer == far else working(volume.roles))
    deleter.must(f"volume delete {volume} --force")
    return writer, text


def split(operator, volume):
    """One side of a broken link writes, and the other one deletes the volume by force."""
    dice, data_offset = operator.dice, volume.status["data_offset"]
    far = pick(dice, [m for m in volume.holders("data", "async") if m != volume.primary])
    if not far:
        blackout(operator, volume)
        return
    time.sleep(5)
    unplug(far)
    time.sleep(NOTICED)
    writer, text = write_and_delete(dice, volume, far)
    bring_back(dice)
    if not text:
        return
    oracle.forced.add(volume.uuid)
    for _ in range(2):
        time.sleep(30)
        run_timers()
    oracle.check_copy(volume, writer, [text], data_offset)
    demand(any(status.status for status in read_statuses().values()),
           f"{writer} has kept its copy of the deleted {volume}, but each status is 0")
    writer.must(f"volume delete {volume} --force")
    volumes.remove(volume)


FAULTS = (calm, absence, absence, absence, relay, blackout, kill, power_cut, power_cut, link_cut,
          partition, no_ssh, hung_disk, dead_disk, new_identity, split)
