"""Calls a service's callbacks for its inputs and timers, in an order that every copy finds.

A timer fires at a *trigger*: the first of the service's inputs or own commands that is stamped at or after its
deadline. Every copy reads all of those, whatever else a recorder omits and however the log is cut into batches. A
repeating timer waits for an own command, so that it cannot fire while no copy runs, or while none may send.
"""

import hashlib
import math
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Collection
from operator import itemgetter

from seriatim.client._messages import SequencedMessage
from seriatim.recorder.follow.messages import Item
from seriatim.recorder.service_table import Callback
from seriatim.services._execution.context import Context
from seriatim.services._execution.timers import Timer
from seriatim.services._service import Service

Stamp = tuple[int, int, bool]
"""The seq and the time of an own command, and whether a repeating timer may fire there."""


class Dispatcher:
    """The caller of one instance's callbacks. It raises what the callbacks raise; `context.cause` shows where."""

    def __init__(self, service: Service, context: Context, skips: Collection[Callback]) -> None:
        self._service, self._context, self.skips = service, context, frozenset(skips)
        self._skipped_seqs = {seq for seq, _ in skips}
        self._trigger_seq = 0

    @property
    def trigger_seq(self) -> int:
        """The command at which the last callback ran; 0 before the first."""
        cause = self._context.cause
        return self._trigger_seq if isinstance(cause, Timer) else cause.seq

    def run(self, items: list[Item], own_stamps: Callable[[], list[Stamp]], end_ns: int) -> None:
        """Run the callbacks for a batch that ends at this time."""
        context, on_message, on_event = self._context, self._service.on_message, self._service.on_event
        if self._skipped_seqs:
            items = [
                item for item in items if item.seq not in self._skipped_seqs or callback_of(item) not in self.skips
            ]
        timers, previous = context.timers, None
        for item in items:
            if timers.next_ns <= item.time_ns:
                self._fire_between(previous, own_stamps(), item.seq)
                self._fire_single(item.seq, item.time_ns)
            previous = context.cause = item
            if isinstance(item, SequencedMessage):
                on_message(item)
            else:
                on_event(item)
        if timers.next_ns <= end_ns:
            self._fire_between(previous, own_stamps(), math.inf)

    def _fire_between(self, previous: Item | None, stamps: list[Stamp], last_seq: float) -> None:
        """Fire the timers that the previous input has set for its own time, and those that own commands trigger."""
        timers, start = self._context.timers, 0
        if previous is not None:
            self._fire_single(previous.seq, previous.time_ns)
            start = bisect_right(stamps, previous.seq, key=itemgetter(0))
        while (start := bisect_left(stamps, timers.next_ns, start, key=itemgetter(1))) < len(stamps):
            seq, time_ns, may_repeat = stamps[start]
            if seq > last_seq:
                return
            self._fire_single(seq, time_ns)
            while may_repeat and timers.repeating.next_ns <= time_ns:
                timer = timers.repeat(time_ns, seq)
                self._call(Timer(time_ns, seq, timer.name), seq, time_ns - timer.time_ns)
                self._fire_single(seq, time_ns)
            start += 1

    def _fire_single(self, seq: int, time_ns: int) -> None:
        timers = self._context.timers
        while timers.single.next_ns <= time_ns:
            timer = timers.pop()
            self._call(timer, seq, time_ns - timer.time_ns)

    def _call(self, timer: Timer, trigger_seq: int, lateness_ns: int) -> None:
        if timer.seq in self._skipped_seqs and callback_of(timer) in self.skips:
            return
        context, first = self._context, len(self._context.outputs)
        context.cause, context.lateness_ns, self._trigger_seq = timer, lateness_ns, trigger_seq
        self._service.on_timer(timer.name)
        context.triggers.update(dict.fromkeys(range(first, len(context.outputs)), trigger_seq))


def callback_of(cause: Item | Timer) -> Callback:
    """The id under which the log knows a call."""
    if isinstance(cause, Timer):
        digest = hashlib.sha256(ascii((cause.time_ns, str.__str__(cause.name))).encode()).digest()
        return cause.seq, int.from_bytes(digest[:6], "little") | 1 << 48
    return cause.seq, 0 if isinstance(cause, SequencedMessage) else cause.index + 1


def describe_input(cause: Item | Timer) -> str:
    """A call, for an error message."""
    if isinstance(cause, Timer):
        return f"on_timer, for the timer {cause.name!r} of the input at seq {cause.seq}"
    if isinstance(cause, SequencedMessage):
        return f"on_message, for the message on {cause.topic!r} at seq {cause.seq}"
    return f"on_event, for the {type(cause.event).__name__} at seq {cause.seq}"
