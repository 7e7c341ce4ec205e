# SPDX-License-Identifier: ((GPL-2.0 WITH Linux-syscall-note) OR BSD-3-Clause)
name: dst
protocol: genetlink
doc: Control of DST volumes, their nodes, exports and policies.

definitions:
  -
    name: volume-state
    type: enum
    doc: The state of a volume.
    entries:
      - name: assembling
        doc: the volume is starting
      - name: active
        doc: all nodes are in sync, except a new one that has no data yet
      - name: degraded
        doc: in use, but a node is missing or syncing, or some data has too few copies
      - name: stopped
        doc: the volume was stopped
      - name: no-quorum
        doc: too few votes, or no usable copy; I/O waits until nodes come back
      - name: fenced
        doc: another machine took the volume over; all I/O fails
      - name: standby
        doc: another machine is the primary, or none; this one takes over if it must
  -
    name: node-state
    type: enum
    doc: The state of a node.
    entries:
      - name: connecting
        doc: DST opens the node for the first time
      - name: in-sync
        doc: in use, with all data
      - name: failed
        doc: the disk reports errors and is not used
      - name: reconnecting
        doc: the connection broke; I/O waits for the node, up to the grace time
      - name: outdated
        doc: the node misses new writes; DST keeps trying to connect
      - name: suspended
        doc: an administrator suspended the node or its export
      - name: syncing
        doc: the node gets new writes and the data that it missed
      - name: rejected
        doc: the node can't be used; the reason says why
      - name: write-behind
        doc: the node gets all writes later, in their order; no request waits for it
  -
    name: rejection
    type: enum
    doc: Why a node is rejected.
    entries:
      - name: none
        doc: the node is not rejected
      - name: wrong-disk
        doc: the disk belongs to another volume or node, or does not suit the volume
      - name: not-blank
        doc: the disk has data or metadata that DST can't use, and overwrites only on request
      - name: split-brain
        doc: the disk was written independently of the volume
      - name: fenced
        doc: another machine has claimed the node
      - name: newer
        doc: the disk is intact, but only a later release of DST can use it
  -
    name: provisioning
    type: enum
    doc: How a disk gets its space.
    entries:
      - name: unknown
        doc: it may be thin or thick, so DST relies on neither
      - name: thick
        doc: it has all its space, so zeroes take no room
      - name: thin
        doc: it allocates chunks when they are written, and fills the rest of each with zeroes
  -
    name: encryption
    type: enum
    doc: How a link is protected. From "off" on, its data is in the clear.
    entries:
      - name: unknown
        doc: there is no link now
      - name: local
        doc: it uses no network
      - name: "on"
        doc: it is encrypted, with keys from DST's own handshake
      - name: tls
        doc: it is encrypted, after a handshake of TLS
      - name: "off"
        doc: the operator has turned encryption off
      - name: no-key
        doc: the link has no key
      - name: old-peer
        doc: the other machine has DST 1.0
      - name: unavailable
        doc: one of the kernels was built without encryption
      - name: mptcp
        doc: Multipath TCP can't be encrypted
  -
    name: role
    type: enum
    doc: What an initiator may do with an export.
    entries: [writer, reader, shared, forward]
  -
    name: naming
    type: enum
    doc: What a machine is to be for a guest's disk.
    entries:
      - name: writer
        doc: the writer. It displaces the writer and the next writer
      - name: next
        doc: the next writer, which becomes the writer at its first write. It displaces the next writer
      - name: nobody
        doc: neither. If it was the writer, the next writer takes its place
  -
    name: transport
    type: enum
    doc: The kind of an address.
    entries: [tcp, unix, vsock, tls, mptcp]
  -
    name: right
    type: enum
    doc: What an allow-list lets a peer do. Each right includes those before it.
    entries: [none, read, write, takeover]
  -
    name: io-op
    type: enum
    doc: A kind of request. An erase is a discard, or a write of zeroes.
    entries: [read, write, flush, erase]
  -
    name: event-kind
    type: enum
    doc: What an event is about.
    entries: [volume, node, policy, export, session]
  -
    name: range-kind
    type: enum
    doc: What is wrong with some sectors.
    entries:
      - name: lost
        doc: no copy could read them, so reads fail until they are written
      - name: differ
        doc: a scrub has found that their copies or shards differ
      - name: waits
        doc: their resync waits for a repair, because it could erase the right version
      - name: maybe-wrong
        doc: some of them were copied while they differed, so all copies may be wrong
  -
    name: advice
    type: enum
    doc: Names the next step after a refusal. User space words that step, because the module's messages name no program.
    entries: [none, bars-user, catch-up, comparing, demote-there, demoted, disk-busy, disk-read-only, export-node, few-votes,
              fewer-copies, force-demote, forced-node, is-forward-export, killed, lag, last-copy, max-size, name-in-use,
              name-wrong, newer, no-digests, no-failover, no-failover-there, no-key, no-majority, no-parameter,
              no-policy, no-quorum, no-successor, no-such-standby, not-blank, not-given, not-running, old-copy,
              old-shards, only-copy, only-version, open-to-all, other-key, other-namespace, other-volume,
              primary-forward-export, raw-read-only, salvage, shrink, slow-connect, slow-copy, small-disk, split-brain,
              split-node, standby-forward-export, status, still-leaving, why-rejected, unnamed-key, firewall, upgrade]

attribute-sets:
  -
    name: addr
    doc: Where an export listens, or is reached.
    attributes:
      - { name: transport, type: u32, enum: transport }
      - { name: sockaddr, type: binary, checks: { max-len: 128 }, doc: "struct sockaddr of the family" }
      - { name: key, type: string, checks: { max-len: 31 }, doc: "the key that both ends prove; without it, TLS uses certificates" }
      - { name: host, type: string, checks: { max-len: 64 }, doc: "with TLS: the name or address in the target's certificate. See also resolve" }
      - { name: resolve, type: flag, doc: "sockaddr was looked up by host, and may have changed since" }
  -
    name: rule
    doc: An entry of an allow-list. Without a prefix and a name it matches any peer.
    attributes:
      - { name: right, type: u32, enum: right }
      - { name: prefix, type: binary, checks: { exact-len: 16 }, doc: "an IPv6 address; IPv4 is mapped to IPv6" }
      - { name: prefix-len, type: u32, checks: { max: 128 } }
      - { name: name, type: string, checks: { max-len: 71 }, doc: "key:NAME or cert:NAME" }
      - { name: nat, type: flag, doc: "the addresses of a peer with a key may be translated on the way" }
  -
    name: param
    doc: A parameter of a volume, for its policy.
    attributes:
      - { name: name, type: string, checks: { max-len: 31 } }
      - { name: value, type: u64 }
  -
    name: node
    doc: A node of a volume.
    attributes:
      - { name: index, type: u32, doc: "its number. The other nodes keep theirs when it is added or removed" }
      - { name: path, type: string, checks: { max-len: 255 }, doc: "in place of addr: a local block device, or export:NAME for an export of this machine, used without a socket" }
      - { name: addr, type: nest, nested-attributes: addr, doc: "address of a remote node" }
      - { name: export, type: string, checks: { max-len: 63 }, doc: "name of the export, with addr" }
      - { name: weight, type: u32, checks: { min: 1, max: 1000000 } }
      - { name: zone, type: u32 }
      - { name: state, type: u32, enum: node-state }
      - { name: reason, type: string, doc: "why it is in that state; may be empty" }
      - { name: size, type: u64, doc: "data area in bytes" }
      - { name: in-flight, type: u32 }
      - { name: errors, type: u64 }
      - { name: reads, type: u64, doc: "completed reads" }
      - { name: writes, type: u64, doc: "completed writes" }
      - { name: latency-ns, type: u64, doc: "moving average of the read latency; 0 with one copy" }
      - { name: connections, type: u32, doc: "number of connections to a remote node" }
      - { name: volume, type: string, doc: "name of the volume, in a dump of nodes" }
      - { name: witness, type: flag, doc: "votes, holds no data" }
      - { name: uuid, type: binary, checks: { exact-len: 16 }, doc: "uuid of the disk" }
      - { name: in-sync, type: flag, doc: "the superblocks record the node as in sync" }
      - { name: dirty, type: u64, doc: "bytes to resync; an upper bound for an outdated node" }
      - { name: sync-total, type: u64, doc: "bytes to copy when this resync began" }
      - { name: sync-rate, type: u64, doc: "recent resync rate in bytes per second" }
      - { name: since-ms, type: u64, doc: "how long it has been in its state" }
      - { name: left-ms, type: u64, doc: "remaining grace time of a reconnecting node" }
      - { name: disk-size, type: u64, doc: "bytes that its disk had when DST opened it; 0 if it never did" }
      - { name: rejection, type: u32, enum: rejection }
      - { name: needed, type: flag, doc: "no other node is known to have its data, so the volume can't go on without it" }
      - { name: silent-ms, type: u32, doc: "how long it has had requests, and has answered none" }
      - { name: failing, type: flag, doc: "its disk has failed the last heartbeat, write or flush" }
      - { name: outages, type: u32, doc: "how often it was lost while it was in service, or was flapping" }
      - { name: wrong, type: u64, doc: "bytes in which the last scrub of this assembly has found this copy to be the wrong one" }
      - { name: digest-errors, type: u64, doc: "how often a wrong data digest has broken a connection to it" }
      - { name: emulates-zeroes, type: flag, doc: "zeroes cost its disk as much as data, because it has no command for them" }
      - { name: flapping, type: flag, doc: "it has stalled writes so often that they no longer wait for it" }
      - { name: slow, type: flag, doc: "its writes take far longer than those of the others. Unless it is in sync, it gets none until it has been fast for a while" }
      - { name: wants-replacement, type: flag, doc: "the policy expects its disk to die, and may move its data away" }
      - { name: waits-for-room, type: flag, doc: "it is full, and that is the only reason why it is not in sync" }
      - { name: used, type: u64, doc: "bytes of its slots that hold extents" }
      - { name: leaving, type: flag, doc: "DST removes it when other nodes have its data" }
      - { name: contiguous, type: flag, doc: "it holds the whole volume in order, from data-offset on" }
      - { name: heals, type: flag, doc: "it is lost, and the policy rebuilds its copies on other nodes: now, or after heal-left-ms" }
      - { name: write-latency-ns, type: u64, doc: "moving average of the time that its writes take, or its flushes if that is more" }
      - { name: lag, type: u64, doc: "bytes in its backlog, in write-behind mode" }
      - { name: lag-ms, type: u32, doc: "age of the oldest write in its backlog" }
      - { name: asynchronous, type: flag, doc: "the policy has made it an asynchronous copy, which runs in write-behind mode" }
      - { name: resync-postponed, type: flag, doc: "it is connected and outdated, but consistent. A pause or the policy has postponed its resync" }
      - { name: hedged, type: u64, doc: "reads that were late on it, and were also sent to another node" }
      - { name: heal-left-ms, type: u64, doc: "time until its copies are rebuilt on other nodes. The pass begins within another minute" }
      - { name: irreplaceable, type: flag, doc: "it may have data that no other node in service has. Only accept-data-loss lets it be replaced or removed" }
      - { name: may-restore-lost, type: flag, doc: "it may still have a copy of some lost sectors. If it is in sync, that copy may be old" }
      - { name: full, type: flag, doc: "its disk has refused a write for lack of space, and DST has found no room since" }
      - { name: last-holder, type: flag, doc: "it is not in sync, but has the last current copy of some extent" }
      - { name: abandoned, type: flag, doc: "the operator has given it up for good" }
      - { name: machine, type: u32, doc: "a number from 1 on, the same for all nodes of one machine" }
      - { name: here, type: flag, doc: "it is on the machine of the primary" }
      - { name: votes, type: u32, doc: "its share of a vote. A whole vote is 55440" }
      - { name: machine-needed, type: flag, doc: "the volume would stop without the nodes of its machine" }
      - { name: zone-needed, type: flag, doc: "the volume would stop without the nodes of its zone, which is not 0" }
      - { name: trusted, type: flag, doc: "assemble, attach: it was a copy, so the addresses in its superblock need no second node that agrees" }
      - { name: release, type: string, doc: "of DST on its machine, when it last answered; empty if that is not known" }
      - { name: needs-resume, type: flag, doc: "the export of this raw volume has restarted. Requests wait until node-resume" }
      - { name: packet-loss, type: u32, doc: "percentage of the packets to it that TCP has lately sent again" }
      - { name: slow-sectors, type: flag, doc: "its disk has lately needed very long for a read that no other copy can serve. DST waits for it" }
      - { name: advice, type: u32, enum: advice, doc: "the next step, if it can't be opened" }
      - { name: provisioning, type: u32, enum: provisioning, doc: "of its disk. A request may give it with the path of a block device" }
      - { name: overwritten, type: flag, doc: "another program has overwritten its superblock while it was in use" }
      - { name: troubled, type: flag, doc: "on a standby: the primary has a problem with this node. If it says so of all nodes on other machines, the problem is the volume's" }
      - { name: checksum-repaired, type: u64, doc: "bytes that have failed their checksums on it, and were repaired, since the volume was started" }
      - { name: checksums-lack, type: u64, doc: "bytes that its disk lacks for the checksums of a volume that has them" }
      - { name: encryption, type: u32, enum: encryption, doc: "of the link to it" }
  -
    name: volume
    doc: A volume.
    attributes:
      - { name: name, type: string, checks: { max-len: 27 } }
      - { name: uuid, type: binary, checks: { exact-len: 16 } }
      - { name: policy, type: string, checks: { max-len: 15 } }
      - { name: param, type: nest, nested-attributes: param, multi-attr: true }
      - { name: node, type: nest, nested-attributes: node, multi-attr: true }
      - { name: state, type: u32, enum: volume-state }
      - { name: reason, type: string }
      - { name: size, type: u64, doc: "bytes" }
      - { name: block-size, type: u32, doc: "bytes" }
      - { name: copies, type: u32, doc: "holders that the policy wants of each extent; with parity, its shards" }
      - { name: policy-faults, type: u64, doc: "wrong answers of the policy so far" }
      - { name: open, type: u32, doc: "open count of the block device" }
      - { name: held, type: u32, doc: "requests that wait: for a quorum, an extent that changes, or the end of a quiesce" }
      - { name: major, type: u32 }
      - { name: minor, type: u32 }
      - { name: force, type: flag, doc: "stop the volume even if it is open; requests in flight fail" }
      - { name: read-only, type: flag }
      - { name: role, type: u32, enum: role, doc: "how a raw volume opens its export" }
      - { name: connections, type: u32, checks: { min: 1, max: 64 }, doc: "maximum number of connections to each remote node" }
      - { name: io-timeout-ms, type: u32, doc: "DST closes a connection if a request gets no answer in this time; 1000 to 3600000, or 0 for the default" }
      - { name: in-sync-nodes, type: u32 }
      - { name: nr-nodes, type: u32 }
      - { name: overwrite, type: flag, doc: "accept disks that are not blank; all data on them is lost" }
      - { name: no-wait, type: u8, doc: "requests that would wait for a node or a quorum fail at once" }
      - { name: grace-ms, type: u32, doc: "how long writes wait for a reconnecting node, up to 3600000. In a request, 0xffffffff is the default" }
      - { name: force-quorum, type: flag, doc: "assemble without a quorum; writes that only the other nodes have are lost. Reply: that is needed" }
      - { name: takeover, type: flag, doc: "assemble even if another machine uses the nodes, and fence that machine" }
      - { name: metadata, type: flag, doc: "its nodes hold superblocks: it is not raw" }
      - { name: generation, type: u64, doc: "increases with each change of the superblocks" }
      - { name: votes, type: u32, doc: "nodes with a superblock that can be reached" }
      - { name: nr-votes, type: u32, doc: "nodes with a superblock" }
      - { name: region-size, type: u64, doc: "bytes" }
      - { name: dirty, type: u64, doc: "bytes in regions that are marked in the bitmap" }
      - { name: repair, type: flag, doc: "scrub: overwrite sectors that differ from the source, or from the majority" }
      - { name: scrub-done, type: u64, doc: "bytes that the current or last scrub has processed" }
      - { name: scrub-total, type: u64, doc: "total bytes of that scrub; 0 if none has run since the volume was started" }
      - { name: scrub-errors, type: u64, doc: "bytes in which that scrub has found the copies to differ" }
      - { name: repaired, type: u64, doc: "reads that failed on one copy and were repaired from another" }
      - { name: end, type: flag, doc: "scrub: stop the running scrub" }
      - { name: scrub-skipped, type: u64, doc: "bytes of scrub-done that were skipped because a copy was missing or the scrub was stopped" }
      - { name: last-scrub-time, type: u64, doc: "when the last scrub came to its end, in seconds since 1970; 0 if none has" }
      - { name: last-scrub-repaired, type: u64, doc: "bytes that the last scrub has overwritten, because they differed" }
      - { name: last-scrub-skipped, type: u64, doc: "bytes that the last scrub has not compared on all copies" }
      - { name: mismatched, type: u64, doc: "bytes in which scrubs have found the copies to differ, and that were not repaired" }
      - { name: unverified, type: u64, doc: "bytes that DST still has to compare, as after a creation or a crash" }
      - { name: new-name, type: string, checks: { max-len: 27 } }
      - { name: unreadable, type: u64, doc: "bytes of the regions in which a scrub, a resync or a program has found sectors that no copy can read" }
      - { name: min-copies, type: u32, doc: "writes and flushes wait while fewer copies are in sync" }
      - { name: too-few-copies, type: flag, doc: "min-copies is above 1, and fewer copies are in sync" }
      - { name: writes-lost, type: flag, doc: "acknowledged writes may be gone with a cache; flushes fail until volume-clear" }
      - { name: source, type: u32, checks: { max: 255 }, doc: "scrub: with repair, the number of the node that is right; not with parity" }
      - { name: without-journal, type: flag, doc: "assemble, with accept-data-loss: discard the journal of a volume with parity. In the reply: its last transactions may be lost" }
      - { name: data-digest, type: u8, doc: "the data to and from remote nodes has a checksum" }
      - { name: lost, type: u64, doc: "bytes that no copy could read in a resync, or that fail their checksums on all copies. Reads of them fail until they are written" }
      - { name: lost-offset, type: u64, doc: "offset of the first lost sector in the volume, in bytes" }
      - { name: lost-length, type: u64, doc: "length of the lost range at lost-offset, in bytes" }
      - { name: same-disk, type: flag, doc: "accept only the node's own disk, under another name or address. Overrules overwrite" }
      - { name: unattended, type: flag, doc: "assemble only if this machine was the last primary" }
      - { name: key, type: string, checks: { max-len: 31 }, doc: "the key for the nodes that the superblocks name" }
      - { name: failover-ms, type: u32, checks: { max: 3600000 }, doc: "a standby takes over when the primary has been silent for so long; 0: never" }
      - { name: shared, type: flag, doc: "each attached machine has the block device" }
      - { name: raw, type: flag, doc: "it shows one export from its first sector, without a policy" }
      - { name: prefer, type: flag, doc: "as a standby, this machine takes over before the others" }
      - { name: attached, type: flag, doc: "this machine is the primary or a standby, and changes its role by itself" }
      - { name: standbys, type: u32, doc: "on the primary: how many standbys could take over" }
      - { name: has-primary, type: flag, doc: "some machine is the primary now" }
      - { name: primary, type: string, doc: "host name of the current or last primary; may be empty" }
      - { name: failed, type: flag, doc: "demote: a service has failed, so this machine does not take over again for a minute or more" }
      - { name: max-size, type: u64, doc: "bytes to which it can grow" }
      - { name: dry-run, type: flag, doc: "only check the command, and report what it would copy" }
      - { name: shrink, type: flag, doc: "resize: allow a smaller size. The data beyond it is lost" }
      - { name: to-copy, type: u64, doc: "bytes that the command makes DST write to other nodes" }
      - { name: extent-size, type: u64, doc: "bytes of a slot. With parity, an extent has data-shards times as much data" }
      - { name: data-offset, type: u64, doc: "where the first slot is on each disk, in bytes" }
      - { name: columns, type: u32, doc: "extents that get the chunks of the volume in turn; 1 without stripes" }
      - { name: chunk, type: u32, doc: "bytes; 0 without stripes" }
      - { name: written, type: u64, doc: "bytes of the extents that were written. The others read as zeroes, and are never copied" }
      - { name: least-copies, type: u32, doc: "the fewest current copies in service that any extent has, unless it is lost. With parity, data-shards shards count as one copy, and each further shard as another" }
      - { name: policy-missing, type: flag, doc: "the policy is not loaded, or has refused the volume. No data moves" }
      - { name: room-to-heal, type: flag, doc: "whichever node is lost, the others have enough free slots for its extents" }
      - { name: moving, type: flag, doc: "a pass that moves extents is under way, or paused" }
      - { name: move-done, type: u64, doc: "bytes that the current or last pass has copied" }
      - { name: move-total, type: u64, doc: "bytes that the current or last pass has to copy in all; an estimate" }
      - { name: move-reason, type: string, doc: "why extents wait, or stay where they are; or why the policy has refused. May be empty" }
      - { name: no-room, type: u64, doc: "bytes of the extents for which the last pass has found no room, for example to heal" }
      - { name: resync-limit, type: u64, doc: "bytes a second for resyncs, moves and scrubs; 0 for no limit" }
      - { name: resync-paused, type: u8, doc: "the operator has paused resyncs, moves and scrubs" }
      - { name: resync-deferred, type: flag, doc: "the policy has postponed the resync of nodes" }
      - { name: accept-data-loss, type: flag, doc: "assemble: also if some data is old or lost. replace, remove: also if data may be lost with the node. set: also if the data gets fewer copies" }
      - { name: suspect, type: u64, doc: "bytes of the extents that keep all their holders, because a copy is unreadable or differs" }
      - { name: maybe-wrong, type: u64, doc: "bytes of the suspect extents that were copied while their copies differed. All copies may be wrong" }
      - { name: mismatch-overflow, type: u64, doc: "bytes of the suspect extents whose mismatches overflow the list. Their resync waits for a repair" }
      - { name: lost-full, type: flag, doc: "the list of lost sectors is full, so a resync or a move waits at further ones" }
      - { name: failed-reads, type: u64, doc: "bytes in which the disks have failed reads of programs, and that no test has read since. A standby and a raw volume give only the last such read, for ten minutes" }
      - { name: failed-read-offset, type: u64, doc: "offset of the first failed read in the volume, in bytes" }
      - { name: failed-writes, type: u64, doc: "like failed-reads, for writes. A lack of space counts only on a standby and in a raw volume" }
      - { name: failed-write-offset, type: u64, doc: "offset of the first failed write in the volume, in bytes" }
      - { name: unavailable, type: u64, doc: "bytes of the extents that no node serves now. Requests for them wait" }
      - { name: lost-extents, type: u64, doc: "bytes of the extents of which no copy is left. Requests for them fail until volume-clear" }
      - { name: old-extents, type: u64, doc: "assemble: bytes of the extents that go back to a stale copy" }
      - { name: mixed-extents, type: u64, doc: "assemble: bytes of old-extents whose copy is not from one point in time" }
      - { name: abandons, type: flag, doc: "assemble: the absent nodes are given up for good" }
      - { name: discover, type: flag, doc: "assemble: also with force-quorum or accept-data-loss, ask the nodes that the superblocks name" }
      - { name: absent, type: binary, checks: { exact-len: 32 }, doc: "assemble: bit n % 8 of byte n / 8 says that node n has data, and is absent" }
      - { name: lost-unplaced, type: u64, doc: "bytes of lost-extents that lack nodes in service. After volume-clear, writes to them would wait" }
      - { name: has-votes, type: flag, doc: "the nodes that can be reached have enough votes for a commit" }
      - { name: spare-votes, type: u32, doc: "how many more nodes may fail, whichever they are, without a loss of the quorum" }
      - { name: room-for-machine, type: flag, doc: "like room-to-heal, for all nodes of a machine, and with copies on different machines" }
      - { name: colocated, type: u64, doc: "bytes that have two copies on one machine, although another machine has none. With parity: more shards than parities, although there are enough machines and disks" }
      - { name: no-failover, type: string, doc: "why no standby could take over; on a standby, why this one could not. Empty if one could" }
      - { name: has-standby, type: flag, doc: "on the primary: a standby is attached, ready or not" }
      - { name: no-route, type: flag, doc: "the requests of a standby of a shared volume do not reach the primary" }
      - { name: split-brain, type: flag, doc: "a standby has found a node of another timeline" }
      - { name: standby-lacks-policy, type: flag, doc: "a standby has not loaded the policy" }
      - { name: standby-lacks-copies, type: flag, doc: "after a failover to a standby, writes would wait for min-copies" }
      - { name: users-outdated, type: flag, doc: "shared: its users have seen another timeline. Requests fail until they close it" }
      - { name: pass-due, type: flag, doc: "a pass has left out a node. Another pass follows when that node is back" }
      - { name: successor, type: string, checks: { max-len: 64 }, doc: "demote: the host name or address of the standby that is to take over" }
      - { name: quiesce-ms, type: u32, checks: { min: 1000, max: 60000 }, doc: "the time that its quiesce has left; 0 if it is not quiesced" }
      - { name: quiesced-nodes, type: binary, checks: { exact-len: 32 }, doc: "quiesce: bit n % 8 of byte n / 8 says that node n has the data of this point in time" }
      - { name: data-shards, type: u32, doc: "the number of data shards of an extent; copies minus this is the number of parities. 0 without parity" }
      - { name: journal-extents, type: u32, doc: "with parity: the number of extents of the journal. The extents of the data follow them" }
      - { name: wrong, type: u32, checks: { max: 255 }, doc: "scrub: with repair and parity, the number of the node that is wrong" }
      - { name: journal-trouble, type: string, doc: "with parity: why the journal holds up all writes, or all requests; else empty" }
      - { name: accept, type: flag, doc: "scrub: accept the data in maybe-wrong, and end the warning about it" }
      - { name: if-silent-ms, type: u32, checks: { min: 10000, max: 3600000 }, doc: "assemble only from exports that have heard no writer for so long" }
      - { name: advice, type: u32, enum: advice, doc: "on a standby: the next step for the problem that reason names" }
      - { name: client, type: flag, doc: "this machine uses a shared volume, and never takes over" }
      - { name: newest-format, type: string, doc: "the newest format that the module of this machine knows" }
      - { name: format, type: string, doc: "the oldest release that can run the volume, such as 1.0" }
      - { name: upgradable, type: flag, doc: "the module of this machine knows a newer format" }
      - { name: release, type: string, doc: "of the module of this machine, such as 1.0.2" }
      - { name: primary-release, type: string, doc: "on a standby: the release of the current or last primary" }
      - { name: standby-release, type: string, doc: "on the primary: the oldest release among the standbys; empty without any" }
      - { name: removing, type: flag, doc: "a node is leaving, or has left and its disk is not yet free" }
      - { name: zeroing, type: flag, doc: "its unwritten space is being zeroed in the background. written shows the progress" }
      - { name: dirty-limit, type: u64, doc: "bytes that may stay dirty to save writes of the bitmap. In a request, 0 is the default" }
      - { name: scan-contents, type: u8, doc: "the host looks for partitions, labels and the like in the volume" }
      - { name: rollback, type: u64, doc: "not 0: a rollback to a snapshot is unfinished. Only the process that has set this last can open the device" }
      - { name: checksums, type: u8, checks: { max: 1 }, doc: "each block of 4 KiB gets a checksum, and reads verify it. A new volume has them by default" }
      - { name: checksums-total, type: u64, doc: "bytes of written data that should have checksums" }
      - { name: checksums-done, type: u64, doc: "bytes of checksums-total that have them. DST computes the others in the background" }
      - { name: checksums-renewed, type: u64, doc: "bytes that got new checksums since the volume was started, because a crash may have interrupted their writes" }
      - { name: guest, type: flag, doc: "a guest's disk: it is shared, but only the writer writes" }
      - { name: ticket, type: u64, doc: "by which the record may name this machine as a writer; 0: it has none" }
      - { name: writer, type: string, checks: { max-len: 64 }, doc: "the host name of the writer; may be empty" }
      - { name: writer-ticket, type: u64, doc: "the ticket of the writer; 0: there is none" }
      - { name: next-writer, type: string, doc: "the host name of the machine that becomes the writer at its first write" }
      - { name: next-ticket, type: u64, doc: "the ticket of that machine; 0: there is none" }
      - { name: naming, type: u32, enum: naming, doc: "volume-writer: what the machine with this ticket is to be" }
  -
    name: export
    doc: A block device that is offered to other machines.
    attributes:
      - { name: name, type: string, checks: { max-len: 63 } }
      - { name: path, type: string, checks: { max-len: 255 }, doc: "the block device, or none for the forward export of a shared volume" }
      - { name: listen, type: nest, nested-attributes: addr, multi-attr: true, doc: "1 to 8 addresses" }
      - { name: read-only, type: flag }
      - { name: shared, type: flag, doc: "more than one writer at a time" }
      - { name: size, type: u64, doc: "bytes" }
      - { name: block-size, type: u32, doc: "bytes" }
      - { name: session, type: nest, nested-attributes: session, multi-attr: true }
      - { name: rejected, type: u64, doc: "connections that were refused, or closed after a protocol error" }
      - { name: max-sessions, type: u32, checks: { min: 1, max: 1024 } }
      - { name: nr-sessions, type: u32 }
      - { name: suspended, type: flag, doc: "initiators were asked to disconnect, and new sessions are refused" }
      - { name: tls, type: flag, doc: "peers must use TLS" }
      - { name: allow, type: nest, nested-attributes: rule, multi-attr: true, doc: "the allow-list, up to 16 rules" }
      - { name: denied, type: u64, doc: "connections that lacked the key, TLS or the right" }
      - { name: last-denied, type: string, doc: "the address of the last denied connection, and the reason" }
      - { name: force, type: flag, doc: "end the sessions that the new allow-list does not allow" }
      - { name: silence-ms, type: u32, doc: "for how long it has heard no writer; 0 if it is released" }
      - { name: released, type: flag, doc: "its last writer has stopped cleanly, so the next one need not wait" }
      - { name: provisioning, type: u32, enum: provisioning, doc: "of the block device" }
      - { name: empty, type: flag, doc: "in a request: the device is thin, and has no chunk yet" }
      - { name: no-tls, type: flag, doc: "peers no longer need TLS" }
      - { name: cleartext, type: u8, checks: { max: 1 }, doc: "encryption is turned off, except with TLS" }
  -
    name: session
    doc: The connections of one initiator to an export.
    attributes:
      - { name: id, type: u64 }
      - { name: client, type: binary, checks: { exact-len: 16 }, doc: "uuid of the initiator's volume" }
      - { name: volume, type: string, doc: "name of the initiator's volume" }
      - { name: role, type: u32, enum: role }
      - { name: connections, type: u32 }
      - { name: in-flight, type: u32 }
      - { name: peer, type: string, doc: "address of its first connection" }
      - { name: peer-name, type: string, doc: "the identity that the peer has proven: key:NAME or cert:NAME" }
      - { name: release, type: string, doc: "of the initiator's DST; empty if that is not known" }
      - { name: encryption, type: u32, enum: encryption }
  -
    name: policy
    doc: A policy.
    attributes:
      - { name: name, type: string, checks: { max-len: 15 } }
      - { name: link-id, type: u32, doc: "id of the BPF link; 0 if the policy has none" }
      - { name: callbacks, type: u32, doc: "bit n: dst_policy__callback_name(n)" }
      - { name: volumes, type: u32, doc: "number of volumes that use the policy" }
      - { name: description, type: string, doc: "one line; may be empty" }
      - { name: parameters, type: string, doc: "a line NAME: MEANING for each parameter" }
      - { name: refusal, type: string, doc: "why the last attempt to replace its program has failed; else empty" }
  -
    name: leg
    doc: One copy of some sectors, or one shard of their stripes.
    attributes:
      - { name: node, type: u32 }
      - { name: sector, type: u64, doc: "in the data area of the node" }
      - { name: in-sync, type: flag }
      - { name: shard, type: u32, doc: "with parity: its number. The data shards begin at 0, and P and Q follow" }
  -
    name: map
    doc: Where sectors of a volume are stored.
    attributes:
      - { name: volume, type: string, checks: { max-len: 27 } }
      - { name: sector, type: u64 }
      - { name: nr-sectors, type: u32, doc: "request: sectors to look up; reply: length of the contiguous run" }
      - { name: leg, type: nest, nested-attributes: leg, multi-attr: true }
      - { name: extent, type: u32 }
      - { name: unwritten, type: flag, doc: "these sectors are unwritten, and read as zeroes" }
      - { name: lost, type: flag, doc: "no copy of the extent is left, so requests for it fail" }
      - { name: shard, type: u32, doc: "with parity: the shard that has these sectors" }
  -
    name: range
    doc: Sectors of a volume that need the operator.
    attributes:
      - { name: volume, type: string, checks: { max-len: 27 } }
      - { name: kind, type: u32, enum: range-kind }
      - { name: sector, type: u64, doc: "the first one, of 512 bytes" }
      - { name: nr-sectors, type: u64 }
  -
    name: trial-node
    doc: A node that need not exist.
    attributes:
      - { name: size, type: u64, doc: "request: bytes of its disk; reply: of its slots" }
      - { name: weight, type: u32, checks: { min: 1, max: 1000000 } }
      - { name: zone, type: u32 }
      - { name: added, type: flag, doc: "it joins after the volume is made. Such nodes come last" }
      - { name: removed, type: flag, doc: "it leaves after the volume is made" }
      - { name: used-before, type: u64, doc: "bytes that it holds when the volume is made" }
      - { name: used-after, type: u64, doc: "bytes that it holds after the pass" }
      - { name: machine, type: u32, checks: { max: 256 }, doc: "the same for all nodes of one machine; 0 for a machine of its own" }
  -
    name: trial
    doc: What a policy does with a volume that need not exist.
    attributes:
      - { name: policy, type: string, checks: { max-len: 15 } }
      - { name: param, type: nest, nested-attributes: param, multi-attr: true }
      - { name: node, type: nest, nested-attributes: trial-node, multi-attr: true }
      - { name: size, type: u64, doc: "bytes of the volume; by default, as many as fit" }
      - { name: extent-size, type: u64, doc: "bytes" }
      - { name: copies, type: u32, doc: "of the new volume" }
      - { name: columns, type: u32 }
      - { name: shared-zone, type: u64, doc: "bytes of the new volume that have two copies in one zone other than 0" }
      - { name: single-zone, type: u64, doc: "bytes of the new volume that the loss of one zone other than 0 can destroy" }
      - { name: to-copy, type: u64, doc: "bytes that the pass writes" }
      - { name: no-room, type: u64, doc: "bytes of the extents that find no room in the pass" }
      - { name: reason, type: string, doc: "why the change of the nodes would be refused; else empty" }
      - { name: data-shards, type: u32, doc: "as for a volume" }
      - { name: single-machine, type: u64, doc: "bytes of the new volume that the loss of one machine can destroy" }
  -
    name: event
    doc: A change of state.
    attributes:
      - { name: kind, type: u32, enum: event-kind }
      - { name: name, type: string, doc: "name of the volume, policy or export" }
      - { name: node, type: u32, doc: "number of the node, in a node event" }
      - { name: old, type: string, doc: "previous state; empty for a new object" }
      - { name: new, type: string, doc: "state now" }
      - { name: reason, type: string }
      - { name: time-ns, type: u64, doc: "CLOCK_REALTIME" }
      - { name: uuid, type: binary, checks: { exact-len: 16 }, doc: "uuid of the volume" }
      - { name: advice, type: u32, enum: advice, doc: "in a message: the next step" }
  -
    name: op-stats
    doc: The requests of one kind that have ended while they were counted.
    attributes:
      - { name: op, type: u32, enum: io-op }
      - { name: requests, type: u64 }
      - { name: bytes, type: u64 }
      - { name: busy-ns, type: u64, doc: "sum of their latencies" }
      - { name: histogram, type: u64, multi-attr: true, doc: "requests by latency. Bucket n ends before 2^n microseconds; the last one has no end" }
  -
    name: stats
    doc: The counters of a volume or a node. Only the difference between two replies has a meaning.
    attributes:
      - { name: volume, type: string, checks: { max-len: 27 } }
      - { name: node, type: u32, doc: "number of the node; absent for the volume itself" }
      - { name: time-ns, type: u64, doc: "CLOCK_MONOTONIC" }
      - { name: op, type: nest, nested-attributes: op-stats, multi-attr: true, doc: "one for each enum dst_io_op, in order" }
      - { name: count-ms, type: u32, checks: { min: 1, max: 10000000 }, doc: "how long DST goes on counting" }
  -
    name: key
    doc: A pre-shared key of the network namespace.
    attributes:
      - { name: name, type: string, checks: { max-len: 31 } }
      - { name: secrets, type: binary, checks: { max-len: 256 }, doc: "32 bytes each. Volumes use the first secret, and exports accept all of them" }

operations:
  enum-model: unified
  list:
    -
      name: volume-create
      doc: Create a volume. Its block device exists when this returns.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name, uuid, policy, param, node, read-only, role, connections, io-timeout-ms, overwrite, no-wait, grace-ms,
                       data-digest, failover-ms, shared, raw, prefer, key, size, block-size, max-size,
                       resync-limit, scan-contents, checksums, guest]
        reply:
          attributes: [name, uuid, major, minor, size]
    -
      name: volume-assemble
      doc: |
        Start an existing volume from the superblocks of its nodes. EBUSY means that another machine uses it, ETXTBSY that a local
        disk is in use, ENODATA that no copy in sync is there, EREMCHG that unattended was refused,
        EUCLEAN that each given disk was rolled back, ENOEXEC that a disk needs a newer DST.
        With force-quorum or accept-data-loss, only the given nodes are used, the reply has the cost, and dry-run is allowed.
        EHOSTDOWN then means that data would be lost, and that a given node is unusable.
        The reply names the policy, which need not be loaded. With uuid,
        the nodes must belong to that volume, and it gets the name whatever its name was. Settings that are given replace the stored ones.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name, uuid, node, connections, io-timeout-ms, no-wait, grace-ms, takeover, data-digest, resync-limit, scan-contents,
                       force-quorum, accept-data-loss, without-journal, discover,
                       unattended, key, prefer, dry-run, if-silent-ms]
        reply:
          attributes: [name, uuid, major, minor, size, policy, old-extents, mixed-extents, lost-extents, absent, abandons,
                       force-quorum, without-journal]
    -
      name: volume-quiesce
      doc: |
        Hold the writes, and mark one point in time on all copies in sync, for snapshots of their disks. Reads go on.
        It ends with volume-resume, with any other change of the superblocks, or after quiesce-ms (default 10000).
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name, quiesce-ms]
        reply:
          attributes: [generation, quiesce-ms, quiesced-nodes]
    -
      name: volume-resume
      doc: |
        End a quiesce; with generation, only that one. ESTALE means that it has ended before, EINPROGRESS that the nodes have not
        stored its end yet. In the reply, quiesce-ms says how long writes have waited.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name, generation]
        reply:
          attributes: [generation, quiesce-ms]
    -
      name: volume-scrub
      doc: Start or stop a background check of the copies of a volume. It repairs what fails its checksum, and compares the rest.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name, repair, end, source, wrong, accept]
    -
      name: node-suspend
      doc: Stop using a node. After node-resume, DST copies the writes that it missed.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request: &node-request
          attributes: [name, node]
    -
      name: node-resume
      doc: Use a suspended or failed node again, or the export of a raw volume after it has restarted.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request: *node-request
    -
      name: node-replace
      doc: |
        Replace the disk of a node, and copy all data to the new disk. The node's own disk gets only what it missed.
        If the old disk is in sync, the new one is added with a new number. The old one is leaving until the new one is complete.
        With same-disk, EMEDIUMTYPE means another disk, and EALREADY that the node is in service or has that address.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name, node, overwrite, same-disk, dry-run, accept-data-loss]
        reply: &plan-reply
          attributes: [to-copy, size, copies]
    -
      name: node-resolve
      doc: Overwrite a node after a split brain. Writes that only this node has are lost.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request: *node-request
    -
      name: volume-stop
      doc: Stop a volume. This machine is no standby of it afterwards.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name, force]
    -
      name: volume-get
      doc: Show volumes, also those for which this machine is a standby.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name]
        reply: &volume-reply
          attributes: [name, uuid, policy, param, state, reason, size, block-size, copies, policy-faults, open, held, major,
                       minor, read-only, role, connections, io-timeout-ms, in-sync-nodes, nr-nodes, no-wait, grace-ms, metadata, generation, votes,
                       nr-votes, region-size, dirty, scrub-done, scrub-total, scrub-errors, repaired, scrub-skipped,
                       last-scrub-time, last-scrub-repaired, last-scrub-skipped, mismatched, unverified, unreadable, min-copies,
                       too-few-copies, writes-lost, lost, lost-offset, lost-length, data-digest, failover-ms, shared, raw, prefer, key,
                       attached, standbys, has-primary, primary, max-size, extent-size, data-offset, columns, chunk, written,
                       least-copies, policy-missing, room-to-heal, moving, move-done, move-total, move-reason,
                       no-room, resync-limit, resync-paused, resync-deferred, suspect, maybe-wrong, mismatch-overflow, lost-full,
                       failed-reads, failed-read-offset, failed-writes, failed-write-offset, unavailable, lost-extents,
                       lost-unplaced, has-votes, spare-votes, room-for-machine, colocated, no-failover, no-route, split-brain,
                       standby-lacks-policy, has-standby, standby-lacks-copies, users-outdated, pass-due, quiesce-ms,
                       data-shards, journal-extents, journal-trouble, client, newest-format, format, upgradable, release, primary-release,
                       standby-release, removing, advice, zeroing, dirty-limit, scan-contents, rollback,
                       checksums, checksums-total, checksums-done, checksums-renewed,
                       guest, ticket, writer, writer-ticket, next-writer, next-ticket]
      dump:
        pre: dst-nl-dump-admin
        reply: *volume-reply
    -
      name: node-get
      doc: Show the nodes of one volume or of all volumes, in order, one message per node.
      attribute-set: volume
      flags: [admin-perm]
      dump:
        pre: dst-nl-dump-admin
        request:
          attributes: [name]
        reply:
          attributes: [name, node]
    -
      name: export-add
      doc: Offer a block device to other machines.
      attribute-set: export
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name, path, listen, read-only, shared, max-sessions, tls, allow, provisioning, empty, cleartext]
    -
      name: export-remove
      doc: Remove an export and close its sessions.
      attribute-set: export
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name]
    -
      name: export-suspend
      doc: Ask the initiators to stop using an export until export-resume. Waits until its disk is idle.
      attribute-set: export
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name]
    -
      name: export-resume
      doc: Accept sessions again after export-suspend.
      attribute-set: export
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name]
    -
      name: export-get
      doc: Show exports.
      attribute-set: export
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name]
        reply: &export-reply
          attributes: [name, path, listen, read-only, shared, size, block-size, rejected, max-sessions, nr-sessions, suspended, tls, allow, denied, last-denied,
                       silence-ms, released, provisioning, cleartext]
      dump:
        pre: dst-nl-dump-admin
        reply: *export-reply
    -
      name: session-get
      doc: Show the sessions of one export or of all exports, one message per session.
      attribute-set: export
      flags: [admin-perm]
      dump:
        pre: dst-nl-dump-admin
        request:
          attributes: [name]
        reply:
          attributes: [name, session]
    -
      name: policy-get
      doc: Show the loaded policies.
      attribute-set: policy
      flags: [admin-perm]
      dump:
        pre: dst-nl-dump-admin
        reply:
          attributes: [name, link-id, callbacks, volumes, description, parameters, refusal]
    -
      name: map-get
      doc: |
        Show where sectors are stored, and which copies are in sync.
        With lost, show the start of the first lost extent from extent on instead; ENODATA if there is none.
      attribute-set: map
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [volume, sector, nr-sectors, extent, lost]
        reply:
          attributes: [volume, sector, nr-sectors, leg, extent, unwritten, lost, shard]
    -
      name: event
      doc: A change of state.
      attribute-set: event
      event:
        attributes: [kind, name, node, old, new, reason, time-ns, uuid]
      mcgrp: events
    -
      name: node-add
      doc: Add a node to a running volume. The reply has its number.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name, node, overwrite, dry-run]
        reply:
          attributes: [name, node, to-copy]
    -
      name: node-remove
      doc: |
        Remove a node from a running volume. The other nodes keep their numbers. If its extents must move first, the
        node is only marked as leaving, and DST removes it when it is empty. ENOSPC means that the other nodes lack room.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name, node, dry-run, accept-data-loss]
        reply: *plan-reply
    -
      name: volume-resize
      doc: Give a running volume another size; by default, the largest one that its disks allow now. Only shrink allows a smaller one. With force, each disk gets only the slots that the size needs, and nodes may be away.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name, size, shrink, force, dry-run]
        reply: *plan-reply
    -
      name: stats-get
      doc: Show the counters of each volume, followed by those of its nodes, and go on counting for some time.
      attribute-set: stats
      flags: [admin-perm]
      dump:
        pre: dst-nl-dump-admin
        request:
          attributes: [volume, count-ms]
        reply:
          attributes: [volume, node, time-ns, op]
    -
      name: volume-set
      doc: |
        Change settings of a running volume. What is not given stays. A parameter without a value is removed. After a refusal
        nothing has changed, except for EINPROGRESS: too few nodes have stored the change yet. A new policy gets the parameters that
        are given, and inherits the copies. A change of the policy or its parameters starts a pass.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name, new-name, param, io-timeout-ms, grace-ms, failover-ms, policy, dry-run, resync-limit, resync-paused, no-wait,
                       data-digest, accept-data-loss, dirty-limit, scan-contents, rollback, checksums, guest]
        reply: *plan-reply
    -
      name: export-set
      doc: Replace the allow-list of an export. Without force, this fails with EBUSY if a session would have to end.
      attribute-set: export
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name, allow, force, tls, no-tls, cleartext]
    -
      name: volume-clear
      doc: Confirm a loss. Flushes succeed again after a cache was lost, and lost extents become unwritten.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name]
    -
      name: volume-attach
      doc: |
        Make this machine a standby of a volume with failover. If it is attached already, prefer, client and key change, and it also watches the given nodes.
        The reply names the policy, which should be loaded before a takeover. With unattended, a clone gets EREMCHG.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name, uuid, node, connections, unattended, key, prefer, client]
        reply:
          attributes: [policy]
    -
      name: volume-promote
      doc: Make a standby the primary. The primary of a shared volume hands it over; another volume must have none.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name]
    -
      name: volume-demote
      doc: Make the primary a standby, which does not take over again until another machine has done so. ENOLINK means that no standby could take over.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name, force, failed, successor]
    -
      name: volume-rebalance
      doc: |
        Start a pass, which moves extents to where the policy wants them. With end, cancel the pass.
        Extents then stay where they are, and no node is leaving any more.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name, end, dry-run]
        reply: *plan-reply
    -
      name: policy-try
      doc: Let a loaded policy place a volume on nodes that need not exist. Then add and remove nodes, and try a pass. No disk is used.
      attribute-set: trial
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [policy, param, node, size]
        reply:
          attributes: [node, size, extent-size, copies, columns, shared-zone, single-zone, to-copy, no-room, reason, data-shards,
                       single-machine]
    -
      name: node-set
      doc: Change the zone or the weight of a node with data. What is not given stays. A pass follows.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name, node, dry-run]
        reply: *plan-reply
    -
      name: range-get
      doc: Show the sectors of a volume that are lost, or whose copies differ. Lost extents are not among them.
      attribute-set: range
      flags: [admin-perm]
      dump:
        pre: dst-nl-dump-admin
        request:
          attributes: [volume]
        reply:
          attributes: [kind, sector, nr-sectors]
    -
      name: message
      doc: The whole text of an error or a warning, if the ACK has no room for it, or if it has advice. Only the sender of the request gets it, before that ACK.
      attribute-set: event
      event:
        attributes: [reason, advice]
    -
      name: volume-upgrade
      doc: |
        Give a running volume the newest format, so that releases before that format refuse it. EAGAIN means that a node is away,
        ENOEXEC that the machine of a node or a standby has an older release.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name, dry-run]
    -
      name: key-set
      doc: Add or replace a key. Without secrets, remove it. The sessions whose secret is gone end.
      attribute-set: key
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name, secrets]
    -
      name: key-get
      doc: List the names of the keys. No command returns a secret.
      attribute-set: key
      flags: [admin-perm]
      dump:
        pre: dst-nl-dump-admin
        reply:
          attributes: [name]
    -
      name: volume-ticket
      doc: Give this machine another ticket for a guest's disk, or none. It must be random. EBUSY means that the device is open.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name, ticket]
    -
      name: volume-writer
      doc: |
        On the primary of a guest's disk, change the writers that its record names. EREMOTE means that this machine is not the
        primary. After EINPROGRESS, a later commit may still make the change.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        post: dst-nl-do-end
        request:
          attributes: [name, naming, ticket, writer]

mcast-groups:
  list:
    - { name: events, flags: [admin-perm] }
