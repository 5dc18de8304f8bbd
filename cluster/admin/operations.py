"""Operations on a running cluster. Each asks the leader, and waits until the change has taken effect.

They raise `OperationRefused` if the cluster cannot carry them out, or `NoAnswer` if their outcome is unknown.
After either, or an interruption, they can be repeated.
"""

import time
from collections.abc import Callable
from enum import Enum, auto
from statistics import mode
from typing import Any

from seriatim.cluster.access import ClusterAccess, check_reached
from seriatim.cluster.config import ClusterConfig
from seriatim.cluster.peer_service.calls import START_TIMEOUT_S
from seriatim.cluster.peer_service.protocol import Fields, PeerError
from seriatim.cluster.settings.table import SETTINGS_LOGIC_VERSION
from seriatim.cluster.status import Status, serving_leader
from seriatim.errors import NoAnswer, OperationRefused

TIMEOUT_S = 20.0
QUERY_TIMEOUT_S = 1.0
POLL_S = 0.05
REPEAT_S = 2.0
"""Time after which an accepted request that has not taken effect is resent to the same leader."""


class _Result(Enum):
    """The result of one attempt to make a request."""

    ACCEPTED = auto()
    REFUSED = auto()
    TRY_AGAIN = auto()
    """The request was not sent, or was temporarily refused."""
    LOST = auto()
    """The request was sent but got no response, so a later status change may be due to another command."""


class LeaderClient:
    """Sends requests to the current leader. Each call may take up to `timeout_s`."""

    def __init__(self, cluster: ClusterAccess | ClusterConfig, timeout_s: float = TIMEOUT_S) -> None:
        self.access = cluster if isinstance(cluster, ClusterAccess) else ClusterAccess(cluster)
        self._timeout_s = timeout_s
        self._leader_ids: list[int] = []

    def status(self) -> Status:
        """The leader's status."""
        return self._status(time.monotonic() + self._timeout_s)

    def _status(self, deadline: float) -> Status:
        while True:
            ids = self._leader_ids or [member.id for member in self.access.cluster.members]
            leader = serving_leader(statuses := self.access.query(ids, QUERY_TIMEOUT_S))
            was_search, self._leader_ids = not self._leader_ids, [leader["id"]] if leader else []
            is_late = time.monotonic() > deadline
            if leader and (leader["logic_version"] or is_late):  # 0 until a new cluster's first commit
                return leader
            if was_search and (is_late or 2 * sum(status.get("refused", 0) for status in statuses) > len(ids)):
                check_reached(statuses)
            if was_search and is_late:
                raise NoAnswer(f"no leader was found in {self._timeout_s:g} s; see `seriatim cluster status`")
            time.sleep(POLL_S)

    def call(self, name: str, /, **fields: Any) -> Fields:
        """Call a handler of the leader, again if the response is lost. Raises the handler's errors, and NoAnswer."""
        deadline = time.monotonic() + self._timeout_s
        while True:
            leader_id = self._status(deadline)["id"]
            try:
                with self.access.connect(leader_id, self._timeout_s) as source:
                    return source.call(name, **fields)
            except PeerError as error:
                if str(error) == "unknown request":
                    raise OperationRefused(f"member {leader_id} runs an earlier release; upgrade it first") from None
                if time.monotonic() > deadline:
                    raise NoAnswer(f"member {leader_id} has not confirmed the request: {error}; repeat it") from None
            time.sleep(POLL_S)

    def execute(
        self, operation: str, member_id: int, is_done: Callable[[Status], bool], *, was_accepted: bool = False
    ) -> Status:
        """Retry a request until it is accepted and the leader's status satisfies `is_done`. Return that status."""
        deadline, accepted_term, repeat_at = time.monotonic() + self._timeout_s, 0, 0.0
        was_lost, reason = False, "the request timed out"
        while time.monotonic() < deadline:
            try:
                leader = self._status(deadline)
            except NoAnswer as error:
                reason = str(error)
                break
            if was_accepted and is_done(leader):
                return leader
            if leader["term"] != accepted_term or time.monotonic() > repeat_at:
                result, reason = self._request(leader["id"], operation, member_id)
                was_lost |= result is _Result.LOST
                if result is _Result.ACCEPTED:
                    was_accepted, accepted_term, repeat_at = True, leader["term"], time.monotonic() + REPEAT_S
                elif result is _Result.REFUSED and not was_accepted:
                    break
            time.sleep(POLL_S)
        if was_accepted:
            raise NoAnswer(
                f"the request has not taken effect in {self._timeout_s:g} s, but still may; see `seriatim cluster "
                "status`, then retry"
            )
        if was_lost:
            raise NoAnswer(
                "the leader's response was lost, so the request may have taken effect; unless someone else is changing "
                "the cluster too, repeat the request"
            )
        raise OperationRefused(reason)

    def _request(self, leader_id: int, operation: str, member_id: int) -> tuple[_Result, str]:
        """Return the result, and a text that explains it."""
        try:
            source = self.access.connect(leader_id, 2 * START_TIMEOUT_S)
        except PeerError as error:
            return _Result.TRY_AGAIN, f"cannot connect to the leader, member {leader_id}: {error}"
        with source:
            try:
                response = source.operate(operation, member_id)
            except PeerError as error:
                return _Result.LOST, str(error)
        if response["refused"] is None:
            return _Result.ACCEPTED, ""
        return _Result.TRY_AGAIN if response["temporary"] else _Result.REFUSED, response["refused"]


def transfer(cluster: ClusterAccess | ClusterConfig, to: int | None = None, *, timeout_s: float = TIMEOUT_S) -> Status:
    """Move the leadership to a voter, by default the most advanced healthy one. Return the new leader's status."""
    client = LeaderClient(cluster, timeout_s)
    successor = _best_successor(client.status()) if to is None else client.access.cluster.member(to).id
    return client.execute("transfer", successor, lambda leader: leader["id"] == successor)


def member_ids(status: Status) -> set[int]:
    """The voters and learners."""
    return {*status["voters"], *status["learners"]}


def leave(client: LeaderClient, member_id: int) -> Status:
    """Remove a voter or learner. Return the leader's status."""
    return client.execute(
        "remove", member_id, lambda leader: member_id not in member_ids(leader) and leader["membership_committed"]
    )


def check_replaceable(leader: Status, member_id: int, new_id: int = 0) -> None:
    """Refuse to replace a running voter while a learner is pending. Repeating that would leave a single voter."""
    check_not_sole_voter(leader, member_id)
    running = {leader["id"], *(peer["id"] for peer in leader["peers"] if peer["connected"])}
    if (learners := set(leader["learners"]) - {new_id}) and member_id in running & set(leader["voters"]):
        raise OperationRefused(f"member {min(learners)} is not a voter yet; start it or remove it first")


def check_not_sole_voter(leader: Status, member_id: int) -> None:
    """Raise OperationRefused if no other member could lead."""
    if leader["voters"] == [member_id]:
        raise OperationRefused(f"member {member_id} is the only voter; add another member first")


def _best_successor(leader: Status) -> int:
    check_not_sole_voter(leader, leader["id"])
    candidates = [peer for peer in leader["peers"] if peer["id"] in leader["voters"]]
    if not candidates:
        raise OperationRefused(
            f"the cluster file of member {leader['id']} lacks the other voters; give it the current one"
        )
    return max(candidates, key=lambda peer: (peer["connected"], peer["healthy"], peer["checkpointed"]))["id"]


def upgrade(
    cluster: ClusterAccess | ClusterConfig, warn: Callable[[str], None], *, timeout_s: float = TIMEOUT_S
) -> tuple[int, int]:
    """Raise the log's logic version to the highest that all members support. Return the versions before and after."""

    def is_done(leader: Status) -> bool:
        return leader["logic_version"] >= _supported_logic(leader)

    client = LeaderClient(cluster, timeout_s)
    leader, deadline = client.status(), time.monotonic() + timeout_s
    before = leader["logic_version"]
    # The leader would wait for an absent member too, whose users must be compared first.
    while before < SETTINGS_LOGIC_VERSION and (absent := _unreported(client, leader)):
        if time.monotonic() > deadline:
            raise OperationRefused(f"member {absent[0]} does not respond; start it or remove it first")
        time.sleep(POLL_S)
        leader = client.status()
    if before < SETTINGS_LOGIC_VERSION <= _supported_logic(leader):
        _prefer_common_users(client, leader, warn)
    return before, client.execute("upgrade", 0, is_done)["logic_version"]


def _unreported(client: LeaderClient, leader: Status) -> list[int]:
    """The members of which the leader has no status, or one that may be from before a restart with a new release."""
    older = {
        peer["id"]: peer["logic_version_max"]
        for peer in leader["peers"]
        if peer["logic_version_max"] < leader["logic_version_max"]
    }
    listed = [member.id for member in client.access.cluster.members if member.id in older]
    statuses = client.access.query(listed, QUERY_TIMEOUT_S) if listed else []
    outdated = {it["id"] for it in statuses if not it.get("refused") and it.get("logic_version_max") != older[it["id"]]}
    return [peer["id"] for peer in leader["peers"] if not peer["connected"] or peer["id"] in outdated]


def _supported_logic(leader: Status) -> int:
    return min(member["logic_version_max"] for member in (leader, *leader["peers"]))


def _prefer_common_users(client: LeaderClient, leader: Status, warn: Callable[[str], None]) -> None:
    """The leader's users are about to become the cluster's. A majority with others suggests a stale file."""
    digests = {member["id"]: member["settings_digest"] for member in (leader, *leader["peers"])}
    voters, source = [voter for voter in leader["voters"] if voter in digests], leader["id"]
    common = mode(digests[voter] for voter in voters)
    majority = [voter for voter in voters if digests[voter] == common]
    if source not in majority and 2 * len(majority) > len(leader["voters"]):
        source = _best_successor(leader | {"voters": majority})
        client.execute("transfer", source, lambda new: new["id"] == source)
        warn(f"Member {leader['id']} had other users than the majority, so it has handed over to member {source}.")
    for member_id in sorted(member_id for member_id, digest in digests.items() if digest != digests[source]):
        warn(
            f"The users, keys or logon settings of member {member_id} differ from those of member {source}, whose "
            "users become the cluster's. Compare their files."
        )
