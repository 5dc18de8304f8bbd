"""Fragment assemblers, which pass whole messages to a handler."""

from seriatim.aeron.header import (
    BEGIN_FRAGMENT,
    END_FRAGMENT,
    UNFRAGMENTED,
    Action,
    ControlledFragmentHandler,
    FragmentHandler,
    Header,
)

_FRAME_ALIGNMENT = 32


class _Assembler:
    """Unfinished messages by session, each with the position at which its next fragment starts."""

    def __init__(self) -> None:
        self._sessions: dict[int, tuple[bytearray, int]] = {}

    def forget(self, session_id: int) -> None:
        """Drop the unfinished message of a session that has ended."""
        self._sessions.pop(session_id, None)

    def _append(self, fragment: memoryview, header: Header, flags: int) -> bytearray | None:
        """Add a fragment, and return the message if that completes it. A message with a missing part is dropped."""
        session_id = header.session_id
        if flags & BEGIN_FRAGMENT:
            self._sessions[session_id] = bytearray(fragment), header.position
            return None
        unfinished = self._sessions.pop(session_id, None)
        if unfinished is None or unfinished[1] != _frame_start(header):
            return None
        parts = unfinished[0]
        parts += fragment
        if flags & END_FRAGMENT:
            return parts
        self._sessions[session_id] = parts, header.position
        return None


class FragmentAssembler(_Assembler):
    """A fragment handler that passes whole messages to `handler`. Reuse it across polls: it buffers fragments."""

    def __init__(self, handler: FragmentHandler) -> None:
        super().__init__()
        self._handler = handler

    def __call__(self, fragment: memoryview, header: Header) -> object:
        flags = header.flags
        if flags & UNFRAGMENTED == UNFRAGMENTED:
            return self._handler(fragment, header)
        message = self._append(fragment, header, flags)
        if message is not None:
            with memoryview(message) as view:
                self._handler(view, header)
        return None


class ControlledFragmentAssembler(_Assembler):
    """A fragment assembler for :meth:`Subscription.controlled_poll`. An aborted message is delivered again."""

    def __init__(self, handler: ControlledFragmentHandler) -> None:
        super().__init__()
        self._handler = handler

    def __call__(self, fragment: memoryview, header: Header) -> Action | None:
        flags = header.flags
        if flags & UNFRAGMENTED == UNFRAGMENTED:
            return self._handler(fragment, header)
        message = self._append(fragment, header, flags)
        if message is None:
            return None
        with memoryview(message) as view:
            action = self._handler(view, header)
        if action == Action.ABORT:
            del message[len(message) - len(fragment) :]
            self._sessions[header.session_id] = message, _frame_start(header)
        return action


def _frame_start(header: Header) -> int:
    """The position at which a fragment's frame starts: its end minus its length, rounded up to the alignment."""
    return header.position - -(-header.frame_length // _FRAME_ALIGNMENT) * _FRAME_ALIGNMENT
