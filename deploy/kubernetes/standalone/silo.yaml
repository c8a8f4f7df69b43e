# The differences from silos of an Orleans cluster: no ports for Orleans, and members that are listed by id.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: coord
spec:
  template:
    spec:
      containers:
        - name: silo
          env:
            - {name: POD, $patch: delete}
            - {name: NAMESPACE, $patch: delete}
            - {name: Coord__MemberAddress, $patch: delete}
            - {name: Coord__Cluster, $patch: delete}
            - {name: Coord__JoinIfUnlisted, $patch: delete}
            - {name: Coord__ReplaceLostMember, $patch: delete}
            - {name: Coord__SiloAddress, $patch: delete}
            - {name: Coord__SiloPort, $patch: delete}
            - {name: Coord__GrainClientPort, $patch: delete}
            - name: Coord__ReplicaId
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}
            - name: Coord__Members
              value: "1=coord-1.coord-silos:2888,2=coord-2.coord-silos:2888,3=coord-3.coord-silos:2888"
