"""The base class of users' services."""

from collections.abc import Collection

from seriatim._common.numbers import whole_number
from seriatim._common.throttled_log import ThrottledLog
from seriatim._core.bus import encode
from seriatim.client._commands import body_of
from seriatim.client._messages import Payload, SequencedMessage, payload_bytes
from seriatim.engine import Command, SetNumbers
from seriatim.errors import ConfigError
from seriatim.recorder.event_log.record import SequencedEvent
from seriatim.services._execution.context import ACTIVE, Context
from seriatim.services._execution.timers import Timer

log = ThrottledLog("seriatim.service")

TIME_NS_MAX = 2**63 - 1
INTERVAL_NS_MIN = 1_000_000
"""Each call of a repeating timer takes a command in the log. A smaller interval is probably not in nanoseconds."""


class Service:
    """Deterministic logic on the log. Subclass it, and override the callbacks that you need.

    Every copy gets the same inputs in the same order, and must compute the same outputs. So a callback may use only its
    input, `now_ns` and the service's own state: no wall clock, no unseeded randomness and no I/O. Outputs and timers
    can be created only in `on_message`, `on_event` and `on_timer`.
    """

    topics: Collection[str] = ()
    """The topics for `on_message`."""
    from_seq: int = 1
    """The first seq that the service reads. Set it to skip the history before its deployment, and never change it."""
    snapshot_version: int = 1
    """The format of `snapshot`. Snapshots of any other version are not restored."""
    logic_version: int = 1
    """Raise it to change the service's behaviour. The new version takes over at one seq, with the old one's state."""
    reserves_replies: bool = False
    """True if only this service may reply to the requests on its `topics`."""

    def on_message(self, message: SequencedMessage) -> None:
        """Handle a message of one of the `topics`, or a reply to one of this service's messages."""

    def on_event(self, item: SequencedEvent) -> None:
        """Handle an event of any session. `item.event` is an event of `seriatim.engine`, such as `Filled`."""

    def on_timer(self, name: str) -> None:
        """Handle a timer of `set_timer` or `repeat_timer`."""

    def snapshot(self) -> bytes | None:
        """Return the whole state, apart from timers. With the default, None, each start replays from `from_seq`."""
        return None

    def restore(self, data: bytes) -> None:
        """Load the result of `snapshot` into a new instance."""
        if data:
            raise NotImplementedError("a service that overrides snapshot must override restore")

    @property
    def now_ns(self) -> int:
        """The log time of the current input or timer, in nanoseconds since the Unix epoch."""
        return (ACTIVE.context or _refuse()).cause.time_ns

    def is_own(self, session: int) -> bool:
        """True for the session through which this service sends its outputs."""
        return session == (ACTIVE.context or _refuse()).session != 0

    def publish(self, topic: str, payload: Payload) -> None:
        """Publish a message. Raises TypeError or ValueError, like `Client.publish`."""
        data = payload if type(payload) is bytes else payload_bytes(payload)
        (ACTIVE.context or _refuse()).add_output(encode(topic, data, 0, 0))

    def reply(self, request: SequencedMessage, payload: Payload) -> None:
        """Reply to the sender of a message, now or from a later callback. Subscribers to its topic get no reply.

        An exchange of replies to replies ends after this service's hundredth: the next is dropped, with a warning.
        """
        data = payload if type(payload) is bytes else payload_bytes(payload)
        context, command = ACTIVE.context or _refuse(), encode(request.topic, data, request.seq, request.session)
        if not request.reply_to or context.exchanges.take_turn(request, context.cause.time_ns):
            context.add_output(command)
        else:
            log.warning("an endless exchange of replies was ended", topic=request.topic, seq=request.seq)

    def submit(self, command: Command) -> None:
        """Send an order, or another command of `seriatim.engine`. Its events, or its reject, reach `on_event`."""
        if not isinstance(command, Command):
            raise TypeError(f"submit takes a command of seriatim.engine, not {type(command).__name__}")
        if isinstance(command, SetNumbers):
            raise TypeError("a service cannot submit SetNumbers, because its session's numbers count its outputs")
        (ACTIVE.context or _refuse()).add_output(body_of(command))

    def set_timer(self, name: str, at_ns: int) -> None:
        """Call `on_timer(name)` at this log time, or next if that has passed. It replaces a timer of the same name.

        It fires before any input that is stamped at or after its deadline, and `now_ns` is then that deadline.
        """
        context = ACTIVE.context or _refuse()
        at_ns = whole_number(at_ns, "a timer's at_ns", 0, TIME_NS_MAX)
        context.timers.set(_timer_name(name), max(at_ns, context.cause.time_ns), context.cause.seq)

    def repeat_timer(self, name: str, interval_ns: int) -> None:
        """Call `on_timer(name)` at this interval from now on. It replaces a timer of the same name.

        It fires only while a copy runs, and `now_ns` is then the present. So it fires once after an outage.
        """
        context = ACTIVE.context or _refuse()
        interval_ns = whole_number(interval_ns, "a timer's interval_ns", INTERVAL_NS_MIN, TIME_NS_MAX)
        context.timers.set(_timer_name(name), context.cause.time_ns + interval_ns, context.cause.seq, interval_ns)

    def timer_lateness_ns(self) -> int:
        """In `on_timer`, the log time from the deadline to the service's next input or own command; otherwise 0."""
        context = ACTIVE.context or _refuse()
        return context.lateness_ns if isinstance(context.cause, Timer) else 0

    def cancel_timer(self, name: str) -> None:
        """Cancel the timer of this name, if there is one."""
        (ACTIVE.context or _refuse()).timers.cancel(name)


def _timer_name(name: str) -> str:
    if not isinstance(name, str):
        raise TypeError(f"a timer's name must be text, not {type(name).__name__}")
    return name


def _refuse() -> Context:
    raise ConfigError(
        "a service can use the log only in on_message, on_event and on_timer, and on their thread. Run it with "
        "`seriatim service`, or in a simulated venue"
    )
