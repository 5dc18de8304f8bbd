from collections.abc import Sequence
from typing import Any, Self, final

from seriatim._core.journal import Wal
from seriatim._core.replica import Replica, State

__all__ = ["Member", "Prober"]

@final
class Prober:
    """Sends a failure detector's probes. That of a `Member` knows the leader, and probes followers less often."""

    def __new__(cls) -> Self: ...
    def probe(self, socket: int, peer: int, interval_ms: int) -> int | None:
        """Probe once, or for about a second while the peer's kernel responds. Return the number of unacknowledged
        probes, or None if the connection has ended. Raises OSError.
        """

@final
class Member:
    """One thread runs a member, another checkpoints and reads its reports, and any thread may stop it.

    `native/src/python/member.rs` describes the dicts.
    """

    def __new__(cls, node_config: dict[str, Any], config: dict[str, Any], wal: Wal, replica: Replica) -> Self:
        """Take over `replica`, even on failure. The replica must have applied exactly the blocks in the segments."""

    def run(self) -> int:
        """Run in the calling thread, once. Return 0 if the member was stopped, and otherwise the index through which it
        must copy blocks from another member.
        """

    def stop(self) -> None:
        """Stop the member. A leader first transfers its leadership."""

    def suspect(self, member_id: int, silence_ns: int) -> None:
        """Report that a peer seems dead. If it leads, an election begins once it has been silent for this long."""

    def checkpointed(self, index: int) -> None:
        """Report that all blocks up to `index` are durable in segments."""

    def set_blocked(self, is_blocked: bool) -> None:
        """Set whether checkpoints are blocked, in which case the member does not lead."""

    def advertise(self, members: Sequence[tuple[int, str, str, str, str]]) -> None:
        """Give clients each member's id, ingress channels, recorder, market channel and market request channel."""
    def set_members(self, members: Sequence[tuple[int, str]]) -> None:
        """Replace the ids and addresses of the members."""

    def replace_users(
        self, config: dict[str, Any], rules: tuple[bytes, ...], digest: int, revision: int, timeout_ms: int
    ) -> None:
        """Pass the users and assignments in `config` to the agent, and wait up to the timeout until they apply. The
        member leads only while `revision` is that of the log's settings.
        """

    def take_setting_changes(self) -> tuple[int, dict[bytes, bytes], list[bytes]]:
        """Like `Replica.settings`, with only the entries that have changed since the last call; a deleted one is empty.
        The removed users are known only while the revision is 0.
        """

    def propose(self, revision: int, changes: dict[bytes, bytes]) -> None:
        """Propose new sealed values. They are dropped unless the member leads, and the settings have this revision."""

    def replace_credentials(self, cluster_id: bytes, member_id: int, pems: list[bytes]) -> None:
        """Connect to the peers again, with this authority, certificate and key."""

    def transfer(self, member_id: int) -> tuple[str, bool] | None:
        """Request a leadership transfer. Like `add`, `remove` and `upgrade`, return None if the request was accepted,
        and otherwise the reason and whether it is temporary.
        """

    def add(self, member_id: int) -> tuple[str, bool] | None: ...
    def remove(self, member_id: int) -> tuple[str, bool] | None: ...
    def upgrade(self) -> tuple[str, bool] | None: ...
    def progress(self) -> dict[str, Any]: ...
    def prober(self) -> Prober: ...
    def await_event(self, timeout_ms: int) -> None:
        """Wait until there is an event to take, or `stop` has been called."""

    def take_events(self) -> list[tuple[bool, str, str, int, int]]: ...
    def take_notices(self) -> list[tuple[int, bytes, bytes, int]]: ...
    def state(self) -> State:
        """The final state. Waits until `run` has returned."""

    def close(self) -> Replica | None:
        """Free the member, before its Aeron client is closed. Return its replica if it was a follower."""
