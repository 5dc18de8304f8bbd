# `severity: page` needs immediate attention; `severity: ticket` can wait for working hours.
# Scrape each venue in a job of its own, at least once a minute.
# docs/operations/troubleshooting.md has more on each alert. The venue's log is the output of `seriatim up`, under
# systemd `journalctl -u seriatim-host`. Each line names its process in the field `component`.
# VENUE stands for the directory of a venue or host.
groups:
  - name: seriatim
    rules:
      - alert: MetricsDown
        expr: up{job="seriatim"} == 0 or up == 0 and on (job, instance) last_over_time(seriatim_node_up[1d])
        for: 1m
        labels: {severity: page}
        annotations:
          summary: Prometheus cannot scrape the venue's metrics
          action: Check that the machine is up, that `seriatim up` runs there, and that Prometheus reaches the address `metrics` of venue.toml.

      - alert: NodeDown
        expr: >-
          seriatim_node_up == 0 unless on (job) max_over_time(seriatim_node_member_id[1d])
          unless ignoring (name) max_over_time(seriatim_standby_members_reached[1d])
        for: 15s
        labels: {severity: page}
        annotations:
          summary: No node is running, so trading has stopped
          action: Start `seriatim up`; the node recovers from its journal. If it already runs, its log says why the node keeps exiting.

      - alert: NodeRefusingCommands
        expr: seriatim_node_intake_stopped == 1 unless seriatim_node_member_id
        for: 5s
        labels: {severity: page}
        annotations:
          summary: The node refuses new commands because its disk is full or its journal was moved
          action: Free disk space, or move the journal back. The node resumes automatically.

      - alert: NodeStuck
        expr: >-
          timestamp(seriatim_node_time_seconds) - seriatim_node_time_seconds - seriatim_node_wall_clock_ahead_seconds > 10
          unless seriatim_node_is_leader == 0
        for: 15s
        labels: {severity: page}
        annotations:
          summary: The node has written nothing for 10 s, although it writes a timestamp every second
          action: Check for a hung disk (`dmesg`), then restart `seriatim up`.

      - alert: DiskFullSoon
        expr: predict_linear(seriatim_node_disk_free_bytes[30m], 4 * 3600) < 0 or seriatim_node_disk_free_bytes < 2e9
        for: 5m
        labels: {severity: page}
        annotations:
          summary: The journal's disk is nearly full, or will be full within four hours
          action: Set or lower `keep` in venue.toml and restart, check `seriatim top` for readers that hold segments, or move backups away.

      - alert: DiskSlow
        expr: histogram_quantile(0.5, rate(seriatim_node_stage_seconds_bucket{stage="commit"}[5m])) > 0.02
        for: 5m
        labels: {severity: page}
        annotations:
          summary: Median commit latency exceeds 20 ms, and every order waits for a commit
          action: Find other writers to that disk (`iostat -x 1`), and stop or move them.

      - alert: NodeOverloaded
        expr: seriatim_node_blocks_waiting > 16
        for: 1m
        labels: {severity: page}
        annotations:
          summary: Commands arrive faster than they are persisted; back pressure starts at 32 pending blocks
          action: Find the slow stage with `seriatim top`. Stop a flooding client with `seriatim admin session kill SESSION`.

      - alert: VenueNearCapacity
        expr: seriatim_node_table_entries / seriatim_node_table_capacity > 0.8
        for: 1m
        labels: {severity: page}
        annotations:
          summary: The table {{ $labels.table }} is more than 80% full
          action: See what frees its entries in docs/reference/engine-limits.md, and their owners with `seriatim admin show VENUE/journal`.

      - alert: RecorderDown
        expr: seriatim_recorder_up == 0 and max_over_time(seriatim_recorder_up[1d]) == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: The recorder is down, so clients cannot recover missed events and gateways accept no logons
          action: Read in the venue's log why the recorder exits; `seriatim up` keeps restarting it. After a hash mismatch, keep the journal and the event log and report it.

      - alert: RecorderBehind
        expr: seriatim_recorder_behind_seconds > 10
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: The recorder lags the node by more than 10 s
          action: Give it a dedicated core and disk; it catches up when the load drops.

      - alert: MarketDataDown
        expr: seriatim_publisher_up == 0 and max_over_time(seriatim_publisher_up[1d]) == 1
        for: 30s
        labels: {severity: page}
        annotations:
          summary: The market data publisher is down
          action: Read in the venue's log why the recorder, which runs the publisher, exits; `seriatim up` keeps restarting it. Receivers recover their gaps.

      - alert: MarketDataBehind
        # The second case is a publisher that hangs, and so does not update its lag.
        expr: >-
          seriatim_publisher_feed_lag_seconds >= 2
          or (seriatim_node_persisted_seq > seriatim_publisher_public_seq
          and changes(seriatim_publisher_feed_lag_seconds[3m]) == 0)
        for: 1m
        labels: {severity: page}
        annotations:
          summary: Market data is more than two seconds old, and is not served as current
          action: Check the publisher's disk and, in a cluster, its member; otherwise give it a dedicated core.

      - alert: GatewayDisconnected
        expr: (seriatim_fix_connected == 0 or seriatim_http_connected == 0) and on (job) seriatim_node_up == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: A gateway cannot reach the running node
          action: Read the gateway's errors in the venue's log. After SIGTERM, `seriatim up` restarts the gateway; no orders are lost.

      - alert: GatewayOrSinkDown
        expr: >-
          (max_over_time(seriatim_fix_connected[1d]) unless seriatim_fix_connected
          or max_over_time(seriatim_http_connected[1d]) unless seriatim_http_connected
          or max_over_time(seriatim_grpc_connections[1d]) unless seriatim_grpc_connections
          or max_over_time(seriatim_sink_connected[1d]) unless seriatim_sink_connected)
          and on (job, instance) up == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: A gateway or sink that ran within the last day has stopped
          action: Read in the venue's log why it exits, or silence this alert for a day if it was retired.

      - alert: SinkDisconnected
        expr: seriatim_sink_connected == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: A sink cannot write to its store
          action: Read the cause in the venue's log. It catches up automatically when the store is back.

      - alert: SinkBehind
        expr: max by (job) (seriatim_recorder_seq) - on (job) group_right () seriatim_sink_seq > 100000
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: A sink lags the recorder by more than 100,000 commands
          action: Check that the database is up and has free space. The sink catches up automatically.

      - alert: ServiceMessagesRejected
        expr: increase(seriatim_service_messages_rejected_total[5m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: Messages of the service {{ $labels.name }} are rejected
          action: The venue's log has the reason. A rate limit delays them, and a kill switch discards them.

      - alert: ServiceDown
        expr: >-
          seriatim_supervisor_service_failed == 1 or seriatim_service_stalled == 1
          or (max_over_time(seriatim_service_stalled[1d]) unless seriatim_service_stalled)
          and on (job, instance) up == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: A copy of a service has failed, stopped or stalled
          action: Read the cause in `seriatim service list` or the venue's log, or silence this alert for a day if it was retired.

      - alert: RepeatedLogonFailures
        # increase() misses a burst in the first sample of a series, so the second clause covers new series.
        expr: >-
          increase(seriatim_node_refusals_total{reason="LogonDenied"}[10m]) > 20
          or (seriatim_node_refusals_total{reason="LogonDenied"} > 20 unless seriatim_node_refusals_total offset 10m)
          and on (job, instance) seriatim_node_up offset 10m
        labels: {severity: ticket}
        annotations:
          summary: Repeated logon attempts with an invalid key
          action: The venue's log has the name and the source address (`a logon was denied`).

      - alert: ReloadRefused
        expr: seriatim_config_last_reload_refused == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: A process has refused its settings files, so a revoked key may still work and a restart may fail
          action: Run `seriatim admin reload` to see the cause, correct the file, and run it again.

      - alert: SettingsDiffer
        expr: seriatim_config_differences{state!="unlisted"} > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: A settings file has entries that are not in effect as written
          action: Run `seriatim admin settings diff FILE` on that file. Correct it and reload, or impose it with `apply`.

      - alert: CertificateExpiring
        expr: seriatim_config_certificate_expiry_seconds - time() < 14 * 86400
        labels: {severity: ticket}
        annotations:
          summary: A certificate in use expires within 14 days
          action: Replace the file in the label `file`, then run `seriatim admin reload`.

      - alert: CertificateExpiryImminent
        expr: seriatim_config_certificate_expiry_seconds - time() < 86400
        labels: {severity: page}
        annotations:
          summary: A certificate in use has expired or expires within a day, after which new connections fail
          action: Replace the file in the label `file`, then run `seriatim admin reload`.

      - alert: ClockSkew
        expr: abs(seriatim_node_wall_clock_ahead_seconds) > 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: The log's time differs from the wall clock by more than a second
          action: Check the system clock with `chronyc tracking`. The log's time follows it.

  # Scrape all members of a cluster in one job.
  - name: seriatim-cluster
    rules:
      - alert: NoLeader
        expr: >-
          max by (job) (max_over_time(seriatim_node_cluster_members[1d]))
          unless max by (job) (seriatim_node_is_leader) == 1
        for: 15s
        labels: {severity: page}
        annotations:
          summary: The cluster has no leader, so trading has stopped
          action: Run `seriatim cluster status VENUE`, and start or reconnect a majority of the members.

      - alert: FrequentElections
        expr: max by (job) (max_over_time(seriatim_node_term[15m]) - min_over_time(seriatim_node_term[15m])) > 5
        labels: {severity: page}
        annotations:
          summary: The cluster has held more than five elections in 15 minutes
          action: Look for packet loss, a stalling disk or an overloaded machine, or raise election-timeout-ms.

      - alert: MemberDown
        expr: min by (job, peer) (seriatim_node_peer_connected and on (job, instance) seriatim_node_is_leader == 1) == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: A member is stopped, unreachable or copying segments, so the cluster tolerates one failure less
          action: Run `seriatim cluster status VENUE`, then start the host in the label `peer`, or replace it with `seriatim cluster join --replace`.

      - alert: TooFewVoters
        # The delay gives a new cluster or a replacement time to catch up. MemberDown covers voters that are absent.
        expr: max by (job) (seriatim_node_cluster_members and on (job, instance) seriatim_node_is_leader == 1) < 3
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: The cluster has fewer than three voters, so it survives no failure
          action: Run `seriatim cluster status VENUE`. Start any learner, or add hosts with `seriatim cluster join`.

      - alert: MemberBehind
        # The offset must reach an earlier scrape: a healthy follower is always slightly behind.
        expr: >-
          (seriatim_node_peer_commit_index and seriatim_node_peer_connected == 1)
          < on (job, instance) group_left () (seriatim_node_commit_index offset 75s and seriatim_node_is_leader == 1)
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: A member lags the leader by more than a minute
          action: Check the disk, processor and network of the member in the label `peer`.

      - alert: MemberUnhealthy
        expr: seriatim_node_member_healthy == 0
        for: 30s
        labels: {severity: page}
        annotations:
          summary: A member does not do its job, because of its disk, its network or blocks that it lacks
          action: Run `seriatim cluster status VENUE`, which names the cause. The member resumes automatically.

      - alert: MemberClocksDiffer
        expr: >-
          max by (job) (seriatim_node_wall_clock_ahead_seconds and seriatim_node_leader_id > 0)
          - min by (job) (seriatim_node_wall_clock_ahead_seconds and seriatim_node_leader_id > 0) > 0.25
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: The members' clocks differ by more than 250 ms, which a new leader's timestamps take seconds to absorb
          action: Check each machine's clock with `chronyc tracking`.

      - alert: JournalDamaged
        expr: seriatim_node_damaged_segments > 0 or seriatim_standby_damaged_segments > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: A member or standby has a damaged segment that it has not been able to repair
          action: Run `seriatim cluster status VENUE`, and start or reconnect the other members. Check its log and its disk.

      - alert: StandbyBehind
        expr: seriatim_standby_behind_seconds > 30 or seriatim_standby_members_reached == 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: A standby is over 30 s behind or reaches no member, so the loss of the main site would cost more orders
          action: Run `seriatim cluster status VENUE` on its machine, then check its log, its disk and the link between the sites.

      - alert: StandbyDown
        expr: max_over_time(seriatim_standby_members_reached[1d]) unless seriatim_standby_members_reached
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: A standby has stopped, so the other site's copy of the log is ageing
          action: Read the venue's log on its host, and start `seriatim up` there.
