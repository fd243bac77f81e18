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
