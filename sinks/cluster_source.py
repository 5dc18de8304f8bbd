"""A sink's remote event source. It reads from the replay service of one cluster recorder at a time."""

import time
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from threading import Event
from typing import NamedTuple

import numpy as np

from seriatim._common.limits import CLIENT_TIMEOUT_S
from seriatim._common.log import Log
from seriatim.errors import ConfigError, Disconnected, LogRewound, NoAnswer, PositionGone
from seriatim.recorder.event_log import Events
from seriatim.recorder.event_log.position import LogPosition
from seriatim.recorder.follow.recorder_list import RecorderList
from seriatim.recorder.follow.remote import RemoteSource
from seriatim.sinks.cursor import event_batch
from seriatim.sinks.proof import Mark, Proof
from seriatim.sinks.source import DIVERGED
from seriatim.sinks.store import START, Checkpoint, Store

log = Log("seriatim.sink")

GATHER_S = 0.025
"""Between batches, events gather in the stream for this long: receiving many costs little more than receiving one."""
WAIT_MAX_S = 0.25
RETRY_S = 1.0
TIME_SLICE_S = 0.1
"""Time limit of one poll, so that a long stretch of commands without events does not delay a stop."""
RUN_LOCALLY_HINT = "run the sink once beside a member, with its recorder's LOG and --once in place of --cluster"


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterRecorders:
    """The settings for a cluster's recorders: the cluster's id in hexadecimal, and the arguments of `follow`."""

    journal: str
    channels: Sequence[str]
    aeron_dir: str
    key: bytes = field(repr=False)
    user: str = ""
    tls_ca: bytes | None = field(default=None, repr=False)

    def listed(self, channels: Sequence[str], reconnect_s: float) -> RecorderList:
        """Return the recorders on `channels`, with these settings."""
        return RecorderList.of_channels(
            channels, reconnect_s, aeron_dir=self.aeron_dir, tls_ca=self.tls_ca, user=self.user, key=self.key
        )


class _Piece(NamedTuple):
    """Received events of one epoch. All events of the commands before `next_seq` have arrived."""

    events: Events
    epoch: int
    next_seq: int


class RemoteCursor:
    """An `EventCursor` that reads from any reachable recorder. While none is reachable it keeps retrying; with `once`
    it raises NoAnswer or Disconnected instead.

    With `once` it reads to the end of each reachable recorder in turn, because any member may lag behind the leader.
    """

    def __init__(self, recorders: ClusterRecorders, checkpoint: Checkpoint, *, once: bool) -> None:
        self._recorders, self._once = recorders, once
        self._checkpoint, self._proof = checkpoint, Proof.decode(checkpoint.epochs)
        if checkpoint != START and not self._proof.spans:
            raise ConfigError(f"the store was written by an earlier release; {RUN_LOCALLY_HINT}")
        self._stream: RemoteSource | None = None
        self._pieces: deque[_Piece] = deque()
        self._count, self._retry_at = 0, 0.0
        self._unread = list(recorders.channels) if once else []  # the recorders whose end has not been reached
        self._known = recorders.listed(recorders.channels, CLIENT_TIMEOUT_S)
        self._finished: list[str] = []
        self._finished_seq = 0
        self.next_seq, self.is_at_end = checkpoint.seq, False

    def _open(self) -> RemoteSource:
        """Open a stream after the last returned event. The recorder checks that position against its history."""
        recorders, event = self._recorders, self._checkpoint.event
        last = self._proof.last if self._proof.spans else Mark(0, 0, 0)
        after = LogPosition(recorders.journal, last.seq, last.epoch, last.time_ns if last.seq else None)
        channels = [*self._unread, *self._finished]
        # With `once` there is no retry, so each channel gets the whole timeout.
        timeout_s = CLIENT_TIMEOUT_S * (len(channels) if self._once else 1)
        listed = recorders.listed(channels, timeout_s) if self._once else self._known
        start = (last.seq if event else last.seq + 1), event, after
        return RemoteSource.following(
            listed, "attributed events", start, timeout_s, shared=not self._once, long_timeouts=self._once
        )

    def _receive(self, events_max: int) -> None:
        """Buffer what has arrived, up to a full batch."""
        deadline = time.monotonic() + TIME_SLICE_S
        stream = self._stream = self._stream or self._try_open()
        try:
            while stream and self._count < events_max and time.monotonic() < deadline:
                events = stream.poll()
                if events is None and not stream.is_reconnecting:
                    return
                if events is None:
                    stream.wait(deadline - time.monotonic())
                elif isinstance(events, Events) and len(events):
                    self._pieces.append(_Piece(events, stream.origin[1], stream.next_seq))
                    self._count += len(events)
        except LogRewound:
            self.close()  # reopening at the store's checkpoint shows whether the store has any lost event
        except Disconnected:
            if self._once:
                raise
            self.close()

    def _try_open(self) -> RemoteSource | None:
        if time.monotonic() < self._retry_at:
            return None
        try:
            return self._open()
        except (NoAnswer, Disconnected) as error:
            if self._once:
                raise
            log.warning("no recorder available; the sink will catch up", error=str(error))
            self._retry_at = time.monotonic() + RETRY_S
            return None

    @property
    def end_seq(self) -> int:
        """The end of the log, as a recorder last reported it."""
        return 0 if self._stream is None else self._stream.end_seq

    @property
    def is_recording(self) -> bool:
        """True if a recorder is connected."""
        return self._stream is not None

    def verify(self) -> bool:
        """Return True: a recorder checks the position whenever the stream opens."""
        return True

    def read(self, events_max: int) -> tuple[Events, Checkpoint] | None:
        """Return the next events, all of one epoch, and the checkpoint after them; None if there are none."""
        self._receive(events_max)
        was_full = self._count >= events_max
        batch = self._take(events_max) if self._pieces else None
        if self._stream is not None and not self._pieces:
            self.next_seq = max(self._stream.next_seq, self._finished_seq)
            if self._once and self._stream.has_caught_up:
                self._finish_recorder(self._stream.channel)
        self.is_at_end = not self._pieces and (not self._unread if self._once else not was_full)
        return batch

    def _finish_recorder(self, channel: str) -> None:
        """Leave a recorder whose end was reached. The unread ones before it were tried first, and have failed."""
        count = self._unread.index(channel) + 1 if channel in self._unread else len(self._unread)
        tried, self._unread = self._unread[:count], self._unread[count:]
        if failed := [other for other in tried if other != channel]:
            log.warning("recorders skipped; the store may lack their latest events", channels=failed)
        self._finished = [channel, *(other for other in (*self._finished, *failed) if other != channel)]
        self._finished_seq = self.next_seq
        if self._unread:
            self.close()

    def _take(self, events_max: int) -> tuple[Events, Checkpoint]:
        pieces, count, epoch = list[_Piece](), 0, self._pieces[0].epoch
        while self._pieces and self._pieces[0].epoch == epoch and count < events_max:
            pieces.append(self._pieces.popleft())
            count += len(pieces[-1].events)
        rows = np.concatenate([piece.events.rows for piece in pieces])
        terms = np.concatenate([piece.events.listings for piece in pieces])
        attribution = b"".join(piece.events.attribution for piece in pieces)
        events, next_seq = event_batch(rows[:events_max], terms, attribution), pieces[-1].next_seq
        if count > events_max:
            self._pieces.appendleft(
                _Piece(Events(rows[events_max:], terms, pieces[-1].events.attribution), epoch, next_seq)
            )
        self._count -= len(events)
        is_partial = count > events_max or next_seq <= events.rows["seq"][-1]
        self.next_seq, next_event = Checkpoint.after(events)[:2] if is_partial else (next_seq, 0)
        self._proof = self._proof.covering(events.rows, epoch)
        self._checkpoint = Checkpoint(self.next_seq, next_event, self._proof.encode())
        return events, self._checkpoint

    def wait(self, seconds: float, stopped: Event, events_max: int) -> bool:
        """Receive for `seconds`, or until `stopped`. Return True as soon as a full batch has accumulated."""
        deadline = time.monotonic() + seconds
        while self._count < events_max and (left_s := deadline - time.monotonic()) > 0:
            if stopped.wait(min(left_s, GATHER_S)):
                break
            self.await_events(min(deadline - time.monotonic(), WAIT_MAX_S))
            self._receive(events_max)
        return self._count >= events_max

    def await_events(self, seconds: float) -> None:
        """Wait until `read` may have more to return, for at most `seconds`."""
        if self._stream is None:
            time.sleep(max(min(seconds, self._retry_at - time.monotonic()), 0.0))
        else:
            self._stream.wait(seconds)

    def idle_checkpoint(self) -> None:
        """Return None: this cursor resumes at the last event anyway."""

    def funds(self) -> None:
        """Return None: recorders serve no past state."""

    def close(self) -> None:
        """End the stream, and discard the events that were not returned."""
        if self._stream is not None:
            self._stream.close()
        self._stream, self._count = None, 0
        self._pieces.clear()


class ClusterSource:
    """A cluster's recorders as an `EventSource`. Unlike a local log, they offer no retention claim or baseline."""

    def __init__(self, recorders: ClusterRecorders, *, once: bool) -> None:
        self.journal, self._recorders, self._once = recorders.journal, recorders, once
        self._cursor: RemoteCursor | None = None

    def cursor(self, checkpoint: Checkpoint) -> RemoteCursor:
        self.pause()
        self._cursor = RemoteCursor(self._recorders, checkpoint, once=self._once)
        return self._cursor

    def claim(self, store: Store, seq: int | None) -> None:
        del store, seq

    def resolve_divergence(self, store: Store, *, take_back: bool) -> None:
        del store, take_back
        raise ConfigError(
            f"{DIVERGED}. The store is unchanged, and may be their only record. To undo them, {RUN_LOCALLY_HINT}, and "
            "with --rollback. Without that option, a PostgreSQL sink there names the lost transfers"
        ) from None

    def resolve_gap(self, store: Store, error: PositionGone, wait: Callable[[], object] | None) -> None:
        del wait
        raise PositionGone(
            f"the store ends at seq {store.checkpoint.seq}, but the recorders' event logs begin with seq {error.seq}; "
            f"{RUN_LOCALLY_HINT}",
            error.seq,
        ) from None

    def pause(self) -> None:
        if self._cursor is not None:
            self._cursor.close()

    def close(self) -> None:
        self.pause()
