# SPDX-License-Identifier: ((GPL-2.0 WITH Linux-syscall-note) OR BSD-3-Clause)
name: dst
protocol: genetlink
doc: Control of DST volumes, their nodes, exports and policies.

definitions:
  -
    name: volume-state
    type: enum
    doc: What a volume does with I/O.
    entries:
      - name: assembling
        doc: being made; not there yet
      - name: active
        doc: every node is up
      - name: degraded
        doc: a node is not up; what is left of the data is served
      - name: policy-lost
        doc: the policy was detached; I/O waits until it is registered again
      - name: faulted
        doc: the policy answered wrongly where data lives; writes fail, the reason says why
      - name: stopped
        doc: gone
      - name: held
        doc: no quorum, or no copy that may be used; I/O waits until nodes come back
      - name: fenced
        doc: another one has taken its nodes over; all I/O fails
      - name: suspended
        doc: by the operator; I/O waits until it is resumed
  -
    name: node-state
    type: enum
    doc: What is known of a node.
    entries:
      - name: connecting
        doc: being opened or connected
      - name: up
        doc: in service
      - name: failed
        doc: its medium reports errors; out of service
      - name: lost
        doc: the connection broke; it may be back within the grace time, I/O for it waits
      - name: away
        doc: the volume goes on without it, connecting goes on
      - name: suspended
        doc: by the operator or by its target
      - name: syncing
        doc: gets writes and is being given what it missed
      - name: refused
        doc: must not be used; the reason says why
  -
    name: role
    type: enum
    doc: What an initiator may do with an export.
    entries: [writer, reader, shared]
  -
    name: transport
    type: enum
    doc: The kind of an address.
    entries: [tcp, unix, vsock]
  -
    name: event-kind
    type: enum
    doc: What an event is about.
    entries: [volume, node, policy, export, session]

attribute-sets:
  -
    name: addr
    doc: Where an export listens, or is reached.
    attributes:
      - { name: transport, type: u32, enum: transport }
      - { name: sockaddr, type: binary, checks: { max-len: 128 }, doc: "struct sockaddr of the family" }
  -
    name: param
    doc: A parameter of a volume, for its policy.
    attributes:
      - { name: name, type: string, checks: { max-len: 31 } }
      - { name: value, type: u64 }
  -
    name: node
    doc: A node of a volume. One of path and addr says where it is.
    attributes:
      - { name: index, type: u32 }
      - { name: path, type: string, checks: { max-len: 255 }, doc: "a local block device, or export:NAME for an export of this machine, used without a socket" }
      - { name: addr, type: nest, nested-attributes: addr, doc: "a remote node" }
      - { name: export, type: string, checks: { max-len: 63 }, doc: "name of the export, with addr" }
      - { name: weight, type: u32, checks: { min: 1, max: 1000000 } }
      - { name: zone, type: u32 }
      - { name: state, type: u32, enum: node-state }
      - { name: reason, type: string, doc: "why it is in that state; may be empty" }
      - { name: size, type: u64, doc: "data area in bytes" }
      - { name: in-flight, type: u32 }
      - { name: errors, type: u64 }
      - { name: reads, type: u64, doc: "completed" }
      - { name: writes, type: u64, doc: "completed" }
      - { name: latency-ns, type: u64, doc: "moving average of a read" }
      - { name: connections, type: u32, doc: "of a remote node" }
      - { name: volume, type: string, doc: "in a dump of nodes" }
      - { name: witness, type: flag, doc: "votes, holds no data" }
      - { name: uuid, type: binary, checks: { exact-len: 16 }, doc: "of its medium" }
      - { name: in-sync, type: flag, doc: "as the superblocks say" }
      - { name: dirty, type: u64, doc: "bytes that it lacks; of one that is away, at most" }
      - { name: sync-total, type: u64, doc: "bytes that this resync began with" }
      - { name: sync-rate, type: u64, doc: "bytes a second, of late" }
      - { name: since-ms, type: u64, doc: "how long it has been in its state" }
      - { name: left-ms, type: u64, doc: "of one that is lost: what is left of the grace time" }
      - { name: sync-same, type: u64, doc: "bytes that the last resync found the same by their digests, and did not copy" }
      - { name: disk-size, type: u64, doc: "bytes that its disk had when DST opened it; 0 if it never did" }
  -
    name: volume
    attributes:
      - { name: name, type: string, checks: { max-len: 27 } }
      - { name: uuid, type: binary, checks: { exact-len: 16 } }
      - { name: policy, type: string, checks: { max-len: 15 } }
      - { name: param, type: nest, nested-attributes: param, multi-attr: true }
      - { name: node, type: nest, nested-attributes: node, multi-attr: true }
      - { name: state, type: u32, enum: volume-state }
      - { name: reason, type: string }
      - { name: size, type: u64, doc: "bytes" }
      - { name: block-size, type: u32 }
      - { name: copies, type: u32 }
      - { name: policy-faults, type: u64, doc: "wrong answers of the policy so far" }
      - { name: open, type: u32, doc: "how many have the device open" }
      - { name: held, type: u32, doc: "requests that wait: for the policy, a quorum, or the end of a suspension" }
      - { name: major, type: u32 }
      - { name: minor, type: u32 }
      - { name: force, type: flag, doc: "stop although it is open; what is under way fails" }
      - { name: read-only, type: flag }
      - { name: role, type: u32, enum: role, doc: "how remote nodes are opened" }
      - { name: connections, type: u32, checks: { min: 1, max: 64 }, doc: "connections a remote node, at most" }
      - { name: io-timeout-ms, type: u32, checks: { min: 1000, max: 3600000 }, doc: "after that time without an answer a remote node's connection is given up" }
      - { name: in-sync-nodes, type: u32 }
      - { name: nr-nodes, type: u32 }
      - { name: overwrite, type: flag, doc: "take nodes that are not blank; what is on them is lost" }
      - { name: no-wait, type: flag, doc: "requests that would wait for a node or a quorum fail at once" }
      - { name: grace-ms, type: u32, checks: { max: 3600000 }, doc: "how long a lost node is waited for" }
      - { name: degraded, type: flag, doc: "assemble without a quorum, or without nodes that are needed to be safe" }
      - { name: takeover, type: flag, doc: "assemble although another one has the nodes: it is fenced" }
      - { name: metadata, type: flag, doc: "its nodes hold superblocks" }
      - { name: age, type: u64, doc: "sequence number of its age" }
      - { name: votes, type: u32, doc: "nodes with a superblock that are there now" }
      - { name: nr-votes, type: u32, doc: "nodes with a superblock" }
      - { name: region-size, type: u64, doc: "bytes; 0 without dirty tracking" }
      - { name: dirty, type: u64, doc: "bytes in regions that are marked in the bitmap" }
      - { name: repair, type: flag, doc: "scrub: make copies that differ the same as the first one" }
      - { name: scrub-done, type: u64, doc: "bytes that the last or running scrub is through with" }
      - { name: scrub-total, type: u64, doc: "bytes that it compares; 0 while none has run" }
      - { name: scrub-errors, type: u64, doc: "bytes that differed" }
      - { name: repaired, type: u64, doc: "reads that failed on one copy and were mended from another" }
      - { name: end, type: flag, doc: "scrub: stop the one that runs" }
      - { name: checksum, type: flag, doc: "resynchronization compares digests first, and copies only what differs" }
      - { name: scrub-skipped, type: u64, doc: "bytes of scrub-done of which not every copy was there, or it was stopped before" }
  -
    name: export
    attributes:
      - { name: name, type: string, checks: { max-len: 63 } }
      - { name: path, type: string, checks: { max-len: 255 }, doc: "the block device" }
      - { name: listen, type: nest, nested-attributes: addr, multi-attr: true, doc: "1 to 8 addresses" }
      - { name: read-only, type: flag }
      - { name: shared, type: flag, doc: "more than one writer at a time" }
      - { name: size, type: u64, doc: "bytes" }
      - { name: block-size, type: u32 }
      - { name: session, type: nest, nested-attributes: session, multi-attr: true }
      - { name: rejected, type: u64, doc: "connections refused or closed for what they sent" }
      - { name: max-sessions, type: u32, checks: { min: 1, max: 1024 } }
      - { name: nr-sessions, type: u32 }
      - { name: suspended, type: flag, doc: "sessions were asked to leave, new ones are refused for now" }
  -
    name: session
    doc: One initiator at an export.
    attributes:
      - { name: id, type: u64 }
      - { name: client, type: binary, checks: { exact-len: 16 }, doc: "uuid of the initiator's volume" }
      - { name: volume, type: string, doc: "what the initiator calls it" }
      - { name: role, type: u32, enum: role }
      - { name: connections, type: u32 }
      - { name: in-flight, type: u32 }
      - { name: peer, type: string, doc: "address of its first connection" }
  -
    name: policy
    attributes:
      - { name: name, type: string, checks: { max-len: 15 } }
      - { name: link-id, type: u32, doc: "of its BPF link; 0 if it has none" }
      - { name: callbacks, type: u32, doc: "bit n: callback n of struct dstb_policy_ops" }
      - { name: volumes, type: u32, doc: "how many use it" }
  -
    name: leg
    attributes:
      - { name: node, type: u32 }
      - { name: sector, type: u64 }
      - { name: in-sync, type: flag }
  -
    name: map
    doc: Where sectors of a volume live.
    attributes:
      - { name: volume, type: string, checks: { max-len: 27 } }
      - { name: sector, type: u64 }
      - { name: nr-sectors, type: u32, doc: "asked, and how long the run of the answer is" }
      - { name: leg, type: nest, nested-attributes: leg, multi-attr: true }
  -
    name: event
    attributes:
      - { name: kind, type: u32, enum: event-kind }
      - { name: name, type: string, doc: "of the volume, policy or export" }
      - { name: node, type: u32, doc: "index, of a node's event" }
      - { name: old, type: string, doc: "state before; empty for what is new" }
      - { name: new, type: string, doc: "state now" }
      - { name: reason, type: string }
      - { name: time-ns, type: u64, doc: "CLOCK_REALTIME" }
      - { name: uuid, type: binary, checks: { exact-len: 16 }, doc: "of the volume" }

operations:
  enum-model: unified
  list:
    -
      name: volume-create
      doc: Make a volume; its block device is /dev/dst/NAME when this returns.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        request:
          attributes: [name, uuid, policy, param, node, read-only, role, connections, io-timeout-ms, overwrite, no-wait, grace-ms, checksum]
        reply:
          attributes: [name, uuid, major, minor, size]
    -
      name: volume-assemble
      doc: Bring back a volume that is described by the superblocks of its nodes.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        request:
          attributes: [name, node, connections, io-timeout-ms, no-wait, grace-ms, degraded, takeover, checksum]
        reply:
          attributes: [name, uuid, major, minor, size]
    -
      name: volume-suspend
      doc: Let what is under way end and hold new I/O until volume-resume.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        request:
          attributes: [name]
    -
      name: volume-resume
      doc: Go on after volume-suspend.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        request:
          attributes: [name]
    -
      name: volume-scrub
      doc: Compare the copies of a volume in the background, or end that.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        request:
          attributes: [name, repair, end]
    -
      name: node-suspend
      doc: Do without a node for a while; what it misses is resynchronized when it is resumed.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        request: &node-request
          attributes: [name, node]
    -
      name: node-resume
      doc: Go on with a node that was suspended, or has failed.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        request: *node-request
    -
      name: node-replace
      doc: Put another medium in the place of a node; it gets everything by resynchronization.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        request:
          attributes: [name, node, overwrite]
    -
      name: node-resolve
      doc: Throw away what a diverged node has, and resynchronize it.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        request: *node-request
    -
      name: volume-stop
      doc: Stop a volume.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        request:
          attributes: [name, force]
    -
      name: volume-get
      doc: Show volumes.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        request:
          attributes: [name]
        reply: &volume-reply
          attributes: [name, uuid, policy, param, state, reason, size, block-size, copies, policy-faults, open, held, major,
                       minor, read-only, role, connections, io-timeout-ms, in-sync-nodes, nr-nodes, no-wait, grace-ms, metadata, age, votes,
                       nr-votes, region-size, dirty, scrub-done, scrub-total, scrub-errors, repaired, checksum, scrub-skipped]
      dump:
        pre: dst-nl-dump-admin
        reply: *volume-reply
    -
      name: node-get
      doc: Show the nodes of a volume, or of all, in order; a message a node.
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
        request:
          attributes: [name, path, listen, read-only, shared, max-sessions]
    -
      name: export-remove
      doc: Take an export back; its sessions are closed.
      attribute-set: export
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        request:
          attributes: [name]
    -
      name: export-suspend
      doc: Ask the initiators to do without this export, until export-resume; waits until its device is idle.
      attribute-set: export
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        request:
          attributes: [name]
    -
      name: export-resume
      doc: Go on after export-suspend.
      attribute-set: export
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        request:
          attributes: [name]
    -
      name: export-get
      doc: Show exports.
      attribute-set: export
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        request:
          attributes: [name]
        reply: &export-reply
          attributes: [name, path, listen, read-only, shared, size, block-size, rejected, max-sessions, nr-sessions, suspended]
      dump:
        pre: dst-nl-dump-admin
        reply: *export-reply
    -
      name: session-get
      doc: Show the sessions of an export, or of all; a message a session.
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
      doc: Show the registered policies.
      attribute-set: policy
      flags: [admin-perm]
      dump:
        pre: dst-nl-dump-admin
        reply:
          attributes: [name, link-id, callbacks, volumes]
    -
      name: map-get
      doc: Ask the policy where sectors live, and the core which legs are in sync.
      attribute-set: map
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        request:
          attributes: [volume, sector, nr-sectors]
        reply:
          attributes: [volume, sector, nr-sectors, leg]
    -
      name: event
      doc: A change of state.
      attribute-set: event
      event:
        attributes: [kind, name, node, old, new, reason, time-ns, uuid]
      mcgrp: events
    -
      name: node-add
      doc: Give a volume a node more while it runs; the reply has its index. Nodes with data come before witnesses.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        request:
          attributes: [name, node, overwrite]
        reply:
          attributes: [name, node]
    -
      name: node-remove
      doc: Take a node from a volume while it runs; those after it get the index before theirs.
      attribute-set: volume
      flags: [admin-perm]
      do:
        pre: dst-nl-do-admin
        request: *node-request

mcast-groups:
  list:
    - { name: events, flags: [admin-perm] }
