# promtool test rules deploy/grafana/alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 15s
tests:
  - name: a member is killed, then the quorum
    interval: 15s
    input_series:
      - {series: 'up{job="coord", instance="a"}', values: '1x40'}
      - {series: 'up{job="coord", instance="b"}', values: '1x4 0x36'}
      - {series: 'coord_has_leader{job="coord", instance="a"}', values: '1x20 0x20'}
      - {series: 'coord_member_synced{job="coord", instance="a", member="2"}', values: '1x4 0x16'}
      - {series: 'coord_health{job="coord", instance="a", check="member_down"}', values: '0x4 2x36'}
    alert_rule_test:
      - {eval_time: 1m, alertname: CoordMemberDown, exp_alerts: []}
      - eval_time: 3m
        alertname: CoordMemberDown
        exp_alerts:
          - exp_labels: {severity: warning, job: coord, instance: b}
            exp_annotations:
              summary: "b does not answer."
              action: "Check whether the silo runs. The ensemble works as long as a majority does."
      - eval_time: 4m
        alertname: CoordMemberNotSynced
        exp_alerts:
          - exp_labels: {severity: warning, job: coord, instance: a, member: "2"}
            exp_annotations:
              summary: "Member 2 does not follow its leader."
              action: "If it runs, look at its disk and its load. Start it, or replace it if its machine is gone: docs/service/members.md."
      - {eval_time: 4m, alertname: CoordNoQuorum, exp_alerts: []}
      - eval_time: 6m
        alertname: CoordNoQuorum
        exp_alerts:
          - exp_labels: {severity: critical, job: coord}
            exp_annotations:
              summary: "No member has a leader, so all writes wait."
              action: "Start the members that are down, and check the network between them. Event 304 in their logs names the missing ones."
      - eval_time: 7m
        alertname: CoordVoterDown
        exp_alerts:
          - exp_labels: {severity: critical, job: coord}
            exp_annotations:
              summary: "A voter cannot be reached, so the ensemble survives fewer failures than it should."
              action: "`coord status` names it. Start it, or replace it if its machine is gone: docs/service/members.md."
  - name: a silo cannot join its cluster
    interval: 15s
    input_series:
      - {series: 'coord_health{job="coord", instance="a", check="outside_cluster"}', values: '1x20'}
      - {series: 'coord_health{job="coord", instance="b", check="outside_cluster"}', values: '1x4 0x16'}
    alert_rule_test:
      - {eval_time: 1m, alertname: CoordOutsideCluster, exp_alerts: []}
      - eval_time: 3m
        alertname: CoordOutsideCluster
        exp_alerts:
          - exp_labels: {severity: warning, job: coord, instance: a, check: outside_cluster}
            exp_annotations:
              summary: "a is not in its Orleans cluster, so Orleans clients cannot use it."
              action: "Read its log. Check the clustering provider, and the network between the silos."
  - name: the reports on the namespaces are old, on one silo and then on all
    interval: 15s
    input_series:
      - {series: 'coord_health{job="coord", instance="a", check="namespaces_unknown"}', values: '2x20'}
      - {series: 'coord_health{job="coord", instance="b", check="namespaces_unknown"}', values: '0x8 2x12'}
    alert_rule_test:
      - {eval_time: 2m, alertname: CoordNamespacesUnknown, exp_alerts: []}
      - eval_time: 4m
        alertname: CoordNamespacesUnknown
        exp_alerts:
          - exp_labels: {severity: critical, job: coord}
            exp_annotations:
              summary: "No silo knows the state of the namespaces, so they may all be down."
              action: "`coord status` shows whether the default tree has a leader, and which silos are outside their Orleans cluster."
  - name: a disk fills
    interval: 15s
    input_series:
      - {series: 'coord_disk_free_bytes{job="coord", instance="a"}', values: '1000000000x4 300000000x40'}
      - {series: 'coord_health{job="coord", instance="a", check="disk_filling"}', values: '0x4 1x40'}
      - {series: 'coord_health{job="coord", instance="a", check="disk_low"}', values: '0x20 2x20'}
    alert_rule_test:
      - {eval_time: 1m, alertname: CoordDiskFilling, exp_alerts: []}
      - eval_time: 4m
        alertname: CoordDiskFilling
        exp_alerts:
          - exp_labels: {severity: warning, job: coord, instance: a}
            exp_annotations:
              summary: "The disk of a has 286.1MiB left."
              action: "Free some space, or enlarge the disk, before writes are refused."
      - {eval_time: 4m, alertname: CoordDiskLow, exp_alerts: []}
      - eval_time: 6m
        alertname: CoordDiskLow
        exp_alerts:
          - exp_labels: {severity: critical, job: coord, instance: a, check: disk_low}
            exp_annotations:
              summary: "a refuses writes other than deletes: its disk is nearly full, or the disks of too many others are."
              action: "Free some space, or enlarge the disk. The silo then accepts writes again by itself."
  - name: an audit log on a slow disk
    interval: 1m
    input_series:
      - {series: 'coord_audit_lost_lines_total{job="coord", instance="a"}', values: '0x10 100x20'}
    alert_rule_test:
      - {eval_time: 9m, alertname: CoordAuditIncomplete, exp_alerts: []}
      - eval_time: 15m
        alertname: CoordAuditIncomplete
        exp_alerts:
          - exp_labels: {severity: warning, job: coord, instance: a}
            exp_annotations:
              summary: "The audit log of a lacks 100 lines."
              action: "Event 441 or 442 in its log says why. Clients are not affected."
  - name: slow requests
    interval: 1m
    input_series:
      - {series: 'coord_slow_requests_total{job="coord", instance="a"}', values: '0x10 0+100x20'}
    alert_rule_test:
      - {eval_time: 9m, alertname: CoordSlowRequests, exp_alerts: []}
      - eval_time: 20m
        alertname: CoordSlowRequests
        exp_alerts:
          - exp_labels: {severity: warning, job: coord, instance: a}
            exp_annotations:
              summary: "a had 500 slow requests in 5 minutes."
              action: "Event 440 in its log shows which step took the time: the load, the disk, the other members or the request."
  - name: a slow disk, sessions that drop, a certificate near its end, divergence
    interval: 1m
    input_series:
      - {series: 'coord_health{job="coord", instance="a", check="disk_slow"}', values: '1x30'}
      - {series: 'coord_health{job="coord", instance="a", check="certificate"}', values: '0x5 1x25'}
      - {series: 'coord_health{job="coord", instance="a", check="commit_stuck"}', values: '0x10 2x20'}
      - {series: 'stale_sessions_expired{job="coord", instance="a"}', values: '0x10 100x20'}
      - {series: 'coord_disk_hung{job="coord", instance="a"}', values: '0x10 1x20'}
      - {series: 'global_sessions{job="coord", instance="a"}', values: '500x30'}
      - {series: 'coord_certificate_expiry_timestamp_seconds{job="coord", instance="a", use="clients"}', values: '1209900x30'}
      - {series: 'coord_health{job="coord", instance="a", check="writes_stopped"}', values: '0x10 2x20'}
      - {series: 'coord_commit_stuck_seconds{job="coord", instance="a"}', values: '0x10 20x20'}
    alert_rule_test:
      - eval_time: 12m
        alertname: CoordSlowSync
        exp_alerts:
          - exp_labels: {severity: warning, job: coord, instance: a, check: disk_slow}
            exp_annotations:
              summary: "On a, one log sync in a hundred takes more than 100 ms."
              action: "Use a faster disk for the log, or a separate one."
      - {eval_time: 9m, alertname: CoordDiskHung, exp_alerts: []}
      - eval_time: 13m
        alertname: CoordDiskHung
        exp_alerts:
          - exp_labels: {severity: critical, job: coord, instance: a}
            exp_annotations:
              summary: "The disk of a finishes no write, so that member is as good as down."
              action: "Check the disk. Stop no other voter until it works, or until that member is replaced."
      - {eval_time: 9m, alertname: CoordSessionsDropping, exp_alerts: []}
      - eval_time: 13m
        alertname: CoordSessionsDropping
        exp_alerts:
          - exp_labels: {severity: warning, job: coord, instance: a}
            exp_annotations:
              summary: "100 sessions expired in 5 minutes, as seen by a."
              action: "Check for network failures and paused clients. The locks and ephemeral znodes of these sessions are gone."
      - {eval_time: 4m, alertname: CoordCertificateEnds, exp_alerts: []}
      - eval_time: 10m
        alertname: CoordCertificateEnds
        exp_alerts:
          - exp_labels: {severity: warning, job: coord, instance: a, use: clients}
            exp_annotations:
              summary: "The certificate of a for clients expires in 13d 23h 55m 0s."
              action: "Renew it and replace its file."
      - {eval_time: 9m, alertname: CoordDivergence, exp_alerts: []}
      - eval_time: 12m
        alertname: CoordDivergence
        exp_alerts:
          - exp_labels: {severity: critical, job: coord, instance: a, check: writes_stopped}
            exp_annotations:
              summary: "a: the members' states differ and none has a majority. Writes are stopped."
              action: "Delete nothing. Keep a copy of all data folders, find the right state and restore it from a snapshot."
      - {eval_time: 9m, alertname: CoordCommitStuck, exp_alerts: []}
      - eval_time: 13m
        alertname: CoordCommitStuck
        exp_alerts:
          - exp_labels: {severity: critical, job: coord, instance: a}
            exp_annotations:
              summary: "a has writes that have not been committed for 20 s."
              action: "Check the disks of the members, or the store if the log is in one."
  - name: the backup's store is away
    interval: 15s
    input_series:
      - {series: 'coord_backup_age_seconds{job="coord", instance="a"}', values: '0+15x80'}
      - {series: 'coord_backup_age_seconds{job="coord", instance="b"}', values: '30+15x80'}
    alert_rule_test:
      - {eval_time: 14m, alertname: CoordBackupOld, exp_alerts: []}
      - eval_time: 16m
        alertname: CoordBackupOld
        exp_alerts:
          - exp_labels: {severity: warning, job: coord}
            exp_annotations:
              summary: "The backup is 16m 0s old."
              action: "Event 452 in the members' logs says why it cannot be written. Clients are not affected."
  - name: a backup that is made once a day is not overdue after an hour
    interval: 1m
    input_series:
      - {series: 'coord_backup_age_seconds{job="coord", instance="a"}', values: '0+60x70'}
      - {series: 'coord_health{job="coord", instance="a", check="backup_old"}', values: '0x70'}
    alert_rule_test:
      - {eval_time: 60m, alertname: CoordBackupOld, exp_alerts: []}
  - name: a full tree
    interval: 15s
    input_series:
      - {series: 'coord_health{job="coord", instance="a", check="tree_full"}', values: '0x4 2x8'}
    alert_rule_test:
      - {eval_time: 1m, alertname: CoordTreeFull, exp_alerts: []}
      - eval_time: 2m
        alertname: CoordTreeFull
        exp_alerts:
          - exp_labels: {severity: critical, job: coord, instance: a, check: tree_full}
            exp_annotations:
              summary: "The tree fills the memory of a: it refuses writes other than deletes."
              action: "Delete znodes, or give all members more memory."
  - name: healthy releases, in the same namespace or with the same name, do not silence another one
    interval: 1m
    input_series:
      - {series: 'coord_has_leader{job="coord", namespace="one", service="x", instance="a"}', values: '0x9'}
      - {series: 'coord_has_leader{job="coord", namespace="one", service="y", instance="b"}', values: '1x9'}
      - {series: 'coord_has_leader{job="coord", namespace="two", service="x", instance="c"}', values: '1x9'}
      - {series: 'coord_backup_age_seconds{job="coord", namespace="one", service="x", instance="a"}', values: '3600x9'}
      - {series: 'coord_backup_age_seconds{job="coord", namespace="one", service="y", instance="b"}', values: '30x9'}
      - {series: 'coord_backup_age_seconds{job="coord", namespace="two", service="x", instance="c"}', values: '30x9'}
    alert_rule_test:
      - eval_time: 5m
        alertname: CoordNoQuorum
        exp_alerts:
          - exp_labels: {severity: critical, job: coord, namespace: one, service: x}
            exp_annotations:
              summary: "No member has a leader, so all writes wait."
              action: "Start the members that are down, and check the network between them. Event 304 in their logs names the missing ones."
      - eval_time: 5m
        alertname: CoordBackupOld
        exp_alerts:
          - exp_labels: {severity: warning, job: coord, namespace: one, service: x}
            exp_annotations:
              summary: "The backup is 1h 0m 0s old."
              action: "Event 452 in the members' logs says why it cannot be written. Clients are not affected."
  - name: one namespace heals, one does not, and one has a member more while it moves
    interval: 15s
    input_series:
      - {series: 'coord_namespace_size{job="coord", instance="a", name="healed"}', values: '3x80'}
      - {series: 'coord_namespace_size{job="coord", instance="a", name="stuck"}', values: '3x80'}
      - {series: 'coord_namespace_size{job="coord", instance="a", name="moving"}', values: '3x80'}
      - {series: 'coord_namespace_serving{job="coord", instance="a", name="healed"}', values: '1x80'}
      - {series: 'coord_namespace_serving{job="coord", instance="b", name="healed"}', values: '1x80'}
      - {series: 'coord_namespace_serving{job="coord", instance="a", name="stuck"}', values: '1x80'}
      - {series: 'coord_namespace_serving{job="coord", instance="b", name="stuck"}', values: '1x80'}
      - {series: 'coord_namespace_serving{job="coord", instance="a", name="moving"}', values: '1x80'}
      - {series: 'coord_namespace_serving{job="coord", instance="b", name="moving"}', values: '1x80'}
      - {series: 'coord_namespace_serving{job="coord", instance="c", name="healed"}', values: '1x4 stale'}
      - {series: 'coord_namespace_serving{job="coord", instance="d", name="healed"}', values: '_x26 1x54'}
      - {series: 'coord_namespace_serving{job="coord", instance="c", name="stuck"}', values: '1x4 stale'}
      - {series: 'coord_namespace_serving{job="coord", instance="c", name="moving"}', values: '1x80'}
      - {series: 'coord_namespace_serving{job="coord", instance="d", name="moving"}', values: '1x80'}
    alert_rule_test:
      - {eval_time: 10m, alertname: CoordNamespaceDegraded, exp_alerts: []}
      - eval_time: 12m
        alertname: CoordNamespaceDegraded
        exp_alerts:
          - exp_labels: {severity: critical, job: coord, name: stuck}
            exp_annotations:
              summary: "The namespace stuck has only 2 members that serve, and has not healed."
              action: "`coord namespace list` shows whether a silo has room for a new member. Start the missing silo, or add one."
      - {eval_time: 12m, alertname: CoordNamespaceNoQuorum, exp_alerts: []}
  - name: a namespace loses its quorum, and then its last member
    interval: 15s
    input_series:
      - {series: 'coord_namespace_size{job="coord", instance="d", name="orders"}', values: '3x80'}
      - {series: 'coord_namespace_serving{job="coord", instance="a", name="orders"}', values: '1x4 0x60 stale'}
      - {series: 'coord_namespace_serving{job="coord", instance="b", name="orders"}', values: '1x4 stale'}
      - {series: 'coord_namespace_serving{job="coord", instance="c", name="orders"}', values: '1x4 stale'}
    alert_rule_test:
      - {eval_time: 1m, alertname: CoordNamespaceNoQuorum, exp_alerts: []}
      - eval_time: 2m
        alertname: CoordNamespaceNoQuorum
        exp_alerts:
          - exp_labels: {severity: critical, job: coord, name: orders}
            exp_annotations:
              summary: "No member of the namespace orders serves, so all its clients wait."
              action: "`coord namespace show orders` names the silos of its members. Start those that are down. If they are lost for good: docs/service/namespaces.md."
      - {eval_time: 14m, alertname: CoordNamespaceDegraded, exp_alerts: []}
      - eval_time: 19m
        alertname: CoordNamespaceNoQuorum
        exp_alerts:
          - exp_labels: {severity: critical, job: coord, name: orders}
            exp_annotations:
              summary: "No member of the namespace orders serves, so all its clients wait."
              action: "`coord namespace show orders` names the silos of its members. Start those that are down. If they are lost for good: docs/service/namespaces.md."
  - name: a namespace fills, changes its leader again and again, and has no backups
    interval: 15s
    input_series:
      - {series: 'coord_namespace_full{job="coord", instance="a", name="orders"}', values: '0x4 1x80'}
      - {series: 'coord_namespace_full{job="coord", instance="a", name="calm"}', values: '0x84'}
      - {series: 'coord_namespace_leader{job="coord", instance="a", name="orders"}', values: '1 0 1 0 1 0x80'}
      - {series: 'coord_namespace_leader{job="coord", instance="b", name="orders"}', values: '0 1 0 1 0 1x80'}
      - {series: 'coord_namespace_leader{job="coord", instance="a", name="calm"}', values: '1 0x84'}
      - {series: 'coord_namespace_leader{job="coord", instance="b", name="calm"}', values: '0 1x84'}
      - {series: 'coord_namespace_backup_overdue_seconds{job="coord", instance="a", name="orders"}', values: '0+15x84'}
      - {series: 'coord_namespace_backup_overdue_seconds{job="coord", instance="a", name="calm"}', values: '0+15x84'}
      - {series: 'coord_namespace_backup_overdue_seconds{job="coord", instance="b", name="calm"}', values: '0x84'}
    alert_rule_test:
      - {eval_time: 1m, alertname: CoordNamespaceFull, exp_alerts: []}
      - eval_time: 2m
        alertname: CoordNamespaceFull
        exp_alerts:
          - exp_labels: {severity: critical, job: coord, name: orders}
            exp_annotations:
              summary: "The namespace orders refuses writes other than deletes: its memory or a disk is full."
              action: "`coord status --namespace orders` says which. Delete znodes, or free disk space."
      - {eval_time: 1m, alertname: CoordNamespaceManyElections, exp_alerts: []}
      - eval_time: 2m
        alertname: CoordNamespaceManyElections
        exp_alerts:
          - exp_labels: {severity: warning, job: coord, name: orders}
            exp_annotations:
              summary: "The leader of the namespace orders changed more than four times in 15 minutes."
              action: "Check the load, the disks and the network of the silos that have its members."
      - {eval_time: 15m, alertname: CoordNamespaceBackupOld, exp_alerts: []}
      - eval_time: 16m
        alertname: CoordNamespaceBackupOld
        exp_alerts:
          - exp_labels: {severity: warning, job: coord, name: orders}
            exp_annotations:
              summary: "The backup of the namespace orders is 16m 0s overdue."
              action: "Event 452 in the silos' logs says why it cannot be written. Clients are not affected."
  - name: a job fails and then succeeds, and another is overdue
    interval: 15s
    input_series:
      - {series: 'coord_job_failed{job="shop", instance="a", coord_job_name="Report"}', values: '0x4 1x8 0x8'}
      - {series: 'coord_job_failed{job="shop", instance="b", coord_job_name="Report"}', values: '0x4 1x8 0x8'}
      - {series: 'coord_job_overdue{job="shop", instance="a", coord_job_name="Stock"}', values: '0x4 1x16'}
    alert_rule_test:
      - {eval_time: 1m, alertname: CoordJobFailed, exp_alerts: []}
      - eval_time: 2m
        alertname: CoordJobFailed
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, coord_job_name: Report}
            exp_annotations:
              summary: "The job Report has failed, and has not succeeded since."
              action: "`coord jobs --history Report` shows the error. After the repair, run the job with --run."
      - {eval_time: 5m, alertname: CoordJobFailed, exp_alerts: []}
      - {eval_time: 2m, alertname: CoordJobOverdue, exp_alerts: []}
      - eval_time: 3m
        alertname: CoordJobOverdue
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, coord_job_name: Stock}
            exp_annotations:
              summary: "The job Stock is late, or its run ignores its time-out."
              action: "`coord jobs` says which, and names the runner. Restart a runner that hangs."
