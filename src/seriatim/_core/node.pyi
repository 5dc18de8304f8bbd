from typing import Any, Self, final

from seriatim._core.journal import Appender
from seriatim._core.replica import Replica, State

__all__ = ["READER_SEQ_TYPE_ID", "Node", "counter_labels", "is_allowed_response_channel"]

READER_SEQ_TYPE_ID: int
"""Type of the Aeron counter with which a reader asks for back pressure. Its key is the journal's cluster id."""

@final
class Node:
    """One thread runs a node, the journal thread takes blocks from it, and any thread may stop it."""

    def __new__(cls, config: dict[str, Any], term: int, replica: Replica) -> Self:
        """Take over `replica`, even on failure. `native/src/python/node_config.rs` describes `config`."""

    def suspend_timers(self) -> None:
        """Stamp no ticks, so that nothing scheduled happens. Call it before `run`."""

    def run(self, core: int | None) -> None:
        """Run in the calling thread, pinned to `core`, until the node is stopped."""

    def append_blocks(self, appender: Appender | None) -> tuple[int, memoryview, memoryview] | None:
        """Commit blocks through `appender` until it refuses one, and return that block's index, bytes and stored form.
        Both views are invalid after `persisted` or `close`. Return None once the node has ended.
        """

    def replace_users(self, config: dict[str, Any], timeout_ms: int) -> None:
        """Pass the users and assignments in `config` to the agent, and wait up to the timeout until they apply."""

    def pack_blocks(self) -> None:
        """Request packed blocks, as the newest journal format stores them."""

    def persisted(self, index: int) -> None:
        """Report that all blocks up to `index` are committed."""

    def take_notices(self) -> list[tuple[int, bytes, bytes, int]]: ...
    def set_intake_stopped(self, is_stopped: bool) -> None: ...
    def stop(self) -> None:
        """Finish the accepted commands, then end."""

    def abort(self) -> None:
        """End at once: the journal has failed."""

    def state(self) -> State:
        """The final state. Waits until `run` has returned."""

    def close(self) -> None:
        """Free the node, before its Aeron client is closed. Nothing else frees it."""

def counter_labels() -> list[str]: ...
def is_allowed_response_channel(channel: bytes, beyond_loopback: bool) -> bool:
    """True if an unauthenticated peer may name this channel: IPC, local UDP, or any UDP with `beyond_loopback`."""
