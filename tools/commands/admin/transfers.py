"""Numbers and sends the transfers of `seriatim admin funds`."""

import json
import shlex
from collections.abc import Callable
from dataclasses import asdict, replace

import click
import numpy as np

from seriatim.client import Client
from seriatim.client._admin import administer, command_name
from seriatim.client._operator_session import operator_client
from seriatim.config import ClientConfig
from seriatim.engine import Deposit, EventKind, Funds, SettleWithdrawal, Transfer, Withdraw
from seriatim.engine.amounts import decimals_of
from seriatim.engine.funds import TENANT_PREFIX
from seriatim.engine.funds_commands import TransferCommand
from seriatim.engine.state.credentials import BindingStatus
from seriatim.errors import CommandRejected, ConfigError, NoAnswer, SeriatimError
from seriatim.schemas import RejectReason
from seriatim.tools.commands.admin.execution import plain, rejection_json
from seriatim.tools.commands.admin.wallet_owners import WalletOwners, exact_name
from seriatim.tools.options.shared import is_given
from seriatim.tools.output.tables import print_line
from seriatim.venue.funding import asset_named
from seriatim.venue.runtime.signals import Terminated

DEFAULT_SOURCE = "admin"
NEXT = 0
"""The number of a transfer that is to take its source's next one."""
ATTEMPTS_MAX = 1_000
"""Numbers that one command tries, while other senders take each first."""
TAKEN = RejectReason.TRANSFER_NUMBER_REUSED, RejectReason.TRANSFER_TOO_OLD
REPEAT_NOTES = {
    False: "",
    True: " (a repeat: it was executed earlier, and nothing has changed now)",
    None: " (by this command or by an identical one: a reconnect has lost that detail)",
}
REPEATED_OPTIONS = "aeron_dir", "ingress", "cluster", "key_file", "user", "tls_ca_file", "account", "to_account"


def send_transfer(command: TransferCommand, unchecked: bool, config: ClientConfig, as_json: bool) -> None:
    """Send a transfer whose owners are named as on the command line, and print the result."""
    owners = WalletOwners(config)
    typed = {field: getattr(command, field) for field in ("owner", "to_owner") if hasattr(command, field)}
    resolved = {field: owners.resolve(name, unchecked=unchecked) for field, name in typed.items()}
    names = {
        owner: typed[field] if owner.startswith(TENANT_PREFIX) else exact_name(owner)
        for field, owner in resolved.items()
    }
    payee = "owner" if isinstance(command, Deposit) else "to_owner"
    is_gateways = not unchecked and typed.get(payee, "").startswith(("tenant:FIX ", "tenant:http "))
    is_unclaimed = is_gateways and owners.binding_of(resolved[payee]) is BindingStatus.RESTORED
    sender = _Sender(replace(command, **resolved), as_json)
    if is_automatic := command.number == NEXT:
        funds = owners.funds_of(typed["owner"]) if typed else owners.funds
        _check_arguments(command, funds)
        sender.command = replace(sender.command, number=_next_number(command.source, funds))
    with operator_client(config) as client:
        sender.run(client, names.__getitem__, is_automatic=is_automatic)
    if is_unclaimed:
        click.echo(f"seriatim: no gateway lists {typed[payee]}, so nobody may be able to use these funds", err=True)


class _Sender:
    """Holds the transfer that is in flight, so that every failure can name it."""

    def __init__(self, command: TransferCommand, as_json: bool) -> None:
        self.command, self._as_json = command, as_json

    def run(self, client: Client, name_of: Callable[[str], str], *, is_automatic: bool) -> None:
        try:
            rows = self._send_as_next(client) if is_automatic else administer(client, self.command)
            is_repeat = _is_repeat(rows)
            text = f"{self._id}: {_describe(self.command, name_of)}{REPEAT_NOTES[is_repeat]}"
            stamp = {"seq": int(rows[0]["seq"]), "time_ns": int(rows[0]["time_ns"])}
            self._print_json(done=True, repeat=is_repeat, text=[text], **stamp)
            print_line("" if self._as_json else text)
        except CommandRejected as error:
            self._print_json(**rejection_json(self.command, error))
            raise CommandRejected(f"{self._id}: {error}", error.reason) from None
        except (KeyboardInterrupt, Terminated):
            click.echo(f"seriatim: interrupted. {self._report_unknown()}", err=True)
            raise
        except SeriatimError as error:
            cause = "no response in time" if isinstance(error, NoAnswer) else str(error)
            raise NoAnswer(f"{cause}. {self._report_unknown()}") from error

    def _send_as_next(self, client: Client) -> np.ndarray:
        """A session executes each command once, so a repeat is another sender's identical transfer."""
        for _ in range(ATTEMPTS_MAX):
            try:
                if not _is_repeat(rows := administer(client, self.command)):
                    return rows
            except CommandRejected as error:
                if error.reason not in TAKEN:
                    raise
            self.command = replace(self.command, number=self.command.number + 1)
        raise CommandRejected("another sender takes each number first; use another --source", TAKEN[0])

    @property
    def _id(self) -> str:
        return f"source {self.command.source}, number {self.command.number}"

    def _report_unknown(self) -> str:
        self._print_json(done=None, retry=(retry := _retry_line(self.command)))
        return f"The transfer may or may not have been executed. This retries it safely:\n{retry}"

    def _print_json(self, **fields: object) -> None:
        if self._as_json:
            print(json.dumps(plain({"command": command_name(self.command), **asdict(self.command), **fields})))


def _is_repeat(rows: np.ndarray) -> bool | None:
    """None if only the outcome has arrived, as after a reconnect without a recorder."""
    acks = rows[rows["kind"] == EventKind.ADMINISTERED]
    return bool(acks[0]["account"]) if len(acks) else None  # that column has `Administered.id`


def _next_number(source: str, funds: Funds) -> int:
    last = next((each.last_number for each in funds.sources if each.name == source), 0)
    if not last and source != DEFAULT_SOURCE:
        raise ConfigError(f"the venue has no source {source}; check the name, or open it with --number 1")
    return last + 1


def _check_arguments(command: TransferCommand, funds: Funds) -> None:
    """Refuse a typing error before it consumes a number."""
    if isinstance(command, SettleWithdrawal):
        sources = [each.source for each in funds.withdrawals if each.number == command.withdrawal]
        if sources and command.source not in sources:
            raise ConfigError(
                f"source {command.source} has no pending withdrawal {command.withdrawal}; did you mean "
                f"--source {' or '.join(sources)}?"
            )
    else:
        asset = asset_named(command.asset, funds.assets)
        if decimals_of(command.amount) > asset.decimals:
            raise ConfigError(f"{asset.name} has {asset.decimals} decimals; round {command.amount:f}")


def _describe(command: TransferCommand, name_of: Callable[[str], str]) -> str:
    def wallet(owner: str, account: int | str) -> str:
        return name_of(owner) + (f" (account {account})" if account else "")

    if isinstance(command, SettleWithdrawal):
        return f"withdrawal {command.withdrawal} is {'paid' if command.paid else 'cancelled'}"
    amount, owner = f"{command.amount:,f} {command.asset}", wallet(command.owner, command.account)
    match command:
        case Deposit():
            return f"{amount} deposited for {owner}"
        case Withdraw():
            return f"{amount} of {owner} held for withdrawal {command.number}, until it is settled"
        case Transfer():
            return f"{amount} transferred from {owner} to {wallet(command.to_owner, command.to_account)}"


def _retry_line(command: TransferCommand) -> str:
    """The command line for exactly this transfer. It needs no recorder and no gateway."""
    context = click.get_current_context()
    options = [f"--source={command.source}", f"--number={command.number}"]
    options += [
        f"{parameter.opts[0]}={context.params[parameter.name]}"
        for parameter in context.command.params
        if parameter.name and parameter.name in REPEATED_OPTIONS and is_given(parameter.name)
    ]
    options += ["--json"] * context.params["as_json"]
    if isinstance(command, SettleWithdrawal):
        arguments = [str(command.withdrawal), "paid" if command.paid else "cancelled"]
    else:
        owners = command.owner, *([command.to_owner] if isinstance(command, Transfer) else [])
        arguments = [*map(exact_name, owners), f"{command.amount:f}", command.asset]
        options.append("--unchecked")
    words = [*options, "--", *arguments] if arguments[-1].startswith("-") else [*arguments, *options]
    return f"seriatim admin funds {context.command.name} {shlex.join(words)}"
