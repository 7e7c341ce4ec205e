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
            description: SnapshotSpec says of what a snapshot is.
            properties:
              blockSize:
                description: BlockSize is likewise.
                format: int64
                type: integer
              clone:
                description: Clone is the DstVolume for which alone it is taken. It
                  is destroyed when that exists.
                type: string
              destroy:
                description: Destroy erases the snapshot.
                type: boolean
              maxSize:
                description: MaxSize is that of the volume, and so of each clone.
                format: int64
                type: integer
              recovered:
                description: Recovered says that the object was made from the disks.
                  It is never taken again.
                type: boolean
              uuid:
                description: UUID is that of the volume.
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
            description: SnapshotStatus says how far a snapshot is.
            properties:
              attempt:
                description: Attempt is the last one of a primary.
                properties:
                  closed:
                    description: Closed says that the quiesce has ended.
                    type: boolean
                  generation:
                    description: Generation is that of the quiesce.
                    format: int64
                    type: integer
                  holders:
                    description: Holders are the machines that are to take it; once
                      it is closed, those that have.
                    items:
                      type: string
                    type: array
                  id:
                    description: ID has 8 hexadecimal digits. It is a part of the
                      names in the pools.
                    type: string
                  size:
                    description: Size is that of the volume, in bytes.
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
                  have it, and are not away.
                type: integer
              parts:
                additionalProperties:
                  description: Part is the snapshot of one copy.
                  properties:
                    error:
                      type: string
                    id:
                      description: ID is that of its attempt.
                      type: string
                    noRoom:
                      description: NoRoom says that the pool has refused the snapshot
                        for lack of room.
                      type: boolean
                    node:
                      description: Node is the number of that copy in the volume.
                      type: string
                    state:
                      description: PartState is the state of a Part.
                      type: string
                  required:
                  - error
                  - id
                  - noRoom
                  - node
                  - state
                  type: object
                description: Parts has an entry from each agent that takes part.
                type: object
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
