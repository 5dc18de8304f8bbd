"""The drill's traders, and the checks of what each of them knows."""

from decimal import Decimal
from functools import partial
from http import HTTPStatus

from seriatim.tools.drill.years.checker import Holdings, YearsChecker
from seriatim.tools.drill.years.venue import HTTP_ACCOUNTS, DrillVenue, http_key
from seriatim.tools.traders.base import SYMBOL, TICKS_PER_UNIT, TIMEOUT_S, Trader
from seriatim.tools.traders.fix import FixTrader
from seriatim.tools.traders.http import HttpTrader
from seriatim.tools.traders.python import PythonTrader
from seriatim.tools.traders.retrying_http import RetryingHttpClient

FIX_ACCOUNTS, PYTHON_ACCOUNTS = (1, 2), (5, 6)


class Accounts:
    """Two traders per protocol, each with an account of its own. They report to `checker`."""

    def __init__(self, venue: DrillVenue, checker: YearsChecker) -> None:
        self._checker = checker
        self._http = [_http_trader(venue, account) for account in HTTP_ACCOUNTS]
        self.traders: list[Trader] = [
            *(FixTrader(venue.fix.port, account, resets_daily=account == 1) for account in FIX_ACCOUNTS),
            *self._http,
            *(PythonTrader(venue.client_config, account, is_named=True) for account in PYTHON_ACCOUNTS),
        ]
        self.expected_notices: dict[Trader, set[str]] = {trader: set() for trader in self.traders}
        """The kinds of notice that are allowed until a trader's next check. Any other is a violation."""
        for trader in self.traders:
            trader.on_id, trader.on_notice = checker.check_id, partial(self._on_notice, trader)

    def check(self, trader: Trader, expected: Holdings) -> None:
        """Compare position and live orders with the journal's. After a reported gap the position is corrected."""
        assert expected.positions is not None
        if trader.has_gap:
            trader.correct_position(expected.positions[trader.account])
        found = Holdings(live_orders=trader.live_orders(), positions={trader.account: trader.position})
        self._checker.check_holdings("clients", trader.name, found, expected)
        if isinstance(trader, HttpTrader):
            found = Holdings(positions={trader.account: trader.reported_position()})
            self._checker.check_holdings("clients", f"{trader.name}, GET /positions", found, expected)
        self.expected_notices[trader].clear()

    def read_book(self) -> Holdings:
        """The price levels that the HTTP gateway has received from the publisher."""
        book = self._http[0].request("GET", f"/instruments/{SYMBOL}/book?depth=100")
        levels = ((sign, *level) for sign, side in ((1, book["bids"]), (-1, book["asks"])) for level in side)
        return Holdings(levels={sign * int(Decimal(price) * TICKS_PER_UNIT): int(lots) for sign, price, lots in levels})

    def _on_notice(self, trader: Trader, kind: str) -> None:
        if kind not in self.expected_notices[trader]:
            self._checker.add_violation("clients", f"{trader.name}: notified of a {kind} without a cause")


def _http_trader(venue: DrillVenue, account: int) -> HttpTrader:
    gateways, retried = [("127.0.0.1", venue.http.port)], [HTTPStatus.SERVICE_UNAVAILABLE]
    client = RetryingHttpClient(
        gateways, http_key(account), timeout_s=TIMEOUT_S, retried=retried, retry_for_s=TIMEOUT_S
    )
    return HttpTrader(client, account, uses_keys=False)
