"""`seriatim admin trade`: void erroneous trades."""

import click

from seriatim.engine import BustTrade
from seriatim.tools.commands.admin.execution import sends_command
from seriatim.tools.options.param_types import Integer


@click.group("trade")
def command() -> None:
    """Void erroneous trades."""


@command.command("bust", short_help="Void a trade.")
@click.argument("trade_id", type=Integer(0, 2**64 - 1))
@sends_command
def bust_command(trade_id: int) -> BustTrade:
    """Void the trade TRADE_ID, as given in both parties' fills.

    Both parties are notified and their positions are reversed. The last price on which stops trigger does not
    change; market data statistics and bars are corrected. Only the last 65,536 trades can be voided.

    Funds and fees are returned, even if they have been spent, and orders that are no longer covered are cancelled.
    With a recorder, it lists the wallets in deficit and their pending withdrawals.

    \b
    Examples:
      seriatim admin trade bust 4711
    """
    return BustTrade(trade_id)
