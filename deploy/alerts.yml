# SPDX-License-Identifier: Apache-2.0
# Each says what happens to clients, and what to look at. alerts_test.yml and Tests/Cluster/alerts.py show each going off.
groups:
  - name: kvd
    rules:
      - alert: KvdHasNoLeader
        expr: max by (job) (raft_has_leader) == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no leader: nothing can be written, nor read linearizably"
          description: A majority of the members has to run and reach each other. `kvcli endpoint status` tells who does; `kvd recover` is for a majority that is lost for good.
      - alert: KvdMemberIsDown
        expr: up{job="kvd"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: Start it again; if its disk was lost, with `--join`.
      - alert: KvdBearsNoMoreFailure
        expr: sum by (job) (up{job="kvd"}) <= floor(max by (job) (raft_voters) / 2) + 1 and max by (job) (raft_voters) > 2
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} stops when one more member does"
          description: Bring the others back, or put new members in their places with `kvd --join`.
      - alert: KvdChangesLeaderOften
        expr: max by (job) (increase(raft_leader_changes_total[15m])) > 4
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has had {{ printf `%.0f` $value }} other leaders in 15 minutes"
          description: Disks that hang, a network that loses much, or machines without time to run cause that.
      - alert: KvdMemberIsBehind
        # Under load an entry has hundreds of writes.
        expr: raft_follower_lag_entries > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "member {{ $labels.member }} has yet to get {{ $value | humanize }} entries on its disk"
          description: Until it has them it can't stand in for another. Its disk or its network is slower than the others'.
      - alert: KvdDiskIsSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(raft_log_write_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} takes {{ $value | humanizeDuration }} to have a write on disk"
          description: A write is answered when a majority has it on disk. Something else may be using the disk.
      - alert: KvdDiskIsSilent
        expr: raft_disk_silent_seconds > 2
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "the disk of {{ $labels.instance }} has owed an answer for {{ $value | humanizeDuration }}"
          description: See what the system says of it (`dmesg`). Stop the member if it lasts; the others serve.
      - alert: KvdDiskFillsUp
        expr: raft_disk_free_bytes < 2 * kv_dataset_bytes + 1e9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B left on its disk"
          description: Without room for the next snapshot, writes that add data are refused with -NOSPACE. Free some, or delete keys.
      - alert: KvdClockIsWrong
        expr: raft_clock_alarm == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "the clock of {{ $labels.instance }} differs from the cluster's time"
          description: Keys may live shorter or longer than was asked. Set the machine's clock by NTP.
      - alert: KvdIsNearlyFull
        expr: kv_dataset_bytes > 0.9 * (kv_dataset_limit_bytes > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} holds {{ $value | humanize1024 }}B of data, more than nine tenths of what it may"
          description: At the limit, writes that add data are refused with -OOM. Delete some, or raise `--max-memory` on all members.
      - alert: KvdRefusesClients
        expr: increase(kv_client_rejections_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has sent clients away, as there were too many"
          description: Applications may leave connections open, or `--max-clients` is too low.
