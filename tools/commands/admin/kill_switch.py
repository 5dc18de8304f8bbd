"""`seriatim admin session` and `seriatim admin account`: kill switches."""

from functools import partial

import click

from seriatim.engine import Command, RiskScope, SetKillSwitch
from seriatim.tools.commands.admin.accounts import ACCOUNT, for_target, owner_option
from seriatim.tools.commands.admin.execution import Action, sends_command
from seriatim.tools.commands.admin.param_types import ID
from seriatim.tools.options.shared import stacked

# Help text templates.
KILL = """Cancel all orders of {subject} and reject new ones until it is released.{messages}

This does not stop the user: {workaround}. To stop the user, run `seriatim admin user kill`.

\b
Examples:
  seriatim admin {name} kill 7
"""
WORKAROUND = {
    RiskScope.SESSION: "they can open another session",
    RiskScope.ACCOUNT: "they can use another account, or none (account 0, which cannot be killed)",
}
MESSAGES = {RiskScope.SESSION: " A killed session cannot publish either.", RiskScope.ACCOUNT: ""}
RELEASE = """Accept new orders from {subject} again. Cancelled orders are not restored.

\b
Examples:
  seriatim admin {name} release 7
"""


def kill_switch_group(scope: RiskScope, subject: str) -> click.Group:
    """The `kill` and `release` commands for sessions or for accounts."""
    name = scope.name.lower()
    argument = partial(click.argument, "target", metavar=name.upper())
    target = stacked(argument(type=ACCOUNT), owner_option) if scope == RiskScope.ACCOUNT else argument(type=ID)
    group = click.Group(name, help=f"Engage or release the kill switch of {subject}.")

    @group.command(
        "kill",
        short_help="Cancel all orders and reject new ones.",
        help=KILL.format(subject=subject, name=name, workaround=WORKAROUND[scope], messages=MESSAGES[scope]),
    )
    @target
    @sends_command
    def kill_command(target: int | str, owner: str | None = None) -> Command | Action:
        return for_target(scope, target, owner, partial(SetKillSwitch, scope, engaged=True))

    @group.command("release", short_help="Accept new orders again.", help=RELEASE.format(subject=subject, name=name))
    @target
    @sends_command
    def release_command(target: int | str, owner: str | None = None) -> Command | Action:
        return for_target(scope, target, owner, partial(SetKillSwitch, scope, engaged=False))

    return group
