"""`seriatim admin customer`: opens, freezes and closes customers, and issues and revokes their keys."""

import json
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import asdict
from functools import partial
from pathlib import Path
from typing import Any

import click

from seriatim.client._admin import call_many, rejection_of
from seriatim.client._operator_session import operator_client
from seriatim.client._owners import CUSTOMERS_LOGIC_VERSION, query_customers, query_owner
from seriatim.config import ClientConfig
from seriatim.engine import CustomerAction, EventKind, IssueKey, RevokeKey, SetCustomerStatus
from seriatim.engine.state.credentials import BindingStatus
from seriatim.engine.state.limits import KEY_RATE_MAX
from seriatim.errors import CommandRejected, ConfigError, FollowRefused, NoAnswer, OutcomeUnknown
from seriatim.gateways.http.keys import hash_of
from seriatim.tools.commands.admin.credentials import NEW_SECRET, secret_in
from seriatim.tools.commands.admin.customer_file import customer_name, key_hash, read_customers
from seriatim.tools.commands.admin.execution import Action, plain, raise_rejections, rejection_json, sends_command
from seriatim.tools.options.param_types import Integer, NonEmptyPath
from seriatim.tools.options.shared import option
from seriatim.tools.output.tables import print_line

ACTIONS = {
    CustomerAction.OPEN: ("opened", "Open customers.", "A name is permanent, so use your own id of that person."),
    CustomerAction.FREEZE: (
        "frozen",
        "Cancel customers' orders, and stop their trading and withdrawals.",
        "They can still read, and receive deposits.",
    ),
    CustomerAction.UNFREEZE: ("unfrozen", "Let frozen customers trade and withdraw again.", ""),
    CustomerAction.CLOSE: ("closed", "Close customers for good.", "This needs empty wallets and no live order."),
}
RATE = Integer(0, KEY_RATE_MAX)

from_option = partial(option, "--from", "table", type=NonEmptyPath(dir_okay=False), metavar="CSV")
keys_option = from_option(help="Read the columns `customer` and `key_hash` from this file.")
name_argument = click.argument("name", type=customer_name, required=False)


@click.group("customer", short_help="Open, freeze or close customers, and manage their keys.")
def command() -> None:
    """Manage customers and their API keys, with the role `treasury`. Each command is safe to repeat."""


def status_command(action: CustomerAction) -> click.Command:
    """The subcommand for one action."""
    verb, (result, summary, details) = action.name.lower(), ACTIONS[action]
    examples = "".join(f"\n  seriatim admin customer {verb} {each}" for each in ("c1001 c1002", "--from customers.csv"))

    @click.command(verb, short_help=summary, help=f"{summary} {details}\n\n\b\nExamples:{examples}")
    @click.argument("names", type=customer_name, nargs=-1)
    @from_option(help="Read the column `customer` from this file.")
    @sends_command
    def run(names: tuple[str, ...], table: Path | None) -> Action:
        if bool(names) == (table is not None):
            raise click.UsageError("give either NAMES or --from.")
        customers = [name for name, _ in read_customers(table, has_keys=False)] if table else names
        return partial(_send, [SetCustomerStatus(action, name) for name in customers], result)

    return run


for customer_action in ACTIONS:
    command.add_command(status_command(customer_action))


@command.command("issue-key", short_help="Give a customer an API key.", epilog=NEW_SECRET)
@name_argument
@click.argument("file", type=NonEmptyPath(dir_okay=False), required=False)
@keys_option
@option("--read-only", is_flag=True, help="The key cannot trade.")
@option("--requests-per-second", type=RATE, default=0, help="Its rate limit; 0 for none.")
@option("--orders-per-second", type=RATE, default=0, help="Its limit of orders; 0 for none.")
@sends_command
def issue_command(name: str | None, file: Path | None, table: Path | None, **settings: Any) -> Action:
    """Give the customer NAME an API key for all HTTP gateways. Only its SHA-256 is stored.

    \b
    Examples:
      seriatim admin customer issue-key c1001 c1001.key
      seriatim admin customer issue-key --from keys.csv --read-only
    """
    if name and file and not table:
        keys = [(name, hash_of(secret_in(file)))]
    elif table and not name:
        keys = read_customers(table, has_keys=True)
    else:
        raise click.UsageError("give either NAME and FILE, or --from.")
    return partial(_send, [IssueKey(*each, **settings) for each in keys], "issued")


@command.command("revoke-key", short_help="Revoke one or all keys of a customer.")
@name_argument
@click.argument("digest", metavar="[HASH]", type=key_hash, required=False)
@option("--all", "is_all", is_flag=True, help="Revoke all keys of NAME.")
@keys_option
@sends_command
def revoke_command(name: str | None, digest: str | None, is_all: bool, table: Path | None) -> Action:
    """Revoke the key of the customer NAME with this HASH, which `show` prints. Orders and funds stay.

    \b
    Examples:
      seriatim admin customer revoke-key c1001 --all
      seriatim admin customer revoke-key --from keys.csv
    """
    if name and not table and bool(digest) != is_all:
        keys = [(name, digest)]
    elif table and not (name or is_all):
        keys = read_customers(table, has_keys=True)
    else:
        raise click.UsageError("give either NAME and HASH, NAME and --all, or --from.")
    return partial(_send, [RevokeKey(*each) for each in keys], "revoked")


@command.command("show", short_help="Show customers and their keys.")
@name_argument
@sends_command
def show_command(name: str | None) -> Action:
    """Show the status and the valid keys of the customer NAME, or of all customers.

    \b
    Example:
      seriatim admin customer show c1001
    """
    return partial(_show, name or "")


def _show(name: str, config: ClientConfig, as_json: bool) -> None:
    found = None
    with suppress(FollowRefused):  # a gateway's user may read customers, but not funds
        found = query_owner(config, name, asks_node=True) if name else None
    customers = query_customers(config, (found and found.owner) or name, asks_node=True).customers
    if name and not customers:
        raise ConfigError(f"no customer has the name {name}; check it")
    if found and found.binding is BindingStatus.LOCKED:
        click.echo(f"seriatim: {name} is locked, because a user is listed under that name; remove that user", err=True)
    if as_json:
        rows = [{"name": it.name, "status": it.status, "keys": [*map(asdict, it.keys)]} for it in customers]
        print(json.dumps(plain({"customers": rows})))
        return
    for each in customers:
        click.echo(f"{each.name} is {each.status.name.lower()}")
        for key in each.keys:
            rates = (key.requests_per_second, "requests"), (key.orders_per_second, "orders")
            limits = "".join(f", {rate:,} {unit} per second" for rate, unit in rates if rate)
            click.echo(f"  {key.key_hash} {'read' if key.read_only else 'trade'}{limits}")
    if not customers:
        print_line("there are no customers")


def _send(
    commands: Sequence[SetCustomerStatus | IssueKey | RevokeKey], result: str, config: ClientConfig, as_json: bool
) -> None:
    """Send all commands, and print the counts and each rejection. Raises CommandRejected if there was one."""
    counts, rejected = Counter({"changed": 0, "unchanged": 0}), list[tuple[Any, CommandRejected]]()
    try:
        with operator_client(config) as client:
            if client.logic_version < CUSTOMERS_LOGIC_VERSION:
                raise ConfigError(f"customers need logic version {CUSTOMERS_LOGIC_VERSION}; finish the upgrade first")
            for each, events in call_many(client, commands):
                if error := rejection_of(each, events):
                    rejected.append((each, error))
                else:
                    is_repeat = events[0]["kind"] == EventKind.ADMINISTERED and events[0]["account"]
                    counts["unchanged" if is_repeat else "changed"] += 1
    except OutcomeUnknown as error:
        raise NoAnswer(f"no response within {config.timeout_s:g} s; it is safe to repeat this command") from error
    if as_json:
        rows = [{"customer": each.customer, **rejection_json(each, error)} for each, error in rejected]
        print(json.dumps({"done": not rejected, **counts, "rejected": rows}))
    else:
        print_line(f"{counts['changed']:,} {result}, {counts['unchanged']:,} unchanged, {len(rejected):,} rejected")
    raise_rejections([(each.customer, error) for each, error in rejected[-1 if as_json else 0 :]])
