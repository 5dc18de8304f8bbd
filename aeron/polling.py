"""Polling, shared by subscriptions and images."""

from typing import Any
from weakref import ref

from seriatim.aeron._gate import Gate
from seriatim.aeron._library import ffi, lib
from seriatim.aeron._resource import ClientResource
from seriatim.aeron.batch import MessageBatch
from seriatim.aeron.errors import MessageTooLongError
from seriatim.aeron.header import Action, ControlledFragmentHandler, FragmentHandler, Header

_begin, _next, _commit, _end = (
    lib.seriatim_poller_begin,
    lib.seriatim_poller_next,
    lib.seriatim_poller_commit,
    lib.seriatim_poller_end,
)
_STOP = (Action.ABORT, Action.BREAK)


def _block_view(block: Any) -> tuple[memoryview, "ref[Any]"]:
    """A view of a block, and a weak reference that stays alive while any view derived from it exists.

    A kept view would point at memory that Aeron reuses and finally unmaps. Reference counts cannot detect one: from
    Python 3.14 on they depend on how the calling function was compiled.
    """
    buffer = ffi.buffer(block.base, block.length)
    return memoryview(buffer).toreadonly(), ref(buffer)


class Pollable(ClientResource):
    """A source of fragments, polled by one thread at a time.

    A position counts as consumed when the poll returns, or at a COMMIT of a controlled poll. An exception in a handler
    propagates from the poll, and its fragment counts as consumed (a controlled handler may return ABORT instead to see
    it again).
    """

    def __init__(self, gate: Gate) -> None:
        self._gate = gate
        self._poller = ffi.gc(lib.seriatim_poller_new(gate.pointer), lib.seriatim_poller_free)
        self._block = ffi.new("seriatim_fragments_t *")
        # Three integers per fragment: payload start, payload end, flags.
        self._spans = memoryview(ffi.buffer(ffi.addressof(self._block, "spans"))).cast("i")
        self._header = Header(self._block)

    def dispatch_image_events(self) -> int:
        """Call the image handlers for the events since the last poll. Polls do this automatically."""
        return 0

    def poll(self, handler: FragmentHandler, limit: int = 10) -> int:
        """Call ``handler(fragment, header)`` for at most `limit` fragments, and return how many.

        The fragment is a read-only view of Aeron's memory, released when the handler returns: copy it to keep it.
        Wrap the handler in a :class:`FragmentAssembler` to get whole messages.
        """
        block = self._block
        count = _begin(self._poller, limit, block)
        if count <= 0:
            return self._empty_poll(count)
        total = 0
        try:
            if block.events:
                self.dispatch_image_events()
            while count > 0:
                self._deliver(handler, count)
                total += count
                count = _next(self._poller, limit - total, block) if total < limit else -1
        except BaseException:
            _end(self._poller)
            raise
        if count < 0:
            _end(self._poller)
        return total

    def _deliver(self, handler: FragmentHandler, count: int) -> None:
        block, header = self._block, self._header
        view, buffer_ref = _block_view(block)
        spans = iter(self._spans[: 3 * count].tolist())
        position = block.position + block.length
        view_escaped = False
        try:
            for index, (start, end, _) in enumerate(zip(spans, spans, spans, strict=False)):
                header._index = index
                fragment = view[start:end]
                try:
                    handler(fragment, header)
                except BaseException:
                    position = block.position + block.ends[index]
                    raise
                finally:
                    fragment.release()
                fragment = ref(fragment)  # drops our reference: only the handler can keep the view alive
                if fragment() is not None:
                    view_escaped = True
        finally:
            _commit(self._poller, position)
        view.release()
        if view_escaped or buffer_ref() is not None:
            self._keep_mapped()

    def controlled_poll(self, handler: ControlledFragmentHandler, limit: int = 10) -> int:
        """Like :meth:`poll`, with a handler that returns an :class:`Action` (or None to continue)."""
        block = self._block
        count = _begin(self._poller, limit, block)
        if count <= 0:
            return self._empty_poll(count)
        total = 0
        try:
            if block.events:
                self.dispatch_image_events()
            while count > 0:
                delivered, stopped = self._deliver_controlled(handler, count)
                total += delivered
                count = -1 if stopped or total >= limit else _next(self._poller, limit - total, block)
        except BaseException:
            _end(self._poller)
            raise
        if count < 0:
            _end(self._poller)
        return total

    def _deliver_controlled(self, handler: ControlledFragmentHandler, count: int) -> tuple[int, bool]:
        """Deliver one block. Returns the number of fragments consumed, and whether the handler stopped the poll."""
        block, header = self._block, self._header
        view, buffer_ref = _block_view(block)
        position, index, action, view_escaped = block.position, 0, None, False
        try:
            while index < count and action not in _STOP:
                header._index = index
                fragment = view[self._spans[3 * index] : self._spans[3 * index + 1]]
                action = None
                try:
                    action = handler(fragment, header)
                finally:
                    fragment.release()
                    if action != Action.ABORT:
                        position = block.position + block.ends[index]
                        index += 1
                fragment = ref(fragment)
                view_escaped = view_escaped or fragment() is not None
                if action == Action.COMMIT:
                    _commit(self._poller, position)
        finally:
            _commit(self._poller, position)
        view.release()
        if view_escaped or buffer_ref() is not None:
            self._keep_mapped()
        return index, action in _STOP

    def _keep_mapped(self) -> None:
        """Raise because a handler kept a view, and keep Aeron's memory mapped forever so that the view cannot crash."""
        lib.seriatim_gate_enter(self._gate.pointer)
        self._retain_image(self._block.session_id)
        raise BufferError(f"a handler of {self._gate.name} kept a fragment after returning; keep a copy instead")

    def poll_batch(self, batch: MessageBatch, *, assemble: bool = True) -> int:
        """Fill the batch with messages in one call, and return how many. This is the fastest way to poll.

        With ``assemble=False`` every fragment is an entry. Raises :class:`MessageTooLongError` when the next message
        does not fit into the whole batch; it is not consumed, and can be polled with a larger batch.
        """
        struct = batch._struct
        count: int = lib.seriatim_poll_batch(self._poller, struct, assemble)
        if struct.events:
            self.dispatch_image_events()
        if count < 0:
            if count == lib.SERIATIM_TOO_LONG:
                raise MessageTooLongError(
                    f"a message of {struct.needed} bytes does not fit into a batch of {batch.capacity_bytes}"
                )
            raise self._gate.refusal(count)
        return count

    def _empty_poll(self, code: int) -> int:
        if code < 0:
            raise self._gate.refusal(code)
        if self._block.events:
            self.dispatch_image_events()
        return 0

    def _retain_image(self, session_id: int) -> None:
        """Retain a session's image forever. For an `Image` this does nothing: its gate already keeps it mapped."""
