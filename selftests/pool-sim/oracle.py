# SPDX-License-Identifier: GPL-2.0
"""Compares the machines with the model."""
from collections.abc import Iterable

import model
from machines import Machine, machines
from model import Access, Snapshot, device_in, is_primary, snapshots, volumes
from system import MIB, demand

DOWN = 4
forced = set()      # uuids of volumes whose automatic snapshots may outlast their copies


def compare_lv(lv, what, **tags):
    if not lv:
        yield f"{what} is gone"
    for tag, value in tags.items():
        if lv and lv.get(tag) != value:
            yield f"{what} has the {tag} '{lv.get(tag)}', not '{value}'"


def compare_pool(machine):
    lvs = {name: lv for name, lv in machine.lvs().items() if not is_for_rebuild(lv)}
    own = [volume for volume in volumes if machine in volume.roles]
    for volume in own:
        copy, what = volume.copy_on(machine), f"the copy of {volume} on {machine}"
        role = volume.roles[machine].replace("async", "data")
        yield from compare_lv(copy, what, volume=volume.name, role=role, state="ready")
        if copy and lvs.pop(copy["lv"], 0) and role == "data":
            if copy["size"] <= len(volume.data) * MIB:
                yield f"{what} is too small"
    for snapshot in snapshots:
        if machine in snapshot.holders:
            yield from compare_lv(lvs.pop(snapshot.lv, None), f"{snapshot} on {machine}",
                                  volume=snapshot.volume.name, snapshot=snapshot.name,
                                  state="ready")
    for name, lv in lvs.items():
        if "auto" not in lv or lv["uuid"] not in forced | {volume.uuid for volume in own}:
            yield f"{machine} still has {name} ({lv.get('snapshot', 'a copy')}, {lv['state']})"


def differences():
    """Lists what LVM has on the disks and should not, and the reverse."""
    return ([text for machine in machines for text in compare_pool(machine)] +
            [f"{each} is gone" for each in snapshots if not each.holders])


def is_for_rebuild(lv: dict) -> bool:
    return lv["lv"].startswith("dst+fill+") or "is_base" in lv


def snapshot_work() -> list[str]:
    """Lists the copies of snapshots that are missing, and what their rebuilds have left."""
    return ([f"{machine} lacks {each}" for each in snapshots if each.volume in volumes
             for machine in each.volume.holders("data") if machine not in each.holders] +
            [f"{each} lacks a copy" for each in snapshots
             if each.volume not in volumes and len(each.holders) < each.copies] +
            [f"{lv['lv']} is left" for lv in model.all_lvs() if is_for_rebuild(lv)])


def check_data(path, data, what):
    access = Access(path)
    demand(not access.error, f"can't read {what}: {access.error}")
    demand(len(access.blocks) == len(data), f"{what} has {len(access.blocks)}M, not {len(data)}M")
    for mib, (found, allowed) in enumerate(zip(access.blocks, data)):
        demand(found in allowed, f"MiB {mib} of {what} has {found[:40]!r}, not {sorted(allowed)}")
    return access.blocks


def check_copy(volume, machine, texts, data_offset):
    """Reads the logical volume itself. An extent may lie anywhere in it."""
    copy, what = volume.copy_on(machine), f"the copy of {volume} on {machine}"
    demand(copy, f"{what} is gone, with {texts}")
    device = machine.device_of(copy["lv"])
    demand(device, f"{what} is not active")
    missing = set(texts) - {"", *Access(device, data_offset // MIB).blocks}
    demand(not missing, f"{what} lacks {sorted(missing)}")


def check_repairs(volume, status):
    demand(status["checksums"] == model.checksums, f"{volume} has checksums: {status['checksums']}")
    demand(not status["lost"], f"{volume} has lost sectors")
    repaired = [node["index"] for node in status["nodes"] if node["checksum_repaired"]]
    if repaired:
        volume.find_primary()
        demand(set(repaired) <= {volume.node_on(machine) for machine in volume.damaged},
               f"{volume} counts repairs on nodes {repaired}, and {volume.damaged} had damage")


def check_volume(volume, running):
    primaries = [m for m, status in running.items() if is_primary(status)]
    demand(len(primaries) == 1, f"each status is 0, but {volume} has the primaries {primaries}")
    status = running[primaries[0]]
    blocks = check_data(device_in(status), volume.data, volume)
    volume.data = [{text} for text in blocks]
    for machine in volume.holders("data", "async"):
        check_copy(volume, machine, blocks, status["data_offset"])
    check_repairs(volume, status)
    roles = sorted("witness" if node["witness"] else "async" if node["asynchronous"] else "data"
                   for node in status["nodes"])
    found = status["name"], bool(status["failover_ms"]), status["shared"], roles
    wanted = volume.name, volume.failover, volume.shared, sorted(volume.roles.values())
    demand(found == wanted, f"name, failover, sharing and nodes are {found}, not {wanted}")
    for machine in volume.holders("data"):
        if volume.failover and machine not in primaries:
            demand(running.get(machine, {}).get("name") == volume.name,
                   f"each status is 0, but {machine} does not stand by for {volume}")
            if volume.shared:
                check_data(device_in(running[machine]), volume.data, f"{volume} on {machine}")


def check_all_is_well(statuses):
    """For the time when the status is 0 on each machine."""
    demand(not differences(), f"each status is 0, but {differences()}")
    demand(not snapshot_work(), f"each status is 0, but {snapshot_work()}")
    running = {}
    for machine, status in statuses.items():
        for entry in status.json:
            if entry["state"] not in ("pool", "exported"):
                running.setdefault(entry["uuid"], {})[machine] = entry
    for volume in volumes:
        check_volume(volume, running.pop(volume.uuid, {}))
    demand(not running, f"a deleted volume still runs: {[list(on) for on in running.values()]}")


def check_absence_shows(volume, absent):
    """For a volume that has lacked one machine, or its disk, for long enough."""
    asked = [m for m in volume.holders("data") if m.plugged]
    statuses = (machine.ask(f"status {volume}").status for machine in asked)
    if volume.primary:
        demand(not asked or any(statuses), f"{volume} lacks {absent}, but its status is 0")
    else:
        demand(not asked or DOWN in statuses, f"{volume} runs nowhere, but no status says DOWN")


def check_snapshot(snapshot: Snapshot, holders: Iterable[Machine]) -> None:
    for machine in holders:
        opened = machine.ask(f"copy open {snapshot.lv[4:]}")
        demand(not opened.status, f"can't open {snapshot} on {machine}: {opened.said}")
        with machine.inside():
            check_data(opened.json["device"], snapshot.data, f"{snapshot} on {machine}")
        machine.must(f"copy close {snapshot.lv[4:]}")


def check_snapshots():
    for snapshot in snapshots:
        check_snapshot(snapshot, snapshot.holders)


def check_machine_list(machine):
    listed = machine.ask(f"machine list --on {','.join(m.name for m in machines)}")
    if listed.status:
        machine.type("machine list")
    demand(not listed.status, "all is well, but 'machine list' finds a problem")
    names = sorted(each["name"] for each in listed.json["volumes"])
    demand(names == sorted(map(str, volumes)) and len(listed.json["machines"]) == len(machines),
           f"'machine list' has {names} on {[each['name'] for each in listed.json['machines']]}")
