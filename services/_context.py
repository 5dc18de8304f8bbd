"""The state that a service's callbacks change through its methods.

It is not an attribute of the service, so that a snapshot can be as simple as `pickle.dumps(vars(self))`.
"""

import threading
from dataclasses import dataclass, field

from seriatim.recorder.follow.messages import Item
from seriatim.services._timers import Timer, Timers


@dataclass(slots=True)
class Context:
    """One copy's timers, and the outputs of its current batch."""

    timers: Timers
    session: int
    """The service's session; 0 until its first command."""
    cause: Item | Timer = field(init=False)
    """The input of the current callback."""
    outputs: list[bytes] = field(default_factory=list)
    causes: list[int] = field(default_factory=list)
    """For each output, the seq of its cause."""

    def add_output(self, command: bytes) -> None:
        """Queue an encoded command."""
        self.outputs.append(command)
        self.causes.append(self.cause.seq)


class ActiveContext(threading.local):
    """The context of the callbacks that this thread is running."""

    context: Context | None = None


ACTIVE = ActiveContext()
