"""Keeps an `EventLog` level with the followers, which get events before the recorder has committed them."""

import struct
import time
from collections.abc import Callable
from pathlib import Path

from seriatim._core.broadcast import Receiver
from seriatim.recorder.event_log.commit_request import CommitRequest
from seriatim.recorder.event_log.record import Events, Record

PREFIX = struct.Struct("<II")
"""A message of the tail has the lengths of a record and its attribution, these two, and the record's commands. Its key
is its last seq.
"""
COMMIT_TIMEOUT_S, CHECK_INTERVAL_S = 3.0, 0.01


def decode_tail(messages: list[bytes], *, attributed: bool, with_messages: bool = False) -> Record:
    """Merge consecutive messages of the tail."""
    parts = [(memoryview(message)[PREFIX.size :], *PREFIX.unpack_from(message)) for message in messages]
    record = Record.decode(*[data[:end] for data, end, _ in parts])
    if not (attributed or with_messages):
        return record
    attribution = b"".join(data[end : end + length] for data, end, length in parts)
    commands = b"".join(data[end + length :] for data, end, length in parts) if with_messages else b""
    return record.with_events(Events(record.events.rows, record.events.listings, attribution, commands))


class Tail:
    """The records that the running recorder of `folder` has shared. They have no index until they are committed."""

    def __init__(self, folder: Path) -> None:
        self._folder, self._request = folder, CommitRequest(folder)
        self._receiver: Receiver | None = None
        self._stuck_at = 0

    def read(self, seq: int, bytes_max: int) -> Record | None:
        """The record that covers `seq`, merged with some that follow, if the tail has it."""
        messages = receiver.receive(seq, bytes_max) if (receiver := self._open()) else None
        return decode_tail(messages, attributed=False) if messages else None

    def await_commit(self, seq: int | None, committed_next_seq: Callable[[], int]) -> bool:
        """Wait for the commit of `seq`, or else of the present tail. Return False if the recorder has not shared it.
        A recorder that is stuck, as on a full disk, is awaited only once.
        """
        if (receiver := self._open()) is None or (seq := seq or receiver.last_key()) > receiver.last_key():
            return False
        deadline = time.monotonic() + COMMIT_TIMEOUT_S
        while self._stuck_at != (next_seq := committed_next_seq()) <= seq and not receiver.is_closed():
            self._request.hold()
            if time.monotonic() > deadline:
                self._stuck_at = next_seq
            time.sleep(CHECK_INTERVAL_S)
        return True

    def _open(self) -> Receiver | None:
        if self._receiver is None or self._receiver.is_closed():
            self._receiver = Receiver.open(str(self._folder))
        if self._receiver is None:
            self._request.hold()
        return self._receiver

    def close(self) -> None:
        """Leave the tail."""
        self._receiver = None
        self._request.release()
