"""`seriatim admin user`: disabling and killing a user in all of its sessions."""

from contextlib import suppress
from dataclasses import replace
from functools import partial

import click

from seriatim.config import ClientConfig
from seriatim.engine import FieldOutOfRangeError, SetUserStatus, UserAction
from seriatim.engine.values import owner_name
from seriatim.errors import SeriatimError
from seriatim.tools.admin.execution import Action, execute, sends_command
from seriatim.tools.admin.param_types import ID_MAX
from seriatim.tools.admin.wallet_owners import WalletOwners
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import option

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
EXAMPLES = """NAME is a user or customer, key:NAME for an API key, or fix:COMPID for a FIX client.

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
    @click.argument("target", metavar="[NAME]", default="")
    @option(
        "--of-session",
        type=Integer(1, ID_MAX),
        metavar="SESSION",
        help="Apply to the owner of this session instead of NAME.",
    )
    @sends_command
    def run(target: str, of_session: int | None) -> SetUserStatus | Action:
        if bool(target) == (of_session is not None):
            raise click.UsageError("give either a user's NAME or --of-session.")
        if target.startswith(("fix:", "tenant:")):
            return partial(_send_to_tenant, SetUserStatus(action, target))
        try:
            owner_name("NAME", target)
        except FieldOutOfRangeError as error:
            raise click.BadParameter(str(error), param_hint="NAME") from None
        return SetUserStatus(action, target, of_session or 0)

    return run


def _send_to_tenant(status: SetUserStatus, config: ClientConfig, as_json: bool) -> None:
    """The log has no alias for a removed client, or for that of a gateway which admits everybody."""
    owners = WalletOwners(replace(config, timeout_s=min(config.timeout_s, LOOKUP_TIMEOUT_S)))
    with suppress(SeriatimError):  # the engine then decides, because a kill must not depend on a recorder
        if not owners.is_known(status.user):
            status = replace(status, user=owners.resolve(status.user, unchecked=True))
    execute(config, status, as_json)


for user_action in HELP:
    command.add_command(status_command(user_action))
