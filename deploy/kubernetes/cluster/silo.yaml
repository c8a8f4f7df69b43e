# The differences from silos with PostgreSQL: the first members are listed here, and further pods join them.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: coord
spec:
  template:
    spec:
      initContainers:
        - {name: prepare, $patch: delete}
      containers:
        - name: silo
          env:
            - {name: Coord__Database, $patch: delete}
            - {name: Coord__ReplicaId, $patch: delete}
            - {name: Coord__Voters, $patch: delete}
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - {name: Coord__MemberAddress, value: $(POD).coord-silos.$(NAMESPACE).svc}
            - name: Coord__Cluster
              value: >-
                coord-1.coord-silos.$(NAMESPACE).svc,
                coord-2.coord-silos.$(NAMESPACE).svc,
                coord-3.coord-silos.$(NAMESPACE).svc
            - {name: Coord__JoinIfUnlisted, value: "true"}
            - {name: Coord__ReplaceLostMember, value: "true"}
