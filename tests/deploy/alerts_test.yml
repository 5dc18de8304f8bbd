rule_files: [../../deploy/prometheus/alerts.yml]
evaluation_interval: 15s

tests:
  - name: a healthy venue raises no alerts
    interval: 15s
    input_series:
      - {series: 'up{job="seriatim"}', values: "1x480"}
      - {series: seriatim_node_up, values: "1x480"}
      - {series: seriatim_recorder_up, values: "1x480"}
      - {series: seriatim_publisher_up, values: "0x480"} # this venue has no publisher
      - {series: seriatim_node_intake_stopped, values: "0x480"}
      - {series: seriatim_node_time_seconds, values: "0+15x480"}
      - {series: seriatim_node_wall_clock_ahead_seconds, values: "0x480"}
      - {series: seriatim_node_disk_free_bytes, values: "1e12-1e6x480"}
      - {series: seriatim_node_blocks_waiting, values: "0 1 0 3 0x476"}
      - {series: 'seriatim_http_connected{name="127.0.0.1:8080"}', values: "1x480"}
      - {series: seriatim_recorder_seq, values: "0+1000x480"}
      - {series: 'seriatim_sink_seq{name="postgres localhost:5432/venue"}', values: "0+999x480"}
    alert_rule_test:
      - {eval_time: 1h, alertname: NodeDown}
      - {eval_time: 1h, alertname: NodeStuck}
      - {eval_time: 1h, alertname: NodeRefusingCommands}
      - {eval_time: 1h, alertname: NodeOverloaded}
      - {eval_time: 1h, alertname: DiskFullSoon}
      - {eval_time: 1h, alertname: RecorderDown}
      - {eval_time: 1h, alertname: MarketDataDown}
      - {eval_time: 1h, alertname: GatewayDisconnected}
      - {eval_time: 1h, alertname: GatewayOrSinkDown}
      - {eval_time: 1h, alertname: SinkBehind}

  - name: stopped processes, a stuck node and a filling disk raise alerts
    interval: 15s
    input_series:
      - {series: 'up{job="seriatim"}', values: "1x120"}
      - {series: 'seriatim_http_connected{name="127.0.0.1:8080"}', values: "1x40"}
      - {series: seriatim_node_up, values: "1x80 0x40"}
      - {series: seriatim_recorder_up, values: "1x80 0x40"}
      - {series: seriatim_node_time_seconds, values: "0+15x40 600x80"}
      - {series: seriatim_node_wall_clock_ahead_seconds, values: "0x120"}
      - {series: seriatim_node_disk_free_bytes, values: "1e11-1e9x90 1e10x30"}
      - {series: 'seriatim_fix_connected{name="127.0.0.1:9878"}', values: "1x40 0x80"}
      - {series: seriatim_recorder_seq, values: "0+10000x120"}
      - {series: 'seriatim_sink_seq{name="postgres localhost:5432/venue"}', values: "0x120"}
    alert_rule_test:
      - eval_time: 15m
        alertname: NodeStuck
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations:
              summary: The node has written nothing for 10 s, although it writes a timestamp every second
              action: Check for a hung disk (`dmesg`), then restart the node.
      - eval_time: 15m
        alertname: GatewayDisconnected
        exp_alerts:
          - exp_labels: {severity: page, name: "127.0.0.1:9878"}
            exp_annotations:
              summary: A gateway cannot reach the running node
              action: Check the gateway's log and restart the gateway; no orders are lost.
      - eval_time: 20m
        alertname: GatewayOrSinkDown
        exp_alerts:
          - exp_labels: {severity: page, name: "127.0.0.1:8080"}
            exp_annotations:
              summary: A gateway or sink that ran within the last day has stopped
              action: Check its log and restart it, or silence this alert for a day if it was retired.
      - eval_time: 15m
        alertname: DiskFullSoon
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations:
              summary: The journal's disk is nearly full, or will be full within four hours
              action: Set or lower `--keep`, see in `seriatim top` who holds segments back, or move backups away.
      - eval_time: 25m
        alertname: NodeDown
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations:
              summary: No node is running, so trading has stopped
              action: Check the node's log for the cause and restart it; it recovers from its journal.
      - eval_time: 25m
        alertname: RecorderDown
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations:
              summary: The recorder is down, so clients cannot recover missed events and gateways accept no logons
              action: Check the recorder's log. After a hash mismatch, keep the journal and the event log and report it. Otherwise restart the recorder.
      - eval_time: 25m
        alertname: SinkBehind
        exp_alerts:
          - exp_labels: {severity: ticket, name: "postgres localhost:5432/venue"}
            exp_annotations:
              summary: A sink lags the recorder by more than 100,000 commands
              action: Check that the database is up and has free space. The sink catches up automatically.
