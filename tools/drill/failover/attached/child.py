"""Runs attached readers in child processes. The child calls `run_child`, and the drill controls it through `Child`.

A child is started as `python -m MODULE SETTINGS`, with the arguments of its `main` as JSON. It reports to a file, with
a keyword and its values on each line. On SIGTERM it stops sending orders, but keeps reading until it is killed.
"""

import json
import random
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from enum import StrEnum
from pathlib import Path
from typing import Any, Protocol

from seriatim.engine import Side, TimeInForce
from seriatim.errors import NodeFailed
from seriatim.tools.output.logs import set_up_logs
from seriatim.tools.traders.base import Order
from seriatim.venue.runtime.parent import die_with_parent
from seriatim.venue.runtime.signals import stop_signals
from seriatim.venue.supervisor.helpers import trader_process

SYMBOL = "ELM"
"""The instrument of the gateways' clients. It is separate, so that only native clients trade in the other book."""
ORDER_INTERVAL_S = 0.02
RESTING_SHARE = 0.4
"""Fraction of orders that are good till cancel. The others are immediate, so that the book stays small."""
TIMEOUT_S = 90.0
POLL_S = 0.02


class Line(StrEnum):
    """The first word of a line."""

    CONNECTED = "connected"
    SENT = "sent"
    """Followed by the order's number, from 1, and the monotonic time in nanoseconds."""
    ACCEPTED = "accepted"
    """Followed by the order's number, the monotonic time and the order id."""
    EXECUTION = "execution"
    """Followed by the columns of an EXECUTION row that this reader knows."""
    REFUSED = "refused"
    """Followed by an unexpected response, as text."""
    STOPPED = "stopped"


class LineWriter(Protocol):
    """Appends a line to the child's file, from any thread."""

    def __call__(self, line: Line, *values: int | str) -> None: ...


def random_order(rng: random.Random) -> Order:
    """The next order of a gateway's client. All have the same price."""
    time_in_force = TimeInForce.GOOD_TILL_CANCEL if rng.random() < RESTING_SHARE else TimeInForce.IMMEDIATE_OR_CANCEL
    return Order(rng.choice((Side.BUY, Side.SELL)), rng.randint(1, 100), time_in_force=time_in_force)


def run_child(main: Callable[..., None]) -> None:
    """Call `main(write_line, stopped, **settings)`."""
    set_up_logs(as_json=False)  # it shares the drill's standard output
    settings = json.loads(sys.argv[1])
    die_with_parent(settings.pop("parent_pid"))
    with stop_signals() as stopped, open(settings.pop("record"), "ab", buffering=0) as file:

        def write_line(line: Line, *values: int | str) -> None:
            file.write(f"{' '.join(map(str, (line, *values)))}\n".encode())

        main(write_line, stopped, **settings)


class Child:
    """A child process that runs this package's module `name` until `stack` closes."""

    def __init__(self, stack: ExitStack, name: str, folder: Path, launcher: Sequence[str], **settings: Any) -> None:
        self._name, record = name, folder / f"{name}.record"
        record.touch()
        self._file, self._partial_line = stack.enter_context(record.open()), ""
        self._lines: dict[str, list[tuple[int, ...]]] = defaultdict(list)
        module = f"{__package__}.{name}"
        self.process = stack.enter_context(trader_process(module, launcher, record=str(record), **settings))

    def lines(self, line: Line) -> list[tuple[int, ...]]:
        """The values of all lines of this kind so far. Raises NodeFailed if the child has exited or was refused."""
        *complete, self._partial_line = (self._partial_line + self._file.read()).split("\n")
        for word, *values in map(str.split, complete):
            if word == Line.REFUSED:
                raise NodeFailed(f"the drill's {self._name} was refused: {' '.join(values)}")
            self._lines[word].append(tuple(map(int, values)))
        if (code := self.process.poll()) is not None:
            raise NodeFailed(f"the drill's {self._name} exited with code {code}")
        return self._lines[line]

    def wait_for(self, line: Line, count: int = 1) -> None:
        """Wait until there are `count` lines of this kind. Raises NodeFailed."""
        deadline = time.monotonic() + TIMEOUT_S
        while len(self.lines(line)) < count:
            if time.monotonic() > deadline:
                raise NodeFailed(f"the drill's {self._name} did not report `{line}` within {TIMEOUT_S:g} s")
            time.sleep(POLL_S)
