# SPDX-License-Identifier: GPL-2.0
"""The operator: gives commands, repeats interrupted ones, and follows the advice of the status."""
import re
import time

import commands
import oracle
from machines import PATIENCE, machines
from model import snapshots, volumes
from system import Finding, demand, say

TRIES = 8


def run_timers():
    """The simulator runs them only now and then, and only where they may have work."""
    started = []
    for machine in filter(lambda m: m.on, machines):
        started.append((machine, machine.start("dstctl", "machine", "sync", "--if-pending")))
        if (any(volume.roles.get(machine) == "async" for volume in volumes) or
                any("auto" in lv for lv in machine.lvs().values())):
            started.append((machine, machine.start("dstctl", "snapshot", "auto")))
    for machine, timer in started:
        demand(timer.wait(PATIENCE) or machine.bad_disk, f"a timer does not end on {machine}")
        say("".join(f"timer on {machine}: {line}\n" for line in timer.said.splitlines()))


def read_statuses():
    return {machine: machine.ask("status") for machine in machines}


def complete_advice(problem, command):
    """Returns None for what only looks, or gives up a machine that has not lost its disk."""
    node = re.match(r"node replace (\S+) (\d+) --on MACHINE", command)
    for volume in volumes:
        if node and volume.name == node[1] and volume.find_primary():
            for machine in volume.roles:
                if not volume.copy_on(machine) and volume.node_on(machine) == int(node[2]):
                    return command.replace("MACHINE", machine.name)
    if re.search("[A-Z]{3}|^status", command) or problem["code"] == "primary-lost":
        return None
    return command


def follow_advice(statuses):
    """Only for one problem, because that may be the cause of the others."""
    for machine, status in statuses.items():
        for problem in (each for entry in status.json or [] for each in entry["problems"]):
            advice = [complete_advice(problem, each.removeprefix("dstctl "))
                      for each in problem["commands"]]
            if any(advice):
                say(f"the status on {machine} says: {problem['text']}")
                if all(not machine.type(each).status for each in advice if each):
                    return


def await_health():
    """Returns the statuses, when all are 0. DST first gets some time to recover by itself."""
    for attempt in range(TRIES + 2 * len(volumes)):
        statuses = read_statuses()
        if not any(status.status for status in statuses.values()):
            return statuses
        if attempt >= 2:
            follow_advice(statuses)
        run_timers()
        time.sleep(20 if attempt < 5 else 150)
    raise Finding("all faults have ended and the advice was followed, but the status is not 0")


def await_catch_up():
    for _ in range(4):
        run_timers()
        if not oracle.differences():
            return
        time.sleep(30)
    raise Finding(f"after the timers have run, {'; '.join(oracle.differences())}")


def await_snapshots() -> None:
    """A machine looks for lost copies every 15 minutes, and then waits for ten more."""
    for _ in range(7):
        if not oracle.snapshot_work():
            return
        time.sleep(310)
        run_timers()
    raise Finding(f"after the timers have run, {'; '.join(oracle.snapshot_work())}")


class Operator:
    def __init__(self, dice):
        self.dice = dice
        self.plans = dice.sample(commands.PLANS, dice.randint(2, 4))
        self.unfinished = None

    def plan(self, volume, plans=None):
        """Returns one of this story's commands, with its machine; or None."""
        if volume not in volumes:
            plans = [commands.create]
        elif volume.busy:
            return None
        else:
            volume.find_primary()
        for plan in plans or [*self.dice.sample(self.plans, len(self.plans)),
                              commands.take_snapshot]:
            command = plan(self.dice, volume)
            if command and commands.working(command.places):
                command.machine = self.dice.choice(
                    [m for m in command.places if m.plugged and
                     (not m.bad_disk or volume.status_on(m))])
                return command
        return None

    def give(self, command, must_succeed=True, meanwhile=None):
        """Returns true if it has succeeded. Otherwise it is repeated after the fault."""
        if command.machine.type(command.text, meanwhile).status:
            demand(not must_succeed, f"nothing hinders '{command.text}', but it fails")
            self.unfinished = command
            return False
        command.effect()
        return True

    def repeat(self):
        command, self.unfinished = self.unfinished, None
        for attempt in range(TRIES // 2):
            result = command.machine.type(command.text)
            # As howto-pool-disks.md says. DST can't prove who has written half a label.
            if command.text.startswith(("pool add", "pool replace")) and "--overwrite" in result.said:
                result = command.machine.type(f"{command.text} --overwrite")
            if not result.status or (command.done and command.done in result.said):
                command.effect()
                return
            time.sleep(40)
            run_timers()
            if attempt:
                follow_advice(read_statuses())
        raise Finding(f"all faults have ended, but '{command.text}' can't be repeated")

    def prepare(self):
        """Returns a volume with data, and with a snapshot if this story's commands need one."""
        if not volumes:
            self.give(self.plan(None))
        volume = self.dice.choice(volumes)
        demand(volume.write(self.dice), f"{volume} is healthy, but takes no write")
        if (any(plan in commands.NEED_SNAPSHOT for plan in self.plans) and
                not any(each.volume == volume for each in snapshots) and
                commands.free_day(volume)):
            self.give(self.plan(volume, [commands.take_snapshot]))
            volume.write(self.dice)
        return volume

    def settle(self):
        """After a fault has ended."""
        time.sleep(self.dice.choice((2, 25)))
        if self.unfinished:
            self.repeat()
        time.sleep(20)
        await_catch_up()
        await_snapshots()
        oracle.check_all_is_well(await_health())
        say("all is well")
