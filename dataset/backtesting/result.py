"""`Backtest`: the result of `seriatim.backtest`."""

from datetime import UTC, tzinfo
from decimal import Decimal
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from seriatim._common.atomic_files import write_file
from seriatim._common.extras import optional_extra
from seriatim.dataset.backtesting.costs import Amount, CostSchedule, parse_amount
from seriatim.dataset.journal import Journal
from seriatim.dataset.times import parse_zone
from seriatim.errors import ConfigError

if TYPE_CHECKING:
    import pyarrow as pa
    from matplotlib.figure import Figure

    from seriatim.dataset.backtesting.summary import ProgramActivity

RECORDING_USER = "recording"
"""The user of the recorded orders. All other sessions are the program's."""


class InstrumentSummary(NamedTuple):
    """The totals of all the program's sessions in one instrument. Amounts are exact, in currency and units."""

    orders: int
    """New orders, including rejected ones."""
    rejects: int
    """Rejected new orders."""
    fills: int
    bought: Decimal
    sold: Decimal
    position: Decimal
    mark_price: Decimal | None
    """The mid price at the end of the recording, which the program cannot move. If that book is one-sided or crossed,
    the price of the last recorded trade in the range; None without one.
    """
    fees: Decimal
    """The total of the fills' fees; negative for a net rebate."""
    profit: Decimal | None
    """Sales, minus purchases, plus the position at the mark price, all times the multiplier, minus the fees. None for a
    position without a mark.
    """


class Backtest:
    """The result of `backtest`. `fills`, `summary` and `rejects` are read from its journal on first use, and raise
    ConfigError without pyarrow.
    """

    def __init__(
        self,
        *,
        journal: Journal,
        recorded: Journal,
        hash: str,  # noqa: A002
        fee_rate: Decimal | None = None,
        costs: CostSchedule | None = None,
    ) -> None:
        if fee_rate is not None and costs is not None:
            raise ConfigError("fee_rate and costs exclude each other: pass one of them")
        self.journal = journal
        """The commands of the recording and of the program, as an ordinary journal."""
        self.hash = hash
        """The hash of the run. The same recording, program and options give the same hash."""
        self._recorded, self._costs = recorded, costs or CostSchedule(fee_rate=fee_rate)

    def __repr__(self) -> str:
        return f"<Backtest of {self._recorded.source}, hash {self.hash}>"

    @property
    def fills(self) -> "pa.Table":
        """The program's fills in log order, each with its `fee`, without busted ones. A self-trade has a row for each
        side.
        """
        return self._activity.fills

    @cached_property
    def summary(self) -> dict[str, InstrumentSummary]:
        """The totals of each instrument for which the program sent an order, by its latest symbol. A delisted
        instrument whose symbol was reused has its id appended: "OAK (1)".
        """
        return self._activity.summary(self._recorded)

    @cached_property
    def rejects(self) -> dict[str, int]:
        """The number of the program's rejected commands, including cancels, by reject reason."""
        return self._activity.rejects()

    def plot(
        self, path: Path | str | None = None, *, symbol: str | None = None, zone: tzinfo | str | None = None
    ) -> "Figure":
        """Draw the recorded prices with the fills, the position and the profit, and return the Matplotlib figure.

        `path` is a .png or .html file to write. `symbol` defaults to the instrument with the most fills, and the `zone`
        of the time axis to the recording's, or UTC. Raises ConfigError, InstrumentLookupError and OSError.
        """
        with optional_extra("plot"):
            from seriatim.dataset.backtesting.plot import check_path, draw  # noqa: PLC0415 - optional
            from seriatim.dataset.chart import render  # noqa: PLC0415 - optional

        if path is not None:
            check_path(path := Path(path).expanduser())
        axis_zone = parse_zone(zone or self._recorded.source.zone or UTC)
        figure = draw(self._activity, self._recorded, symbol, axis_zone)
        if path is not None:
            write_file(path, render(figure, as_html=path.suffix.lower() != ".png"))
        return figure

    @cached_property
    def _activity(self) -> "ProgramActivity":
        with optional_extra("query"):
            from seriatim.dataset.backtesting.summary import ProgramActivity  # noqa: PLC0415 - optional

        return ProgramActivity(self.journal, self._costs)


def parse_fee_rate(value: Amount) -> Decimal:
    """A fee rate as it was written. Raises ConfigError. Like `Backtest(fee_rate=)`, it remains for callers of 0.4.0."""
    return parse_amount("fee_rate", "fee rate", value)
