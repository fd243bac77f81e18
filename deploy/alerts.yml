# SPDX-License-Identifier: Apache-2.0
# Prometheus alert rules for any number of kvd clusters. Two clusters must differ in one of the target labels
# cluster, namespace, job, service or kvd_cluster. The rules for total outages also tell them apart by their ids.
# alerts_test.yml and Tests/Process/operations/alerts.py trigger each rule.
groups:
  - name: kvd
    rules:
      # `up` for the targets that are kvd members. A member that has answered once is remembered while it is a target.
      - record: kvd:member_up
        expr: >-
          up{kvd_cluster!=""} or up{job="kvd"}
          or up and (last_over_time(raft_has_leader[1d]) or last_over_time(kvd:member_up[1d]))
      - alert: KvdClusterIsDown
        # Pods that are pending or deleted are no targets, so the first term looks for clusters that have disappeared.
        expr: >-
          count by (cluster, namespace, job, service, kvd_cluster) (last_over_time(kvd:member_up[6h]))
          unless max by (cluster, namespace, job, service, kvd_cluster) (kvd:member_up) == 1
          or on (cluster, namespace, job, service, kvd_cluster)
          max by (cluster, namespace, job, service, kvd_cluster, cluster_id)
          (last_over_time(raft_cluster_info[1d]) * ignoring (cluster_id) group_left () kvd:member_up) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No member of {{ or $labels.kvd_cluster $labels.job }} answers"
          description: Start the members, or check the network and the password of the scrapes. If you have deleted the cluster, silence this alert; it ends after six hours.
      - alert: KvdHasNoReadyPod
        # It needs kube-state-metrics.
        expr: >-
          kube_statefulset_status_replicas_ready == 0
          and on (cluster, namespace, statefulset) kube_statefulset_replicas > 0
          and on (cluster, namespace, statefulset) (
            kube_statefulset_labels{label_app_kubernetes_io_name="kvd"}
            or label_replace(
              kube_pod_container_resource_requests{container="kvd"} or kube_pod_container_info{container="kvd"}
              or last_over_time(kvd:member_up[7d]),
              "statefulset", "$1", "pod", "(.*)-[0-9]+"))
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "No pod of {{ $labels.namespace }}/{{ $labels.statefulset }} is ready"
          description: Run `kubectl describe pod` to see why the pods are pending or not ready.
      - alert: KvdIsNotScraped
        expr: absent(last_over_time(kvd:member_up[6h])) and absent({__name__=~"raft_.+|kv_.+"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Prometheus finds no kvd member
          description: Either no member runs, or the scrape configuration is wrong.
      - alert: KvdServesNothing
        expr: max by (cluster, namespace, job, service, kvd_cluster) (kv_serving) == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "No member of {{ or $labels.kvd_cluster $labels.job }} accepts commands"
          description: The members are loading, halted or without a working disk. Run `kvcli endpoint health`.
      - alert: KvdIsOutOfDiskSpace
        expr: avg by (cluster, namespace, job, service, kvd_cluster) (raft_disk_full) >= 0.5
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "At least half of the disks of {{ or $labels.kvd_cluster $labels.job }} are full"
          description: Writes that add data fail with -NOSPACE. Free disk space or delete keys.
      - alert: KvdHasNoLeader
        expr: >-
          max by (cluster, namespace, job, service, kvd_cluster) (raft_has_leader) == 0
          or on (cluster, namespace, job, service, kvd_cluster)
          max by (cluster, namespace, job, service, kvd_cluster, cluster_id)
          (raft_cluster_info * ignoring (cluster_id) group_left () raft_has_leader) == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ or $labels.kvd_cluster $labels.job }} has no leader; writes and linearizable reads are failing"
          description: A majority of the members must be running and able to reach each other. Check with `kvcli endpoint status`. Use `kvd recover` only if a majority is permanently lost.
      - alert: KvdMemberIsHalted
        expr: raft_halt_info == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} keeps crashing at {{ $labels.command }} (log position {{ $labels.position }} of group {{ $labels.group }})"
          description: The member runs without applying the command. If the cluster does not go on by itself, `kvcli skip-command` explains why and lets you decide.
      - alert: KvdSkippedACommand
        # The crash resets the counter, so it can return to its old value between two scrapes.
        expr: increase(raft_skipped_commands_total[15m]) > 0 or raft_skipped_commands_total > 0 and changes(process_start_time_seconds[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has skipped a command that crashed the members or needed a lost value"
          description: The member's log names the command. Stop the client that sent it, and report the bug.
      - alert: KvdMemberIsDown
        expr: kvd:member_up == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is down"
          description: Restart the member. If its disk was lost, start it with an empty data directory and `--join`.
      - alert: KvdBearsNoMoreFailure
        expr: sum by (cluster, namespace, job, service, kvd_cluster) (kvd:member_up) <= floor(max by (cluster, namespace, job, service, kvd_cluster) (raft_voters) / 2) + 1 and max by (cluster, namespace, job, service, kvd_cluster) (raft_voters) > 2
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ or $labels.kvd_cluster $labels.job }} cannot tolerate another member failure"
          description: Restart the members that are down, or replace them with `kvd --join`.
      - alert: KvdChangesLeaderOften
        expr: max by (cluster, namespace, job, service, kvd_cluster) (increase(raft_leader_changes_total[15m])) > 4
        labels: {severity: warning}
        annotations:
          summary: "{{ or $labels.kvd_cluster $labels.job }} changed leader {{ printf `%.0f` $value }} times in 15 minutes"
          description: Check for stalled disks, packet loss and CPU starvation.
      - alert: KvdMemberIsBehind
        # Under load, one log entry holds hundreds of writes.
        expr: raft_follower_lag_entries > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.member }} is {{ $value | humanize }} log entries behind the leader"
          description: Writes stall if another member fails before this one catches up. Check its disk and network.
      - alert: KvdDiskIsSlow
        expr: histogram_quantile(0.99, sum by (cluster, namespace, job, service, kvd_cluster, instance, le) (rate(raft_log_write_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Log write latency p99 on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: Every write waits until a majority has it on disk. Check whether another process is using the disk.
      - alert: KvdDiskIsSilent
        expr: raft_disk_silent_seconds > 2
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} has been stalled for {{ $value | humanizeDuration }}"
          description: Check the kernel log with `dmesg`. If the stall continues, stop this member; the others keep serving.
      - alert: KvdFoundDamage
        expr: increase(raft_damage_found_total[60m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found damage in its files"
          description: The member repairs it. Run `kvcli check disk`, and replace the disk if this recurs.
      - alert: KvdHasUnrepairedDamage
        expr: raft_damage_unrepaired > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot repair some of its files"
          description: Its log names the keys. Start the other members, or delete or overwrite those keys.
      - alert: KvdScrubIsOverdue
        expr: raft_scrub_age_seconds > 21 * 24 * 3600
        for: 60m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not verified its files for {{ $value | humanizeDuration }}"
          description: Run `kvcli check disk`. A restart makes a scrub begin again, so raise --scrub-rate if it takes too long.
      - alert: KvdDiskFillsUp
        expr: raft_disk_free_bytes < 2 * kv_dataset_bytes + 1e9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has only {{ $value | humanize1024 }}B of free disk space"
          description: When the next snapshot no longer fits, writes that add data fail with -NOSPACE. Free disk space or delete keys.
      - alert: KvdClockIsWrong
        expr: raft_clock_alarm == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from cluster time"
          description: Keys may expire early or late. Synchronize the machine's clock with NTP. If the clocks are right, run kvcli clock correct.
      - alert: KvdMemberIsDegraded
        expr: raft_degraded == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is degraded: {{ $labels.cause }}"
          description: The member is much slower than the others and does not lead. Check its network (MTU, bandwidth) or its disk.
      - alert: KvdLinkIsMissing
        expr: raft_link_missing == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Messages from member {{ $labels.sender }} do not reach {{ $labels.instance }}"
          description: The cluster may not survive the loss of another member. Check DNS, firewalls and routes before you restart one.
      - alert: KvdLostCommittedEntries
        expr: raft_committed_entries_lost == 1
        labels: {severity: critical}
        annotations:
          summary: "The leader is missing entries that {{ $labels.instance }} has committed"
          description: Another member has probably started from an old copy. To keep this member's data, stop all members and run kvd recover on it.
      - alert: KvdHasSecondCluster
        expr: raft_foreign_cluster_calling == 1
        labels: {severity: critical}
        annotations:
          summary: "A member of another cluster calls {{ $labels.instance }}"
          description: Two clusters may be serving the same clients. Stop the newer one, and have its members join the older one with empty directories.
      - alert: KvdIsNearlyFull
        expr: kv_dataset_bytes > 0.9 * (kv_dataset_limit_bytes > 0) unless increase(kv_evicted_keys_total[1h]) > 0 or kv_resident_key_bytes > 0.9 * (kv_resident_key_limit_bytes > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} holds {{ $value | humanize1024 }}B of data, over 90% of its limit"
          description: At the limit, writes that add data fail with -OOM. Delete keys, or raise `--max-memory` or `--resident-memory` on all members.
      - alert: KvdCannotBuildIndex
        expr: kv_indexes_blocked > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot build {{ $value }} of its indexes"
          description: Searches of those indexes fail on this member, although it is ready. Its log names each index and the cause.
      - alert: KvdRefusesClients
        expr: increase(kv_client_rejections_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} rejected connections because it reached its client limit"
          description: Check applications for connection leaks, or raise `--max-clients`.
      - alert: KvdCertificateExpiresSoon
        expr: (kv_tls_certificate_expiry_timestamp_seconds > 0) - time() < 14 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The TLS certificate of {{ $labels.instance }}, or one of its issuers, expires in {{ $value | humanizeDuration }}"
          description: After that, members and clients cannot open connections. Replace the certificate files; no restart is needed.
      - alert: KvdRefusesCertificate
        expr: kv_tls_renewal_refused == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses its new TLS files and still uses the old ones"
          description: The member's log has the reason. Correct the files before the member restarts.
  # Only a sharded cluster has these metrics. Group 0 is the directory, which the rules above cover.
  - name: kvd-sharding
    rules:
      - alert: KvdGroupHasNoLeader
        expr: >-
          max by (cluster, namespace, job, service, kvd_cluster, group) (kv_group_slots{group!="0"}) > 0
          unless max by (cluster, namespace, job, service, kvd_cluster, group) (raft_group_has_leader) == 1
          or on (cluster, namespace, job, service, kvd_cluster, group)
          (max by (cluster, namespace, job, service, kvd_cluster, cluster_id, group)
          (kv_group_slots{group!="0"} * ignoring (group, cluster_id) group_left (cluster_id) raft_cluster_info) > 0
          unless max by (cluster, namespace, job, service, kvd_cluster, cluster_id, group)
          (raft_group_has_leader * ignoring (group, cluster_id) group_left (cluster_id) raft_cluster_info) == 1)
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "Group {{ $labels.group }} of {{ or $labels.kvd_cluster $labels.job }} has no leader; commands for its {{ $value }} slots are failing"
          description: A majority of the group's nodes must be running and able to reach each other. `kvcli group list` names them.
      - alert: KvdGroupBearsNoMoreFailure
        expr: sum by (cluster, namespace, job, service, kvd_cluster, group) (raft_group_has_leader{group!="0"}) == floor(max by (cluster, namespace, job, service, kvd_cluster, group) (raft_group_voters) / 2) + 1 and max by (cluster, namespace, job, service, kvd_cluster, group) (raft_group_voters) > 2
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Group {{ $labels.group }} cannot tolerate another node failure"
          description: Restart the nodes that are down. If a node is lost, remove it with `kvcli member remove`, and other nodes take over its replicas.
      - alert: KvdReplicaIsBehind
        expr: raft_group_follower_lag_entries > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.member }} is {{ $value | humanize }} log entries behind in group {{ $labels.group }}"
          description: The group's writes stall if another of its nodes fails before this one catches up. Check its disk and network.
      - alert: KvdGroupIsNearlyFull
        expr: kv_group_dataset_bytes{group!="0"} > 0.9 * (kv_group_dataset_limit_bytes > 0) unless on (job, instance) increase(kv_evicted_keys_total[1h]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} holds {{ $value | humanize1024 }}B of data, over 90% of what the other groups leave free"
          description: At the limit, the group's writes that add data fail with -OOM. Rebalance, add nodes, or raise `--max-memory`.
      - alert: KvdMovesAreStuck
        expr: min by (cluster, namespace, job, service, kvd_cluster) (kv_sharding_remaining_slots) > 0 unless max by (cluster, namespace, job, service, kvd_cluster) (changes(kv_sharding_remaining_slots[10m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} slots of {{ or $labels.kvd_cluster $labels.job }} are waiting to move, and none has moved for at least 15 minutes"
          description: Check that the source and target groups have leaders, free memory and free disk space.
      - alert: KvdTransactionIsStuck
        expr: max by (cluster, namespace, job, service, kvd_cluster, group) (kv_group_oldest_transaction_age_seconds and raft_group_is_leader == 1) > 10
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "A transaction has been open in group {{ $labels.group }} for {{ $value | humanizeDuration }}"
          description: Commands on its locked keys fail with -TRYAGAIN. It ends once all of its groups have a majority. See `kvcli group status`.
      - alert: KvdStandbyIsBehind
        expr: min by (cluster, namespace, job, service, kvd_cluster) (kv_standby_lag_seconds) > 30
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The standby {{ or $labels.kvd_cluster $labels.job }} is {{ $value | humanizeDuration }} behind its primary"
          description: A promotion would lose the newer writes. See `kvcli region status`.
      - alert: KvdRegionHasProblem
        expr: min by (cluster, namespace, job, service, kvd_cluster) (kv_region_has_problem) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Replication between {{ or $labels.kvd_cluster $labels.job }} and its other region has a problem"
          description: Run `kvcli region status`, which names the cause.
      - alert: KvdRegionHasStopped
        expr: max by (cluster, namespace, job, service, kvd_cluster) (kv_region_info{state=~"yielding|superseded"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ or $labels.kvd_cluster $labels.job }} neither takes writes nor follows another region"
          description: Run `kvcli region rejoin` after a promotion. If a switch is stuck, check the standby.
      - alert: KvdArchiveIsBehind
        expr: max by (cluster, namespace, job, service, kvd_cluster) ((kv_archive_lag_seconds - kv_archive_upload_interval_seconds) or kv_archive_lag_seconds) > 60
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The archive of {{ or $labels.kvd_cluster $labels.job }} is {{ $value | humanizeDuration }} behind"
          description: The newest writes are not backed up, and a long stall leaves a gap. The leader's log names the cause.
      - alert: KvdArchiveIsDamaged
        expr: max by (cluster, namespace, job, service, kvd_cluster) (kv_archive_gaps + kv_archive_damaged_objects) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The archive of {{ or $labels.kvd_cluster $labels.job }} has a gap or a damaged object"
          description: Some times cannot be restored. Run `kvcli archive verify`.
