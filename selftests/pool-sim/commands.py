# SPDX-License-Identifier: GPL-2.0
"""The operator's commands. Each function plans one for a volume, or returns None if none fits."""
import itertools

import model
from machines import machines
from model import Snapshot, Volume, all_lvs, resized, snapshots, volumes
from system import demand

MAX_VOLUMES = 3
DAYS = "monday", "tuesday", "wednesday", "thursday"
# Roles, failover, shared.
KINDS = {
    "pair": ("data data witness", True, False),
    "shared": ("data data witness", True, True),
    "three": ("data data data", True, False),
    "plain": ("data data witness", False, False),
    "two": ("data data", False, False),
    "single": ("data", False, False),
    "async": ("data async", False, False),
    "sites": ("data data async", True, False),
}
new_names = (f"renamed{number}" for number in itertools.count(1))
seen = set()        # logical volumes that are or were in the model


class Command:
    """
    text:      its words after "dstctl"
    effect:    changes the model, once the command has succeeded
    places:    the machines on which the operator may give it
    needs:     it must refuse if one of these machines runs, and ssh can't reach it
    tolerant:  it must succeed although one machine or disk is away, if the volume serves
    done:      a repetition may fail with this message, if the first try was complete
    online:    the volume may be written meanwhile
    """

    def __init__(self, text, effect, places, needs=(), tolerant=False, done=None, online=False):
        self.text, self.effect, self.places, self.needs = text, effect, list(places), list(needs)
        self.tolerant, self.done, self.online = tolerant, done, online
        self.machine = None


def working(some):
    return [m for m in some if m.plugged and not m.bad_disk]


def pick(dice, some):
    return dice.choice(some) if some else None


def take_new_lvs(start):
    """Returns one LV for each new copy or snapshot that is ready."""
    new = {lv["lv"]: lv for lv in all_lvs() if lv["lv"].startswith(start) and
           lv["lv"] not in seen and lv["state"] == "ready" and not {"auto", "is_base"} & set(lv) and
           not lv["lv"].startswith("dst+fill+")}
    seen.update(new)
    return list(new.values())


# ---- volumes ----

def plan_volume(dice, order, data, kinds):
    """Returns a new volume and its options. It takes the name of a deleted one, if there is one."""
    fitting = [kind for kind in kinds if len(KINDS[kind][0].split()) <= len(order)]
    roles, failover, shared = KINDS[dice.choice(fitting)]
    name = next(name for name in "uvw" if name not in map(str, volumes))
    volume = Volume(name, dict(zip(order, roles.split())), data, failover, shared)
    options = "".join(f" --{option} {','.join(map(str, volume.holders(role)))}"
                      for role, option in (("data", "on"), ("witness", "witness-on"),
                                           ("async", "async-on")) if volume.holders(role))
    return volume, options + " --failover 10" * failover + " --shared" * shared


def add_volume(volume):
    copies = take_new_lvs(f"dst-{volume}-")
    demand(len(copies) == 1, f"{volume} was reported, but the disks have {len(copies)} new volumes")
    volume.uuid = copies[0]["uuid"]
    volumes.append(volume)


def create(dice, _):
    if len(volumes) == MAX_VOLUMES:
        return None
    order = working(dice.sample(machines, len(machines)))
    new, options = plan_volume(dice, order, resized([], 8), ["pair", "pair", "plain", *KINDS])
    options += " --checksums off" * (not model.checksums)
    return Command(f"volume create {new} --size 8M{options}", lambda: add_volume(new),
                   order, needs=new.roles, tolerant=True)


def clone(dice, volume):
    snapshot = pick_snapshot(dice, volume)
    if not snapshot or len(volumes) == MAX_VOLUMES:
        return None
    first = dice.choice(working(snapshot.holders))
    order = [first, *(m for m in working(dice.sample(machines, len(machines))) if m != first)]
    new, options = plan_volume(dice, order, list(snapshot.data),
                               [kind for kind in KINDS if "async" not in KINDS[kind][0]])
    return Command(f"volume clone {snapshot.volume}@{word_for(snapshot)} {new}{options}",
                   lambda: add_volume(new),
                   order, needs=new.roles, tolerant=True, done=f"volume {new} exists")


def delete(_, volume):
    return Command(f"volume delete {volume}", lambda: volumes.remove(volume), volume.roles,
                   needs=volume.roles, tolerant=not volume.shared, done="no pool here has a copy")


def resize(volume, mib, options=""):
    def effect():
        volume.data = resized(volume.data, mib)

    return Command(f"volume resize {volume} --size {mib}M{options}", effect, volume.roles,
                   needs=volume.holders("data", "async"), tolerant=True, online=not options)


def grow(dice, volume):
    return resize(volume, len(volume.data) + dice.choice((1, 8, 13)))


def shrink(dice, volume):
    mib = len(volume.data)
    if mib <= 2 or volume.shared:
        return None
    return resize(volume, dice.randrange(2, mib), " --shrink --accept-data-loss")


def rename(_, volume):
    name = next(new_names)
    return Command(f"volume set {volume} --name {name}", lambda: setattr(volume, "name", name),
                   volume.roles, needs=volume.roles,
                   tolerant=not volume.shared and not any(m.bad_disk for m in volume.roles))


def demote(_, volume):
    if not (volume.failover and volume.primary and len(working(volume.roles)) == len(volume.roles)):
        return None
    return Command(f"volume demote {volume}", lambda: None, [volume.primary], done="standby")


# ---- snapshots ----

def pick_snapshot(dice, volume):
    """Also picks those of deleted volumes."""
    return pick(dice, [each for each in snapshots if working(each.holders) and
                       (each.volume == volume or each.volume not in volumes)])


def word_for(snapshot: Snapshot) -> str:
    """Only its id selects the snapshot of a deleted volume whose name another volume has."""
    if snapshot.volume not in volumes and snapshot.volume.name in map(str, volumes):
        return snapshot.lv.rpartition("+")[2]
    return snapshot.name


def free_day(volume):
    taken = [each.name for each in snapshots if each.volume.name == volume.name]
    return next((day for day in DAYS if day not in taken), None)


def change_snapshot(snapshot, verb, more, effect):
    members = list(snapshot.volume.roles) if snapshot.volume in volumes else []
    both = [m for m in snapshot.holders if m in members]
    return Command(f"snapshot {verb} {snapshot.volume} {word_for(snapshot)}{more}", effect,
                   working(snapshot.holders) + members * bool(working(both)), needs=both,
                   tolerant=True, done="there is no snapshot")


def take_snapshot(_, volume):
    def effect():
        new = [Snapshot(volume, lv, volume.data) for lv in take_new_lvs("dst+")]
        demand([each.name for each in new] == [name], f"{name} was reported, but {new} are new")
        snapshots.extend(new)

    name = free_day(volume)
    return name and Command(f"snapshot create {volume} {name}", effect, volume.roles,
                            needs=volume.holders("data"), tolerant=True, done="exists, from")


def delete_snapshot(dice, volume):
    snapshot = pick_snapshot(dice, volume)
    return snapshot and change_snapshot(snapshot, "delete", "", lambda: snapshots.remove(snapshot))


def rename_snapshot(dice, volume):
    snapshot = pick_snapshot(dice, volume)
    name = snapshot and free_day(snapshot.volume)
    return name and change_snapshot(snapshot, "rename", f" {name}",
                                    lambda: setattr(snapshot, "name", name))


def roll_back(dice, volume):
    def effect():
        mib = max(len(volume.data), len(snapshot.data))
        new = sorted(take_new_lvs("dst+"), key=lambda lv: int(lv["generation"]))
        demand(new, "the rollback has not kept the state before it")
        # The repetition of a complete rollback takes a second snapshot.
        for lv in new:
            snapshots.append(Snapshot(volume, lv, resized(volume.data, mib)))
            volume.data = resized(snapshot.data, mib)

    snapshot = pick_snapshot(dice, volume)
    if not snapshot or snapshot.volume != volume:
        return None
    holders = working(snapshot.holders)
    on = "" if set(holders) & set(volume.roles) else f" --on {holders[0]}"
    return Command(f"snapshot rollback {volume} {snapshot.name}{on}", effect, volume.roles,
                   needs=volume.holders("data"), tolerant=not volume.shared)


# ---- nodes and machines ----

def pick_newcomer(dice, volume):
    return pick(dice, [m for m in working(machines) if m not in volume.roles])


def pick_leaver(dice, volume):
    """Prefers a machine that is away."""
    others = [m for m in volume.roles if volume.primary and m != volume.primary]
    return pick(dice, [m for m in others if not working([m])] or others)


def add_node(dice, volume):
    new, role = pick_newcomer(dice, volume), dice.choice(("data", "witness"))
    if not new or (role == "witness" and len(volume.holders("data")) < 2):
        return None
    return Command(f"node add {volume} --on {new}" + " --witness" * (role == "witness"),
                   lambda: volume.roles.update({new: role}), volume.roles, needs=[new], online=True)


def replace_node(dice, volume):
    old, new = pick_leaver(dice, volume), pick_newcomer(dice, volume)
    return old and new and Command(
        f"node replace {volume} {volume.node_on(old)} --on {new}",
        lambda: volume.roles.update({new: volume.roles.pop(old)}),
        [m for m in volume.roles if m != old], needs=[old, new], tolerant=True, online=True)


def remove_node(dice, volume):
    old = pick_leaver(dice, volume)
    rest = [role for m, role in volume.roles.items() if m != old]
    if not old or (volume.failover and (len(rest) < 3 or rest.count("data") < 2)):
        return None
    return Command(f"node remove {volume} {volume.node_on(old)}", lambda: volume.roles.pop(old),
                   [m for m in volume.roles if m != old], needs=[old], done="has no node",
                   online=True)


def change_role(dice, volume):
    machine = pick_leaver(dice, volume)
    changes = {"witness": "data", "data": len(volume.holders("data")) > 2 and "witness"}
    role = changes.get(volume.roles.get(machine))
    if not role or not working([machine]):
        return None
    return Command(f"node add {volume} --on {machine}" + " --witness" * (role == "witness"),
                   lambda: volume.roles.update({machine: role}),
                   [m for m in volume.roles if m != machine], needs=[machine], online=True)


def evacuate(dice, volume):
    def effect():
        for each in moved:
            new = [m for m in others if m not in each.roles and each.copy_on(m)]
            demand(len(new) == 1, f"{each} has left {old} for {new}")
            each.roles[new[0]] = each.roles.pop(old)

    old = dice.choice([m for m in volume.roles if not working([m])] or list(volume.roles))
    moved = [each for each in volumes if old in each.roles]
    others = [m for m in working(machines) if m != old]
    if not all(pick_newcomer(dice, each) for each in moved):
        return None
    return Command(f"machine evacuate {old} --to {','.join(map(str, others))}", effect,
                   volume.roles, needs=[old], tolerant=moved == [volume])


# ---- disks ----

def change_disks(dice, volume):
    """A thin pool can't shrink. So only an added disk can leave without a replacement."""
    machine = pick(dice, working(volume.roles))
    if not machine:
        return None
    old, choice = machine.disks[-1], dice.randrange(3)
    if old.added:
        text, leaves = f"pool remove {old.path}", old
    elif choice == 0:
        old.grow(64)
        text, leaves = f"pool add {old.path}", None
    elif choice == 1:
        text, leaves = f"pool replace {old.path} {machine.attach_disk(old.mib).path}", old
    else:
        text, leaves = f"pool add {machine.attach_disk(old.mib).path}", None
        machine.disks[-1].added = True
    return Command(text, lambda: leaves and machine.disks.remove(leaves), [machine],
                   tolerant=True, online=True)


PLANS = (create, clone, delete, grow, shrink, rename, demote, take_snapshot, delete_snapshot,
         rename_snapshot, roll_back, add_node, replace_node, remove_node, change_role, evacuate,
         change_disks)
NEED_SNAPSHOT = clone, delete_snapshot, rename_snapshot, roll_back
