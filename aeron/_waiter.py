"""Connects a client to the waiter that its senders wake."""

from seriatim._core.waiter import Waiter
from seriatim.aeron._library import ffi, lib
from seriatim.aeron.client import Aeron


def attach_waiter(aeron: Aeron, waiter: Waiter) -> None:
    """Have the senders of the client's subscriptions wake `waiter`, which leaves its previous client. Call it once,
    before adding a stream. The client must have the default idle strategy.
    """
    aeron._futex_word = word = aeron.add_counter(lib.SERIATIM_FUTEX_WORD_TYPE_ID, "asleep")
    waiter.attach(int(ffi.cast("uintptr_t", word.gate)))
