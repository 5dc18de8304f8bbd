"""Lets a member or standby learn that it was removed or replaced. The others no longer call it, so it has to ask."""

import queue
import threading
import time
from contextlib import suppress

from seriatim._common.log import Log
from seriatim.cluster.config import ClusterConfig
from seriatim.cluster.peer_service.protocol import NodeRemoved, PeerError
from seriatim.cluster.peer_service.source import Source
from seriatim.cluster.peer_service.tls import KeyLogon
from seriatim.cluster.settings.addresses.entries import by_id, removal_text
from seriatim.cluster.settings.keeper import SettingsKeeper
from seriatim.cluster.settings.store import SettingsStore
from seriatim.cluster.settings.table import Settings
from seriatim.cluster.status import local_tls
from seriatim.errors import MemberUnfit, SeriatimError

log = Log("seriatim.cluster")

TIMEOUT_S = 2.0
"""The delay of a start if no peer responds."""
INTERVAL_S = 5.0
REMEDY = (
    "stop this host. To use it again, run `seriatim cluster join` in an empty directory, with a new token from "
    "`seriatim cluster token`"
)


def find_removal(cluster: ClusterConfig, node_id: int, operator_key: bytes = b"", *, asks_all: bool = True) -> str:
    """A description of a local node's removal; empty if none is known. Without `asks_all`, one response suffices."""
    if known := SettingsStore(cluster.node(node_id).journal).load(_note(node_id)):
        return known
    responses, deadline = queue.SimpleQueue[str | None](), time.monotonic() + TIMEOUT_S
    peers = [node.id for node in cluster.nodes if node.id != node_id]

    def ask(peer_id: int) -> None:
        try:
            responses.put(_ask(cluster, node_id, peer_id, operator_key))
        except (SeriatimError, OSError):
            responses.put(None)

    for peer_id in peers:
        threading.Thread(target=ask, args=(peer_id,), name="seriatim-removal", daemon=True).start()
    with suppress(queue.Empty):
        for _ in peers:
            response = responses.get(timeout=max(0, deadline - time.monotonic()))
            if response is not None and (response or not asks_all):
                return response
    return ""


def check_not_removed(cluster: ClusterConfig, node_id: int, operator_key: bytes = b"") -> None:
    """Raise MemberUnfit if a local node is known to be removed."""
    if removal := find_removal(cluster, node_id, operator_key, asks_all=False):
        _remember(cluster, node_id, removal)
        raise MemberUnfit(f"{removal}; {REMEDY}")


class RemovalWatch:
    """Adds the duty to ask the peers while a running node has no contact with its cluster."""

    def __init__(self, keeper: SettingsKeeper, operator_key: bytes) -> None:
        self._keeper, self._operator_key = keeper, operator_key
        self._ask_at = time.monotonic() + INTERVAL_S
        self.problem = ""
        """The removal and its remedy, once it is known."""
        keeper.add_duty("ask whether this node was removed", self._run)

    def _run(self, _: Settings) -> None:
        keeper, status, now = self._keeper, self._keeper.service.status, time.monotonic()
        is_following = status.get("state") == "running" and status.get("leader") and status.get("role") != "removed"
        is_connected = any(peer["connected"] for peer in status.get("peers", ()))  # a learner never forgets its leader
        if self.problem or status.get("serving") or status.get("members_reached") or (is_following and is_connected):
            self._ask_at = now + INTERVAL_S
        elif now >= self._ask_at:
            self._ask_at = now + INTERVAL_S
            if removal := find_removal(keeper.cluster, keeper.node_id, self._operator_key):
                _remember(keeper.cluster, keeper.node_id, removal)
                self.problem = f"{removal}; {REMEDY}"
                log.error(self.problem)


def _ask(cluster: ClusterConfig, node_id: int, peer_id: int, operator_key: bytes) -> str:
    """The operator's key serves if the authority was rotated, or if the peer runs release 0.4.0 and only hangs up."""
    stop = threading.Event()
    try:
        with Source(cluster, peer_id, local_tls(cluster, [cluster.node(node_id)]), TIMEOUT_S, stop) as source:
            source.status()
    except NodeRemoved as removal:
        return str(removal)
    except PeerError:
        if not operator_key:
            raise
        with Source(cluster, peer_id, KeyLogon(operator_key), TIMEOUT_S, stop) as source:
            return removal_text(by_id(source.call("describe")["nodes"]), node_id)
    return ""


def _remember(cluster: ClusterConfig, node_id: int, removal: str) -> None:
    with suppress(OSError):
        SettingsStore(cluster.node(node_id).journal).save(_note(node_id), removal)


def _note(node_id: int) -> str:
    return f"removed-{node_id}"
