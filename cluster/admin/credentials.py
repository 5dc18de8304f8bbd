"""Delivers an operator's change of credentials to a cluster."""

import json
import time
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path

from seriatim._reload.apply import TIMEOUT_S, UP_TIMEOUT_S, Outcome
from seriatim._reload.change import Change
from seriatim.auth._topics import TOPIC_LISTS, TOPICS_LOGIC_VERSION
from seriatim.cluster.access import (
    ClusterAccess,
    KeyRefused,
    check_reached,
    open_cluster,
)
from seriatim.cluster.peer_service.protocol import REQUEST_BYTES_MAX, AuthenticationFailed, Fields, PeerError
from seriatim.cluster.peer_service.source import Source
from seriatim.cluster.settings.commands import TARGET_KINDS
from seriatim.cluster.settings.table import SETTINGS_LOGIC_VERSION
from seriatim.cluster.settings.users.entries import OPERATOR, revocation, topics_not_held
from seriatim.errors import ConfigError, NoAnswer

CONNECT_TIMEOUT_S = 10.0
MEMBER_TIMEOUT_S = UP_TIMEOUT_S + 3 * TIMEOUT_S
"""Exceeds the time that a member waits for its processes, so that the member can report which ones hang."""
STANDBY_TIMEOUT_S = 4.0
POLL_S = 0.1


class Delivery:
    """One command's requests to a cluster's members. Raises ConfigError and CannotConnect."""

    def __init__(self, access: ClusterAccess) -> None:
        self._access, self._cluster = access, access.cluster
        self._statuses = access.query([member.id for member in access.cluster.members], CONNECT_TIMEOUT_S)
        check_reached(self._statuses)
        self._new_key_due_at = 0.0
        self._statuses.sort(key=lambda status: (not status.get("serving"), status.get("state") != "running"))
        self._errors = {status["id"]: status["error"] for status in self._statuses if not status["responds"]}

    def commit(self, change: Change) -> Fields | None:
        """Commit a change, and return the result of `commit_change`; None if only the members' files can hold it.
        Raises ConfigError or NoAnswer.
        """
        logic_version = max(status.get("logic_version", 0) for status in self._statuses)
        if 0 < logic_version < TOPICS_LOGIC_VERSION and any(map(change.table.get, TOPIC_LISTS)):
            raise topics_not_held(change.name)  # an older member would ignore them
        if change.target not in TARGET_KINDS or 0 < logic_version < SETTINGS_LOGIC_VERSION:
            return None
        in_use = None if self._access.key is None else revocation(OPERATOR, self._access.key.hex())
        for member in self._reachable():
            try:
                with self._connect(member) as source:
                    result = source.call("commit change", change=asdict(change), in_use=in_use)
                self._follow_rotation(change)
                return result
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
            self._follow_rotation(change)
        for member, error in self._errors.items():
            yield member, Outcome("node", "failed", f"not reached: {error}")

    def standbys_lacking(self, revision: int, ids: list[int]) -> list[int]:
        """Wait briefly for these standbys, and return those that have not confirmed this revision of the settings."""
        deadline, lacking = time.monotonic() + STANDBY_TIMEOUT_S, set(ids)
        awaited = [standby.id for standby in self._cluster.standbys if standby.id in lacking]
        while awaited and time.monotonic() < deadline:
            time.sleep(POLL_S)
            for status in self._access.query(awaited, STANDBY_TIMEOUT_S):
                if min(status.get("seq", 0), status.get("settings_revision", 0)) >= revision:
                    lacking.remove(status["id"])
                if status["id"] not in lacking or not (status["responds"] or status["refused"]):
                    awaited.remove(status["id"])
        return sorted(lacking)

    def _follow_rotation(self, change: Change) -> None:
        if self._access.key is not None and (key := new_operator_key(change)):
            self._access.use_key(key)
            self._new_key_due_at = time.monotonic() + STANDBY_TIMEOUT_S

    def _reachable(self) -> list[int]:
        return [status["id"] for status in self._statuses if status["id"] not in self._errors]

    def _connect(self, member: int) -> Source:
        while time.monotonic() < self._new_key_due_at:  # a follower accepts a new key a moment after the leader
            with suppress(AuthenticationFailed):
                return self._access.connect(member, MEMBER_TIMEOUT_S)
            time.sleep(POLL_S)
        return self._access.connect(member, MEMBER_TIMEOUT_S)


def open_delivery(target: str, key_file: Path | None, change: Change) -> Delivery:
    """Reach a cluster as `open_cluster` does. A repeated rotation has revoked its own key, and uses the new one."""
    try:
        return Delivery(open_cluster(target, key_file))
    except KeyRefused:
        if not (key := new_operator_key(change)):
            raise
    return Delivery(open_cluster(target, key))


def new_operator_key(change: Change) -> bytes | None:
    """The key that a change makes the operator's, if any."""
    return change.secret.encode() if (change.target, change.action) == ("key", "rotate") else None


def check_size(change: Change) -> None:
    """Raise ConfigError if a change does not fit into a request."""
    if len(json.dumps({"call": "commit change", "fields": {"change": asdict(change)}})) > REQUEST_BYTES_MAX:
        raise ConfigError(f"the change exceeds {REQUEST_BYTES_MAX} bytes; edit a member's file, and reload")
