# SPDX-License-Identifier: GPL-2.0
"""
One story of the simulator for pools. It runs as root in the kernel for virtual time.
usage: story.py SEED ROUNDS COMPLAINTS    COMPLAINTS: a pattern for bad lines in the kernel's log
"""
import os
import random
import re
import sys

import damage
import model
import oracle
import unattended
from admin import Operator
from faults import FAULTS
from machines import machines, set_up
from system import Finding, demand, run, say


def play_with_operator(seed, rounds):
    """Each story has only a few kinds of commands, so that these meet each other often."""
    dice = random.Random(seed)
    operator, faults = Operator(dice), dice.choices(FAULTS, k=rounds)
    say(f"seed {seed}: {', '.join(each.__name__ for each in operator.plans + faults)}")
    model.checksums = random.Random(f"{seed} checksums").random() < 5 / 6
    set_up()
    for number, fault in enumerate(faults):
        # So a round that goes another way after a change of DST does not change all later ones.
        dice.seed(f"{seed} {number}")
        say(f"---- round {number + 1}: {fault.__name__}")
        fault(operator, operator.prepare())
        operator.settle()
    oracle.check_snapshots()
    if model.checksums:
        dice.seed(f"{seed} damage")
        say("---- the last round: silent damage")
        damage.play(operator, operator.prepare())
    oracle.check_machine_list(dice.choice(machines))


def play(seed, rounds, complaints):
    (unattended.play if seed in unattended.SEEDS else play_with_operator)(seed, rounds)
    complaint = re.search(f"({complaints}).*", run("dmesg"))
    demand(not complaint, f"the kernel says: {complaint and complaint[0]}")


def show_machines():
    for machine in filter(lambda m: m.on, machines):
        status = machine.start("sh", "-c",
                               "dstctl status --full; jq -c .notes[]? /etc/dst/cluster.json")
        status.wait(60)
        print(f"-- {machine} has {list(machine.lvs())}\n{status.said}", end="")
        if machine.service and machine.service.said:
            print("at its boot:", *dict.fromkeys(machine.service.said.splitlines()), sep="\n")
    print(*(f"kernel: {line}" for line in run("dmesg").splitlines()[-60:]), sep="\n", flush=True)


def main():
    """Plays in a child, which can't end while one of its requests hangs."""
    result, sender = os.pipe()
    if os.fork():
        os.close(sender)
        os._exit(os.read(result, 1) != b"+")
    try:
        play(int(sys.argv[1]), int(sys.argv[2]), sys.argv[3])
        os.write(sender, b"+")
    except Finding as finding:
        say(f"FOUND: {finding}")
        show_machines()
    except Exception as error:
        sys.excepthook(*sys.exc_info())
        say(f"FOUND: the simulator itself has failed: {error!r}")
        show_machines()
    finally:
        os.close(sender)


main()
