# Alert rules for Prometheus. Each says what is wrong and what to do. alerts_test.yml tests them (promtool test rules).
# Whether a state is a problem is the silo's judgement, coord_health. The other rules look at changes over time.
# The labels job, namespace and service tell one ensemble from another.
groups:
  - name: coord
    rules:
      - alert: CoordMemberDown
        expr: up{job="coord"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          action: "Check whether the silo runs. The ensemble works as long as a majority does."
      - alert: CoordNoQuorum
        expr: max by (job, namespace, service) (coord_has_leader) == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "No member has a leader, so all writes wait."
          action: "Start the members that are down, and check the network between them. Event 304 in their logs names the missing ones."
      - alert: CoordVoterDown
        expr: max by (job, namespace, service) (coord_health{check="member_down"}) == 2
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "A voter cannot be reached, so the ensemble survives fewer failures than it should."
          action: "`coord status` names it. Start it, or replace it if its machine is gone: docs/service/members.md."
      - alert: CoordDiskHung
        expr: coord_disk_hung == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} finishes no write, so that member is as good as down."
          action: "Check the disk. Stop no other voter until it works, or until that member is replaced."
      - alert: CoordNoLeader
        expr: coord_health{check="serving"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no leader or has not caught up with it, so its clients move to other members."
          action: "Check the network between it and the other members."
      - alert: CoordManyElections
        expr: increase(coord_leader_changes_total[15m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "The leader changed {{ printf \"%.0f\" $value }} times in 15 minutes."
          action: "Check the load, the disks and the network of the members. If they are far apart, raise Coord:ElectionTimeoutMs."
      - alert: CoordCommitStuck
        expr: coord_commit_stuck_seconds and on (job, instance) coord_health{check="commit_stuck"} > 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has writes that have not been committed for {{ printf \"%.0f\" $value }} s."
          action: "Check the disks of the members, or the store if the log is in one."
      - alert: CoordMemberLags
        expr: coord_member_lag > 10000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.member }} is {{ printf \"%.0f\" $value }} entries behind its leader."
          action: "Check its disk, its load and the network to it."
      - alert: CoordMemberNotSynced
        expr: coord_member_synced == 0 and on (job, instance) coord_health{check=~"member_behind|member_down"} > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.member }} does not follow its leader."
          action: "If it runs, look at its disk and its load. Start it, or replace it if its machine is gone: docs/service/members.md."
      - alert: CoordSlowSync
        expr: coord_health{check="disk_slow"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "On {{ $labels.instance }}, one log sync in a hundred takes more than 100 ms."
          action: "Use a faster disk for the log, or a separate one."
      - alert: CoordSlowRequests
        expr: increase(coord_slow_requests_total[5m]) > 100
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} had {{ printf \"%.0f\" $value }} slow requests in 5 minutes."
          action: "Event 440 in its log shows which step took the time: the load, the disk, the other members or the request."
      - alert: CoordAuditIncomplete
        expr: increase(coord_audit_lost_lines_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The audit log of {{ $labels.instance }} lacks {{ printf \"%.0f\" $value }} lines."
          action: "Event 441 or 442 in its log says why. Clients are not affected."
      - alert: CoordDiskLow
        expr: coord_health{check="disk_low"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes other than deletes: its disk is nearly full, or the disks of too many others are."
          action: "Free some space, or enlarge the disk. The silo then accepts writes again by itself."
      - alert: CoordTreeFull
        expr: coord_health{check="tree_full"} > 0
        labels: {severity: critical}
        annotations:
          summary: "The tree fills the memory of {{ $labels.instance }}: it refuses writes other than deletes."
          action: "Delete znodes, or give all members more memory."
      - alert: CoordOverloaded
        expr: coord_health{check=~"overload|descriptors"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is near its limits: {{ $labels.check }}."
          action: "`coord status` says what is short."
      - alert: CoordDiskFilling
        expr: coord_disk_free_bytes and on (job, instance) coord_health{check="disk_filling"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} has {{ humanize1024 $value }}B left."
          action: "Free some space, or enlarge the disk, before writes are refused."
      - alert: CoordSessionsDropping
        expr: >-
          increase(stale_sessions_expired[5m]) > 10
          and increase(stale_sessions_expired[5m]) > 0.1 * global_sessions
        labels: {severity: warning}
        annotations:
          summary: "{{ printf \"%.0f\" $value }} sessions expired in 5 minutes, as seen by {{ $labels.instance }}."
          action: "Check for network failures and paused clients. The locks and ephemeral znodes of these sessions are gone."
      - alert: CoordCertificateEnds
        expr: coord_certificate_expiry_timestamp_seconds - time() < 14 * 86400 and on (job, instance) coord_health{check="certificate"} > 0
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} for {{ $labels.use }} expires in {{ humanizeDuration $value }}."
          action: "Renew it and replace its file."
      - alert: CoordDivergence
        expr: coord_health{check="writes_stopped"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the members' states differ and none has a majority. Writes are stopped."
          action: "Delete nothing. Keep a copy of all data folders, find the right state and restore it from a snapshot."
      - alert: CoordMemberDiverged
        expr: coord_health{check="member_diverged"} > 0
        labels: {severity: critical}
        annotations:
          summary: "Another member has a different state than {{ $labels.instance }}."
          action: "`coord status` names it. Read the logs of both now."
      - alert: CoordDatabaseAway
        expr: coord_health{check="database"} > 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "The database with the log does not answer {{ $labels.instance }}."
          action: "Check the database, and the network to it."
      - alert: CoordOutsideCluster
        expr: coord_health{check="outside_cluster"} > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not in its Orleans cluster, so Orleans clients cannot use it."
          action: "Read its log. Check the clustering provider, and the network between the silos."
      - alert: CoordIdsShort
        expr: max by (job, namespace, service) (coord_health{check="ids_short"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "Few ids are left for new members of the cluster, or of a namespace."
          action: "`coord status` says which. See the section Ids of docs/service/members.md."
      - alert: CoordLoginsRefused
        expr: increase(auth_failed_count[10m]) > 20
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refused {{ printf \"%.0f\" $value }} logins in 10 minutes."
          action: "Find out who tries: a client with an old password, or an attacker."
      - alert: CoordFaults
        expr: increase(coord_request_faults_total[1h]) + increase(coord_connection_faults_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} had an internal error while it served a client."
          action: "Please report it with events 114 and 118 from its log."
      - alert: CoordBackupOld
        expr: >-
          min by (job, namespace, service) (coord_backup_age_seconds) > 900
          unless min by (job, namespace, service) (coord_health{check="backup_old"}) == 0
        labels: {severity: warning}
        annotations:
          summary: "The backup is {{ humanizeDuration $value }} old."
          action: "Event 452 in the members' logs says why it cannot be written. Clients are not affected."
  # The label name is that of a namespace of the cluster. Without namespaces, these rules have nothing to look at.
  - name: coord-namespaces
    rules:
      - alert: CoordNamespaceNoQuorum
        expr: >-
          max by (job, namespace, service, name) (coord_namespace_size)
          unless max by (job, namespace, service, name) (coord_namespace_serving) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No member of the namespace {{ $labels.name }} serves, so all its clients wait."
          action: "`coord namespace show {{ $labels.name }}` names the silos of its members. Start those that are down. If they are lost for good: docs/service/namespaces.md."
      # A lost member is rebuilt after Coord:HealAfterMs, five minutes by default.
      - alert: CoordNamespaceDegraded
        expr: >-
          0 < sum by (job, namespace, service, name) (coord_namespace_serving)
          < max by (job, namespace, service, name) (coord_namespace_size)
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "The namespace {{ $labels.name }} has only {{ $value }} members that serve, and has not healed."
          action: "`coord namespace list` shows whether a silo has room for a new member. Start the missing silo, or add one."
      - alert: CoordNamespacesUnknown
        expr: min by (job, namespace, service) (coord_health{check="namespaces_unknown"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No silo knows the state of the namespaces, so they may all be down."
          action: "`coord status` shows whether the default tree has a leader, and which silos are outside their Orleans cluster."
      - alert: CoordNamespaceFull
        expr: max by (job, namespace, service, name) (coord_namespace_full) == 1
        labels: {severity: critical}
        annotations:
          summary: "The namespace {{ $labels.name }} refuses writes other than deletes: its memory or a disk is full."
          action: "`coord status --namespace {{ $labels.name }}` says which. Delete znodes, or free disk space."
      - alert: CoordNamespaceManyElections
        expr: sum by (job, namespace, service, name) (changes(coord_namespace_leader[15m])) > 8
        labels: {severity: warning}
        annotations:
          summary: "The leader of the namespace {{ $labels.name }} changed more than four times in 15 minutes."
          action: "Check the load, the disks and the network of the silos that have its members."
      - alert: CoordNamespaceBackupOld
        expr: min by (job, namespace, service, name) (coord_namespace_backup_overdue_seconds) > 900
        labels: {severity: warning}
        annotations:
          summary: "The backup of the namespace {{ $labels.name }} is {{ humanizeDuration $value }} overdue."
          action: "Event 452 in the silos' logs says why it cannot be written. Clients are not affected."
  # The applications report these, each of a job's hosts the same.
  - name: coord-jobs
    rules:
      - alert: CoordJobFailed
        expr: max by (job, namespace, coord_job_name) (coord_job_failed) > 0
        labels: {severity: warning}
        annotations:
          summary: "The job {{ $labels.coord_job_name }} has failed, and has not succeeded since."
          action: "`coord jobs --history {{ $labels.coord_job_name }}` shows the error. After the repair, run the job with --run."
      - alert: CoordJobOverdue
        expr: max by (job, namespace, coord_job_name) (coord_job_overdue) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The job {{ $labels.coord_job_name }} is late, or its run ignores its time-out."
          action: "`coord jobs` says which, and names the runner. Restart a runner that hangs."
