"""Generates the dashboard `seriatim.json`. Run `python deploy/grafana/dashboard.py` after changing this file."""

import json
from pathlib import Path
from typing import Any, NamedTuple

COLUMNS, PANELS_IN_ROW, HEIGHT = 24, 3, 8
PATH = Path(__file__).with_name("seriatim.json")


class Panel(NamedTuple):
    """A time series panel. `lines` maps legends to queries."""

    title: str
    unit: str
    lines: dict[str, str]


def quantile(level: float, metric: str, by: str, selector: str = "") -> str:
    """Return the query for a quantile of a histogram, grouped by a label."""
    return f"histogram_quantile({level}, sum by (le, {by}) (rate({metric}_bucket{selector}[$__rate_interval])))"


def rate(metric: str, by: str = "") -> str:
    """Return the query for a counter's rate per second."""
    per_series = f"rate({metric}[$__rate_interval])"
    return f"sum by ({by}) ({per_series}) > 0" if by else f"sum({per_series})"


STAGES, FIX_STAGES = "seriatim_node_stage_seconds", "seriatim_fix_stage_seconds"
PANELS = (
    Panel(
        "Orders",
        "ops",
        {
            "commands": rate("seriatim_node_commands_total"),
            "accepted": rate("seriatim_node_orders_accepted_total"),
            "changed": rate("seriatim_node_orders_changed_total"),
            "cancelled": rate("seriatim_node_orders_cancelled_total"),
            "trades": rate("seriatim_node_trades_total"),
        },
    ),
    Panel(
        "Order latency, from stamp to response",
        "s",
        {
            name: quantile(level, STAGES, "stage", '{stage="all"}')
            for name, level in (("p50", 0.5), ("p99", 0.99), ("p99.9", 0.999))
        },
    ),
    Panel("Order latency by stage, p99", "s", {"{{stage}}": quantile(0.99, STAGES, "stage")}),
    Panel("Rejects by reason", "ops", {"{{reason}}": rate("seriatim_node_rejects_total", "reason")}),
    Panel(
        "Refusals before sequencing, by reason", "ops", {"{{reason}}": rate("seriatim_node_refusals_total", "reason")}
    ),
    Panel(
        "Lag, in commands",
        "short",
        {
            "journal": "seriatim_node_stamped_seq - seriatim_node_persisted_seq",
            "recorder": "seriatim_recorder_behind_seq",
            "market data": "clamp_min(seriatim_node_persisted_seq - seriatim_publisher_public_seq, 0)",
            "{{name}}": "clamp_min(scalar(max(seriatim_recorder_seq)) - seriatim_sink_seq, 0)",
        },
    ),
    Panel(
        "Blocks",
        "short",
        {
            "waiting for the disk, of 32": "seriatim_node_blocks_waiting",
            "commands per block": f"{rate('seriatim_node_commands_total')} / {rate('seriatim_node_blocks_total')}",
        },
    ),
    Panel(
        "Disk space",
        "bytes",
        {
            "free on the journal's disk": "seriatim_node_disk_free_bytes",
            "kept by the {{name}}": "seriatim_retention_kept_bytes",
        },
    ),
    Panel(
        "Live orders and clients",
        "short",
        {
            "live orders": "seriatim_node_live_orders",
            "sessions": "seriatim_node_sessions",
            "connections": "seriatim_node_connections",
            "HTTP market data subscribers": "sum(seriatim_http_subscribers)",
        },
    ),
    Panel(
        "Tables in use",
        "percentunit",
        {"{{table}}": "max by (table) (seriatim_node_table_entries / seriatim_node_table_capacity)"},
    ),
    Panel("HTTP requests, by status", "reqps", {"{{status}}": rate("seriatim_http_requests_total", "status")}),
    Panel("HTTP request latency, p99", "s", {"{{name}}": quantile(0.99, "seriatim_http_request_seconds", "name")}),
    Panel("FIX clients, by state", "short", {"{{state}}": "sum by (state) (seriatim_fix_clients)"}),
    Panel(
        "FIX order latency, p99",
        "s",
        {
            "order to report, {{name}}": quantile(0.99, FIX_STAGES, "name", '{stage="all"}'),
            "round trip to the node, {{name}}": quantile(0.99, FIX_STAGES, "name", '{stage="venue"}'),
        },
    ),
    Panel(
        "Cluster: leader and members",
        "short",
        {
            "id of the leader": "max(seriatim_node_member_id * seriatim_node_is_leader)",
            "members running": "count(seriatim_node_member_id)",
            "members healthy": "sum(seriatim_node_member_healthy)",
        },
    ),
    Panel(
        "Cluster: elections in 15 minutes",
        "short",
        {"elections": "max(max_over_time(seriatim_node_term[15m]) - min_over_time(seriatim_node_term[15m]))"},
    ),
    Panel(
        "Cluster: lag behind the leader, in blocks",
        "short",
        {
            "member {{peer}}": "clamp_min((seriatim_node_commit_index and seriatim_node_is_leader == 1)"
            " - on (job, instance) group_right () seriatim_node_peer_commit_index, 0)"
        },
    ),
    Panel("Cluster: write-ahead log in use", "percent", {"{{instance}}": "seriatim_node_wal_used_percent"}),
    Panel(
        "Cluster: clock offset from the log's time",
        "s",
        {"{{instance}}": "abs(seriatim_node_wall_clock_ahead_seconds) and seriatim_node_member_id"},
    ),
)


def dashboard() -> dict[str, Any]:
    """The dashboard as Grafana imports it."""
    width = COLUMNS // PANELS_IN_ROW
    return {
        "uid": "seriatim",
        "title": "Seriatim",
        "schemaVersion": 39,
        "refresh": "5s",
        "time": {"from": "now-30m", "to": "now"},
        "panels": [
            {
                "id": index + 1,
                "type": "timeseries",
                "title": panel.title,
                "datasource": {"type": "prometheus", "uid": "prometheus"},
                "gridPos": {
                    "x": index % PANELS_IN_ROW * width,
                    "y": index // PANELS_IN_ROW * HEIGHT,
                    "w": width,
                    "h": HEIGHT,
                },
                "fieldConfig": {"defaults": {"unit": panel.unit, "min": 0}, "overrides": []},
                "targets": [
                    {"refId": chr(ord("A") + line), "expr": query, "legendFormat": name}
                    for line, (name, query) in enumerate(panel.lines.items())
                ],
            }
            for index, panel in enumerate(PANELS)
        ],
    }


if __name__ == "__main__":
    PATH.write_text(json.dumps(dashboard(), indent=2) + "\n")
