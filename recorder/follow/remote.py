"""The client of a recorder's replay service. It reconnects when the connection is lost, and fails over to the next of
several recorders when one is not making progress.
"""

import os
import time
from collections import deque
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import count
from typing import Any

from seriatim._common.limits import NODE_SILENCE_S, RECORDER_LAG_S
from seriatim._common.log import Log
from seriatim._core.waiter import Waiter
from seriatim._transport.driver_warnings import with_mtu_warning
from seriatim._transport.lookup import LOOKUP_CHECK_S, Lookup, first_usable
from seriatim._transport.recorder_connection import RecorderConnection, signed_request
from seriatim.aeron import AeronError
from seriatim.auth._follow_proof import NO_CLUSTER
from seriatim.errors import Disconnected, FollowRefused, LogRewound, NoAnswer, PositionGone, SeriatimError
from seriatim.journal import Block, JournalError
from seriatim.recorder.event_log import Record
from seriatim.recorder.event_log.attribution import MARK, join_marked
from seriatim.recorder.event_log.position import LogPosition, events_from, truncated_error
from seriatim.recorder.event_log.record import RecordHeader, check_record
from seriatim.recorder.follow.commands import Commands
from seriatim.recorder.follow.recorder_list import RecorderList
from seriatim.recorder.follow.remote_wakeup import RemoteWakeup
from seriatim.recorder.follow.sources import ANY_POSITION, Batch, Wakeup
from seriatim.schemas import (
    BlockHeader,
    CodecError,
    EventRecord,
    FollowContent,
    FollowEnd,
    FollowEnded,
    FollowPosition,
    FollowRequest,
    decode,
)

log = Log("seriatim.follow")

HEARTBEAT_DUE_S, OVERDUE_POLL_S = 1.5, 0.1
"""A recorder sends a heartbeat every second. Once it is overdue, the connection is checked at the second interval."""
RECONNECT_PAUSE_S = 0.25
CONNECT_POLLS_MIN = 12
"""Minimum number of polls before a connection attempt can time out, because it advances only when polled."""
STALLED_HEARTBEATS_MAX = 3
"""A recorder is stuck after this many `FollowPosition` heartbeats in a row that report data which it does not send."""
FAILOVER_REASONS = FollowEnd.GONE, FollowEnd.FAILED, FollowEnd.TOO_MANY
"""The refusals that are specific to one recorder, so that another may accept the request."""
CONTENTS = {"order": FollowContent.ORDER, "events": FollowContent.EVENTS}
"""The streams that a follower can request; "order" is the log of commands."""
TEMPLATE_ID, BLOCK_TEMPLATE = slice(2, 4), BlockHeader.TEMPLATE_ID.to_bytes(2, "little")
"""The position of the template id in a message, and its value in a block."""
RECORD_TEMPLATE = EventRecord.TEMPLATE_ID.to_bytes(2, "little")
REFUSALS = {
    FollowEnd.DENIED: "the key does not match the recorder's or this user's; check user and key on both sides. "
    "A recorder without a key refuses all followers if the venue has users",
    FollowEnd.NOT_ALLOWED: "this user is disabled, or lacks the role `observe` in the recorder's list of users",
    FollowEnd.UNSUPPORTED_VERSION: "the recorder uses another protocol version; install the same release on both sides",
    FollowEnd.TOO_MANY: "the recorder has reached its limit of followers, or this user has reached their quota",
    FollowEnd.FAILED: "the recorder cannot read its event log or the journal; see its log output",
    FollowEnd.OTHER_JOURNAL: "another journal's recorder has replaced the one that was being followed. Start a new "
    "follower to read its log, or run the original recorder on a separate channel",
}


class RemoteSource:
    """A follower's source that streams from a recorder. It tracks the position up to which everything was received, and
    resumes there on each connection, without gaps or duplicates. `next_seq` is the position up to which batches were
    returned. Each attempt to connect goes to the next of the channels in `address`, which may change meanwhile.

    Events have their `attribution` if the source is `attributed`.
    """

    _silence_max_s, _stalled_heartbeats_max = RECORDER_LAG_S, STALLED_HEARTBEATS_MAX

    def __init__(
        self,
        address: tuple[str, Sequence[str] | RecorderList, str | None],
        content: str,
        position: tuple[int, int, LogPosition | None],
        key: bytes,
        user: str,
        *,
        timeout_s: float,
        reconnect_s: float,
        attributed: bool = False,
        tls_ca: bytes | None = None,
    ) -> None:
        self._trailer = MARK if attributed else b""
        self._attribution_messages: list[bytes] = []  # of the next record
        self._attribution = b""  # of the record whose pieces are arriving
        self._aeron_dir, channels, self._response_channel = address
        settings = {"aeron_dir": self._aeron_dir, "egress": self._response_channel, "user": user, "tls_ca": tls_ca}
        self._recorders = (
            channels if isinstance(channels, RecorderList) else RecorderList(channels, key=key, **settings)
        )
        self._channel = ""
        self._refused_by: set[str] = set()  # since the last progress
        self._stalled_heartbeats = 0
        self._target_seq: int | None = None  # the end of the journal when this connection began
        self._caught_up_seq: int | None = None
        self._content = CONTENTS[content]
        self._seq, self._index, after = position  # the next position to receive
        after = after or ANY_POSITION
        self._epoch, self._time_ns = after.epoch, after.time_ns  # of the last command received
        self.next_seq = self._seq
        self._key, self._user, self._tls_ca = key, user, tls_ca
        self._timeout_s, self._reconnect_s = timeout_s / len(self._channels), reconnect_s
        self._end_seq = 0  # as last reported by the service
        self._returned_seq = 0  # last seq returned to the caller
        self._cluster = bytes.fromhex(after.journal_id) or NO_CLUSTER
        self._returned_epoch = 0
        self._connection: RecorderConnection | None = None
        self._batches: deque[tuple[Batch, int, int]] = deque()
        self._blocks: list[bytes] = []
        self._records: list[tuple[RecordHeader, bytes, bytes]] = []  # consecutive, each with its attribution
        self._waiter, self._pid = Waiter(), os.getpid()
        self._lost_reason: str | None = None
        self._connect_steps: Iterator[str] | None = None
        self._connect_polls = 0
        self._connect_deadline = self._retry_at = self._reconnect_deadline = 0.0
        for attempt in count(1):
            try:
                self._connect()
                return
            except (NoAnswer, Disconnected):
                if attempt >= len(self._channels) * self._opening_rounds:
                    raise

    @property
    def _opening_rounds(self) -> int:
        """How often each recorder is tried for the first connection."""
        return 2 if self._refused_by else 1  # a repeated refusal is raised

    @property
    def _channels(self) -> list[str]:
        return self._recorders.current()

    @property
    def _can_fail_over(self) -> bool:
        return len(self._channels) > 1

    @property
    def channel(self) -> str:
        """The channel of the recorder that is in use, or being connected to."""
        return self._channel

    @property
    def end_seq(self) -> int:
        """The end of the log, as last reported by the service."""
        return max(self._end_seq, self._returned_seq)

    @property
    def has_caught_up(self) -> bool:
        """True once `poll` has returned everything that the log held at connect time. A recorder does not
        confirm this while its member is cut off from the cluster.
        """
        return self._caught_up_seq is not None and self.next_seq >= self._caught_up_seq

    @property
    def is_reconnecting(self) -> bool:
        """True while there is no stream. Connecting advances only when it is polled."""
        return self._lost_reason is not None or self._connect_steps is not None

    @property
    def origin(self) -> tuple[str, int]:
        return "" if self._cluster == NO_CLUSTER else bytes(self._cluster).hex(), self._returned_epoch

    def open_wakeup(self) -> Wakeup:
        if self._pid != os.getpid():  # the next poll fails on the parent's streams, and so reconnects
            self._waiter, self._pid = Waiter(), os.getpid()
        return RemoteWakeup(self._waiter, self._due_s)

    def wait(self, timeout_s: float) -> None:
        """Block until a poll is due, for at most `timeout_s`."""
        self.open_wakeup().wait(timeout_s)

    def _due_s(self) -> float:
        """The time until the next poll is due, if nothing arrives."""
        if self._batches:
            return 0.0
        if self._connect_steps is not None:
            return LOOKUP_CHECK_S if self._connection is None else self._connection.step_s
        if self._lost_reason is not None:
            return max(self._retry_at - time.monotonic(), 0.0)
        with suppress(AeronError):
            if self._connection is not None and self._connection.is_connected:
                due_s = min(HEARTBEAT_DUE_S, self._silence_max_s)
                return max(self._received_at + due_s - time.monotonic(), OVERDUE_POLL_S)
        return 0.0

    def poll(self) -> Batch | None:
        if not self._batches:
            if self.is_reconnecting:
                self._reconnect()
            else:
                self._receive()
        if not self._batches:
            return None
        batch, self.next_seq, self._returned_epoch = self._batches.popleft()
        self._returned_seq = self.next_seq - 1
        return batch

    def pause(self) -> None:
        """Do nothing: a remote follower blocks no writer."""

    def _receive(self) -> None:
        try:
            if self._poll():
                self._received_at = time.monotonic()
                self._recorders.refresh_if_due(self._received_at)
            elif self._connection is None or not self._connection.is_connected:
                self._lost_reason = "the stream has ended"
            elif (silent_s := time.monotonic() - self._received_at) > self._silence_max_s and (
                self._can_fail_over or silent_s > NODE_SILENCE_S
            ):
                self._lost_reason = f"nothing was received for {silent_s:.0f} s"
        except AeronError as error:
            self._lost_reason = str(error)

    def _on_message(self, data: memoryview) -> None:
        if data[TEMPLATE_ID] == BLOCK_TEMPLATE:
            self._blocks.append(bytes(data))
            return
        if self._trailer and data[: len(MARK)] == MARK:
            self._attribution_messages.append(bytes(data))
            return
        try:
            if data[TEMPLATE_ID] == RECORD_TEMPLATE:
                record = bytes(data)
                self._on_record(check_record(record), record)
            else:
                self._end_batch()  # first, because this message may end the stream
                self._dispatch(decode(data))
        except (JournalError, CodecError) as error:
            self._lost_reason = f"the data received on {self._channel} is damaged: {error}"

    def _poll(self) -> int:
        """Process received messages, and return the number of fragments."""
        fragments = self._connection.poll() if self._connection is not None else 0
        try:
            self._end_batch()
        except JournalError as error:
            self._lost_reason = f"the data received on {self._channel} is damaged: {error}"
        return fragments

    def _dispatch(self, message: Any) -> None:
        match message:
            case FollowPosition():
                self._on_position(message)
            case FollowEnded():
                self._on_end(message.reason, message.seq)

    def _on_position(self, position: FollowPosition) -> None:
        self._cluster, self._end_seq = position.cluster or NO_CLUSTER, position.end_seq
        self._is_streaming = True
        self._target_seq = position.end_seq if self._target_seq is None else self._target_seq
        if position.next_seq > self._target_seq and self._caught_up_seq is None:
            self._caught_up_seq = self._seq
        self._stalled_heartbeats = self._stalled_heartbeats + 1 if position.end_seq >= self._seq else 0
        if self._can_fail_over and self._stalled_heartbeats >= self._stalled_heartbeats_max:
            self._lost_reason = f"the recorder on {self._channel} is not making progress"

    def _append(self, batch: Batch, epoch: int) -> None:
        self._batches.append((batch, self._seq, epoch))
        self._stalled_heartbeats = 0
        self._refused_by.clear()

    def _end_batch(self) -> None:
        """Turn the received blocks or records into one batch."""
        if self._blocks:
            self._batch_blocks()
        if self._records:
            self._batch_records()

    def _batch_blocks(self) -> None:
        blocks, self._blocks = self._blocks, []
        first_seq, next_seq = Block(blocks[0]).first_seq, Block(blocks[-1]).next_seq
        if first_seq > self._seq:
            self._lost_reason = f"seq {self._seq} was skipped"
            return
        commands = Commands.of(b"".join(blocks), first_seq, next_seq)
        if first_seq < self._seq:
            commands = commands.after(self._seq - 1)
        if len(commands):
            last = commands.rows[-1]
            self._seq, self._epoch, self._time_ns = next_seq, int(last["epoch"]), int(last["time_ns"])
            self._append(commands, self._epoch)

    def _on_record(self, header: RecordHeader, data: bytes) -> None:
        last = self._records[-1][0] if self._records else None
        if last is not None and (last.next_seq, last.epoch) != (header.first_seq, header.epoch):
            self._batch_records()
        if attribution := self._attribution or (self._trailer and join_marked(self._attribution_messages)):
            self._attribution_messages, self._attribution = [], attribution if header.rows_left else b""
        if self._lost_reason is None:  # otherwise an earlier piece may be missing
            self._records.append((header, data, attribution))

    def _batch_records(self) -> None:
        _, records, attributions = zip(*self._records, strict=True)
        self._records.clear()
        record = Record.decode(*records)
        if record.first_seq > self._seq:
            self._lost_reason = f"seq {self._seq} was skipped"
            return
        events = events_from(record, self._seq, self._index)
        if attribution := b"".join(attributions):
            events = events.with_attribution(attribution)
        if not record.rows_left and record.next_seq > self._seq:
            self._seq, self._index, self._epoch, self._time_ns = record.next_seq, 0, record.epoch, record.time_ns
        elif len(events):
            last = events.rows[-1]
            self._seq, self._index = int(last["seq"]), int(last["index"]) + 1
            self._epoch, self._time_ns = record.epoch, int(last["time_ns"])
        self._append(events, record.epoch)

    def _on_end(self, reason: FollowEnd, seq: int) -> None:
        match reason:
            case _ if reason in FAILOVER_REASONS and self._can_fail_over and self._channel not in self._refused_by:
                self._refused_by.add(self._channel)
                self._lost_reason = f"the recorder on {self._channel} cannot serve seq {self._seq} ({reason.name})"
            case FollowEnd.GONE:
                raise (
                    truncated_error(self._seq, seq)
                    if seq
                    else PositionGone("the recorder has no position to resume from", 0)
                )
            case FollowEnd.REWOUND:
                raise LogRewound(seq)
            case FollowEnd.STOPPING:
                self._lost_reason = "the recorder is stopping"
            case _:
                raise FollowRefused(REFUSALS[reason], reason)

    def _connect(self) -> None:
        """Block until the first connection is established, or raise."""
        deadline = time.monotonic() + self._timeout_s
        try:
            self._connect_steps = self._connecting()
            for timeout_message in self._connect_steps:
                self._check_deadline(timeout_message, deadline)
                self.wait(deadline - time.monotonic())
            self._connect_steps = None
        except BaseException:
            self._disconnect()
            raise

    def _connecting(self) -> Iterator[str]:
        """Connect step by step. Whenever it must wait, yields the message to report if that wait times out."""
        self._is_streaming, self._lost_reason, self._stalled_heartbeats, self._target_seq = False, None, 0, None
        self._attribution_messages, self._attribution, self._records = [], b"", []
        self._recorders.refresh()
        channels = self._channels
        index = channels.index(self._channel) + 1 if self._channel in channels else 0
        lookups = [Lookup(channel) for channel in channels[index:] + channels[:index]]
        while not (lookup := first_usable(lookups)).is_done:
            yield lookup.timeout_message
        self._channel = lookup.channel
        self._connection = RecorderConnection(
            self._aeron_dir, self._channel, self._response_channel, self._on_message, self._tls_ca, waiter=self._waiter
        )
        for timeout_message in self._connection.sending(self._encode_request):
            if self._lost_reason is not None:
                raise Disconnected(self._lost_reason)
            yield timeout_message
        try:
            while not self._is_streaming and not self._batches:
                yield f"the recorder on {self._channel} did not start the stream; in a cluster, check its member"
                self._poll_connecting()
        except AeronError as error:
            raise Disconnected(f"cannot reach a recorder on {self._channel}: {error}") from error
        self._received_at = time.monotonic()

    def _poll_connecting(self) -> None:
        """Poll while connecting. Raises Disconnected if the recorder ends the stream."""
        self._poll()
        if self._lost_reason is not None:
            raise Disconnected(self._lost_reason)

    def _encode_request(self, correlation_id: int, nonce: bytes) -> bytes:
        return signed_request(self._key, self._request, correlation_id, nonce) + self._trailer

    def _request(self, correlation_id: int, proof: bytes) -> FollowRequest:
        return FollowRequest(
            correlation_id=correlation_id,
            from_seq=self._seq,
            from_index=self._index,
            epoch=self._epoch,
            proof=proof,
            content=self._content,
            user=self._user,
            cluster=self._cluster,
            time=self._time_ns,
        )

    def _check_deadline(self, timeout_message: str, deadline: float) -> None:
        if time.monotonic() > deadline:
            message = f"{timeout_message} (waited {round(self._timeout_s, 3)} s)"
            raise NoAnswer(with_mtu_warning(message, self._aeron_dir))

    def _reconnect(self) -> None:
        """Take one step of reconnecting. Raises Disconnected after `reconnect_s`, and any permanent error at once."""
        now = time.monotonic()
        if self._reconnect_deadline == 0.0:
            log.warning("follower lost its stream; resuming from the log", next_seq=self._seq, why=self._lost_reason,
                        end_seq=self.end_seq)  # fmt: skip
            self._reconnect_deadline = now + self._reconnect_s
        if now < self._retry_at:
            return
        try:
            if self._connect_steps is None:
                self._disconnect()
                self._connect_steps, self._connect_deadline = self._connecting(), now + self._timeout_s
                self._connect_polls = 0
            timeout_message = next(self._connect_steps, None)
            self._connect_polls += 1
            if timeout_message is None:
                self._connect_steps, self._reconnect_deadline = None, 0.0
            elif self._connect_polls >= CONNECT_POLLS_MIN:
                self._check_deadline(timeout_message, self._connect_deadline)
        except (NoAnswer, Disconnected) as error:
            self._schedule_retry(error)
        except BaseException as error:
            self._lost_reason = str(error)
            self._disconnect()
            raise

    def _schedule_retry(self, error: SeriatimError) -> None:
        """Schedule the next attempt after a failed one. Raises Disconnected if the time is up."""
        self._disconnect()
        self._lost_reason = str(error)
        now = time.monotonic()
        if now > self._reconnect_deadline:
            self._reconnect_deadline = 0.0
            raise Disconnected(
                f"cannot reconnect to a recorder at seq {self._seq} within {self._reconnect_s} s: {error}"
            ) from error
        self._retry_at = now + RECONNECT_PAUSE_S

    def close(self) -> None:
        """Release all resources."""
        self._disconnect()
        self._recorders.close()
        vars(self).pop("_waiter", None)  # closes its descriptors

    def _disconnect(self) -> None:
        """Close the connection, or stop connecting."""
        self._connect_steps = None
        if self._connection is not None:
            self._connection.close()
            self._connection = None
