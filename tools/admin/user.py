"""`seriatim admin user`: disabling and killing a user in all of its sessions."""

import click

from seriatim.auth.users import check_user_name
from seriatim.engine import SetUserStatus, UserAction
from seriatim.errors import ConfigError
from seriatim.tools.admin.execution import sends_command
from seriatim.tools.admin.param_types import ID_MAX
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import option

HELP = {
    UserAction.DISABLE: (
        "Log a user off and refuse new logons.",
        "This applies to direct clients, all gateways and the recorder, until `enable`. Live orders stay, unless they "
        "are cancelled on disconnect; `kill` cancels them.",
    ),
    UserAction.ENABLE: (
        "Let a user log on and trade again.",
        "This reverses `disable`, `kill` and removal from the list of users.",
    ),
    UserAction.KILL: (
        "Cancel a user's orders and reject new ones.",
        "This applies to all of the user's sessions, future ones included, until `release` or `enable`. The user can "
        "still log on and read.",
    ),
    UserAction.RELEASE: ("Lift a user's kill switch.", "A disabled user stays disabled."),
}
EXAMPLES = """For a gateway client with no user NAME, pass one of its sessions with --of-session.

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
    def run(target: str, of_session: int | None) -> SetUserStatus:
        if bool(target) == (of_session is not None):
            raise click.UsageError("give either a user's NAME or --of-session.")
        try:
            check_user_name(target)
        except ConfigError as error:
            raise click.BadParameter(str(error), param_hint="NAME") from None
        return SetUserStatus(action, target, of_session or 0)

    return run


for user_action in HELP:
    command.add_command(status_command(user_action))
