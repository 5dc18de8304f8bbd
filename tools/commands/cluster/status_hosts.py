"""The part of `seriatim cluster status` about each machine's processes, versions and certificates."""

from datetime import UTC, datetime

from rich.text import Text

from seriatim.auth.certificates import EXPIRY_WARNING
from seriatim.cluster.settings.reports import REMEDY, findings
from seriatim.cluster.status import Status
from seriatim.tools.output.tables import plain_table, print_line, print_unfolded

NEVER_YEAR = 4_000
"""A certificate that is meant never to expire has a date after this."""


def show_hosts(status: Status) -> None:
    """Print a row for each node that has reported on its machine, and a line for each gateway and problem."""
    nodes = [node for node in (*status["members"], *status["standbys"]) if "host" in node]
    if not nodes:
        return
    columns = "member", "release", "logic", "recorder", "publisher", "gateways", "expires", "host"
    table = plain_table(*columns, collapse_padding=True)
    for node in nodes:
        host, name = node["host"], Text(node["peer"].rpartition(":")[0])
        versions = host["release"], str(node.get("logic_version_max", ""))
        gateways = " ".join(gateway["kind"] for gateway in host["gateways"])
        followers = map(_follower_text, (host["recorder"], host["publisher"]))
        table.add_row(str(node["id"]), *versions, *followers, gateways, _date(host["certificate_expires"]), name)
    print_unfolded(table)
    for gateway in status["gateways"]:
        lag = "has the current" if gateway["revision"] >= status["settings_revision"] else "lacks the newest"
        place = f"{gateway['listen']} on {gateway['host']}"
        print_line(f"{gateway['kind'].upper()} gateway {place} (release {gateway['version']}) {lag} settings.")
    if status["logic_version"]:
        revision = status["settings_revision"]
        settings = f"its settings have revision {revision:,}" if revision else "holds no settings"
        print_line(f"The log has logic version {status['logic_version']}, and {settings}.")
    _show_differences(nodes)
    _show_expiries(nodes)


def _show_differences(nodes: list[Status]) -> None:
    found = [(node, each) for node in nodes for each in findings(node["host"].get("settings", ()))]
    for node, finding in found:
        print_line(f"{'Standby' if node.get('role') == 'standby' else 'Member'} {node['id']}, {finding.detail}.")
    if any(finding.result == "warning" for _, finding in found):
        print_line(f"The log's settings apply. To end a difference, {REMEDY}.")


def _follower_text(follower: Status | None) -> str:
    if follower is None:
        return ""
    if follower["lag_commands"] is None:
        return "running" if follower["running"] else "stopped"
    return f"lag {follower['lag_commands']:,}"


def _date(time: str | None) -> str:
    if time is None:
        return "unknown"
    return "never" if datetime.fromisoformat(time).year > NEVER_YEAR else time.partition("T")[0]


def _show_expiries(nodes: list[Status]) -> None:
    authority = min(filter(None, (node["host"]["authority_expires"] for node in nodes)), default=None)
    if authority and _date(authority) != "never":
        print_line(f"The certificate authority is valid until {_date(authority)}.")
    for node in nodes:
        time, kind = node["host"]["certificate_expires"], "standby" if node.get("role") == "standby" else "member"
        if time and datetime.fromisoformat(time) - datetime.now(UTC) < EXPIRY_WARNING:
            print_line(f"The certificate of {kind} {node['id']} is valid only until {_date(time)}; renew it.")
