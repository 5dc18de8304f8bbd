"""`seriatim admin fix-session`: list and disconnect FIX sessions, and set their sequence numbers."""

import json
from typing import Any, NamedTuple

import click

from seriatim._transport.control import LocalProcess, local_processes
from seriatim.config import driver_folder
from seriatim.errors import ConfigError, SeriatimError
from seriatim.tools.options.shared import driver_option, option

SET_TIMEOUT_S = 60.0
"""Timeout for setting sequence numbers. It exceeds the sum of the gateway's own timeouts."""

gateway_driver_option = driver_option("Directory of the FIX gateway's media driver")
session_argument = click.argument("session")
json_option = option("--json", "as_json", is_flag=True, help="Print one JSON line per session.")


class _ListedSession(NamedTuple):
    fields: dict[str, Any]
    gateway: LocalProcess
    """The local gateway to which the session is connected, or else any that serves it."""


def _gateways(aeron_dir: str) -> list[LocalProcess]:
    folder = driver_folder(aeron_dir)
    gateways = [process for process in local_processes() if process.kind == "fix" and process.aeron_dir == folder]
    if not gateways:
        raise ConfigError(
            f"no FIX gateway uses the media driver in {folder}; run this command on a gateway's machine, under its "
            "system account and with its --aeron-dir"
        )
    return gateways


def _sessions(aeron_dir: str) -> list[_ListedSession]:
    sessions: dict[int, _ListedSession] = {}
    for gateway in _gateways(aeron_dir):
        after = 0
        while page := gateway.request("sessions", after=after):
            after = page[-1]["session"]
            for fields in page:
                if fields["address"] or fields["session"] not in sessions:
                    sessions[fields["session"]] = _ListedSession(fields, gateway)
    return [sessions[session] for session in sorted(sessions)]


def _matching(name: str, aeron_dir: str) -> list[_ListedSession]:
    """The sessions with this name or CompID, or else the one with this id. Raises ConfigError if there is none."""
    sessions = _sessions(aeron_dir)
    for key in ("name", "comp_id", "session"):
        if matches := [listed for listed in sessions if str(listed.fields[key]) == name]:
            return matches
    raise ConfigError(f"there is no FIX session {name!r}; see `seriatim admin fix-session list`")


def _set_numbers(name: str, next_in: int | None, next_out: int | None, aeron_dir: str, *, as_json: bool) -> None:
    matches = _matching(name, aeron_dir)
    if len(matches) > 1:
        choices = ", ".join(f"{fields['session']} ({fields['name']})" for fields, _ in matches)
        raise ConfigError(f"{name!r} has several sessions; choose one of {choices}")
    fields, gateway = matches[0]
    gateway.request("set-numbers", SET_TIMEOUT_S, session=fields["session"], next_in=next_in, next_out=next_out)
    text = f"{fields['name']}: next in {next_in or 'unchanged'}, next out {next_out or 'unchanged'}"
    click.echo(json.dumps({"name": fields["name"], "next_in": next_in, "next_out": next_out}) if as_json else text)


@click.group("fix-session")
def command() -> None:
    """List and disconnect FIX sessions, and set their sequence numbers.

    Run it on a FIX gateway's machine, under that gateway's system account. SESSION is a SenderCompID, or a name or id
    from `list`.
    """


@command.command("list")
@json_option
@gateway_driver_option
def list_sessions(*, as_json: bool, aeron_dir: str) -> None:
    """List the venue's FIX sessions with their sequence numbers.

    A session exists from its first authenticated logon. The numbers may not yet count the latest heartbeats.

    \b
    Example:
      seriatim admin fix-session list
    """
    from rich.text import Text  # noqa: PLC0415 - rich is slow to import

    from seriatim.tools.output.tables import console, plain_table  # noqa: PLC0415

    sessions = [fields for fields, _ in _sessions(aeron_dir)]
    if as_json:
        for fields in sessions:
            click.echo(json.dumps(fields))
        return
    table = plain_table("id", "session", "kind", "connected", "next in", "next out")
    table.columns[1].overflow = "fold"
    for fields in sessions:
        kind = "drop copy" if fields["drop_copy"] else "orders"
        connection = fields["address"] or ("elsewhere" if fields["connected"] else "no")
        cells = fields["session"], fields["name"], kind, connection, fields["next_in"], fields["next_out"]
        table.add_row(*(Text(str(cell)) for cell in cells))  # names must not be parsed as markup
    console.print(table)


@command.command("disconnect")
@session_argument
@json_option
@gateway_driver_option
def disconnect(*, session: str, as_json: bool, aeron_dir: str) -> None:
    """Log out a session, or all sessions of a SenderCompID.

    The client may log on again. To keep it out, set `disabled = true` in its settings and reload them.

    \b
    Example:
      seriatim admin fix-session disconnect DESK
    """

    def report(name: str, result: str) -> None:
        click.echo(json.dumps({"name": name, "result": result}) if as_json else f"{name}: {result}")

    def close(name: str) -> list[str]:
        names = [closed for gateway in _gateways(aeron_dir) for closed in gateway.request("disconnect", name=name)]
        for closed in names:
            report(closed, "disconnected")
        return names

    closed = close(session)  # done before the lookup, which needs a recorder
    try:
        others = [fields for fields, _ in _matching(session, aeron_dir) if fields["name"] not in closed]
    except ConfigError:
        if closed:
            return
        raise
    elsewhere = []
    for fields in others:
        if not fields["connected"]:
            report(fields["name"], "not connected")
        elif not close(fields["name"]):
            elsewhere.append(fields["name"])
    if elsewhere:
        raise SeriatimError(f"{', '.join(elsewhere)}: connected to another gateway; run this command on its machine")


@command.command("set")
@session_argument
@option("--next-in", type=int, metavar="N", help="MsgSeqNum of the client's next message.")
@option("--next-out", type=int, metavar="N", help="MsgSeqNum of the venue's next message.")
@json_option
@gateway_driver_option
def set_numbers(*, session: str, next_in: int | None, next_out: int | None, as_json: bool, aeron_dir: str) -> None:
    """Log a session out, and set its sequence numbers.

    Messages below the venue's next number can still be resent. After --next-out, unconfirmed reports follow the next
    logon, with PossResend (97).

    Skipped numbers are gap-filled, and the next daily reset still applies. After --next-in, an earlier request with
    PossDupFlag (43) is rejected. Setting both counts as a reset for order ids too. If a recorder later logs
    `history is truncated`, it has lost the outbound number: set --next-out again.

    \b
    Example:
      seriatim admin fix-session set DESK --next-in 120 --next-out 455
    """
    if next_in is None and next_out is None:
        raise click.UsageError("give --next-in, --next-out or both")
    _set_numbers(session, next_in, next_out, aeron_dir, as_json=as_json)


@command.command("reset")
@session_argument
@json_option
@gateway_driver_option
def reset(*, session: str, as_json: bool, aeron_dir: str) -> None:
    """Log a session out, and set both of its sequence numbers to 1.

    \b
    Example:
      seriatim admin fix-session reset DESK
    """
    _set_numbers(session, 1, 1, aeron_dir, as_json=as_json)
