---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
    helm.sh/resource-policy: keep
  name: dstmachines.dst.internal
spec:
  group: dst.internal
  names:
    kind: DstMachine
    listKind: DstMachineList
    plural: dstmachines
    singular: dstmachine
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.pool
      name: Pool
      type: string
    - jsonPath: .status.address
      name: Address
      type: string
    - jsonPath: .status.shownFree
      name: Free
      type: string
    - jsonPath: .status.version
      name: Version
      type: string
    - jsonPath: .status.key
      name: Key
      type: string
    - jsonPath: .status.newKey
      name: New-Key
      type: string
    - jsonPath: .status.problem
      name: Problem
      type: string
    name: v1
    schema:
      openAPIV3Schema:
        description: DstMachine is what an agent says about its machine. It has the
          name of the Node.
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
          status:
            description: MachineStatus describes the pool of a machine.
            properties:
              address:
                description: Address is where the pool's exports listen.
                type: string
              blockSize:
                description: BlockSize is the sector size of the pool, in bytes.
                format: int64
                type: integer
              classes:
                description: Classes are the classes that the machine's pools have.
                items:
                  description: PoolClass describes the pools of one class on a machine.
                  properties:
                    free:
                      description: Free is the most space that one of these pools
                        can still reserve, in bytes.
                      format: int64
                      type: integer
                    name:
                      description: Name is that of "dstctl pool create --class".
                      type: string
                  required:
                  - free
                  - name
                  type: object
                type: array
              free:
                description: Free is the space that the pool can still reserve for
                  new copies, in bytes.
                format: int64
                type: integer
              key:
                description: Key is the checksum of the secret with which the machine
                  authenticates itself.
                type: string
              newKey:
                description: NewKey is the checksum of the new secret while the key
                  is being replaced.
                type: string
              orphanSnapshots:
                description: OrphanSnapshots are the snapshots in the pool that no
                  DstSnapshot describes.
                items:
                  description: OrphanSnapshot is the snapshot of a copy, as its tags
                    describe it.
                  properties:
                    attempt:
                      description: Attempt is one try to take a snapshot, during one
                        quiesce of the volume.
                      properties:
                        closed:
                          description: Closed says that the quiesce has ended.
                          type: boolean
                        generation:
                          description: Generation is the volume's generation during
                            the quiesce.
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
                          description: ID has 8 hexadecimal digits. It is a part of
                            the names in the pools.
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
                    name:
                      type: string
                    spec:
                      description: SnapshotSpec names the volume of a snapshot.
                      properties:
                        blockSize:
                          description: BlockSize is the volume's sector size. Each
                            clone inherits it.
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
                          description: MaxSize is the volume's maximum size. Each
                            clone inherits it.
                          format: int64
                          type: integer
                        pool:
                          description: Pool is the volume's Pool.
                          type: string
                        poolClass:
                          description: PoolClass is the class of the volume's pools.
                            A clone needs the same one.
                          type: string
                        recovered:
                          description: Recovered says that "dst-csi recover" made
                            the object from the disks. The snapshot is never taken
                            again.
                          type: boolean
                        uuid:
                          description: UUID is the volume's UUID.
                          type: string
                        volume:
                          description: Volume is the name of the DstVolume, which
                            may be deleted.
                          type: string
                      required:
                      - maxSize
                      - uuid
                      - volume
                      type: object
                  required:
                  - attempt
                  - name
                  - spec
                  type: object
                type: array
              orphans:
                description: Orphans are the copies in the pool that no DstVolume
                  names. They stay until a person removes them.
                items:
                  description: Orphan is a copy, as its tags describe it.
                  properties:
                    identity:
                      description: Identity is the part of a spec that each copy has
                        in its tags.
                      properties:
                        blockSize:
                          description: BlockSize is the volume's sector size, in bytes.
                            A pool with larger sectors can't have a copy.
                          format: int64
                          type: integer
                        claim:
                          description: Claim is the PersistentVolumeClaim for which
                            the volume was created.
                          properties:
                            access:
                              description: Access is the access mode.
                              type: string
                            class:
                              description: Class is the name of the StorageClass.
                              type: string
                            fsType:
                              description: FSType is the file system; empty for raw
                                block.
                              type: string
                            name:
                              type: string
                            namespace:
                              type: string
                          type: object
                        copies:
                          description: Copies is the number of replicas with data.
                            A volume with two copies also gets a witness.
                          maximum: 3
                          minimum: 1
                          type: integer
                        maxSize:
                          description: MaxSize is the size to which the volume can
                            grow, in bytes.
                          format: int64
                          type: integer
                        pool:
                          description: Pool is the name of the thin pools that may
                            have its replicas; empty for any.
                          type: string
                        poolClass:
                          description: PoolClass is the class of the pools that may
                            have its data; empty for the class of each machine's first
                            pool.
                          type: string
                        request:
                          description: Request is the name that CreateVolume was given,
                            which is the name of the PersistentVolume.
                          type: string
                        shared:
                          description: Shared says that several machines may use the
                            volume at once.
                          type: boolean
                        size:
                          description: Size is in bytes.
                          format: int64
                          type: integer
                        time:
                          description: Time is when the volume was created, in seconds
                            since 1970.
                          format: int64
                          type: integer
                        uuid:
                          description: UUID is the volume's UUID in the superblocks.
                          type: string
                        zoneKey:
                          description: ZoneKey is the label of a Node that names its
                            zone.
                          type: string
                      required:
                      - copies
                      - maxSize
                      - request
                      - size
                      - time
                      - uuid
                      type: object
                    temporary:
                      type: boolean
                    volume:
                      type: string
                    witness:
                      type: boolean
                  required:
                  - identity
                  - volume
                  type: object
                type: array
              pool:
                description: Pool is the name of the thin pool, without its group;
                  empty if there is none.
                type: string
              poolFailed:
                description: PoolFailed says that the existing copies in the pool
                  do not work, or can't be reached.
                type: boolean
              problem:
                description: Problem is why the machine gets no new replicas.
                type: string
              shownFree:
                description: ShownFree is Free with a unit, for "kubectl get".
                type: string
              unreachable:
                description: Unreachable are the machines whose pool this one can't
                  reach.
                items:
                  type: string
                type: array
              version:
                description: Version is the version of the loaded kernel module, such
                  as "1.0.2".
                type: string
            type: object
        type: object
    served: true
    storage: true
    subresources: {}
