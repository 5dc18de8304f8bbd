"""`seriatim fix account`: the numbers of `Account` (1) names."""

import json
import os
from collections.abc import Iterable, Sequence
from typing import Any

import click

from seriatim.engine.accounts import NAME_BYTES_MAX
from seriatim.errors import ConfigError
from seriatim.gateways.fix.accounts import account_number
from seriatim.tools.commands.admin.accounts import account_numbers, owner_option
from seriatim.tools.options.connection import connection_config, connection_options
from seriatim.tools.options.shared import option


@click.command("account", short_help="Map Account (1) names to account numbers.")
@click.argument("names", nargs=-1, required=True)
@owner_option
@connection_options
@option("--json", "as_json", is_flag=True, help="Print one JSON line per name.")
def command(*, names: tuple[str, ...], owner: str | None, as_json: bool, **connection: Any) -> None:
    """Print the account number of each Account (1) name. Tables and sinks use that number.

    With --owner, the venue gives each new name its permanent number, which needs the role `administer` or `treasury`.
    Without it, this prints each name's hash, and fails if two are equal. The hash is the name's number unless
    another name has that number.

    \b
    Examples:
      seriatim fix account FUND-A FUND-B
      seriatim fix account FUND-A FUND-B --owner fix:BROKER
    """
    if not all(0 < len(os.fsencode(name)) <= NAME_BYTES_MAX for name in names):
        raise click.BadParameter(f"an Account (1) must be 1 to {NAME_BYTES_MAX} bytes.", param_hint="NAMES")
    if owner is None:
        _print(names, (account_number(os.fsencode(name)) for name in names), as_json)
    else:
        with connection_config(**connection, reconnect_s=connection["timeout_s"]) as config:
            _print(names, account_numbers(config, owner, names), as_json)


def _print(names: Sequence[str], numbers: Iterable[int], as_json: bool) -> None:
    names_by_number: dict[int, str] = {}
    for name, number in zip(names, numbers, strict=True):
        if (other := names_by_number.setdefault(number, name)) != name:
            raise ConfigError(
                f"{other!r} and {name!r} are both account {number}; with --owner, a venue of logic version 9 gives "
                "each name its own"
            )
        click.echo(json.dumps({"name": name, "account": number}) if as_json else number)
