---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
    helm.sh/resource-policy: keep
  name: dstsnapshots.dst.internal
spec:
  group: dst.internal
  names:
    kind: DstSnapshot
    listKind: DstSnapshotList
    plural: dstsnapshots
    singular: dstsnapshot
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.volume
      name: Volume
      type: string
    - jsonPath: .status.copies
      name: Copies
      type: integer
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.machines
      name: Machines
      type: string
    - jsonPath: .status.problem
      name: Problem
      type: string
    name: v1
    schema:
      openAPIV3Schema:
        description: DstSnapshot is a thin snapshot of each copy in sync. To delete
          this object destroys no data.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: SnapshotSpec names the volume of a snapshot.
            properties:
              blockSize:
                description: BlockSize is the volume's sector size. Each clone inherits
                  it.
                format: int64
                type: integer
              clone:
                description: |-
                  Clone is set if the snapshot is taken only to clone a volume, and names the new DstVolume. The
                  snapshot is destroyed when the clone no longer needs it. The base of a Transfer names its own volume.
                type: string
              destroy:
                description: Destroy erases the snapshot.
                type: boolean
              maxSize:
                description: MaxSize is the volume's maximum size. Each clone inherits
                  it.
                format: int64
                type: integer
              pool:
                description: Pool is the volume's Pool.
                type: string
              poolClass:
                description: PoolClass is the class of the volume's pools. A clone
                  needs the same one.
                type: string
              recovered:
                description: Recovered says that "dst-csi recover" made the object
                  from the disks. The snapshot is never taken again.
                type: boolean
              uuid:
                description: UUID is the volume's UUID.
                type: string
              volume:
                description: Volume is the name of the DstVolume, which may be deleted.
                type: string
            required:
            - maxSize
            - uuid
            - volume
            type: object
          status:
            description: SnapshotStatus is the progress of a snapshot.
            properties:
              attempt:
                description: Attempt is the latest attempt to take the snapshot. The
                  primary's agent writes it.
                properties:
                  closed:
                    description: Closed says that the quiesce has ended.
                    type: boolean
                  generation:
                    description: Generation is the volume's generation during the
                      quiesce.
                    format: int64
                    type: integer
                  holders:
                    description: |-
                      Holders are the machines that are to take the snapshot. Once Closed is set, they are those that took it.
                      Once the snapshot is ready, the controller adds and removes machines.
                    items:
                      type: string
                    type: array
                  id:
                    description: ID has 8 hexadecimal digits. It is a part of the
                      names in the pools.
                    type: string
                  size:
                    description: Size is the size of the volume, in bytes.
                    format: int64
                    type: integer
                  time:
                    description: Time is in seconds since 1970.
                    format: int64
                    type: integer
                required:
                - closed
                - generation
                - holders
                - id
                - size
                - time
                type: object
              copies:
                description: Copies is the controller's count of the machines that
                  have the snapshot, and whose pool works.
                type: integer
              machines:
                description: Machines and Problem are the controller's summary for
                  people.
                type: string
              parts:
                additionalProperties:
                  description: Part is the snapshot of one copy.
                  properties:
                    copies:
                      description: Copies is the number of copies that the volume
                        had.
                      type: integer
                    damaged:
                      description: Damaged says that a scrub or a transfer has found
                        bad blocks in it.
                      type: boolean
                    error:
                      type: string
                    id:
                      description: ID is the ID of the attempt that took this part.
                      type: string
                    noRoom:
                      description: NoRoom says that the pool has refused the snapshot
                        for lack of room.
                      type: boolean
                    node:
                      description: Node is the copy's node number in the volume, as
                        dstctl shows it.
                      type: string
                    state:
                      description: PartState is the state of a Part.
                      type: string
                    unusable:
                      description: Unusable says that the pool may still have this
                        lost part, but can't read it.
                      type: boolean
                  required:
                  - error
                  - id
                  - noRoom
                  - node
                  - state
                  type: object
                description: Parts has an entry from each agent that takes part.
                type: object
              problem:
                type: string
              surplus:
                description: Surplus is a machine that may erase its copy. The controller
                  sets it while enough others are good.
                type: string
              transfer:
                description: Transfer is the copy that is being made. The controller
                  begins and ends it.
                properties:
                  address:
                    description: Address, Room, ChunkSize and Damaged are from "dstctl
                      copy expect".
                    type: string
                  base:
                    description: Base is the snapshot or copy in the pool of To that
                      the replica begins with; empty for none.
                    type: string
                  chunkSize:
                    format: int64
                    type: integer
                  damaged:
                    type: string
                  error:
                    description: Error is why a step has failed at FailedAt, in seconds
                      since 1970. It stays until there is progress.
                    type: string
                  failedAt:
                    format: int64
                    type: integer
                  failures:
                    type: integer
                  filled:
                    description: Filled is from "dstctl copy fill".
                    format: int64
                    type: integer
                  from:
                    type: string
                  id:
                    description: ID is random. The replica in the pool has it, too.
                    type: string
                  room:
                    format: int64
                    type: integer
                  size:
                    description: Size and Tags are from "dstctl copy describe".
                    format: int64
                    type: integer
                  step:
                    description: Step is the next step of a Transfer.
                    type: string
                  tags:
                    additionalProperties:
                      type: string
                    type: object
                  to:
                    type: string
                required:
                - address
                - base
                - chunkSize
                - damaged
                - error
                - failedAt
                - failures
                - filled
                - from
                - id
                - room
                - size
                - step
                - to
                type: object
              wanted:
                description: Wanted is the number of copies that it is to have. The
                  controller sets it once the snapshot is ready.
                type: integer
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
