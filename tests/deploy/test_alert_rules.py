"""Rule tests for promtool: each fault raises exactly its alerts, and a healthy venue none, at any scrape interval."""

import json
import re
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from tests.waiting import TIMEOUT_S

DEPLOY = Path(__file__).parents[2] / "deploy"
ALERTS = DEPLOY / "prometheus/alerts.yml"
FAULT_S, END_S, DAY_S = 660, 1_740, 86_400
needs_promtool = pytest.mark.skipif(shutil.which("promtool") is None, reason="promtool is not installed")

Series = dict[str, float | Callable[[int], float | None] | None]
"""Maps `instance metric [label]` to a value or to a function of the time in seconds. None means absent."""

# The healthy values are close to the thresholds.
SINGLE: Series = {
    "a up": 1,
    "a node_up": 1,
    "a node_intake_stopped": 0,
    "a node_time_seconds": lambda t: t - 2,
    "a node_wall_clock_ahead_seconds": 0.9,
    "a node_disk_free_bytes": lambda t: 1e11 - 5e6 * t,
    'a node_stage_seconds_bucket stage="commit",le="0.01"': lambda t: 6 * t,
    'a node_stage_seconds_bucket stage="commit",le="0.1"': lambda t: 10 * t,
    'a node_stage_seconds_bucket stage="commit",le="+Inf"': lambda t: 10 * t,
    "a node_blocks_waiting": 16,
    'a node_table_entries table="orders"': 3.3e6,
    'a node_table_capacity table="orders"': 4.2e6,
    'a node_table_entries table="sources"': 200,
    'a node_table_capacity table="sources"': 256,
    "a node_persisted_seq": 200_000,
    'a node_refusals_total reason="LogonDenied"': lambda t: 100 + t // 60,
    "a recorder_up": 1,
    "a recorder_seq": 200_000,
    "a recorder_behind_seconds": 9,
    "a publisher_up": 1,
    "a publisher_public_seq": 110_000,
    "a publisher_feed_lag_seconds": lambda t: 1.9 - t / 10_000,
    'a fix_connected name="fix"': 1,
    'a http_connected name="http"': 1,
    'a sink_connected name="db"': lambda t: int(not 120 <= t < 240),
    'a grpc_connections name="grpc"': 0,
    'a sink_seq name="db"': 110_000,
    'a service_stalled name="risk"': 0,
    'a service_messages_rejected_total name="risk"': 3,
    'a supervisor_service_failed name="copy"': 0,
    "a config_last_reload_refused": lambda t: int(120 <= t < 240),
    "a config_certificate_expiry_seconds": 15 * DAY_S,
}
CLUSTER: Series = {
    **{f"{member} node_{name}": 1 for member in "ab" for name in ("up", "member_id", "leader_id", "member_healthy")},
    **{f"gateways {name}_up": 0 for name in ("node", "recorder", "publisher")},
    "a node_cluster_members": 3,
    "a node_is_leader": 1,
    "b node_is_leader": 0,
    "a node_term": lambda t: 1 + t // 300,
    "a node_commit_index": lambda t: 100 * t,
    'a node_peer_connected peer="2"': 1,
    'a node_peer_commit_index peer="2"': lambda t: 100 * t - 10,
    "a node_wall_clock_ahead_seconds": 0,
    "b node_wall_clock_ahead_seconds": 0.2,
}
STANDBY: Series = {"s node_up": 0, 's standby_behind_seconds name="9"': 29, 's standby_members_reached name="9"': 1}
CONFLICTS = 'a config_differences state="conflict"'
DENIED = 'a node_refusals_total reason="LogonDenied"'


def absent_series(venue: Series, prefix: str) -> Series:
    return {name: None for name in venue if name.startswith(prefix)}


FAULTS: list[tuple[str, Series, Series]] = [
    ("", SINGLE, {}),
    ("", CLUSTER, {}),
    ("", STANDBY, {}),
    ("MetricsDown", SINGLE, {**absent_series(SINGLE, "a"), "a up": 0}),
    ("NodeDown", SINGLE, {**absent_series(SINGLE, "a node"), "a node_up": 0, 'a fix_connected name="fix"': 0}),
    ("NodeRefusingCommands", SINGLE, {"a node_intake_stopped": 1}),
    ("NodeStuck", SINGLE, {"a node_time_seconds": FAULT_S}),
    ("DiskFullSoon", SINGLE, {"a node_disk_free_bytes": lambda t: 1e11 - 2e7 * t}),
    ("DiskFullSoon", {"a node_disk_free_bytes": 2e9}, {"a node_disk_free_bytes": 1.99e9}),
    ("DiskSlow", SINGLE, {'a node_stage_seconds_bucket stage="commit",le="0.01"': 6 * FAULT_S}),
    ("NodeOverloaded", SINGLE, {"a node_blocks_waiting": 17}),
    ("VenueNearCapacity", SINGLE, {'a node_table_entries table="orders"': 3.4e6}),
    ("VenueNearCapacity", SINGLE, {'a node_table_entries table="sources"': 210}),
    ("RecorderDown", SINGLE, {**absent_series(SINGLE, "a recorder"), "a recorder_up": 0}),
    ("RecorderBehind", SINGLE, {"a recorder_behind_seconds": 11}),
    ("MarketDataDown", SINGLE, {**absent_series(SINGLE, "a publisher"), "a publisher_up": 0}),
    ("MarketDataBehind", SINGLE, {"a publisher_feed_lag_seconds": lambda t: t}),
    ("MarketDataBehind", SINGLE, {"a publisher_feed_lag_seconds": 0.1}),
    *(("GatewayDisconnected", SINGLE, {f'a {kind}_connected name="{kind}"': 0}) for kind in ("fix", "http")),
    *(("GatewayOrSinkDown", SINGLE, absent_series(SINGLE, f"a {kind}")) for kind in ("fix", "http", "grpc", "sink")),
    ("SinkDisconnected", SINGLE, {'a sink_connected name="db"': 0}),
    ("ServiceDown", SINGLE, {'a supervisor_service_failed name="copy"': 1}),
    *(("ServiceDown", SINGLE, {'a service_stalled name="risk"': value}) for value in (1, None)),
    ("ServiceMessagesRejected", SINGLE, {'a service_messages_rejected_total name="risk"': 4}),
    ("SinkBehind", SINGLE, {"a recorder_seq": 220_000}),
    ("RepeatedLogonFailures", SINGLE, {DENIED: lambda t: t}),
    ("RepeatedLogonFailures", {**SINGLE, DENIED: None}, {DENIED: 500}),
    ("SettingsDiffer", {**SINGLE, CONFLICTS: 0}, {CONFLICTS: 1}),
    ("", {**SINGLE, 'a config_differences state="unlisted"': 1}, {}),
    ("ReloadRefused", SINGLE, {"a config_last_reload_refused": 1}),
    ("CertificateExpiring", SINGLE, {"a config_certificate_expiry_seconds": 2 * DAY_S}),
    ("CertificateExpiring CertificateExpiryImminent", SINGLE, {"a config_certificate_expiry_seconds": DAY_S}),
    ("ClockSkew", SINGLE, {"a node_wall_clock_ahead_seconds": 30, "a node_time_seconds": lambda t: t - 31}),
    ("NoLeader", CLUSTER, {"a node_is_leader": 0}),
    ("NoLeader", CLUSTER, {**absent_series(CLUSTER, ""), "a node_up": 0, "b node_up": 0}),
    ("FrequentElections", CLUSTER, {"a node_term": lambda t: t // 60}),
    (
        "MemberDown",
        CLUSTER,
        {**absent_series(CLUSTER, "a"), "a node_up": 0, "b node_is_leader": 1, 'b node_peer_connected peer="1"': 0},
    ),
    ("MemberDown", CLUSTER, {'a node_peer_connected peer="2"': 0, 'a node_peer_commit_index peer="2"': 0}),
    ("MemberDown", CLUSTER, {'a node_peer_connected peer="2"': 0, "b node_leader_id": 0}),  # deaf, yet healthy
    *(("TooFewVoters", CLUSTER, {"a node_cluster_members": n, "b node_cluster_members": 3}) for n in (1, 2)),
    ("MemberBehind", CLUSTER, {'a node_peer_commit_index peer="2"': 100 * FAULT_S, "b node_time_seconds": FAULT_S}),
    ("MemberUnhealthy", CLUSTER, {"b node_member_healthy": 0, "b node_intake_stopped": 1}),
    ("MemberClocksDiffer", CLUSTER, {"b node_wall_clock_ahead_seconds": 0.3}),
    ("JournalDamaged", {**CLUSTER, "b node_damaged_segments": 0}, {"b node_damaged_segments": 1}),
    ("StandbyBehind", STANDBY, {'s standby_behind_seconds name="9"': 31}),
    ("StandbyBehind", STANDBY, {'s standby_members_reached name="9"': 0}),
    ("StandbyDown", STANDBY, absent_series(STANDBY, "s standby")),
]
"""Cases of (expected alerts, healthy series, changes at FAULT_S). Each case is a job in the same Prometheus."""


def input_series(job: str, name: str, healthy: Series, fault: Series, interval_s: int) -> dict[str, str]:
    instance, metric, *labels = name.split()
    values = []
    for time_s in range(0, END_S + 1, interval_s):
        value = (fault if time_s >= FAULT_S and name in fault else healthy).get(name)
        value = value(time_s) if callable(value) else value
        values.append("stale" if value is None else f"{value:f}")
    selector = ",".join((f'job="{job}"', f'instance="{instance}"', *labels))
    return {"series": f"{'' if metric == 'up' else 'seriatim_'}{metric}{{{selector}}}", "values": " ".join(values)}


def fired_until(time_s: int, labels: list[str]) -> dict[str, Any]:
    return {
        "expr": 'group by (job, alertname) (count_over_time(ALERTS{alertstate="firing"}[1d]))',
        "eval_time": f"{time_s}s",
        "exp_samples": [{"labels": each, "value": 1} for each in labels],
    }


def test_every_alert_has_a_fault_that_raises_it():
    tested = {alert for alerts, _, _ in FAULTS for alert in alerts.split()}
    assert tested == set(re.findall(r"alert: (\w+)", ALERTS.read_text()))


def test_every_alert_is_on_the_troubleshooting_page():
    page = (DEPLOY.parent / "docs/operations/troubleshooting.md").read_text()
    assert [alert for alert in re.findall(r"alert: (\w+)", ALERTS.read_text()) if f"`{alert}`" not in page] == []


@pytest.mark.system
@needs_promtool
@pytest.mark.parametrize(("scrape_s", "evaluation_s"), [(5, 30), (60, 15), (60, 59)])
def test_no_alert_fires_before_a_fault_and_only_its_own_after_it(scrape_s: int, evaluation_s: int, tmp_path: Path):
    """Evaluating every 59 s against a 60 s scrape varies the offset between them, which is arbitrary in practice."""
    series, expected = [], []
    for job, (alerts, healthy, fault) in enumerate(FAULTS):
        series += [input_series(str(job), name, healthy, fault, scrape_s) for name in healthy | fault]
        expected += [f'{{job="{job}",alertname="{alert}"}}' for alert in alerts.split()]
    checks = [fired_until(FAULT_S - 1, []), fired_until(END_S, expected)]
    test = {"interval": f"{scrape_s}s", "input_series": series, "promql_expr_test": checks}
    file = tmp_path / "test.yml"
    rules = {"rule_files": [str(ALERTS)], "evaluation_interval": f"{evaluation_s}s"}
    file.write_text(json.dumps({**rules, "tests": [test]}))
    subprocess.run(["promtool", "test", "rules", file], check=True)


@needs_promtool
def test_prometheus_accepts_the_configurations():
    subprocess.run(["promtool", "check", "config", *DEPLOY.glob("*/prometheus.yml")], check=True, timeout=TIMEOUT_S)
