"""`seriatim admin user`: disabling and killing a user in all of its sessions."""

from contextlib import suppress
from dataclasses import replace
from functools import partial

import click

from seriatim.config import ClientConfig
from seriatim.engine import FieldOutOfRangeError, SetUserStatus, UserAction
from seriatim.engine.values import owner_name
from seriatim.errors import CommandRejected, SeriatimError
from seriatim.tools.commands.admin.execution import Action, execute, raise_rejections, sends_command
from seriatim.tools.commands.admin.param_types import ID_MAX
from seriatim.tools.commands.admin.wallet_owners import WalletOwners
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import option

LOOKED_UP = "fix:", "tenant:"
LOOKUP_TIMEOUT_S = 2.0
HELP = {
    UserAction.DISABLE: (
        "Log a user off and refuse new logons.",
        "This applies to direct clients, all gateways and the recorder, until `enable`. Live orders stay, unless they "
        "are cancelled on disconnect; `kill` cancels them.",
    ),
    UserAction.ENABLE: (
        "Let a user log on and trade again.",
        "This reverses `disable`, `kill` and removal from the list of users. It also unlocks an owner whose name "
        "was added again with a new secret, which then has its funds and orders.",
    ),
    UserAction.KILL: (
        "Cancel a user's orders and reject new ones.",
        "This applies to all of the user's sessions, future ones included, until `release` or `enable`. The user can "
        "still log on and read.",
    ),
    UserAction.RELEASE: ("Lift a user's kill switch.", "A disabled user stays disabled."),
}
EXAMPLES = """NAME is a user or customer, key:NAME for an API key, or fix:COMPID for a FIX client. Several
names get one result each, also after a rejection.

\b
Examples:
  seriatim admin user {action} alice
  seriatim admin user {action} --of-session 7
"""


@click.group("user", short_help="Add, remove, disable or kill a user, or rotate its key.")
def command() -> None:
    """Manage users and their keys, in all sessions and through all gateways."""


def status_command(action: UserAction) -> click.Command:
    """The subcommand for one action."""
    name, (summary, details) = action.name.lower(), HELP[action]

    @click.command(name, short_help=summary, help=f"{summary}\n\n{details}\n\n{EXAMPLES.format(action=name)}")
    @click.argument("targets", metavar="[NAME]...", nargs=-1)
    @option(
        "--of-session",
        type=Integer(1, ID_MAX),
        metavar="SESSION",
        help="Apply to the owner of this session instead of NAME.",
    )
    @sends_command
    def run(targets: tuple[str, ...], of_session: int | None) -> SetUserStatus | Action:
        if any(targets) == (of_session is not None):
            raise click.UsageError("give either a user's NAME or --of-session.")
        if of_session is not None:
            return SetUserStatus(action, "", of_session)
        try:
            for target in targets:
                if not target.startswith(LOOKED_UP):
                    owner_name("NAME", target)
        except FieldOutOfRangeError as error:
            raise click.BadParameter(str(error), param_hint="NAME") from None
        return partial(_send, action, targets)

    return run


def _send(action: UserAction, names: tuple[str, ...], config: ClientConfig, as_json: bool) -> None:
    """Raises CommandRejected at the end if one was rejected."""
    owners = WalletOwners(replace(config, timeout_s=min(config.timeout_s, LOOKUP_TIMEOUT_S)))
    rejected = list[tuple[str, CommandRejected]]()
    for name in names:
        try:
            execute(config, SetUserStatus(action, _resolved(name, owners)), as_json)
        except CommandRejected as error:
            if len(names) == 1:
                raise
            rejected.append((name, error))
    raise_rejections(rejected)


def _resolved(name: str, owners: WalletOwners) -> str:
    """The log has no alias for a removed client, or for that of a gateway which admits everybody."""
    with suppress(SeriatimError):  # the engine then decides, because a kill must not depend on a recorder
        if name.startswith(LOOKED_UP) and not owners.is_known(name):
            return owners.resolve(name, unchecked=True)
    return name


for user_action in HELP:
    command.add_command(status_command(user_action))
