"""Fragment headers, and the actions that a controlled handler may return."""

from collections.abc import Callable
from enum import IntEnum
from typing import Any, NamedTuple

BEGIN_FRAGMENT = 0x80
END_FRAGMENT = 0x40
UNFRAGMENTED = BEGIN_FRAGMENT | END_FRAGMENT
_HEADER_BYTES = 32


class Action(IntEnum):
    """The action after a fragment in a controlled poll. A handler that returns None continues."""

    ABORT = 1
    """Stop, and deliver this fragment again."""
    BREAK = 2
    """Stop after this fragment."""
    COMMIT = 3
    """Commit the position up to here, so that the publisher may advance, and continue."""
    CONTINUE = 4
    """Continue; the position is committed at the end of the poll."""


class HeaderValues(NamedTuple):
    """A copy of a header that outlives its callback."""

    position: int
    session_id: int
    stream_id: int
    term_id: int
    term_offset: int
    initial_term_id: int
    frame_length: int
    flags: int
    reserved_value: int


class Header:
    """The header of the fragment being delivered; the object is reused, so it is valid only inside the callback.

    For an assembled message it is the header of the last fragment.
    """

    __slots__ = ("_block", "_index")

    def __init__(self, block: Any) -> None:
        # A `seriatim_fragments_t`. Its `spans` hold three integers per fragment: payload start, payload end, flags.
        self._block = block
        self._index = 0

    @property
    def position(self) -> int:
        """The stream's position after this fragment."""
        return self._block.position + self._block.ends[self._index]

    @property
    def session_id(self) -> int:
        """The publisher's session."""
        return self._block.session_id

    @property
    def stream_id(self) -> int:
        """The stream within the channel."""
        return self._block.stream_id

    @property
    def term_id(self) -> int:
        """The fragment's term."""
        return self._block.term_id

    @property
    def term_offset(self) -> int:
        """Offset of the fragment's frame in its term."""
        return self._block.term_offset + self._block.spans[3 * self._index] - _HEADER_BYTES

    @property
    def initial_term_id(self) -> int:
        """Id of the stream's first term."""
        return self._block.initial_term_id

    @property
    def frame_length(self) -> int:
        """Length of the fragment with its header, in bytes."""
        start, end = self._block.spans[3 * self._index], self._block.spans[3 * self._index + 1]
        return end - start + _HEADER_BYTES

    @property
    def flags(self) -> int:
        """``BEGIN_FRAGMENT`` and ``END_FRAGMENT``."""
        return self._block.spans[3 * self._index + 2]

    @property
    def reserved_value(self) -> int:
        """Eight bytes for the publisher's own use."""
        return self._block.reserved_values[self._index]

    def values(self) -> HeaderValues:
        """A copy that stays valid after the callback."""
        return HeaderValues(*(getattr(self, field) for field in HeaderValues._fields))


FragmentHandler = Callable[[memoryview, Header], object]
ControlledFragmentHandler = Callable[[memoryview, Header], Action | None]
