"""Executes a `seriatim admin` command: logs on, sends it, and prints the result."""

import json
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict
from decimal import Decimal
from enum import Enum
from functools import wraps
from pathlib import Path
from typing import Any

import click
import numpy as np

from seriatim.client._admin import administer, command_name
from seriatim.client._operator_session import operator_client
from seriatim.config import ClientConfig
from seriatim.engine import (
    AmendInstrument,
    Command,
    DelistInstrument,
    EventKind,
    FundedInstrument,
    Instrument,
    events_of,
)
from seriatim.engine.reasons import REJECT_TEXTS
from seriatim.errors import CommandRejected, NoAnswer, OutcomeUnknown
from seriatim.schemas import RejectReason
from seriatim.tools.commands.admin.funds_notes import explained, funds_notes
from seriatim.tools.commands.admin.instrument_names import resolve_symbol
from seriatim.tools.commands.admin.result_text import describe_result, session_warning
from seriatim.tools.commands.admin.session_status import SessionStatus, session_status
from seriatim.tools.options.connection import connection_config, connection_options
from seriatim.tools.options.shared import (
    json_option,
)
from seriatim.tools.output.tables import print_line, stderr_console
from seriatim.venue.runtime.signals import Terminated

OUTCOME_UNKNOWN = (
    "the command may or may not have been executed. Before you retry, check that the node is running, and look for the "
    "command with `seriatim journal dump`"
)

Action = Callable[[ClientConfig, bool], None]
"""Work that needs more than one request. It receives the connection's settings and the value of `--json`."""


def sends_command(build_command: Callable[..., Command | Action]) -> Callable[..., None]:
    """Turn a function that builds an engine command into a click callback that sends it and prints the result.

    Adds the connection options. The callback raises CommandRejected or a client error.
    """

    @connection_options
    @json_option
    @wraps(build_command)
    def run(*, cluster: str | None, key_file: Path | None, as_json: bool, **options: Any) -> None:
        settings = {name: options.pop(name) for name in ("aeron_dir", "ingress", "user", "tls_ca_file", "timeout_s")}
        settings["reconnect_s"] = settings["timeout_s"]
        command = build_command(**options)
        with connection_config(cluster=cluster, key_file=key_file, **settings) as config:
            if callable(command):
                command(config, as_json)
            else:
                execute(config, command, as_json)

    return run


def execute(config: ClientConfig, command: Command, as_json: bool) -> None:
    """Send the command in the shared operator session and print the result."""
    try:
        with operator_client(config) as client:
            command = resolve_symbol(command, config)
            with warn_on_interrupt():
                rows = administer(client, command)
    except OutcomeUnknown as error:
        raise NoAnswer(f"no response within {config.timeout_s:g} s: {OUTCOME_UNKNOWN}") from error
    except CommandRejected as error:
        rejection = explained(error, command, config)
        if as_json:
            print(json.dumps(rejection_json(command, rejection)))
        raise rejection from None
    with warn_on_interrupt():
        session, (notes, fields) = session_status(config, command), funds_notes(command, config)
    print_result(command, rows, session, as_json, notes, **fields)


def raise_rejections(rejected: Sequence[tuple[str, CommandRejected]]) -> None:
    """Print each rejection with the name that it concerns, except the last, which is raised."""
    for name, error in rejected[:-1]:
        click.echo(f"seriatim: {name}: {error}", err=True)
    for name, error in rejected[-1:]:
        raise CommandRejected(f"{name}: {error}", error.reason)


def rejection_json(command: Command, error: CommandRejected) -> dict[str, Any]:
    """The result of a rejected command."""
    reason = RejectReason(error.reason).name if error.reason in REJECT_TEXTS else str(error.reason)
    return {"command": command_name(command), "done": False, "reason": reason, "text": str(error)}


@contextmanager
def warn_on_interrupt() -> Iterator[None]:
    """On Ctrl-C or a signal, warn that the command may already have been executed."""
    try:
        yield
    except (KeyboardInterrupt, Terminated):
        stderr_console.print(f"[bold red]seriatim:[/] interrupted: {OUTCOME_UNKNOWN}", highlight=False, soft_wrap=True)
        raise


def print_result(
    command: Command,
    rows: np.ndarray,
    session: SessionStatus | None,
    as_json: bool,
    notes: Sequence[str] = (),
    **fields: Any,
) -> None:
    """Print the result of a command and the status of the session that it names, as JSON or as text."""

    def terms(_: int) -> Instrument:
        assert isinstance(command, Instrument | FundedInstrument)
        return command if isinstance(command, Instrument) else command.terms

    if isinstance(command, AmendInstrument | DelistInstrument):
        rows = rows[rows["kind"] != EventKind.INSTRUMENT_DEFINED]  # cannot be decoded without the definition
    events = events_of(rows[~np.isin(rows["kind"], (EventKind.OUTCOME, EventKind.SESSION_CLOSED))], terms)
    sentences = [*describe_result(command, events), *session_warning(command, session), *notes]
    if not as_json:
        for sentence in sentences:
            print_line(sentence)
        return
    seq, time_ns = int(rows[0]["seq"]), int(rows[0]["time_ns"])
    event_objects = [{"event": type(event).__name__, **asdict(event)} for event in events]
    header = {"command": command_name(command), "done": True, "seq": seq, "time_ns": time_ns}
    result = {**header, "events": event_objects, "text": sentences, **fields}
    print(json.dumps(plain(result if session is None else {**result, "session_state": session})))


def plain(value: Any) -> Any:
    """Convert to JSON values: enums by name, decimals as strings."""
    match value:
        case dict():
            return {name: plain(item) for name, item in value.items()}
        case list():
            return [plain(item) for item in value]
        case Enum():
            return value.name
        case bool() | int() | str() | None:
            return value
        case Decimal():
            return f"{value:f}"
        case _:
            return str(value)
