"""The operator's subcommands of `seriatim service`."""

import json
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

import click

from seriatim._core.bus import SERVICES_LOGIC_VERSION
from seriatim.auth.users import check_user_name
from seriatim.client._admin import rejection_of
from seriatim.client._operator_session import operator_client
from seriatim.config import ClientConfig
from seriatim.engine.reasons import reject_text
from seriatim.errors import CommandRejected, ConfigError, NoAnswer, OutcomeUnknown
from seriatim.recorder.service_lookup import query_table
from seriatim.recorder.service_table import DENIED_OUTPUT, ServiceEntry, ServiceTable
from seriatim.schemas import ManageService, RejectReason, ServiceAction
from seriatim.services._execution.executor import check_name
from seriatim.services._execution.records import encode_record
from seriatim.tools.commands.admin.execution import Action, sends_command
from seriatim.tools.commands.service import SUBCOMMANDS
from seriatim.tools.commands.service.listing import describe_services, print_services
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import option
from seriatim.tools.output.labels import printable
from seriatim.tools.output.tables import print_line

RESTART = "Start its stopped copies again; `seriatim up` does so by itself, or at once on a reload."
ADVICE: dict[int, str] = {
    RejectReason.NOT_ALLOWED: "this needs the role `administer`; use the operator's key, or that of such a user",
    RejectReason.TOO_MANY_SERVICES: "its user has too many services; use another user",
    RejectReason.SERVICE_CONFLICT: "the service has just changed; check `seriatim service list`, and repeat this",
}

of_option = option(
    "--of",
    "owner",
    metavar="USER",
    help="The service's user; empty for the operator. [default: the only one with such a service, or the operator]",
)


class Change(NamedTuple):
    """A request about the service `entry`, and the text that reports its success."""

    action: ServiceAction
    entry: ServiceEntry
    text: str
    is_repeat: bool = False
    """True if the log has it already, and it is not sent."""
    new_name: str = ""
    callback: tuple[int, int] = 0, 0

    def encode(self) -> bytes:
        """The command: a probe with a `ManageService`."""
        (seq, callback), names = self.callback, {"name": self.entry.name, "new_name": self.new_name}
        record = ManageService(
            action=self.action, user=self.entry.user, logic_version=0, seq=seq, callback=callback, **names
        )
        return encode_record(record)


@click.group("service")
def command() -> None:
    """Manage the services that the log records."""


@command.command("list", short_help=SUBCOMMANDS["list"])
@sends_command
def list_command() -> Action:
    """List the services: all of them with the role administer or observe, and otherwise the user's own.

    A service is active, has no holder, has failed, is retired, or is not recorded because its copies are of release
    0.4.0. Its lag is the age of the first event that it has not settled; finding that needs the role observe. The
    state seq is that of its newest snapshot in the log.

    \b
    Examples:
      seriatim service list
      seriatim service list --cluster cluster.toml --json
    """
    return _list


def _list(config: ClientConfig, as_json: bool) -> None:
    table = query_table(config)
    services = describe_services(table, config)
    if as_json:
        print(json.dumps({"seq": table.seq, "services": services}))
    else:
        print_services(services)


@command.command("skip", short_help=SUBCOMMANDS["skip"])
@click.argument("name")
@click.argument("seq", type=Integer(1))
@of_option
@sends_command
def skip_command(name: str, seq: int, owner: str | None) -> Action:
    """Have every copy of the service NAME skip the callback that has failed at SEQ. Needs the role administer.

    `seriatim service list` shows the seq and the error. The stopped copies must then be started again.

    \b
    Examples:
      seriatim service skip LossLimit 4711
    """

    def plan(table: ServiceTable) -> Change:
        entry = _existing(table, name, owner)
        text = f"{name} skips the input at seq {seq}. {RESTART}"
        if entry.failure and entry.failure[0] == (seq, DENIED_OUTPUT):
            raise ConfigError(f"only an input that raises can be skipped: {printable(entry.failure[1])}")
        if entry.failure and entry.failure[0][0] == seq:
            return Change(ServiceAction.SKIP, entry, text, callback=entry.failure[0])
        if any(skipped == seq for skipped, _ in entry.skips):
            return Change(ServiceAction.SKIP, entry, text, is_repeat=True)
        state = f"has failed at seq {entry.failure[0][0]}, not {seq}" if entry.failure else "has not failed"
        raise ConfigError(f"{name} {state}; only the failure that `seriatim service list` shows can be skipped")

    return _action(plan, owner, name)


@command.command("retire", short_help=SUBCOMMANDS["retire"])
@click.argument("name")
@of_option
@sends_command
def retire_command(name: str, owner: str | None) -> Action:
    """Retire the service NAME: no copy may run, and it holds neither history nor topics. Needs the role administer.

    Retention may then remove its state, after which `admit` cannot bring it back.

    \b
    Examples:
      seriatim service retire LossLimit --of risk
    """
    text = f"{name} is retired. Remove it from the venue's file, and from wherever else its copies are started."
    return _action(lambda table: Change(ServiceAction.RETIRE, _existing(table, name, owner), text), owner, name)


@command.command("admit", short_help=SUBCOMMANDS["admit"])
@click.argument("name")
@of_option
@sends_command
def admit_command(name: str, owner: str | None) -> Action:
    """Let the service NAME run: a retired one, or a new one that is refused because it looks like another one renamed.
    Needs the role administer.

    A new service acts on all inputs that it reads, even if the other one has acted on them. To continue that one
    instead, use `rename`.

    \b
    Examples:
      seriatim service admit SecondBuyer --of desk
    """

    def plan(table: ServiceTable) -> Change:
        if (entry := _find(table, name, owner)) is None and owner is None and any(it.user for it in table.entries):
            raise ConfigError(f"{name} has never run, so name its user with --of; for the operator, use --of ''")
        entry = entry or ServiceEntry(name, owner or "")
        return Change(ServiceAction.ADMIT, entry, f"{name} of {entry.user or 'the operator'} may run. {RESTART}")

    return _action(plan, owner, name)


@command.command("rename", short_help=SUBCOMMANDS["rename"])
@click.argument("old")
@click.argument("new")
@of_option
@sends_command
def rename_command(old: str, new: str, owner: str | None) -> Action:
    """Let copies named NEW continue the service OLD, with its state and its outputs. Needs the role administer.

    \b
    Examples:
      seriatim service rename LossLimit DailyLossLimit
    """

    def plan(table: ServiceTable) -> Change:
        entry = _find(table, old, owner)
        if entry is None and not ((entry := _find(table, new, owner)) and entry.new_name == new):
            raise _unknown(old, owner)  # otherwise this very command has replaced the name
        text = f"Copies named {new} continue the service that began as {entry.name}. {RESTART}"
        return Change(ServiceAction.RENAME, entry, text, (entry.new_name or entry.name) == new, new)

    return _action(plan, owner, old, new)


def _find(table: ServiceTable, name: str, owner: str | None) -> ServiceEntry | None:
    """Raises ConfigError if the name is ambiguous."""
    users = sorted({entry.user for entry in table.entries if name in (entry.name, entry.new_name)})
    if owner is None and len(users) > 1 and "" not in users:
        raise ConfigError(f"the users {', '.join(users)} each have a service {name}; choose one with --of")
    return table.find(name, min(users, default="") if owner is None else owner)


def _existing(table: ServiceTable, name: str, owner: str | None) -> ServiceEntry:
    if (entry := _find(table, name, owner)) is None:
        raise _unknown(name, owner)
    return entry


def _unknown(name: str, owner: str | None) -> ConfigError:
    whose = "there is" if owner is None else f"{owner or 'the operator'} has"
    return ConfigError(f"{whose} no service {name} that this user may see; `seriatim service list` shows them")


def _action(plan: Callable[[ServiceTable], Change], owner: str | None, *names: str) -> Action:
    try:
        check_user_name(owner or "")
        for name in names:
            check_name(name)
    except ConfigError as error:
        raise click.UsageError(f"{error}.") from None
    return partial(_execute, plan)


def _execute(plan: Callable[[ServiceTable], Change], config: ClientConfig, as_json: bool) -> None:
    try:
        with operator_client(config) as client:
            if client.logic_version < SERVICES_LOGIC_VERSION:
                raise ConfigError(
                    f"the log records services from logic version {SERVICES_LOGIC_VERSION} on, and the venue has "
                    f"{client.logic_version}; finish the upgrade first"
                )
            change = plan(query_table(config, asks_node=True))
            probe = change.encode()
            if not change.is_repeat and (rejection := rejection_of(probe, client.call(probe))):
                raise _explained(change, rejection.reason)
    except OutcomeUnknown as error:
        raise NoAnswer(f"no response within {config.timeout_s:g} s; it is safe to repeat this command") from error
    text = printable(change.text)
    if as_json:
        names = {"name": change.new_name or change.entry.new_name or change.entry.name, "user": change.entry.user}
        print(json.dumps({"command": change.action.name.lower(), "done": True, **names, "text": [text]}))
    else:
        print_line(text)


def _explained(change: Change, reason: int) -> CommandRejected:
    advice = ADVICE.get(reason) or reject_text(reason)
    if (change.action, reason) == (ServiceAction.RENAME, RejectReason.SERVICE_CONFLICT):
        advice = f"a service of that user has run as {change.new_name}, or was renamed to it; choose another name"
    name = printable(change.entry.new_name or change.entry.name)
    return CommandRejected(f"cannot {change.action.name.lower()} {name}: {advice}", reason)
