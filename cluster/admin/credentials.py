"""Delivers an operator's change of credentials to a cluster."""

import json
import threading
import time
from collections.abc import Iterator, Sequence
from dataclasses import asdict

from seriatim._reload.apply import TIMEOUT_S, Outcome
from seriatim._reload.change import Change
from seriatim.cluster.config import ClusterConfig
from seriatim.cluster.peer_service.protocol import REQUEST_BYTES_MAX, Fields, PeerError
from seriatim.cluster.peer_service.source import Source
from seriatim.cluster.settings.commands import PLANS
from seriatim.cluster.settings.table import SETTINGS_LOGIC_VERSION
from seriatim.cluster.status import local_tls, query_members
from seriatim.errors import ConfigError, NoAnswer

CONNECT_TIMEOUT_S = 10.0
MEMBER_TIMEOUT_S = 4 * TIMEOUT_S
"""Exceeds the time that a member waits for its processes, so that the member can report which ones hang."""
STANDBY_TIMEOUT_S = 4.0
POLL_S = 0.1


class Delivery:
    """One command's requests to a cluster's members. Raises ConfigError."""

    def __init__(self, cluster: ClusterConfig) -> None:
        self._cluster, self._tls = cluster, local_tls(cluster, cluster.members)
        self._statuses = query_members(cluster, [member.id for member in cluster.members], self._tls, CONNECT_TIMEOUT_S)
        self._statuses.sort(key=lambda status: (not status.get("serving"), status.get("state") != "running"))
        self._errors = {status["id"]: status["error"] for status in self._statuses if not status["responds"]}

    def commit(self, change: Change) -> Fields | None:
        """Commit a change, and return the result of `commit_change`; None if only the members' files can hold it.
        Raises ConfigError or NoAnswer.
        """
        logic_version = max(status.get("logic_version", 0) for status in self._statuses)
        if change.target not in PLANS or 0 < logic_version < SETTINGS_LOGIC_VERSION:
            return None
        for member in self._reachable():
            try:
                with self._connect(member) as source:
                    return source.call("commit change", change=asdict(change))
            except PeerError as error:
                self._errors[member] = str(error)
        errors = "; ".join(f"member {member}: {error}" for member, error in self._errors.items())
        raise NoAnswer(f"no member has confirmed the change ({errors}); repeat the command")

    def change_files(self, changes: Sequence[Change]) -> Iterator[tuple[int, Outcome]]:
        """Apply each change on all members' machines before the next; on the leader's first, which ends the logons."""
        known = {each for status in self._statuses for each in (*status.get("voters", ()), *status.get("learners", ()))}
        unlisted = known - {member.id for member in self._cluster.members}
        self._errors |= dict.fromkeys(unlisted, f"{self._cluster.file} does not list it")
        for change in changes:
            for member in self._reachable():
                try:
                    with self._connect(member) as source:
                        yield from ((member, Outcome(*fields)) for fields in source.change(asdict(change)))
                except PeerError as error:
                    self._errors[member] = str(error)
        for member, error in self._errors.items():
            yield member, Outcome("node", "failed", f"not reached: {error}")

    def standbys_lacking(self, revision: int, ids: list[int]) -> list[int]:
        """Wait briefly for these standbys, and return those that have not confirmed this revision of the settings."""
        deadline, lacking = time.monotonic() + STANDBY_TIMEOUT_S, set(ids)
        awaited = [standby.id for standby in self._cluster.standbys if standby.id in lacking]
        while awaited and time.monotonic() < deadline:
            time.sleep(POLL_S)
            for status in query_members(self._cluster, awaited, self._tls, STANDBY_TIMEOUT_S):
                if min(status.get("seq", 0), status.get("settings_revision", 0)) >= revision:
                    lacking.remove(status["id"])
                if status["id"] not in lacking or not status["responds"]:
                    awaited.remove(status["id"])
        return sorted(lacking)

    def _reachable(self) -> list[int]:
        return [status["id"] for status in self._statuses if status["id"] not in self._errors]

    def _connect(self, member: int) -> Source:
        return Source(self._cluster, member, self._tls, MEMBER_TIMEOUT_S, threading.Event())


def check_size(change: Change) -> None:
    """Raise ConfigError if a change does not fit into a request."""
    if len(json.dumps({"call": "commit change", "fields": {"change": asdict(change)}})) > REQUEST_BYTES_MAX:
        raise ConfigError(f"the change exceeds {REQUEST_BYTES_MAX} bytes; edit a member's file, and reload")
