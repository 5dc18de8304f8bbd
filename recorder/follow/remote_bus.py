"""A subscriber's remote source: the events of a recorder, with their messages."""

import time
from collections import deque
from collections.abc import Iterator

import numpy as np

from seriatim._common.limits import RECORDER_LAG_S
from seriatim._transport.recorder_choice import CONNECT_TIMEOUT_S
from seriatim._transport.recorder_connection import signed_request
from seriatim.config import IPC, ClientConfig
from seriatim.errors import Disconnected, FollowRefused, NoAnswer
from seriatim.recorder.event_log.attribution import COMMANDS_MARK, join_marked
from seriatim.recorder.event_log.position import LogPosition
from seriatim.recorder.event_log.record import Events, Record, RecordHeader, check_record, encode_record
from seriatim.recorder.follow.bus_request import HEARTBEAT_INTERVAL_S, SILENCE_MAX_S, BusRequest
from seriatim.recorder.follow.recorder_list import ClientRecorders
from seriatim.recorder.follow.remote import RemoteSource
from seriatim.recorder.follow.sources import Batch
from seriatim.schemas import FollowEnd

SCHEMA_VERSION_MIN = 7
"""Recorders of earlier schema versions would ignore a `BusRequest`."""


class RemoteBusSource(RemoteSource):
    """Streams from the recorders of a client. Its batches end with whole commands."""

    _silence_max_s, _stalled_heartbeats_max = SILENCE_MAX_S, round(RECORDER_LAG_S / HEARTBEAT_INTERVAL_S)

    def __init__(self, config: ClientConfig, start: tuple[int, int, LogPosition | None], wanted: BusRequest) -> None:
        self._wanted = wanted
        self.read_position: LogPosition | None = None
        self._batch_ends: deque[LogPosition] = deque()
        self._pieces: list[Record] = []
        self._command_messages: list[bytes] = []  # of the next record
        self._commands: list[bytes] = []  # of the next batch
        self._attempts, self._attempted_at = 0, 0.0  # since the last stream
        recorders = ClientRecorders(config)
        try:
            super().__init__(
                (config.aeron_dir, recorders, None if recorders.current()[0].startswith(IPC) else config.egress),
                "events",
                start,
                config.key,
                config.user,
                timeout_s=config.timeout_s,
                reconnect_s=config.reconnect_s,
                attributed=True,
                tls_ca=config.tls_ca,
            )
        except BaseException:
            recorders.close()
            raise

    def poll(self) -> Batch | None:
        if (batch := super().poll()) is not None:
            self.read_position = self._batch_ends.popleft()
        return batch

    def _connecting(self) -> Iterator[str]:
        self._pieces, self._command_messages, self._commands = [], [], []
        self._attempts, self._attempted_at = self._attempts + 1, time.monotonic()
        yield from super()._connecting()
        self._attempts = 0

    @property
    def _opening_rounds(self) -> int:
        return 2 if self._can_fail_over else 1

    def _check_deadline(self, timeout_message: str, deadline: float) -> None:
        """The first round among several recorders is quick, so that a dead one delays no request or service."""
        super()._check_deadline(timeout_message, deadline)
        if self._connection is not None and self._can_fail_over and self._attempts <= len(self._channels):
            limit_s = RECORDER_LAG_S if self._connection.is_reached else CONNECT_TIMEOUT_S
            if time.monotonic() > self._attempted_at + limit_s:
                raise NoAnswer(timeout_message)

    def _encode_request(self, correlation_id: int, nonce: bytes) -> bytes:
        if self._connection is not None and self._connection.schema_version < SCHEMA_VERSION_MIN:
            problem = f"the recorder on {self._channel} is of a release without messages; upgrade it"
            if self._can_fail_over and self._channel not in self._refused_by:
                self._refused_by.add(self._channel)
                raise Disconnected(problem)
            raise FollowRefused(problem, FollowEnd.UNSUPPORTED_VERSION)
        return signed_request(self._key, self._request, correlation_id, nonce) + self._wanted.encode()

    def _on_message(self, data: memoryview) -> None:
        if data[: len(COMMANDS_MARK)] == COMMANDS_MARK:
            self._command_messages.append(bytes(data))
        else:
            super()._on_message(data)

    def _on_record(self, header: RecordHeader, data: bytes) -> None:
        if header.rows_left or self._pieces:
            self._pieces.append(last := Record.decode(data))
            if header.rows_left:
                return
            rows = np.frombuffer(b"".join(each.events.rows.data for each in self._pieces), last.events.rows.dtype)
            self._pieces, data = [], encode_record(last, rows, last.events.listings)
            header = check_record(data)
        commands, self._command_messages = join_marked(self._command_messages), []
        if self._wanted.from_time_ns and self._lost_reason is None:
            self._seq, self._wanted = header.first_seq, self._wanted._replace(from_time_ns=0)
        super()._on_record(header, data)
        self._commands.append(commands)

    def _append(self, batch: Batch, epoch: int) -> None:
        assert isinstance(batch, Events)
        commands, self._commands = b"".join(self._commands), []
        self._batch_ends.append(LogPosition(self.origin[0], self._seq - 1, epoch, self._time_ns))
        super()._append(Events(batch.rows, batch.listings, batch.attribution, commands), epoch)
