"""Accounts on the command line: a number, or a name as in FIX's `Account` (1)."""

import re
from collections.abc import Callable, Iterator, Sequence
from typing import Any, cast

import click

from seriatim.client import Client
from seriatim.client._admin import administer
from seriatim.client._operator_session import operator_client
from seriatim.config import ClientConfig
from seriatim.engine import Command, EventKind, NameAccount, RiskScope
from seriatim.engine.accounts import NAME_BYTES_MAX, hashed_number, parse_account
from seriatim.engine.errors import FieldOutOfRangeError
from seriatim.errors import CommandRejected
from seriatim.schemas import RejectReason
from seriatim.tools.commands.admin.execution import Action, execute
from seriatim.tools.commands.admin.param_types import ID
from seriatim.tools.commands.admin.wallet_owners import WalletOwners
from seriatim.tools.options.shared import option


class Account(click.ParamType):
    """An account's number as an int, or its name."""

    name = "account"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> int | str:
        try:
            account = parse_account("account", str(value))
        except FieldOutOfRangeError:
            self.fail(f"an account must have 1 to {NAME_BYTES_MAX} bytes.", param, ctx)
        if isinstance(account, int):
            return account
        if value.isdecimal() or not re.fullmatch(r"\s*[+-]?\d+(_\d+)*\s*", value):
            return value
        number = ID.convert(value, param, ctx)  # as released, although FIX reads such text as a name
        click.echo(f"Warning: {value!r} is read as the account number {number}, not as a name.", err=True)
        return number


ACCOUNT = Account()
owner_option = option("--owner", metavar="OWNER", help="The owner of an account that is a name, such as fix:BROKER.")


def account_numbers(config: ClientConfig, owner: str, accounts: Sequence[str]) -> Iterator[int]:
    """Yield the number of each of an owner's accounts. The venue gives a new name its permanent number."""
    resolved = WalletOwners(config).resolve(owner)
    with operator_client(config) as client:
        for text in accounts:
            account = parse_account("account", text)
            yield account if isinstance(account, int) else _ask(client, NameAccount(resolved, text), account)


def for_target(
    scope: RiskScope, target: int | str, owner: str | None, build: Callable[[int], Command]
) -> Command | Action:
    """Return the risk command for a session or an account, or an action that first looks up the account's name."""
    if scope == RiskScope.SESSION or isinstance(target, int):
        if owner is not None:
            raise click.UsageError("--owner applies only to an account's name: a number stands for every owner's.")
        return build(ID.convert(cast(Any, target), None, None))
    if owner is None:
        raise click.UsageError(f"{target!r} is not an account's number. If it is a name, add --owner.")

    def send(config: ClientConfig, as_json: bool) -> None:
        (number,) = account_numbers(config, owner, [target])
        click.echo(f"{target} is account {number}; this applies to every owner's account of that number.", err=True)
        execute(config, build(number), as_json)

    return send


def _ask(client: Client, command: NameAccount, digest: bytes) -> int:
    while True:  # a reconnect may deliver only the outcome, which lacks the number
        try:
            rows = administer(client, command)
        except CommandRejected as error:
            if error.reason != RejectReason.UNKNOWN_COMMAND:
                raise
            click.echo(f"Warning: {command.name!r} is only hashed, until the venue has logic version 9.", err=True)
            return hashed_number(digest)
        if len(acks := rows[rows["kind"] == EventKind.ADMINISTERED]):
            return int(acks[0]["account"])
