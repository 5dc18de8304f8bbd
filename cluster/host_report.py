"""A node's responses to the commands that ask about its cluster and its machine. Nothing is gathered in advance."""

from contextlib import suppress
from functools import partial
from importlib.metadata import version
from pathlib import Path

from seriatim.auth.certificates import first_expiry, read_certificates
from seriatim.cluster.config import MemberConfig
from seriatim.cluster.peer_service.calls import Call, Handler, is_administrator, is_node
from seriatim.cluster.peer_service.protocol import Fields
from seriatim.cluster.settings.addresses.entries import listed_nodes, nodes_of
from seriatim.cluster.settings.addresses.text import render
from seriatim.cluster.settings.keeper import SettingsKeeper
from seriatim.cluster.settings.reports import host_reports
from seriatim.errors import ConfigError
from seriatim.metrics.counters import counts, process_names

GATEWAYS = ("http", "fix", "grpc")


def serve_host_reports(keeper: SettingsKeeper, aeron_dir: str) -> None:
    """Add the handlers. The release is read now, because another may be installed while the node runs."""
    handlers, report = keeper.service.handlers, partial(_report, keeper, aeron_dir, version("seriatim"))
    handlers["describe"] = Handler(partial(_describe, keeper), lambda caller: caller.kind != "stranger")
    handlers["host"] = Handler(report, lambda caller: is_node(caller) or is_administrator(caller))


def _describe(keeper: SettingsKeeper, _: Call) -> Fields:
    cluster, status = keeper.cluster, keeper.service.status
    held = {node_id: entry | {"ticket": None} for node_id, entry in nodes_of(keeper.current).items()}
    return {
        "nodes": held,
        "text": render(cluster, listed_nodes(cluster) | held),
        "ca": read_certificates(cluster.ca),
        "is_current": status.get("state") == "running" and bool(status.get("serving")),
    }


def _report(keeper: SettingsKeeper, aeron_dir: str, release: str, _: Call) -> Fields:
    own, seq, counters = keeper.cluster.node(keeper.node_id), keeper.service.status.get("seq"), counts(aeron_dir)
    values = {(count.who, count.name): count.value for count in counters}

    def follower(position: int | None, *, is_expected: bool) -> Fields | None:
        if position is None:
            return {"running": False, "lag_commands": None} if is_expected else None
        return {"running": True, "lag_commands": None if seq is None else max(0, seq - position)}

    recorder, publisher = (own.recorder, own.market_channel) if isinstance(own, MemberConfig) else (None, None)
    return {
        "release": release,
        "certificate_expires": _expiry(own.certificate),
        "authority_expires": _expiry(keeper.cluster.ca),
        "recorder": follower(values.get(("recorder", "seq")), is_expected=bool(recorder)),
        "publisher": follower(values.get(("publisher", "public seq")), is_expected=bool(publisher)),
        "gateways": [{"kind": kind, "name": name} for kind, name in process_names(aeron_dir) if kind in GATEWAYS],
        "settings": host_reports(keeper.service, aeron_dir),
        **{name: report() for name, report in keeper.service.host_reports.items()},
    }


def _expiry(file: Path) -> str | None:
    with suppress(ConfigError, OSError):
        if expiry := first_expiry(file):
            return f"{expiry.not_after:%Y-%m-%dT%H:%M:%SZ}"
    return None
