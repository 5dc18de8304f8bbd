"""`seriatim subscribe`: prints published messages."""

import json
import math
import os
import select
import sys
import time
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from pathlib import Path
from threading import Event
from typing import Any

import click

from seriatim._common.atomic_files import write_file
from seriatim.client._messages import SequencedMessage
from seriatim.dataset.times import parse_moment
from seriatim.errors import ConfigError, InvalidMoment
from seriatim.recorder.follow import LogPosition
from seriatim.recorder.follow.arguments import check_start
from seriatim.recorder.follow.subscription import Start, Subscription, subscribe
from seriatim.tools.options.connection import connection_config, connection_options
from seriatim.tools.options.moments import FORMS
from seriatim.tools.options.param_types import Integer, NonEmptyPath
from seriatim.tools.options.shared import is_given, option
from seriatim.tools.output import is_output_closed
from seriatim.tools.output.labels import printable
from seriatim.tools.output.logs import set_up_logs
from seriatim.venue.runtime.signals import on_stop, stop_signals

CHECK_S = 0.5
"""Interval at which the position is saved, and a closed or blocked pipe is noticed."""
FOLDER = NonEmptyPath(exists=True, file_okay=False)


def _parse_start(_: click.Context, __: click.Parameter, text: str) -> Start:
    if text in ("beginning", "now"):
        return text
    try:
        if isinstance(moment := parse_moment(text), int):
            return moment
        time_ns, _end_ns = moment.resolve(now_ns := time.time_ns(), now_ns)
    except InvalidMoment as error:
        raise click.BadParameter(f"{error}. It may also be `beginning` or `now`.") from None
    return datetime.fromtimestamp(0, UTC) + timedelta(microseconds=time_ns // 1_000)


@click.command("subscribe")
@click.argument("topics", metavar="[TOPIC]...", nargs=-1)
@option(
    "--from", "start", metavar="START", default="beginning", callback=_parse_start, help=f"beginning, now, {FORMS}."
)
@option(
    "--position-file",
    type=NonEmptyPath(dir_okay=False),
    help="Keep the position in this file. If it has one, continue there instead of at --from.",
)
@option("--count", type=Integer(1), help="Exit after this many messages.")
@option("--log", type=FOLDER, help="Read this event log instead of a recorder's stream.")
@option("--journal", type=FOLDER, help="Read this journal; needs no recorder.")
@option("--recorder", metavar="CHANNEL", help="The recorder's channel. [default: the venue's own]")
@connection_options
@option("--json", "as_json", is_flag=True, help="Print JSON lines. A payload that is not UTF-8 is in payload_hex.")
def command(
    *,
    topics: tuple[str, ...],
    start: Start,
    position_file: Path | None,
    count: int | None,
    log: Path | None,
    journal: Path | None,
    as_json: bool,
    recorder: str | None,
    **connection: Any,
) -> None:
    """Print the messages of some topics, or of all, until Ctrl-C. Needs the role `observe`.

    Each payload is written unchanged, followed by a newline. On a terminal, control characters are escaped.

    A message counts as delivered once it is written. After a kill, --position-file repeats up to a second of output.

    \b
    Examples:
      seriatim subscribe news
      seriatim subscribe --from now --json
      seriatim subscribe logs --position-file logs.position >> app.log
    """
    if recorder is not None and (log or journal or connection["cluster"]):
        raise click.UsageError("--recorder cannot be combined with --log, --journal or --cluster.")
    set_up_logs(as_json)
    saved, has_config = PositionFile(position_file), recorder is not None or any(map(is_given, connection))
    if recorder is not None:
        connection["recorder"] = recorder
    render = json_line if as_json else terminal_line if sys.stdout.isatty() else lambda it: it.payload + b"\n"
    with (
        connection_config(**connection) as config,
        subscribe(
            *topics,
            start=saved.position or start,
            journal=journal,
            log=log,
            config=config if has_config or (config.members and not (log or journal)) else None,
        ) as subscription,
        stop_signals() as stopped,
        on_stop(subscription.stop),
    ):
        _print(subscription, render, count or math.inf, saved, stopped)
    if stopped.is_set() and count is not None:
        raise click.Abort


class PositionFile:
    """A position as JSON. Without a path, nothing is stored."""

    def __init__(self, path: Path | None) -> None:
        self._path = path
        self.position: LogPosition | None = None
        if path is None:
            return
        if path.exists() and not path.is_file():
            raise ConfigError(f"{path} is not a regular file; name another for the position")
        path.touch()  # fails before any message is printed
        try:
            if text := path.read_bytes():
                self.position = check_start(1, 0, None, LogPosition(*json.loads(text)), "events")[2]
        except (ValueError, TypeError, ConfigError):
            raise ConfigError(f"{path} does not hold a position; name another file, or delete it") from None

    def save(self, position: LogPosition | None) -> None:
        """Store the position if it is new. Raises OSError."""
        if self._path is not None and position != self.position:
            write_file(self._path, f"{json.dumps(position)}\n")
            self.position = position


def _print(
    subscription: Subscription[SequencedMessage],
    render: Callable[[SequencedMessage], bytes],
    count: float,
    saved: PositionFile,
    stopped: Event,
) -> None:
    written, save_at = subscription.position, 0.0
    try:
        while count and not stopped.is_set():
            if (now := time.monotonic()) >= save_at:
                saved.save(written)
                save_at = now + CHECK_S
            if count == math.inf:
                messages = subscription.receive_many(CHECK_S)
            else:
                messages = [message] if (message := subscription.receive(CHECK_S)) else []
            _write(b"".join(map(render, messages)), stopped)
            written, count = subscription.position, count - len(messages)
    finally:
        saved.save(written)


def _write(data: bytes, stopped: Event) -> None:
    """Write to standard output. Raises BrokenPipeError even without data, and Abort if stopped while it is blocked."""
    if not data and is_output_closed():
        raise BrokenPipeError
    output, rest = select.poll(), memoryview(data)
    output.register(descriptor := sys.stdout.fileno(), select.POLLOUT)
    while rest:
        if output.poll(1_000 * CHECK_S):
            rest = rest[os.write(descriptor, rest[: select.PIPE_BUF]) :]
        elif stopped.is_set():
            raise click.Abort


def terminal_line(message: SequencedMessage) -> bytes:
    """The payload as one line that a terminal does not act on."""
    return f"{printable(message.payload.decode(errors='backslashreplace'))}\n".encode()


def json_line(message: SequencedMessage) -> bytes:
    """All fields as one line of ASCII."""
    try:
        payload = {"payload": message.payload.decode()}
    except UnicodeDecodeError:
        payload = {"payload": None, "payload_hex": message.payload.hex()}
    return f"{json.dumps(message._asdict() | payload)}\n".encode()
