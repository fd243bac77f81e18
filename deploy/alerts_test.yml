# SPDX-License-Identifier: Apache-2.0
# promtool test rules deploy/alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 10s
tests:
  - name: a healthy cluster raises no alert
    interval: 10s
    input_series:
      - {series: 'up{job="kvd",instance="a"}', values: '1x90'}
      - {series: 'up{job="kvd",instance="b"}', values: '1x90'}
      - {series: 'up{job="kvd",instance="c"}', values: '1x90'}
      - {series: 'raft_has_leader{job="kvd",instance="a"}', values: '1x90'}
      - {series: 'raft_voters{job="kvd",instance="a"}', values: '3x90'}
      - {series: 'raft_leader_changes_total{job="kvd",instance="a"}', values: '1x90'}
      - {series: 'raft_follower_lag_entries{job="kvd",instance="a",member="2"}', values: '40x90'}
      - {series: 'raft_disk_silent_seconds{job="kvd",instance="a"}', values: '0x90'}
      - {series: 'kv_tls_certificate_expiry_timestamp_seconds{job="kvd",instance="a"}', values: '0x90'}
      - {series: 'kv_tls_certificate_expiry_timestamp_seconds{job="kvd",instance="b"}', values: '1300000x90'}
      - {series: 'kv_tls_renewal_refused{job="kvd",instance="a"}', values: '0x90'}
      - {series: 'raft_clock_alarm{job="kvd",instance="a"}', values: '0x90'}
      - {series: 'kv_dataset_bytes{job="kvd",instance="a"}', values: '1000000x90'}
      - {series: 'raft_disk_free_bytes{job="kvd",instance="a"}', values: '2000000000x90'}
      - {series: 'kv_dataset_limit_bytes{job="kvd",instance="a"}', values: '0x90'}
      - {series: 'kv_client_rejections_total{job="kvd",instance="a"}', values: '7x90'}
      - {series: 'raft_log_write_duration_seconds_bucket{job="kvd",instance="a",le="0.01"}', values: '0+100x90'}
      - {series: 'raft_log_write_duration_seconds_bucket{job="kvd",instance="a",le="+Inf"}', values: '0+100x90'}
    promql_expr_test:
      - {expr: 'count(ALERTS) or vector(0)', eval_time: 15m, exp_samples: [{labels: '{}', value: 0}]}
  - name: one certificate expires soon, one has expired, and a renewal is refused
    interval: 10s
    input_series:
      - {series: 'kv_tls_certificate_expiry_timestamp_seconds{job="kvd",instance="a"}', values: '1200000x90'}
      - {series: 'kv_tls_certificate_expiry_timestamp_seconds{job="kvd",instance="b"}', values: '1x90'}
      - {series: 'kv_tls_renewal_refused{job="kvd",instance="a"}', values: '1x90'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KvdCertificateExpiresSoon"}', value: 2}
          - {labels: '{alertname="KvdRefusesCertificate"}', value: 1}
  - name: two of three members are down
    interval: 10s
    input_series:
      - {series: 'up{job="kvd",instance="a"}', values: '1x90'}
      - {series: 'up{job="kvd",instance="b"}', values: '0x90'}
      - {series: 'up{job="kvd",instance="c"}', values: '0x90'}
      - {series: 'raft_has_leader{job="kvd",instance="a"}', values: '0x90'}
      - {series: 'raft_voters{job="kvd",instance="a"}', values: '3x90'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KvdHasNoLeader"}', value: 1}
          - {labels: '{alertname="KvdMemberIsDown"}', value: 2}
          - {labels: '{alertname="KvdBearsNoMoreFailure"}', value: 1}
  - name: one member triggers all other alerts
    interval: 10s
    input_series:
      - {series: 'raft_leader_changes_total{job="kvd",instance="a"}', values: '0+1x90'}
      - {series: 'raft_follower_lag_entries{job="kvd",instance="a",member="2"}', values: '200000x90'}
      - {series: 'raft_disk_silent_seconds{job="kvd",instance="a"}', values: '0+10x90'}
      - {series: 'raft_clock_alarm{job="kvd",instance="a"}', values: '1x90'}
      - {series: 'kv_dataset_bytes{job="kvd",instance="a"}', values: '950x90'}
      - {series: 'raft_disk_free_bytes{job="kvd",instance="a"}', values: '900000000x90'}
      - {series: 'kv_dataset_limit_bytes{job="kvd",instance="a"}', values: '1000x90'}
      - {series: 'kv_client_rejections_total{job="kvd",instance="a"}', values: '0+1x90'}
      - {series: 'raft_log_write_duration_seconds_bucket{job="kvd",instance="a",le="0.1"}', values: '0x90'}
      - {series: 'raft_log_write_duration_seconds_bucket{job="kvd",instance="a",le="1"}', values: '0+100x90'}
      - {series: 'raft_log_write_duration_seconds_bucket{job="kvd",instance="a",le="+Inf"}', values: '0+100x90'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="KvdChangesLeaderOften"}', value: 1}
          - {labels: '{alertname="KvdMemberIsBehind"}', value: 1}
          - {labels: '{alertname="KvdDiskIsSlow"}', value: 1}
          - {labels: '{alertname="KvdDiskIsSilent"}', value: 1}
          - {labels: '{alertname="KvdDiskFillsUp"}', value: 1}
          - {labels: '{alertname="KvdClockIsWrong"}', value: 1}
          - {labels: '{alertname="KvdIsNearlyFull"}', value: 1}
          - {labels: '{alertname="KvdRefusesClients"}', value: 1}
  - name: of three groups, the first is healthy, the second has lost a replica and the third all of them
    interval: 10s
    input_series:
      - {series: 'kv_group_slots{job="kvd",instance="a",group="0"}', values: '0x180'}
      - {series: 'kv_group_slots{job="kvd",instance="a",group="1"}', values: '5000x180'}
      - {series: 'kv_group_slots{job="kvd",instance="a",group="2"}', values: '5000x180'}
      - {series: 'kv_group_slots{job="kvd",instance="a",group="3"}', values: '6384x180'}
      - {series: 'kv_group_slots{job="kvd",instance="a",group="4"}', values: '0x180'}
      - {series: 'raft_group_has_leader{job="kvd",instance="a",group="1"}', values: '1x180'}
      - {series: 'raft_group_has_leader{job="kvd",instance="b",group="1"}', values: '1x180'}
      - {series: 'raft_group_has_leader{job="kvd",instance="c",group="1"}', values: '1x180'}
      - {series: 'raft_group_voters{job="kvd",instance="a",group="1"}', values: '3x180'}
      - {series: 'raft_group_follower_lag_entries{job="kvd",instance="a",group="1",member="3"}', values: '40x180'}
      - {series: 'kv_group_dataset_bytes{job="kvd",instance="a",group="1"}', values: '500x180'}
      - {series: 'kv_group_dataset_limit_bytes{job="kvd",instance="a",group="1"}', values: '1000x180'}
      - {series: 'raft_group_has_leader{job="kvd",instance="a",group="2"}', values: '1x180'}
      - {series: 'raft_group_has_leader{job="kvd",instance="b",group="2"}', values: '1x180'}
      - {series: 'raft_group_voters{job="kvd",instance="a",group="2"}', values: '3x180'}
      - {series: 'raft_group_follower_lag_entries{job="kvd",instance="a",group="2",member="3"}', values: '200000x180'}
      - {series: 'kv_group_dataset_bytes{job="kvd",instance="a",group="2"}', values: '950x180'}
      - {series: 'kv_group_dataset_limit_bytes{job="kvd",instance="a",group="2"}', values: '1000x180'}
      - {series: 'kv_sharding_remaining_slots{job="kvd",instance="a"}', values: '4000x180'}
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="KvdGroupHasNoLeader",group="3"}', value: 1}
          - {labels: '{alertname="KvdGroupBearsNoMoreFailure",group="2"}', value: 1}
          - {labels: '{alertname="KvdReplicaIsBehind",group="2"}', value: 1}
          - {labels: '{alertname="KvdGroupIsNearlyFull",group="2"}', value: 1}
          - {labels: '{alertname="KvdMovesAreStuck"}', value: 1}
  - name: only an old transaction on a leader raises an alert
    interval: 10s
    input_series:
      - {series: 'kv_group_oldest_transaction_age_seconds{job="kvd",instance="a",group="1"}', values: '0+10x18'}
      - {series: 'raft_group_is_leader{job="kvd",instance="a",group="1"}', values: '1x18'}
      - {series: 'kv_group_oldest_transaction_age_seconds{job="kvd",instance="a",group="2"}', values: '0.05x18'}
      - {series: 'raft_group_is_leader{job="kvd",instance="a",group="2"}', values: '1x18'}
      - {series: 'kv_group_oldest_transaction_age_seconds{job="kvd",instance="a",group="3"}', values: '0+10x18'}
      - {series: 'raft_group_is_leader{job="kvd",instance="a",group="3"}', values: '0x18'}
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="KvdTransactionIsStuck",group="1"}', value: 1}
  - name: slow moves raise no alert
    interval: 10s
    input_series:
      - {series: 'kv_sharding_remaining_slots{job="kvd",instance="a"}', values: '4000-1x180'}
    promql_expr_test:
      - {expr: 'count(ALERTS) or vector(0)', eval_time: 25m, exp_samples: [{labels: '{}', value: 0}]}
  - name: a command crashes the members
    interval: 10s
    input_series:
      - {series: 'raft_halt_info{job="kvd",instance="a",group="0",position="9.1",command="EVAL"}', values: '1x180'}
      - {series: 'raft_skipped_commands_total{job="kvd",instance="b"}', values: '0x100 1x80'}
      - {series: 'raft_skipped_commands_total{job="kvd",instance="c"}', values: '1x180'}
      - {series: 'process_start_time_seconds{job="kvd",instance="c"}', values: '0x100 1000x80'}
      - {series: 'raft_skipped_commands_total{job="kvd",instance="d"}', values: '1x180'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="KvdMemberIsHalted",instance="a"}', value: 1}
          - {labels: '{alertname="KvdSkippedACommand",instance="b"}', value: 1}
          - {labels: '{alertname="KvdSkippedACommand",instance="c"}', value: 1}
  - name: files are damaged or have not been scrubbed
    interval: 1m
    input_series:
      - {series: 'raft_damage_found_total{job="kvd",instance="a"}', values: '0x60 1x20'}
      - {series: 'raft_damage_unrepaired{job="kvd",instance="b"}', values: '1x80'}
      - {series: 'raft_scrub_age_seconds{job="kvd",instance="c"}', values: '2000000x80'}
      - {series: 'raft_scrub_age_seconds{job="kvd",instance="d"}', values: '700000x80'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="KvdFoundDamage",instance="a"}', value: 1}
          - {labels: '{alertname="KvdHasUnrepairedDamage",instance="b"}', value: 1}
          - {labels: '{alertname="KvdScrubIsOverdue",instance="c"}', value: 1}
  - name: an index cannot be built
    interval: 1m
    input_series:
      - {series: 'kv_indexes_blocked{job="kvd",instance="a"}', values: '1x10'}
      - {series: 'kv_indexes_blocked{job="kvd",instance="b"}', values: '0x10'}
      - {series: 'kv_indexes_incomplete{job="kvd",instance="b"}', values: '1x10'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="KvdCannotBuildIndex",instance="a"}', value: 1}
  - name: all members of a cluster with any name are down, beside another program that is down
    interval: 1m
    input_series:
      - {series: 'up{job="shop",instance="a"}', values: '1x4 0x30'}
      - {series: 'raft_has_leader{job="shop",instance="a"}', values: '1x4 stale'}
      - {series: 'up{job="shop",instance="b"}', values: '1x4 0x30'}
      - {series: 'raft_has_leader{job="shop",instance="b"}', values: '1x4 stale'}
      - {series: 'up{job="web",instance="w"}', values: '0x35'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname, job) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="KvdClusterIsDown",job="shop"}', value: 1}
  - name: members that have never answered are down
    interval: 1m
    input_series:
      - {series: 'up{job="kvd",instance="a"}', values: '0x10'}
      - {series: 'up{job="kvd",instance="b"}', values: '0x10'}
      - {series: 'up{job="shop",kvd_cluster="shop",instance="a"}', values: '0x10'}
      - {series: 'up{job="shop",kvd_cluster="shop",instance="b"}', values: '0x10'}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KvdClusterIsDown",job="kvd"}', value: 1}
          - {labels: '{alertname="KvdClusterIsDown",job="shop"}', value: 1}
  - name: all pods of one of two clusters with the same name are pending
    interval: 1m
    input_series:
      - {series: 'up{job="shop",namespace="one",instance="a"}', values: '1x4 stale'}
      - {series: 'raft_has_leader{job="shop",namespace="one",instance="a"}', values: '1x4 stale'}
      - {series: 'up{job="shop",namespace="one",instance="b"}', values: '1x4 stale'}
      - {series: 'raft_has_leader{job="shop",namespace="one",instance="b"}', values: '1x4 stale'}
      - {series: 'up{job="shop",namespace="two",instance="a"}', values: '1x30'}
      - {series: 'raft_has_leader{job="shop",namespace="two",instance="a"}', values: '1x30'}
      - {series: 'up{job="shop",namespace="two",instance="b"}', values: '1x30'}
      - {series: 'raft_has_leader{job="shop",namespace="two",instance="b"}', values: '1x30'}
    promql_expr_test:
      - expr: count by (alertname, namespace) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="KvdClusterIsDown",namespace="one"}', value: 1}
  - name: a healthy cluster does not hide those in its job that are down or have no leader
    interval: 1m
    input_series:
      - {series: 'up{job="pods",instance="a"}', values: '1x10'}
      - {series: 'raft_has_leader{job="pods",instance="a"}', values: '1x10'}
      - {series: 'raft_cluster_info{job="pods",instance="a",cluster_id="1"}', values: '1x10'}
      - {series: 'up{job="pods",instance="b"}', values: '1x10'}
      - {series: 'raft_has_leader{job="pods",instance="b"}', values: '1x10'}
      - {series: 'raft_cluster_info{job="pods",instance="b",cluster_id="1"}', values: '1x10'}
      - {series: 'up{job="pods",instance="c"}', values: '1x2 0x8'}
      - {series: 'raft_has_leader{job="pods",instance="c"}', values: '1x2 stale'}
      - {series: 'raft_cluster_info{job="pods",instance="c",cluster_id="2"}', values: '1x2 stale'}
      - {series: 'up{job="pods",instance="d"}', values: '1x2 0x8'}
      - {series: 'raft_has_leader{job="pods",instance="d"}', values: '1x2 stale'}
      - {series: 'raft_cluster_info{job="pods",instance="d",cluster_id="2"}', values: '1x2 stale'}
      - {series: 'up{job="pods",instance="e"}', values: '1x10'}
      - {series: 'raft_has_leader{job="pods",instance="e"}', values: '0x10'}
      - {series: 'raft_cluster_info{job="pods",instance="e",cluster_id="3"}', values: '1x10'}
      - {series: 'up{job="pods",instance="f"}', values: '1x10'}
      - {series: 'raft_has_leader{job="pods",instance="f"}', values: '0x10'}
      - {series: 'raft_cluster_info{job="pods",instance="f",cluster_id="3"}', values: '1x10'}
    promql_expr_test:
      - expr: count by (alertname, cluster_id) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KvdClusterIsDown",cluster_id="2"}', value: 1}
          - {labels: '{alertname="KvdHasNoLeader",cluster_id="3"}', value: 1}
  - name: a healthy cluster does not hide another's group without a leader
    interval: 1m
    input_series:
      - {series: 'raft_cluster_info{job="pods",instance="a",cluster_id="a"}', values: '1x5'}
      - {series: 'kv_group_slots{job="pods",instance="a",group="1"}', values: '16384x5'}
      - {series: 'raft_group_has_leader{job="pods",instance="a",group="1"}', values: '1x5'}
      - {series: 'raft_cluster_info{job="pods",instance="b",cluster_id="b"}', values: '1x5'}
      - {series: 'kv_group_slots{job="pods",instance="b",group="1"}', values: '16384x5'}
      - {series: 'raft_group_has_leader{job="pods",instance="b",group="1"}', values: '0x5'}
    promql_expr_test:
      - expr: count by (alertname, cluster_id) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="KvdGroupHasNoLeader",cluster_id="b"}', value: 1}
  - name: a cluster that is restored at the same addresses raises no alert
    interval: 1m
    input_series:
      - {series: 'up{job="shop",instance="a"}', values: '1x10'}
      - {series: 'raft_has_leader{job="shop",instance="a"}', values: '1x10'}
      - {series: 'raft_cluster_info{job="shop",instance="a",cluster_id="old"}', values: '1x3 stale'}
      - {series: 'raft_cluster_info{job="shop",instance="a",cluster_id="new"}', values: '_x4 1x6'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 10m
        exp_samples: []
  - name: the pods of a new cluster stay pending, and those of another program too
    interval: 1m
    input_series:
      - {series: 'up{job="other",instance="a"}', values: '1x10'}
      - {series: 'raft_has_leader{job="other",instance="a"}', values: '1x10'}
      - {series: 'kube_statefulset_status_replicas_ready{namespace="one",statefulset="shop"}', values: '0x10'}
      - {series: 'kube_statefulset_replicas{namespace="one",statefulset="shop"}', values: '3x10'}
      - {series: 'kube_pod_container_resource_requests{namespace="one",pod="shop-0",container="kvd"}', values: '1x10'}
      - {series: 'kube_statefulset_status_replicas_ready{namespace="one",statefulset="web"}', values: '0x10'}
      - {series: 'kube_statefulset_replicas{namespace="one",statefulset="web"}', values: '3x10'}
      - {series: 'kube_pod_container_resource_requests{namespace="one",pod="web-0",container="nginx"}', values: '1x10'}
    promql_expr_test:
      - expr: count by (alertname, statefulset) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KvdHasNoReadyPod",statefulset="shop"}', value: 1}
  - name: nothing is scraped
    interval: 1m
    input_series: []
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KvdIsNotScraped"}', value: 1}
  - name: all members are loading, or most disks are full
    interval: 1m
    input_series:
      - {series: 'kv_serving{job="one",instance="a"}', values: '0x10'}
      - {series: 'kv_serving{job="two",instance="a"}', values: '0x10'}
      - {series: 'kv_serving{job="two",instance="b"}', values: '1x10'}
      - {series: 'raft_disk_full{job="one",instance="a"}', values: '1x10'}
      - {series: 'raft_disk_full{job="one",instance="b"}', values: '0x10'}
      - {series: 'raft_disk_full{job="one",instance="c"}', values: '0x10'}
      - {series: 'raft_disk_full{job="two",instance="a"}', values: '1x10'}
      - {series: 'raft_disk_full{job="two",instance="b"}', values: '1x10'}
      - {series: 'raft_disk_full{job="two",instance="c"}', values: '0x10'}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="KvdServesNothing",job="one"}', value: 1}
          - {labels: '{alertname="KvdIsOutOfDiskSpace",job="two"}', value: 1}
  - name: an archive is behind by more than its upload interval
    interval: 1m
    input_series:
      - {series: 'kv_archive_lag_seconds{job="waiting"}', values: '290x10'}
      - {series: 'kv_archive_upload_interval_seconds{job="waiting"}', values: '300x10'}
      - {series: 'kv_archive_lag_seconds{job="late"}', values: '400x10'}
      - {series: 'kv_archive_upload_interval_seconds{job="late"}', values: '300x10'}
      - {series: 'kv_archive_lag_seconds{job="older"}', values: '100x10'}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertstate="firing",alertname="KvdArchiveIsBehind"})
        eval_time: 10m
        exp_samples:
          - {labels: '{job="late"}', value: 1}
          - {labels: '{job="older"}', value: 1}
