"""`seriatim admin`: operator commands for a running node."""

import click

from seriatim.engine import RiskScope
from seriatim.tools.commands.admin import (
    calendar,
    credentials,
    customer,
    fees,
    fix_session,
    funds,
    halt,
    instrument,
    limits,
    reload,
    settings,
    show,
    trade,
    user,
)
from seriatim.tools.commands.admin.kill_switch import kill_switch_group
from seriatim.tools.groups import TaskGroup

TASKS = {
    "Markets": ("instrument", "calendar", "halt", "trade"),
    "Money": ("asset", "funds", "fees"),
    "Risk": ("limits", "session", "account"),
    "Access": ("customer", "user", "api-key", "fix-client", "fix-session", "operator-key"),
    "Settings": ("show", "settings", "reload"),
}


@click.group("admin", cls=TaskGroup, tasks=TASKS)
def command() -> None:
    """Manage a running venue: instruments, phases, funds, risk limits, halts and kill switches.

    Each subcommand logs on, sends one command and prints the result. It needs the operator's key or the key of a user
    with the role `administer`, unless the node runs without keys. A rejected command prints the reason and exits with
    code 1. `show` does not log on: it reads the settings from the journal.

    `settings`, `reload` and the commands for credentials need the venue's system account, or --cluster. On a host of a
    cluster, no command needs that option.

    `session` and `account` stop one session or account; `user` stops a user in all sessions.

    \b
    Examples:
      seriatim admin instrument add ELM --tick-size 0.01 --lot-size 1
      seriatim admin limits set session 7 --max-quantity 1000 --rate 100/1s
      seriatim admin halt --all
      seriatim admin session kill 7 --user control --key-file control.key
      seriatim admin show my-venue/journal
    """


command.add_command(instrument.command)
command.add_command(calendar.command)
command.add_command(funds.asset)
command.add_command(funds.command)
command.add_command(fees.command)
command.add_command(limits.command)
command.add_command(kill_switch_group(RiskScope.SESSION, "a session"))
command.add_command(kill_switch_group(RiskScope.ACCOUNT, "an account"))
command.add_command(customer.command)
command.add_command(user.command)
command.add_command(credentials.operator_key)
command.add_command(credentials.api_key)
command.add_command(credentials.fix_client)
command.add_command(fix_session.command)
command.add_command(reload.command)
command.add_command(settings.command)
command.add_command(halt.command)
command.add_command(trade.command)
command.add_command(show.command)
