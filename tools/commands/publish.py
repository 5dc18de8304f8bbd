"""`seriatim publish`: publishes an argument, a file, or the lines of standard input."""

import hashlib
import json
import os
import sys
import time
from collections.abc import Generator, Iterable, Iterator
from contextlib import ExitStack, contextmanager
from io import BufferedIOBase
from typing import Any, BinaryIO, cast

import click

from seriatim._core.bus import PAYLOAD_BYTES_MAX
from seriatim.client import Client
from seriatim.client._operator_session import operator_client
from seriatim.client._origin import command_key
from seriatim.client._publishing import encode_message, open_batch, publish_all
from seriatim.config import ClientConfig
from seriatim.errors import LogonRefused, NoAnswer, OutcomeUnknown, PublishIncomplete
from seriatim.schemas import RefusalReason
from seriatim.tools.options.connection import connection_config, connection_options
from seriatim.tools.options.param_types import Number
from seriatim.tools.options.shared import json_option, option
from seriatim.venue.runtime.signals import Terminated

READ_BYTES = 1 << 20
LOGON_RETRY_S = 0.05
TOO_LONG = f"exceeds the limit of {PAYLOAD_BYTES_MAX} bytes: split it, or publish a reference"


@click.command("publish")
@click.argument("topic")
@click.argument("payload", required=False)
@option("--file", type=click.File("rb"), help="Publish this file as one message; - is standard input.")
@option("--key", help="Idempotency key: a repetition with the same topic and input publishes only what is missing.")
@option(
    "--key-life",
    "key_life_s",
    type=Number(0.001, 1e9),
    show_default="the venue's",
    metavar="SECONDS",
    help="Time for which the venue remembers --key. Each message takes one key of the user's quota.",
)
@connection_options
@json_option
def command(
    *,
    topic: str,
    payload: str | None,
    file: BinaryIO | None,
    key: str | None,
    key_life_s: float | None,
    as_json: bool,
    **connection: Any,
) -> None:
    """Publish messages under a topic, and wait until the venue has acknowledged them.

    Without PAYLOAD or --file, each line of standard input is published as it arrives, without its newline.

    \b
    Examples:
      seriatim publish news "The market opens late"
      tail -f app.log | seriatim publish logs
      seriatim publish limits --file limits.bin --key limits-17
    """
    if key is None and key_life_s is not None:
        raise click.UsageError("--key-life needs --key.")
    message = _single_payload(payload, file)
    try:
        encode_message(topic, message or b"")
        wire_key = None if key is None else command_key(key)
    except ValueError as error:
        raise click.UsageError(str(error)) from None
    bursts = _lines(cast("BufferedIOBase", sys.stdin.buffer)) if message is None else [[message]]
    with (
        connection_config(reconnect_s=connection["timeout_s"], **connection) as config,
        operator_client(config) if key is None else _keyed_client(config, topic) as client,
    ):
        count, seq = _publish(client, topic, bursts, wire_key, key_life_s)
    if as_json:
        click.echo(json.dumps({"topic": topic, "published": count, "last_seq": seq or None}))
    elif count == 1:
        click.echo(f"Published at seq {seq}.")
    else:
        click.echo(f"Published {count:,} messages{f', up to seq {seq}' if count else ''}.")


def _single_payload(payload: str | None, file: BinaryIO | None) -> bytes | None:
    if file is None:
        return None if payload is None else os.fsencode(payload)
    if payload is not None:
        raise click.UsageError("Give PAYLOAD or --file, not both.")
    if len(content := file.read(PAYLOAD_BYTES_MAX + 1)) > PAYLOAD_BYTES_MAX:
        raise click.UsageError(f"The file {TOO_LONG}.")
    return content


def _lines(stream: BufferedIOBase) -> Iterator[list[bytes]]:
    """Yield the complete lines of each read."""
    rest = b""
    while data := stream.read1(READ_BYTES):
        *lines, rest = (rest + data).split(b"\n")
        yield lines
        if len(rest) > PAYLOAD_BYTES_MAX:
            raise ValueError(f"a line {TOO_LONG}")
    if rest:
        yield [rest]


def _publish(
    client: Client, topic: str, bursts: Iterable[list[bytes]], key: bytes | None, key_life_s: float | None
) -> tuple[int, int]:
    """Return the count and the last seq. Each burst is acknowledged before the next read, so a reject shows at once."""
    count = seq = 0
    try:
        with open_batch(client._session, topic, key, key_life_s) as batch:
            for payloads in bursts:
                count, seq = count + len(payloads), publish_all(batch, payloads)
    except PublishIncomplete as error:
        if not isinstance(error.__cause__, OutcomeUnknown):
            raise
        counts = str(error).removeprefix(str(error.__cause__))
        advice = "Repeat the command" if key else "Check with `seriatim subscribe`; --key makes a repetition safe"
        raise NoAnswer(f"no response within {client.config.timeout_s:g} s{counts}. {advice}") from error
    except (KeyboardInterrupt, Terminated) as interruption:
        click.echo(". ".join(["seriatim: interrupted", *getattr(interruption, "__notes__", ())]), err=True)
        raise
    return count, seq


@contextmanager
def _keyed_client(config: ClientConfig, topic: str) -> Generator[Client]:
    """Yield a client on the session that holds the user's keys of this topic, once no other command uses it."""
    name, deadline = f"publish:{hashlib.sha256(topic.encode()).hexdigest()[:16]}", time.monotonic() + config.timeout_s
    with ExitStack() as stack:
        while True:
            try:
                client = stack.enter_context(Client(config, name=name, yields=True))
                break
            except LogonRefused as error:
                if error.reason != RefusalReason.SESSION_IN_USE:
                    raise
                if time.monotonic() >= deadline:
                    text = f"another `seriatim publish {topic} --key` of this user is running; retry when it has ended"
                    raise LogonRefused(text, error.reason) from None
            time.sleep(LOGON_RETRY_S)
        yield client
