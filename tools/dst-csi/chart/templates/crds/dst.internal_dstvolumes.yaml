---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
    helm.sh/resource-policy: keep
  name: dstvolumes.dst.internal
spec:
  group: dst.internal
  names:
    kind: DstVolume
    listKind: DstVolumeList
    plural: dstvolumes
    singular: dstvolume
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.claim.namespace
      name: Namespace
      type: string
    - jsonPath: .spec.claim.name
      name: Claim
      type: string
    - jsonPath: .status.shown.size
      name: Size
      type: string
    - jsonPath: .status.shown.health
      name: Health
      type: string
    - jsonPath: .status.shown.users
      name: Used on
      type: string
    - jsonPath: .status.shown.replicas
      name: Replicas
      type: string
    - jsonPath: .status.report.format
      name: Format
      priority: 1
      type: string
    - jsonPath: .status.shown.problem
      name: Problem
      type: string
    name: v1
    schema:
      openAPIV3Schema:
        description: DstVolume is a volume of DST. To delete this object destroys
          no data.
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
            description: VolumeSpec is the desired state of a volume.
            properties:
              blockSize:
                description: BlockSize is the volume's sector size, in bytes. A pool
                  with larger sectors can't have a copy.
                format: int64
                type: integer
              claim:
                description: Claim is the PersistentVolumeClaim for which the volume
                  was created.
                properties:
                  access:
                    description: Access is the access mode.
                    type: string
                  class:
                    description: Class is the name of the StorageClass.
                    type: string
                  fsType:
                    description: FSType is the file system; empty for raw block.
                    type: string
                  name:
                    type: string
                  namespace:
                    type: string
                type: object
              copies:
                description: Copies is the number of replicas with data. A volume
                  with two copies also gets a witness.
                maximum: 3
                minimum: 1
                type: integer
              destroy:
                description: Destroy erases all data. Only DeleteVolume sets it, or
                  a creation that gives up.
                type: boolean
              maxSize:
                description: MaxSize is the size to which the volume can grow, in
                  bytes.
                format: int64
                type: integer
              pool:
                description: Pool is the name of the thin pools that may have its
                  replicas; empty for any.
                type: string
              poolClass:
                description: PoolClass is the class of the pools that may have its
                  data; empty for the class of each machine's first pool.
                type: string
              recovered:
                description: Recovered says that "dst-csi recover" made the object
                  from the disks, which may have data.
                type: boolean
              replicas:
                description: Replicas are the machines with a copy or a witness.
                items:
                  description: Replica is a copy or a witness.
                  properties:
                    cloned:
                      description: Cloned says that the replica is created from the
                        source snapshot on its machine.
                      type: boolean
                    machine:
                      type: string
                    phase:
                      description: Phase says how far the removal of a replica has
                        come.
                      enum:
                      - Leaving
                      - Removed
                      type: string
                    temporary:
                      description: |-
                        Temporary says that this cloned replica is only the source from which the other copies are synced,
                        because its pool has no room for the volume. Its phase is never Wanted, and no pod gets the volume
                        while it is a member.
                      type: boolean
                    twin:
                      description: Twin counts the cloned replicas before this one
                        whose part of the snapshot is from the same node.
                      type: integer
                    witness:
                      type: boolean
                  required:
                  - machine
                  type: object
                type: array
              request:
                description: Request is the name that CreateVolume was given, which
                  is the name of the PersistentVolume.
                type: string
              shared:
                description: Shared says that several machines may use the volume
                  at once.
                type: boolean
              size:
                description: Size is in bytes.
                format: int64
                type: integer
              source:
                description: Source is the snapshot that a clone begins with.
                properties:
                  copy:
                    description: Copy is the snapshot's name in the pools.
                    type: string
                  numbers:
                    description: Numbers are the node numbers of the cloned replicas
                      in the origin, such as "0,1".
                    type: string
                  origin:
                    description: 'Origin is what the request has named: a snapshot
                      or a volume.'
                    type: string
                  snapshot:
                    description: Snapshot is the name of the DstSnapshot.
                    type: string
                required:
                - copy
                - numbers
                - origin
                - snapshot
                type: object
              time:
                description: Time is when the volume was created, in seconds since
                  1970.
                format: int64
                type: integer
              uuid:
                description: UUID is the volume's UUID in the superblocks.
                type: string
              zoneKey:
                description: ZoneKey is the label of a Node that names its zone.
                type: string
            required:
            - copies
            - maxSize
            - replicas
            - request
            - size
            - time
            - uuid
            type: object
          status:
            description: VolumeStatus says what is known of a volume.
            properties:
              copies:
                additionalProperties:
                  description: Copy is the logical volume of a replica.
                  properties:
                    address:
                      description: Address is the address of the copy's export; empty
                        until the copy was first exported.
                      type: string
                    error:
                      description: Error is why the copy does not match the spec.
                      type: string
                    gone:
                      description: Gone says that the copy was erased, as the spec
                        asks.
                      type: boolean
                    size:
                      description: Size is the largest volume size that the copy can
                        hold, in bytes.
                      format: int64
                      type: integer
                  required:
                  - address
                  - error
                  - gone
                  - size
                  type: object
                description: Copies has an entry from the agent of each replica.
                type: object
              error:
                description: Error is why the primary's agent can't start the volume
                  or change it.
                type: string
              fenced:
                additionalProperties:
                  type: string
                description: |-
                  Fenced has the Use.Token of each machine that has lost the volume. The agent that fenced the
                  machine writes it, or the machine's own agent.
                type: object
              formatted:
                description: Formatted is set by an agent before the first use.
                type: boolean
              idlePrimary:
                description: |-
                  IdlePrimary is the machine that the controller has chosen to run the volume while no pod uses it,
                  for example for a resync or a snapshot.
                type: string
              report:
                description: Report is the latest report from a primary's agent. The
                  first report shows that the volume was created.
                properties:
                  busy:
                    description: Busy says that the volume moves data, or scrubs.
                    type: boolean
                  format:
                    description: Format is the oldest release that can run the volume,
                      such as "1.0".
                    type: string
                  generation:
                    description: |-
                      Generation is the generation of the volume's membership record. It orders the reports of different
                      primaries.
                    format: int64
                    type: integer
                  health:
                    description: Health is healthy, degraded or down.
                    type: string
                  members:
                    items:
                      description: Member is a node that the superblocks name.
                      properties:
                        machine:
                          description: Machine is empty if no agent has reported the
                            member's address.
                          type: string
                        state:
                          description: State is as in "dstctl node show".
                          type: string
                        witness:
                          type: boolean
                      required:
                      - machine
                      - state
                      - witness
                      type: object
                    type: array
                  newestFor:
                    description: NewestFor is the primary's release, such as "1.2",
                      if that release has no newer format for the volume.
                    type: string
                  primary:
                    type: string
                  problem:
                    description: Problem is the first sentence of the first problem
                      that dstctl reports.
                    type: string
                  scrubbed:
                    description: Scrubbed is when the last scrub has ended, in seconds
                      since 1970; or 0.
                    format: int64
                    type: integer
                  size:
                    description: Size is in bytes.
                    format: int64
                    type: integer
                  stopped:
                    description: Stopped says that the volume no longer runs there,
                      so the report may be out of date.
                    type: boolean
                required:
                - busy
                - format
                - generation
                - health
                - members
                - primary
                - problem
                - scrubbed
                - size
                - stopped
                type: object
              shown:
                description: Shown is the controller's summary for people.
                properties:
                  health:
                    type: string
                  problem:
                    type: string
                  replicas:
                    type: string
                  size:
                    type: string
                  users:
                    type: string
                required:
                - health
                - problem
                - replicas
                - size
                - users
                type: object
              suspect:
                description: Suspect is set by the controller while the agents are
                  to fence the machine that uses the volume.
                type: boolean
              upgrade:
                description: Upgrade names a release. The controller sets it while
                  the volume is to get that release's newest format.
                type: string
              users:
                additionalProperties:
                  description: Use is the state of a volume on one machine, from NodeStageVolume
                    to NodeUnstageVolume.
                  properties:
                    running:
                      description: Running says that the machine has got the volume.
                        Otherwise it still waits for it.
                      type: boolean
                    stalled:
                      description: Stalled says that the volume has had no quorum
                        on this machine for a minute.
                      type: boolean
                    token:
                      description: Token is random, and new each time the volume is
                        staged.
                      type: string
                  required:
                  - running
                  - stalled
                  - token
                  type: object
                description: Users has an entry from each agent that stages the volume.
                type: object
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
