"""Encodes a message and reads its ack, and drives a native batch of messages."""

import time
from collections.abc import Generator, Iterable
from contextlib import contextmanager, suppress
from types import UnionType
from typing import TYPE_CHECKING

from seriatim._core import bus
from seriatim._core import client as core
from seriatim.client._messages import Payload, SequencedMessage, payload_bytes
from seriatim.client._origin import command_key, life_ns
from seriatim.engine import EventArray
from seriatim.errors import Disconnected, NoAnswer, PublishIncomplete, SeriatimError

if TYPE_CHECKING:
    from seriatim._transport.read_values import MessageFields

INTERRUPT_GRACE_S = 1.0
"""Time for which an interrupted batch still reads acks, so that its counts are exact unless the node is away."""


def encode_message(topic: str, payload: Payload) -> bytes:
    """Return the `Publish` command of a message. Raises TypeError, or ValueError with the limit."""
    return bus.encode(topic, payload_bytes(payload), 0, 0)


def acknowledged_seq(response: EventArray) -> int:
    """Return the seq of a message, given the events of its `call`. Raises CommandRejected."""
    return core.acknowledged(response.tobytes())[0]


def acknowledge_request(reply: "core.Read[MessageFields]", response: EventArray) -> None:
    """Name the request whose `reply` is expected, given the events of its `call`. Raises CommandRejected."""
    reply.acknowledge(*core.acknowledged(response.tobytes()))


def take_reply(reply: "core.Read[MessageFields]", topic: str, waited_s: float) -> SequencedMessage:
    """Return the reply after the wait for it. Raises NoAnswer if there is none."""
    if (fields := reply.poll()) is None:
        raise reply.no_reply_error(topic, waited_s)
    return SequencedMessage._make(fields)


def check_payloads(payloads: object, iterable_type: type | UnionType) -> None:
    """Raise TypeError unless `payloads` is an iterable, and not itself one payload."""
    if isinstance(payloads, str | bytes | bytearray | memoryview) or not isinstance(payloads, iterable_type):
        raise TypeError(f"publish_many takes an iterable of payloads, such as a list, not {type(payloads).__name__}")


@contextmanager
def open_batch(
    session: core.Session, topic: str, key: str | bytes | None, key_life_s: float | None
) -> Generator[core.Batch]:
    """Begin and end a batch. An exception in between gets the batch's counts."""
    batch = session.batch(topic, None if key is None else (command_key(key), life_ns(key_life_s)))
    try:
        yield batch
    except Exception as error:
        description, *counts = batch.progress()
        raise PublishIncomplete(f"{str(error) or type(error).__name__}. {description}", *counts) from error
    except BaseException as interruption:
        interruption.add_note(batch.progress()[0])
        raise
    finally:
        batch.end()


def publish_all(batch: core.Batch, payloads: Iterable[Payload]) -> int:
    """Add messages to a batch, wait for their acks, and return the last seq."""
    push = batch.push
    try:
        for payload in payloads:
            while request := push(payload):
                request.finish()
        batch.all_responses().finish()
    except (NoAnswer, Disconnected):
        raise
    except Exception:
        with suppress(SeriatimError):
            batch.all_responses().finish()
        raise
    except BaseException:
        request, deadline = batch.all_responses(), time.monotonic() + INTERRUPT_GRACE_S
        with suppress(SeriatimError):
            while not request.step() and time.monotonic() < deadline:
                time.sleep(0.0001)
        raise
    return batch.last_seq()
