"""The state that a service's callbacks change through its methods.

It is not an attribute of the service, so that a snapshot can be as simple as `pickle.dumps(vars(self))`.
"""

import threading
from dataclasses import dataclass, field

from seriatim.recorder.follow.messages import Item
from seriatim.services._execution.exchanges import Exchanges
from seriatim.services._execution.timers import Timer, Timers

NO_CAUSE = Timer(0, 0, "")


@dataclass(slots=True)
class Context:
    """One copy's timers, and the outputs of its current batch."""

    timers: Timers
    session: int
    """The service's session; 0 until its first command."""
    exchanges: Exchanges = field(default_factory=Exchanges)
    cause: Item | Timer = NO_CAUSE
    """The input of the current or the last callback."""
    lateness_ns: int = 0
    """That of the cause, if it is a timer."""
    outputs: list[bytes] = field(default_factory=list)
    causes: list[int] = field(default_factory=list)
    """For each output, the seq of its cause."""
    triggers: dict[int, int] = field(default_factory=dict)
    """By the index of each output of a timer, the seq at which that has fired."""

    def add_output(self, command: bytes) -> None:
        """Queue an encoded command."""
        self.outputs.append(command)
        self.causes.append(self.cause.seq)


class ActiveContext(threading.local):
    """The context of the callbacks that this thread is running."""

    context: Context | None = None


ACTIVE = ActiveContext()
