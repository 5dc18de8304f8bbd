"""The position in the log that every event object carries."""

from dataclasses import fields
from typing import Any, TypeVar

Stamp = tuple[int, int, int]
"""An event's `seq`, `time_ns` and `number`."""

_NO_STAMP: Stamp = 0, 0, 0


class Stamped:
    """Base class of the event classes. The stamp is not a dataclass field: events with equal content are equal at any
    position, and `asdict` and `replace` leave it out. It is 0 in an event that did not come from a log.
    """

    __slots__ = ("_stamp",)

    @property
    def seq(self) -> int:
        """The position in the log of the command that caused the event."""
        return getattr(self, "_stamp", _NO_STAMP)[0]

    @property
    def time_ns(self) -> int:
        """The timestamp of that command, in nanoseconds since the Unix epoch."""
        return getattr(self, "_stamp", _NO_STAMP)[1]

    @property
    def number(self) -> int:
        """The number of that command, as `submit` returned it. A client gets 0 for a command that was not its own."""
        return getattr(self, "_stamp", _NO_STAMP)[2]

    def __reduce__(self: Any) -> tuple[Any, ...]:
        values = [getattr(self, field.name) for field in fields(self)]
        return _restore, (type(self), values, (self.seq, self.time_ns, self.number))


_E = TypeVar("_E", bound=Stamped)


def stamped(event: _E, stamp: Stamp) -> _E:
    """Set the stamp of a new event, and return the event."""
    object.__setattr__(event, "_stamp", stamp)  # the classes are frozen
    return event


def _restore(kind: type[_E], values: list[object], stamp: Stamp) -> _E:
    return stamped(kind(*values), stamp)
