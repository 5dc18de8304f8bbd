"""A follower's source that streams from a recorder. The native link resumes after a lost connection without gaps or
duplicates, and fails over; see `client/src/reader/stream.rs`.
"""

from collections.abc import Callable
from typing import Self, TypeAlias

import numpy as np

from seriatim._common.log import Log
from seriatim._core import client as core
from seriatim._transport.read_values import Position, StreamOutput
from seriatim.auth._follow_proof import NO_CLUSTER
from seriatim.config import ClientConfig
from seriatim.engine import EVENT, LISTING, EventArray
from seriatim.recorder.event_log import Events
from seriatim.recorder.event_log.position import LogPosition
from seriatim.recorder.follow.bus_request import BusRequest
from seriatim.recorder.follow.commands import Commands
from seriatim.recorder.follow.recorder_list import SETTINGS_CHECK_S, RecorderList
from seriatim.recorder.follow.sources import ANY_POSITION, Batch

log = Log("seriatim.follow")

Start: TypeAlias = tuple[int, int, LogPosition | None]
"""The first seq and event index to return, and the position to verify."""


class RemoteSource:
    """A `FollowedSource`, and its own `Wakeup`. It blocks until a recorder has accepted its start. `open_stream` starts
    the read at a position. The `recorders` are closed with the source, unless they are `shared`.
    """

    def __init__(
        self,
        recorders: RecorderList,
        open_stream: "Callable[[core.Link, Position], core.Read[StreamOutput]]",
        start: Start,
        *,
        shared: bool = False,
    ) -> None:
        self._recorders, self._open_stream, self._is_shared = recorders, open_stream, shared
        self.next_seq, index, after = start
        after = after or ANY_POSITION
        journal = bytes.fromhex(after.journal_id) or NO_CLUSTER
        self._position: Position = journal, self.next_seq, index, after.epoch, after.time_ns
        """The position after the last batch that was returned."""
        self._has_returned = False
        self._open()
        self._await_opening()

    def _await_opening(self) -> None:
        try:
            while self._read.poll() is not True:
                self.wait(SETTINGS_CHECK_S)
                self._recorders.follow_settings()
            self._position = self._read.status()[4], *self._position[1:]  # the recorder has named its journal
        except BaseException:
            self.close()
            raise

    @classmethod
    def following(
        cls,
        recorders: RecorderList,
        content: str,
        start: Start,
        timeout_s: float,
        *,
        shared: bool = False,
        long_timeouts: bool = False,
    ) -> Self:
        """Stream the "order" of commands, "events" or "attributed events". With `long_timeouts` it waits for seconds
        before it skips one of its recorders.
        """
        return cls(
            recorders,
            lambda link, at: link.READ.follow(link, content, at, timeout_s, long_timeouts),
            start,
            shared=shared,
        )

    @classmethod
    def subscribing(
        cls, config: ClientConfig, start: Start, wanted: BusRequest, shared: RecorderList | None = None
    ) -> Self:
        """Stream events with their messages from the `shared` recorders, or else from those of a client."""

        def open_stream(link: core.Link, position: Position) -> "core.Read[StreamOutput]":
            from_time_ns = wanted.from_time_ns if position[1] == start[0] else 0
            selection, with_events = wanted.selection(), not wanted.is_selective
            return link.READ.subscribe(
                link, selection, with_events, wanted.is_private, from_time_ns, position, config.timeout_s
            )

        return cls(shared or RecorderList.of_client(config), open_stream, start, shared=shared is not None)

    def _open(self) -> None:
        self._link = self._recorders.link
        self._fd: int | None = None
        self._read = self._open_stream(self._link, self._position)

    @property
    def channel(self) -> str:
        """The channel of the recorder that is in use, or being connected to."""
        return self._read.status()[1]

    @property
    def end_seq(self) -> int:
        """The end of the log, as a recorder has last reported it."""
        reported = 0 if self._link.is_forked else self._read.status()[0]
        return max(reported, self.next_seq - 1 if self._has_returned else 0)

    @property
    def has_caught_up(self) -> bool:
        """True once `poll` has returned everything that the log held at connect time. A recorder does not
        confirm this while its member is cut off from the cluster.
        """
        return (seq := self._read.status()[3]) is not None and self.next_seq >= seq

    @property
    def is_reconnecting(self) -> bool:
        """True while no recorder serves the stream."""
        return not self._read.status()[2]

    @property
    def origin(self) -> tuple[str, int]:
        journal, _, _, epoch, _ = self._position
        return "" if journal == NO_CLUSTER else journal.hex(), epoch

    @property
    def read_position(self) -> LogPosition | None:
        """The end of the last batch, which may follow its last event."""
        journal_id, epoch = self.origin
        return LogPosition(journal_id, self.next_seq - 1, epoch, self._position[4]) if self._has_returned else None

    def poll(self) -> Batch | None:
        self._recorders.follow_settings()
        while not isinstance(output := self._read.poll(), tuple):
            if output is None:
                return None
            if isinstance(output, str):
                log.warning("follower lost its stream; resuming from the log", next_seq=self.next_seq, why=output,
                            end_seq=self.end_seq)  # fmt: skip
        end, first_seq, blocks, rows, terms, attribution, commands = output
        if blocks:
            batch = Commands.of(blocks, first_seq, end[1])
            batch = batch.after(self.next_seq - 1) if first_seq < self.next_seq else batch
        else:
            batch = Events(
                EventArray(len(rows) // EVENT.itemsize, EVENT, rows),
                np.frombuffer(terms, LISTING),
                attribution,
                commands,
            )
        self._position, self.next_seq, self._has_returned = end, end[1], True
        return batch

    def pause(self) -> None:
        """Do nothing: a remote follower blocks no writer."""

    def open_wakeup(self) -> Self:
        if self._link.is_forked:
            self._open()
        return self

    def wait(self, timeout_s: float) -> None:
        self._read.wait(min(timeout_s, SETTINGS_CHECK_S))

    def wake(self) -> None:
        self._link.wake(self._read)

    def fileno(self) -> int:
        if self._fd is None:
            self._fd = self._link.fileno()
            self.wake()
        return self._fd

    def clear(self) -> None:
        self._link.clear()

    def arm(self) -> None:
        self._link.watch_stream(self._read)

    def close(self) -> None:
        """Release all resources. Idempotent."""
        self._read.close()
        if not self._is_shared:
            self._recorders.close()
