"""Results of offers, and space claimed in a log buffer."""

from enum import IntEnum
from types import TracebackType
from typing import Any, NamedTuple
from weakref import ref

from seriatim.aeron._gate import Gate
from seriatim.aeron._library import ffi, lib
from seriatim.aeron.errors import AeronError, ClaimLostError, MaxPositionExceededError, NotOfferedError, last_error


class OfferResult(IntEnum):
    """A temporary reason why an offer failed. All are negative, unlike positions. Permanent failures raise instead."""

    NOT_CONNECTED = -1
    """No subscriber."""
    BACK_PRESSURED = -2
    """The slowest subscriber (or receiver) is a full window behind."""
    ADMIN_ACTION = -3
    """The term is rotating; retry at once."""


class OfferedMany(NamedTuple):
    """The result of several offers: the number sent, the stream's position, and why it stopped (None if all were
    sent).
    """

    sent: int
    position: int | None
    stopped: OfferResult | None


_RESULTS: dict[int, OfferResult] = {int(result): result for result in OfferResult}
_RESERVED_VALUE_OFFSET = 24


def to_offer_result(code: int, gate: Gate) -> OfferResult:
    """Convert a negative result to an :class:`OfferResult`; raises for a permanent failure."""
    result = _RESULTS.get(code)
    if result is not None:
        return result
    raise refusal(code, gate)


def refusal(code: int, gate: Gate) -> AeronError:
    """The exception for a permanent failure."""
    if code == lib.SERIATIM_MAX_POSITION_EXCEEDED:
        return MaxPositionExceededError(f"{gate.name} is at its maximum position; add a new publication", code)
    if code == lib.SERIATIM_AERON:
        return last_error(gate.name)
    return gate.refusal(code)


class BufferClaim:
    """Space in the log buffer, to be written in place: ``with publication.try_claim(96) as view: view[:] = ...``.

    The claim is committed when the block ends, and aborted if it raises. A refused claim is false and its `result` is
    an :class:`OfferResult`; entering it raises :class:`NotOfferedError`. A claim that is neither committed nor aborted
    blocks every subscriber, so a dropped one aborts itself. On a shared publication the driver unblocks a claim after
    `publication_unblock_timeout_ns`, and committing it then raises :class:`ClaimLostError`.
    """

    __slots__ = ("_buffer", "_claim", "_gate", "_view", "result")

    def __init__(self, gate: Gate, result: int, claim: Any) -> None:
        self._gate = gate
        self._claim = claim if result >= 0 else None
        self.result: int | OfferResult = result if result >= 0 else to_offer_result(result, gate)
        self._view: memoryview | None = None
        self._buffer: Any = None
        if result >= 0:
            self._buffer = ffi.buffer(claim.buffer.data, claim.buffer.length)
            self._view = memoryview(self._buffer)

    def __bool__(self) -> bool:
        return self.result >= 0

    @property
    def view(self) -> memoryview:
        """The writable bytes; released by :meth:`commit` and :meth:`abort`."""
        if self._view is None:
            raise NotOfferedError(f"{self._gate.name} has no claim: {self.result!r}")
        return self._view

    @property
    def reserved_value(self) -> int:
        """The reserved value in the frame's header; 0 unless set before :meth:`commit`."""
        return self._reserved[0]

    @reserved_value.setter
    def reserved_value(self, value: int) -> None:
        self._reserved[0] = value

    @property
    def _reserved(self) -> Any:
        if self._claim is None:
            raise NotOfferedError(f"{self._gate.name} has no claim: {self.result!r}")
        return ffi.cast("int64_t *", self._claim.buffer.frame_header + _RESERVED_VALUE_OFFSET)

    def commit(self) -> None:
        """Publish the message. Raises :class:`ClaimLostError`, or the client's fatal error, if it is not sent."""
        self._finish(commit=1)

    def abort(self) -> None:
        """Turn the claimed space into padding."""
        self._finish(commit=0)

    def _finish(self, commit: int) -> None:
        view, claim, buffer_ref = self.view, self._claim, ref(self._buffer)
        self._view = self._claim = self._buffer = None
        view.release()
        if buffer_ref() is not None:  # only another view can keep it alive
            # A view still points into the log buffer, so it stays mapped forever, and the message is not sent.
            lib.seriatim_gate_enter(self._gate.pointer)
            lib.seriatim_claim_finish(self._gate.pointer, claim, 0)
            raise BufferError(f"a view of the claim on {self._gate.name} is still in use; the claim was aborted")
        result = lib.seriatim_claim_finish(self._gate.pointer, claim, commit)
        if commit and result < 0:
            raise self._not_published(result)

    def _not_published(self, code: int) -> AeronError:
        if code == lib.SERIATIM_CLAIM_LOST:
            return ClaimLostError(
                f"the message was not sent: the claim on {self._gate.name} blocked subscribers for so long that the "
                "driver unblocked it (publication_unblock_timeout_ns). Claim only when a message is ready"
            )
        return self._gate.refusal(code)

    def __enter__(self) -> memoryview:
        return self.view

    def __exit__(
        self, exc_type: type[BaseException] | None, exc: BaseException | None, traceback: TracebackType | None
    ) -> None:
        if self._view is not None:
            self._finish(commit=exc_type is None)

    def __del__(self) -> None:
        if getattr(self, "_view", None) is not None:
            self.abort()
