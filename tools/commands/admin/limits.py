"""`seriatim admin limits`: pre-trade risk limits of sessions and accounts."""

from functools import partial

import click

from seriatim.engine import CancelOn, Command, RiskScope, SetLimits, SetPosition
from seriatim.tools.commands.admin.accounts import ACCOUNT, for_target, owner_option
from seriatim.tools.commands.admin.execution import Action, sends_command
from seriatim.tools.commands.admin.instrument_names import InstrumentName
from seriatim.tools.commands.admin.param_types import COUNT, LOTS, VALUE, CancelOnList, Rate
from seriatim.tools.commands.admin.targets import require_settings
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import option, stacked

SCOPES = {scope.name.lower(): scope for scope in RiskScope}
SCOPE = click.argument("scope", metavar="session|account", type=click.Choice(list(SCOPES)))
TARGET = stacked(click.argument("target", metavar="ID", type=ACCOUNT), owner_option)
POSITION_MAX = 10**15


@click.group("limits", short_help="Set risk limits and positions of sessions and accounts.")
def command() -> None:
    """Set pre-trade risk limits and positions of sessions and accounts.

    There are no limits per user: a user can open another session, and each order names its own account. Account 0, used
    by orders that name none, cannot be limited.
    """


@command.command("set", short_help="Replace all limits of a session or an account.")
@SCOPE
@TARGET
@option("--max-quantity", "order_quantity_max", type=LOTS, help="Maximum order quantity, in lots.")
@option("--max-value", "order_value_max", type=VALUE, help="Maximum order value, in ticks × lots.")
@option(
    "--max-position",
    "position_max",
    type=LOTS,
    help="Maximum long or short position per instrument if all open orders fill, in lots.",
)
@option(
    "--max-open-orders",
    "open_orders_max",
    type=COUNT,
    help="Maximum number of resting orders plus untriggered stop orders.",
)
@option(
    "--rate", type=Rate(), metavar="N/TIME", help="Maximum rate of new orders, replaces and messages, such as 100/1s."
)
@option(
    "--cancel-on",
    type=CancelOnList(),
    metavar="WHEN",
    help="Cancel all orders on disconnect, logoff or both (comma-separated). Sessions only.",
)
@option("--none", "none", is_flag=True, help="Remove all limits.")
@sends_command
def set_command(
    *,
    scope: str,
    target: int | str,
    owner: str | None,
    rate: tuple[int, int] | None,
    cancel_on: CancelOn | None,
    none: bool,
    **maxima: int | None,
) -> Command | Action:
    """Replace all limits of a session or an account. Limits that you omit are removed.

    An order must satisfy the limits of both its session and its account. A client can also request --cancel-on for its
    own session.

    \b
    Examples:
      seriatim admin limits set session 7 --max-quantity 1000 --rate 100/1s \\
          --cancel-on disconnect,logoff
      seriatim admin limits set account 7 --max-position 5000
      seriatim admin limits set session 7 --none
    """
    require_settings(none, *maxima.values(), rate, cancel_on)
    messages, interval_ns = rate or (None, 0)
    cancel_on = CancelOn(0) if cancel_on is None else cancel_on
    limits = partial(
        SetLimits, SCOPES[scope], rate_interval_ns=interval_ns, messages_max=messages, cancel_on=cancel_on, **maxima
    )
    return for_target(SCOPES[scope], target, owner, limits)


@command.command("position", short_help="Set a position.")
@SCOPE
@TARGET
@option("--instrument", type=InstrumentName(), required=True, help="Instrument ID or symbol.")
@option(
    "--position",
    type=Integer(-POSITION_MAX, POSITION_MAX),
    required=True,
    help="Net position in lots; negative for short.",
)
@sends_command
def position_command(
    scope: str, target: int | str, owner: str | None, instrument: int, position: int
) -> Command | Action:
    """Set the position of a session or an account in an instrument. Later trades adjust it.

    \b
    Examples:
      seriatim admin limits position account 7 --instrument 1 --position -200
    """
    build = partial(SetPosition, SCOPES[scope], instrument=instrument, position=position)
    return for_target(SCOPES[scope], target, owner, build)
