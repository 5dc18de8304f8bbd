"""Errors of the bus. Every message says what to do.

`SeriatimError` is also the base of the other parts' errors: `AeronError`, `CodecError`, `EngineError`, `JournalError`.
"""

from seriatim._aliases import add_aliases
from seriatim._common.base_error import SeriatimError as SeriatimError  # noqa: PLC0414 - re-exported
from seriatim._native import lib


class ConfigError(SeriatimError):
    """A setting is invalid."""


class BadBlockError(SeriatimError):
    """A block of the journal cannot be applied."""


class PoisonMessage(SeriatimError):
    """The engine failed while executing the command `seq`, and the node has stopped."""

    def __init__(self, message: str, seq: int = 0) -> None:
        super().__init__(message)
        self.seq = seq


class OverrideRefused(SeriatimError):
    """A skip override is forged, is in the wrong journal, or would undo a command that was executed."""


class UnknownLogic(SeriatimError):
    """The log has a logic version that this release does not support."""


class SnapshotRefused(SeriatimError):
    """The bytes are not a snapshot, or it is corrupt, has an unsupported format, or belongs to another journal."""


class TimeJump(SeriatimError):
    """The clock is too far from the log's time for a node to start or to continue."""


class IngressTaken(SeriatimError):
    """Another node uses this ingress channel on this media driver."""


class ServiceTaken(SeriatimError):
    """Another recorder or publisher uses this channel on this media driver."""


class NodeFailed(SeriatimError):
    """A node has stopped because of an error."""


class MemberUnfit(NodeFailed):
    """A cluster's node has lost acknowledged blocks, has a different history, or was removed. It must not rejoin."""


class OperationRefused(SeriatimError):
    """A cluster cannot carry out an operator's request, such as the removal of a member. Nothing has changed."""


class OperationIncomplete(SeriatimError):
    """A cluster has carried out only the first step of an operator's request. Repeating the request completes it."""


class MemberDiverged(NodeFailed):
    """A cluster member executed the same log as the others, and reached a different state hash than the majority."""


class RecorderFailed(SeriatimError):
    """The journal or event log of a running recorder was removed or replaced."""


class UsedAfterFork(SeriatimError):
    """A forked child used a node or client of its parent; it must create its own."""


class ConcurrentUse(SeriatimError):
    """Two event loops used one `AsyncClient`, or a signal handler waited for the call that it had interrupted."""


class NotSimulated(SeriatimError):
    """A simulated program has used something real, such as a process, the network or a live venue."""


class Disconnected(SeriatimError):
    """The node is unreachable or has disconnected this client, or the object was closed.

    `number` is None unless the caller's own command had been sent; that one may or may not have been executed.
    """

    number: int | None = None

    def __init__(self, message: str = "", number: int | None = None) -> None:
        super().__init__(message)
        self.number = number


class SessionEnded(SeriatimError):
    """The session has logged off; log it on again to continue."""


class LogLost(SeriatimError):
    """A node with `relaxed` durability crashed and lost commands that it had acknowledged. They have no effect."""


class LogonRefused(SeriatimError):
    """The node refused the logon; `reason` is the schema's RefusalReason."""

    def __init__(self, message: str, reason: int) -> None:
        super().__init__(message)
        self.reason = reason


class SessionExpired(LogonRefused):
    """The session has expired because it had no logon for too long. Its id is never reused."""


class VenueRestored(LogonRefused):
    """The venue was restored from a backup that ends before this client's position.

    The session's events after `last_event` are lost. If `last_event` is 0, the session itself may be gone.
    """

    def __init__(self, message: str, reason: int, session: int, last_event: int) -> None:
        super().__init__(message, reason)
        self.session = session
        self.last_event = last_event


class FixLogonRefused(Disconnected):
    """The FIX acceptor refused the logon and closed the connection; `text` is its Text (58), if any."""

    def __init__(self, message: str, text: str) -> None:
        super().__init__(message)
        self.text = text


class FixRejected(SeriatimError):
    """A FIX venue has rejected a message."""


class CommandRefused(SeriatimError):
    """A command was refused before it entered the log."""


class CommandRejected(SeriatimError):
    """The engine rejected a command, which changed nothing; `reason` is the schema's RejectReason."""

    def __init__(self, message: str, reason: int) -> None:
        super().__init__(message)
        self.reason = reason


class PublishIncomplete(SeriatimError):
    """`publish_many` has stopped because of the error in `__cause__`.

    The first `published` messages are in the log, and none after the first `sent` is. Of those between, `rejected` were
    rejected, and the others may be in the log.
    """

    def __init__(self, message: str, published: int, sent: int, rejected: int) -> None:
        super().__init__(message)
        self.published, self.sent, self.rejected = published, sent, rejected


class NoAnswer(SeriatimError, TimeoutError):
    """No response arrived within the timeout."""


class NoRecorder(NoAnswer):
    """The request needs a recorder, and none responds: `seriatim up` runs one beside the node."""


class OutcomeUnknown(NoAnswer):
    """No response arrived for commands `first` to `last` of `session`: each may or may not have been executed.

    The error of a `call` names only its own command. `Client.outcome(number)` settles it once a node responds again.
    """

    def __init__(self, message: str, session: int, first: int, last: int) -> None:
        super().__init__(message)
        self.session, self.first, self.last = session, first, last


class OutcomeForgotten(SeriatimError):
    """The client has acknowledged this command's response, so the node has discarded it. A recorder's event log still
    has it (`EventLog.of_command`).
    """


class ReplicaDiffers(SeriatimError):
    """A recorder executed the same log as the live node and reached a different state hash."""

    def __init__(self, seq: int, live_hash: int, own_hash: int) -> None:
        super().__init__(
            f"after seq {seq} the node's state hash is {live_hash:016x} and the recorder's {own_hash:016x}: the "
            "replicas have diverged. Stop the venue, keep the journal, and replay it on another machine: "
            "`seriatim journal state` shows which hash is correct"
        )
        self.seq, self.live_hash, self.own_hash = seq, live_hash, own_hash


class PositionGone(SeriatimError):
    """The requested position was truncated. `seq` is the first one available, or 0 if there is none."""

    def __init__(self, message: str, seq: int) -> None:
        super().__init__(message)
        self.seq = seq


class InvalidMoment(SeriatimError, ValueError):
    """A seq or time cannot be parsed, is ambiguous, or is outside the journal."""


class OrderNotFound(SeriatimError, LookupError):
    """No order in the journal, or in the chosen range of it, has had this id."""


class QueryFailed(SeriatimError):
    """A query of a journal is invalid, or could not be completed."""


class LogRewound(SeriatimError):
    """Entries that a follower has read were lost in a restore, or in a crash of a `relaxed` node. Discard everything
    from `seq` on, then follow from there.
    """

    def __init__(self, seq: int) -> None:
        super().__init__(
            f"the journal was rewound: seq {seq} and all later ones were lost in a restore or a crash of a `relaxed` "
            f"node, and have been reassigned. Discard anything you read from that range, and follow from seq {seq}"
        )
        self.seq = seq


class FollowerBehind(SeriatimError):
    """A follower at `seq` lags the end of the log, `end_seq`, by more than its limit. It can continue."""

    def __init__(self, seq: int, end_seq: int) -> None:
        super().__init__(
            f"this follower is at seq {seq} and the journal at {end_seq}; continue, or start from a later seq"
        )
        self.seq, self.end_seq = seq, end_seq


class FollowRefused(SeriatimError):
    """The replay service refused this follower; `reason` is the schema's FollowEnd."""

    def __init__(self, message: str, reason: int) -> None:
        super().__init__(message)
        self.reason = reason


class FeedChanged(SeriatimError):
    """A receiver's channel now carries another feed: that of a restored venue, or of a different one."""


class ServiceFailed(SeriatimError):
    """A copy of a service has stopped at the input `seq`, because its code raised the exception in `__cause__`."""

    def __init__(self, message: str, seq: int) -> None:
        super().__init__(message)
        self.seq = seq


class ServiceDiverged(ServiceFailed):
    """A copy of a service has stopped, because its outputs differ from those in the log."""


BY_CODE: dict[int, type[SeriatimError]] = {
    lib.SERIATIM_INVALID_ARGUMENT: ConfigError,
    lib.SERIATIM_AERON: NodeFailed,
    lib.SERIATIM_BAD_BLOCK: BadBlockError,
    lib.SERIATIM_TIME_JUMP: TimeJump,
    lib.SERIATIM_PANIC: NodeFailed,
    lib.SERIATIM_DISCONNECTED: Disconnected,
    lib.SERIATIM_SESSION_CLOSED: SessionEnded,
    lib.SERIATIM_MEMBER_UNFIT: MemberUnfit,
    lib.SERIATIM_MEMBER_DIVERGED: MemberDiverged,
    lib.SERIATIM_WAL_FAILED: NodeFailed,
    lib.SERIATIM_SKIP_REFUSED: OverrideRefused,
    lib.SERIATIM_UNKNOWN_LOGIC: UnknownLogic,
    lib.SERIATIM_BAD_SNAPSHOT: SnapshotRefused,
}


def native_error(code: int, message: str, seq: int) -> SeriatimError:
    """The error for a code of the native library."""
    return PoisonMessage(message, seq) if code == lib.SERIATIM_POISON else BY_CODE.get(code, SeriatimError)(message)


def check(code: int) -> int:
    """Return the result code of a native call, or raise the matching error if it is negative."""
    if code < 0:
        raise native_error(code, f"a native call failed with code {code}", 0)
    return code


add_aliases(globals())
