rule_files: [../../deploy/prometheus/alerts.yml]
evaluation_interval: 15s

tests:
  - name: one failover reports the lost member, but not the loss of the venue
    interval: 15s
    input_series:
      - {series: 'seriatim_node_up{job="venue", instance="a"}', values: "1x40 0x80"}
      - {series: 'seriatim_node_up{job="venue", instance="gateways"}', values: "0x120"}
      - {series: 'seriatim_node_member_id{job="venue", instance="a"}', values: "1x40 stale"}
      - {series: 'seriatim_node_is_leader{job="venue", instance="a"}', values: "1x40 stale"}
      - {series: 'seriatim_node_cluster_members{job="venue", instance="b"}', values: "3x120"}
      - {series: 'seriatim_node_is_leader{job="venue", instance="b"}', values: "0x40 1x80"}
      - {series: 'seriatim_node_term{job="venue", instance="b"}', values: "1x40 2x80"}
      - {series: 'seriatim_node_member_healthy{job="venue", instance="b"}', values: "1x120"}
      - {series: 'seriatim_node_commit_index{job="venue", instance="b"}', values: "0+100x120"}
      - {series: 'seriatim_node_peer_connected{job="venue", instance="b", peer="1"}', values: "1x40 0x80"}
      - {series: 'seriatim_node_peer_commit_index{job="venue", instance="b", peer="1"}', values: "0+100x40 4000x80"}
      - {series: 'seriatim_node_peer_connected{job="venue", instance="b", peer="3"}', values: "1x120"}
      - {series: 'seriatim_node_peer_commit_index{job="venue", instance="b", peer="3"}', values: "-10+100x120"}
    alert_rule_test:
      - {eval_time: 5m, alertname: MemberDown}
      - eval_time: 20m
        alertname: MemberDown
        exp_alerts:
          - exp_labels: {severity: page, job: venue, peer: "1"}
            exp_annotations:
              summary: A member is stopped, unreachable or copying segments, so the cluster tolerates one failure less
              action: Run `seriatim cluster status`, then check the log of the member in the label `peer`.
      - {eval_time: 20m, alertname: NodeDown}
      - {eval_time: 20m, alertname: NoLeader}
      - {eval_time: 20m, alertname: FrequentElections}
      - {eval_time: 20m, alertname: MemberBehind}
      - {eval_time: 20m, alertname: MemberUnhealthy}

  - name: a follower that lags, has a bad disk and a wrong clock
    interval: 15s
    input_series:
      - {series: 'seriatim_node_is_leader{job="venue", instance="a"}', values: "1x120"}
      - {series: 'seriatim_node_leader_id{job="venue", instance="a"}', values: "1x120"}
      - {series: 'seriatim_node_wall_clock_ahead_seconds{job="venue", instance="a"}', values: "0x120"}
      - {series: 'seriatim_node_commit_index{job="venue", instance="a"}', values: "0+100x120"}
      - {series: 'seriatim_node_peer_connected{job="venue", instance="a", peer="2"}', values: "1x120"}
      - {series: 'seriatim_node_peer_commit_index{job="venue", instance="a", peer="2"}', values: "0+50x120"}
      - {series: 'seriatim_node_is_leader{job="venue", instance="b"}', values: "0x120"}
      - {series: 'seriatim_node_leader_id{job="venue", instance="b"}', values: "1x120"}
      - {series: 'seriatim_node_wall_clock_ahead_seconds{job="venue", instance="b"}', values: "0.5x120"}
      - {series: 'seriatim_node_time_seconds{job="venue", instance="b"}', values: "0+7x120"}
      - {series: 'seriatim_node_member_healthy{job="venue", instance="b"}', values: "0x120"}
    alert_rule_test:
      - eval_time: 20m
        alertname: MemberBehind
        exp_alerts:
          - exp_labels: {severity: ticket, job: venue, instance: a, peer: "2"}
            exp_annotations:
              summary: A member lags the leader by more than 15 s
              action: Check the disk, processor and network of the member in the label `peer`.
      - eval_time: 20m
        alertname: MemberUnhealthy
        exp_alerts:
          - exp_labels: {severity: page, job: venue, instance: b}
            exp_annotations:
              summary: A member cannot lead because its disk is full or stalled, or its journal was moved
              action: Free disk space, check for a hung disk (`dmesg`), or move the journal back. It resumes automatically.
      - eval_time: 20m
        alertname: MemberClocksDiffer
        exp_alerts:
          - exp_labels: {severity: ticket, job: venue}
            exp_annotations:
              summary: The members' clocks differ by more than 250 ms, which a new leader's timestamps take seconds to absorb
              action: Check each machine's clock with `chronyc tracking`.
      - {eval_time: 20m, alertname: NodeStuck}
      - {eval_time: 20m, alertname: MemberDown}

  - name: endless elections, and then no member at all
    interval: 15s
    input_series:
      - {series: 'seriatim_node_cluster_members{job="venue", instance="a"}', values: "3x40 stale"}
      - {series: 'seriatim_node_is_leader{job="venue", instance="a"}', values: "0x40 stale"}
      - {series: 'seriatim_node_term{job="venue", instance="a"}', values: "1+1x40 stale"}
    alert_rule_test:
      - eval_time: 5m
        alertname: FrequentElections
        exp_alerts:
          - exp_labels: {severity: page, job: venue}
            exp_annotations:
              summary: The cluster has held more than five elections in 15 minutes
              action: Look for packet loss, a stalling disk or an overloaded machine, or raise election-timeout-ms.
      - eval_time: 5m
        alertname: NoLeader
        exp_alerts:
          - exp_labels: {severity: page, job: venue}
            exp_annotations:
              summary: The cluster has no leader, so trading has stopped
              action: Run `seriatim cluster status`, and start or reconnect a majority of the members.
      - eval_time: 20m
        alertname: NoLeader
        exp_alerts:
          - exp_labels: {severity: page, job: venue}
            exp_annotations:
              summary: The cluster has no leader, so trading has stopped
              action: Run `seriatim cluster status`, and start or reconnect a majority of the members.

  - name: a standby falls behind, recovers and stops
    interval: 15s
    input_series:
      - {series: 'seriatim_node_up{job="venue", instance="s"}', values: "0x160"}
      - {series: 'seriatim_standby_behind_seconds{job="venue", instance="s", name="101"}', values: "0.4x39 0+15x39 0.4x39 stale"}
      - {series: 'seriatim_standby_members_reached{job="venue", instance="s", name="101"}', values: "3x119 stale"}
    alert_rule_test:
      - {eval_time: 9m, alertname: StandbyBehind}
      - eval_time: 15m
        alertname: StandbyBehind
        exp_alerts:
          - exp_labels: {severity: ticket, job: venue, instance: s, name: "101"}
            exp_annotations:
              summary: A standby is over 30 s behind or reaches no member, so the loss of the main site would cost more orders
              action: Run `seriatim cluster status` on its machine, then check its log, its disk and the link between the sites.
      - {eval_time: 25m, alertname: StandbyBehind}
      - {eval_time: 25m, alertname: StandbyDown}
      - eval_time: 35m
        alertname: StandbyDown
        exp_alerts:
          - exp_labels: {severity: ticket, job: venue, instance: s, name: "101"}
            exp_annotations:
              summary: A standby has stopped, so the other site's copy of the log is ageing
              action: Read its log (`journalctl -u seriatim-standby`), and start it.
      - {eval_time: 15m, alertname: NodeDown}
