"""Replays a session's events and commands from a recorder, so that a gateway can rebuild the messages that it sent."""

import weakref
from collections.abc import Callable

from seriatim._core import client as core
from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim._transport.recorder_query import LinkRead
from seriatim.config import ClientConfig
from seriatim.engine import EVENT

OnEvents = Callable[[int, memoryview, memoryview], None]


class SessionHistory:
    """A replay of a session's events `first` to `last`. Each is delivered once and in order, even across reconnects.

    `on_events(first_event, rows, commands)` receives EVENT rows numbered from `first_event`, and the commands that
    caused them if those carry gateway fields, or are messages or a service's outputs; docs/reference/protocol.md has
    the format. Several replays can share the connection pool `lines`.
    """

    def __init__(
        self,
        config: ClientConfig,
        session: int,
        first: int,
        last: int,
        on_events: OnEvents,
        *,
        lines: RecorderConnectionPool | None = None,
    ) -> None:
        self._next, self._on_events, self._is_complete = first, on_events, first > last
        self.epoch = 0
        """The log epoch of the events passed to `on_events`; 0 if the recorder is too old to report it."""
        this = weakref.proxy(self)  # a cycle would keep a forgotten replay connected
        self._read = LinkRead(
            config, lines, lambda link: core.Read.history(link, session, this._next, last, config.reconnect_s)
        )

    def poll(self) -> bool:
        """Advance without blocking. Returns True once all events are delivered.

        Raises NoRecorder if no recorder has responded for `config.reconnect_s`, FollowRefused, or PositionGone with the
        oldest available event. An error of `on_events` propagates, and those events are delivered again.
        """
        output = None if self._is_complete else self._read.poll()
        try:
            while isinstance(output, tuple):
                self.epoch, rows, commands = output
                self._on_events(self._next, memoryview(rows), memoryview(commands))
                self._next += len(rows) // EVENT.itemsize
                output = self._read.poll(receives=False)
        except BaseException:
            self.close()
            raise
        if output:
            self._is_complete = True
            self.close()
        return self._is_complete

    def wait(self) -> None:
        """Block until the next poll is due, for at most 50 ms."""
        self._read.wait()

    def close(self) -> None:
        """Disconnect from the recorder. Idempotent."""
        self._read.close()
