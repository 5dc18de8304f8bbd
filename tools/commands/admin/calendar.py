"""`seriatim admin calendar`: set trading calendars, and assign instruments to them."""

import json
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import click

from seriatim._common.validation import check_keys, read_toml
from seriatim.client import administer, fetch_instruments
from seriatim.client._operator_session import operator_client
from seriatim.config import ClientConfig
from seriatim.engine import AssignCalendar, Calendar, Command, SetCalendar
from seriatim.errors import CommandRejected, ConfigError
from seriatim.tools.commands.admin.execution import Action, sends_command, warn_on_interrupt
from seriatim.tools.commands.admin.instrument_names import BySymbol, InstrumentName, resolve_terms
from seriatim.tools.options.shared import FILE, option, stacked
from seriatim.tools.output.tables import print_line
from seriatim.venue.calendar_file import read_calendars
from seriatim.venue.values import Symbol

NAME = click.argument("name", type=Symbol())
INSTRUMENTS = stacked(
    click.argument("instruments", nargs=-1, type=InstrumentName()),
    option("--all", "all_instruments", is_flag=True, help="Apply to all instruments that are listed now."),
)

Change = tuple[str, str, Sequence[Command]]
"""The subject of a change, its result as text, and its commands."""


@click.group("calendar", short_help="Set trading hours, holidays and half days.")
def command() -> None:
    """Set trading hours, holidays and half days for groups of instruments.

    \b
    Examples:
      seriatim admin calendar set calendars.toml
      seriatim admin calendar assign equities OAK ELM
    """


@command.command("set", short_help="Create or replace the calendars in a file.")
@click.argument("file", type=FILE)
@sends_command
def set_command(file: Path) -> Action:
    """Create or replace a calendar for each table [calendar.NAME] in the TOML file FILE.

    docs/operations/calendars.md lists the keys.

    \b
    Examples:
      seriatim admin calendar set calendars.toml
    """
    calendars = read_toml(file, read_calendar_file)
    changes: list[Change] = [
        (f"calendar {each.name}", f"is set, in {each.zone}", each.commands()) for each in calendars
    ]
    return lambda config, as_json: send(config, changes, as_json)


def read_calendar_file(document: dict[str, Any]) -> tuple[Calendar, ...]:
    """Read a parsed file that has only calendars. Raises ConfigError."""
    if not (calendars := read_calendars(document)):
        raise ConfigError("it has no table [calendar.NAME]")
    check_keys(document, ["calendar"], "the file")
    return calendars


@command.command("assign", short_help="Make instruments follow a calendar.")
@NAME
@INSTRUMENTS
@sends_command
def assign_command(name: str, **selection: Any) -> Action:
    """Make INSTRUMENTS follow the calendar NAME. They enter its current phase at once.

    \b
    Examples:
      seriatim admin calendar assign equities OAK ELM
      seriatim admin calendar assign equities --all
    """
    return lambda config, as_json: send(config, assignments(config, name, **selection), as_json)


@command.command("unassign", short_help="Detach instruments from their calendar.")
@INSTRUMENTS
@sends_command
def unassign_command(**selection: Any) -> Action:
    """Detach INSTRUMENTS from their calendar. They stay in their current phase.

    \b
    Examples:
      seriatim admin calendar unassign OAK
    """
    return lambda config, as_json: send(config, assignments(config, "", **selection), as_json)


@command.command("remove", short_help="Remove a calendar.")
@NAME
@sends_command
def remove_command(name: str) -> Action:
    """Remove the calendar NAME. Its instruments stay in their current phase.

    \b
    Examples:
      seriatim admin calendar remove equities
    """
    change = f"calendar {name}", "is removed; its instruments stay in their phase", [SetCalendar(name)]
    return lambda config, as_json: send(config, [change], as_json)


def assignments(config: ClientConfig, name: str, *, instruments: Sequence[int], all_instruments: bool) -> list[Change]:
    """The changes that assign the calendar `name`; an empty name unassigns. All symbols are resolved first."""
    if all_instruments == bool(instruments):
        raise click.UsageError("give either INSTRUMENTS or --all.")
    if all_instruments or any(isinstance(each, BySymbol) for each in instruments):
        table = fetch_instruments(config)
        named = [resolve_terms(each, table) for each in instruments]
        instruments = [terms.id for terms in named or table]
    if not instruments:
        raise ConfigError("no instrument is listed yet")
    result = f"follows calendar {name}" if name else "follows no calendar"
    return [(f"instrument {each}", result, [AssignCalendar(each, name)]) for each in instruments]


def send(config: ClientConfig, changes: list[Change], as_json: bool) -> None:
    """Apply the changes in order, and print those that succeeded. Raises CommandRejected or a client error."""
    done: list[str] = []
    try:
        with operator_client(config) as client, warn_on_interrupt():
            for subject, result, commands in changes:
                for each in commands:
                    administer(client, each)
                done.append(f"{subject} {result}")
    except CommandRejected as error:
        raise CommandRejected(f"{changes[len(done)][0]}: {error}", error.reason) from None
    finally:
        if as_json:
            print(json.dumps({"done": len(done) == len(changes), "text": done}))
        elif done:
            print_line("\n".join(done))
