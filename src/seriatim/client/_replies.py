"""Receives the replies to a session's requests from a recorder, over one stream that all callers share."""

import threading
import time
from collections import OrderedDict
from collections.abc import Generator
from concurrent.futures import Future
from contextlib import contextmanager
from dataclasses import replace

from seriatim._common.virtual import require_real_time
from seriatim.client._messages import SequencedMessage
from seriatim.client._native_link import NativeLink
from seriatim.errors import Disconnected, FollowRefused, NoAnswer
from seriatim.schemas import FollowEnd

IDLE_S = 3.0
"""Time without a request after which the stream is closed, because it occupies one of the recorder's slots."""
STEP_S = 0.05
"""Interval at which the stream's thread checks whether to rewind or to end."""
RETRY_PAUSE_S = 0.5
KEPT_MAX = 1_024
"""Number of recent replies kept, because one can arrive before its caller has the ack. Older ones are read again."""
CONNECTING = "no recorder has responded; check that one runs"


class Replies:
    """The callers that wait for replies. A thread reads the stream while there are any, and for `IDLE_S` longer."""

    def __init__(self, link: NativeLink) -> None:
        self._link = link
        self._lock = threading.RLock()  # a signal handler may close the client
        self._waiting: dict[int, list[Future[SequencedMessage]]] = {}
        self._kept: OrderedDict[int, SequencedMessage] = OrderedDict()
        self._from_seq: int | None = None
        """The stream and `_kept` cover the requests from this seq on. None if the stream must be opened again."""
        self._logon = 0, 0
        self._is_running = False
        self._idle_at = 0.0
        self._problem = ""

    @contextmanager
    def expecting(self, seq: int, session: int, epoch: int) -> Generator[Future[SequencedMessage]]:
        """Yield the future of the first reply to the request `seq`."""
        require_real_time("wait for a reply in a blocking call", "use AsyncClient")
        future = Future[SequencedMessage]()
        future.set_running_or_notify_cancel()  # so that asyncio cannot cancel it under the stream's thread
        try:
            with self._lock:
                self._add(seq, future, (session, epoch))
            yield future
        finally:
            with self._lock:
                if others := [other for other in self._waiting.pop(seq, ()) if other is not future]:
                    self._waiting[seq] = others

    def _add(self, seq: int, future: Future[SequencedMessage], logon: tuple[int, int]) -> None:
        self._idle_at = time.monotonic() + IDLE_S
        # After another logon the leader may be a new one, and the history too.
        if logon != self._logon or self._from_seq is None or seq < self._from_seq:
            self._logon, self._from_seq = logon, None
        elif seq in self._kept:
            future.set_result(self._kept[seq])
            return
        self._waiting.setdefault(seq, []).append(future)
        if not self._is_running:
            self._is_running, self._problem = True, CONNECTING
            threading.Thread(target=self._run, name="seriatim-replies", daemon=True).start()

    def timeout_error(self, topic: str, seq: int, timeout_s: float) -> NoAnswer:
        """The error for a request without a reply."""
        advice = self._problem or "check that a service runs, replies on this topic and keeps up, and the recorder too"
        return NoAnswer(
            f"the request on {topic!r} is in the log as seq {seq}, but has no reply after {timeout_s:g} s: {advice}. "
            "If it has a `key`, repeat it with that key to wait again"
        )

    def close(self) -> None:
        """End the waits and the stream. A later request opens a new one."""
        if self._is_running:
            self._fail(Disconnected("the client was closed before the reply arrived"))

    def _fail(self, error: Exception) -> None:
        with self._lock:
            waiting, self._waiting, self._from_seq = self._waiting, {}, None
        for futures in waiting.values():
            for future in futures:
                future.set_exception(error)

    def _run(self) -> None:
        while (from_seq := self._rewind()) is not None:
            try:
                self._read(from_seq)
            except Exception as error:
                is_full = isinstance(error, FollowRefused) and error.reason == FollowEnd.TOO_MANY
                if is_full or isinstance(error, NoAnswer | Disconnected):
                    self._problem = str(error)
                    time.sleep(RETRY_PAUSE_S)
                else:
                    self._fail(error)

    def _rewind(self) -> int | None:
        """Return the seq at which to open the stream; None if the thread must end."""
        with self._lock:
            self._kept.clear()
            self._from_seq, self._is_running = min(self._waiting, default=None), bool(self._waiting)
            return self._from_seq

    def _read(self, from_seq: int) -> None:
        # Imported here, so that a client without requests does not load the recorder.
        from seriatim.recorder.follow.subscription import subscribe_to_replies  # noqa: PLC0415

        config = replace(self._link.recorder_config(), fallback=None)  # its recorder is that of the current transport
        with subscribe_to_replies(config, self._logon[0], from_seq) as stream:
            self._problem = ""
            while self._from_seq is not None and (self._waiting or time.monotonic() < self._idle_at):
                if replies := stream.receive_many(STEP_S):
                    with self._lock:
                        self._deliver(replies)

    def _deliver(self, replies: list[SequencedMessage]) -> None:
        for reply in replies:
            if self._from_seq is None:
                return
            for future in self._waiting.pop(reply.reply_to, ()):
                self._idle_at = time.monotonic() + IDLE_S
                future.set_result(reply)
            if reply.reply_to < reply.seq:
                self._kept.setdefault(reply.reply_to, reply)
            if len(self._kept) > KEPT_MAX:
                self._from_seq = max(self._from_seq, self._kept.popitem(last=False)[0] + 1)
