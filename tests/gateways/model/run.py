"""A run of the model-based test: traders and operators act at random, across restarts, until a mismatch."""

import time
from collections import Counter
from collections.abc import Callable, Collection
from functools import partial
from itertools import product
from pathlib import Path

from seriatim.engine import SetPhase
from seriatim.schemas import TradingPhase
from tests.gateways.fix_operator import fix_session
from tests.gateways.model.book import Book, Trade
from tests.gateways.model.choices import Choices
from tests.gateways.model.drop_copy import DropCopy
from tests.gateways.model.fix_client import ModelFixClient
from tests.gateways.model.history import History, Mismatch
from tests.gateways.model.http_client import ModelHttpClient
from tests.gateways.model.http_endpoint import Endpoint
from tests.gateways.model.listings import DUPLICATE, FIRST_LISTINGS, Listing
from tests.gateways.model.market_operator import MarketOperator
from tests.gateways.model.processes import Processes, running_venue
from tests.gateways.model.reloads import Reloads

FIX_VERSIONS = "FIX.4.2", "FIX.4.4", "FIX.5.0SP2"
HTTP_KEYS = "alice", "bob"
RESTARTS = (*product(("node", "fix", "http"), (False, True)), ("new day", False))
"""(process, is_crash) pairs. Restarts are slow, so a run cycles through this fixed set in random order."""
AUCTIONS = ("opg", TradingPhase.OPENING_AUCTION, "4"), ("cls", TradingPhase.CLOSING_AUCTION, "5")
"""The time in force, the phase and TradSesStatus (340) of each auction."""
RESTART_EVERY = 100
CHANGE_EVERY = 37
"""The steps between changes of instruments and settings, which a run also cycles through."""
QUICK_STEPS = RESTART_EVERY * len(RESTARTS) + 50
"""The number of steps in CI: enough to perform each kind of restart once."""


class Run:
    """Schedules the traders. One acts at a time, so the seed determines every trade."""

    def __init__(self, processes: Processes, book: Book, choices: Choices, history: History) -> None:
        self._processes, self._choices, self._history, self._book = processes, choices, history, book
        shared = self._book, choices, history
        self._fix = [ModelFixClient(version, processes.fix.port, *shared, sender="DESK") for version in FIX_VERSIONS]
        if choices.has("hub-firms"):
            self._fix.append(ModelFixClient(choices.choice(FIX_VERSIONS), processes.fix.port, *shared, sender="HUB"))
        port, secrets = processes.http.port, processes.settings.secrets
        self._http = [ModelHttpClient(name, Endpoint(port, secrets[name]), *shared) for name in HTTP_KEYS]
        self._operator, self._reloads = MarketOperator(processes, *shared), Reloads(processes, history)
        self._drop_copies = (
            [DropCopy(processes.fix.port, self._fix, choices, history)] if choices.has("drop-copy") else []
        )
        self._restarts: list[tuple[str, bool]] = []
        self._changes: list[Callable[[], None]] = []

    def step(self) -> None:
        """Perform one random action."""
        choices = self._choices
        self._history.step += 1
        if self._history.step % RESTART_EVERY == 0 and choices.uses("restarts"):
            self._restart()
        elif self._history.step % CHANGE_EVERY == 0:
            self._changes = self._changes or self._shuffled_changes()
            if self._changes:
                self._changes.pop()()
        elif choices.uses("busts", 0.025) and (trade := self._operator.choose_trade()):
            self._bust(trade)
        elif choices.uses("auctions", 0.01) and choices.has("fix"):
            self._auction()
        elif choices.uses("duplicate-symbols", 0.005):
            self._operator.define_duplicate()
        elif choices.uses("drop-copy", 0.03):
            self._drop_copies[0].act()
        elif choices.uses("fix", 0.55) or not choices.uses("http"):
            self._fix_action(choices.choice(self._fix))
        else:
            self._http_action(choices.choice(self._http))

    def finish(self) -> None:
        """Let every trader check its orders, and compare the model's book with the journal's."""
        self._catch_up()
        for trader in self._fix:
            trader.check_live_orders()
        for drop_copy in self._drop_copies:
            drop_copy.finish()
        real_book = self._processes.real_book()
        for symbol, listing in self._book.listed.items():
            for side in ("buy", "sell"):
                orders, actual = self._book.queue(symbol, side), real_book.pop((listing.id, side), [])
                expected = [
                    (order.order_id, int(order.terms.price / listing.tick), int(order.leaves / listing.lot))
                    for order in orders
                ]
                if actual != expected:
                    missing = [order for order, row in zip(orders, expected, strict=True) if row not in actual]
                    raise Mismatch(f"the {side} side of {symbol} should be {expected}\nand is {actual}", missing)
                self._history.checked["resting order"] += len(orders)
        if real_book:
            raise Mismatch(f"orders rest in a book that no symbol names: {real_book}")

    def _shuffled_changes(self) -> list[Callable[[], None]]:
        choices, operator, reloads = self._choices, self._operator, self._reloads
        kinds = {"amendments": operator.amend, "renames": operator.rename, "delistings": operator.delist}
        changes = [partial(self._change_instrument, change) for name, change in kinds.items() if choices.has(name)] * 2
        if choices.has("reloads") and choices.has("http"):
            changes.append(partial(reloads.replace_key, choices.choice(self._http)))
            tenant = self._http[HTTP_KEYS.index("bob")]
            changes += [partial(reloads.replace_disabled_key, tenant), partial(reloads.assign_key_user, tenant)]
        if choices.has("reloads") and choices.has("fix"):
            changes += [
                partial(each, choices.choice(self._fix)) for each in (reloads.revoke_client, reloads.assign_client_user)
            ]
        return choices.sample(changes, len(changes))

    def _change_instrument(self, change: Callable[[Listing], None]) -> None:
        old = self._operator.choose_listing()
        if self._choices.uses("retries", 0.5):
            self._choices.choice(self._http).cancel_all(old.symbol)
        change(old)
        self._catch_up()
        self._repeat_requests(old.symbol)

    def _bust(self, trade: Trade) -> None:
        """Bust a trade. That changes what a new quantity means, so its live orders get one before and after."""
        live = [order for order in trade.orders if order.is_live]
        for trader, order in product(self._http, live):
            trader.enlarge(order)
        self._operator.bust(trade)
        self._catch_up()
        self._repeat_requests(trade.orders[0].terms.instrument)
        for trader, order in product((*self._fix, *self._http), live):
            trader.enlarge(order)

    def _repeat_requests(self, symbol: str) -> None:
        if self._choices.has("retries"):
            for trader in self._http:
                trader.repeat_requests(symbol)

    def _catch_up(self) -> None:
        """Check the effects of the operator's last command."""
        for trader in self._fix:
            trader.catch_up()
        for trader in self._http:
            trader.check_account()
        if self._choices.has("statistics"):
            self._operator.check_statistics()

    def _auction(self) -> None:
        """Let the FIX traders fill the books of an auction, and then resume continuous trading."""
        self._book.auction, phase, status = self._choices.choice(AUCTIONS)
        self._history.add_context(f"{phase.name} begins")
        self._processes.node.administer(SetPhase(phase))
        self._choices.choice(self._fix).await_status("2", status)
        for trader in self._choices.choices(self._fix, k=8):
            trader.trade()
        self._history.add_context(f"{phase.name} ends")
        self._processes.node.administer(SetPhase(TradingPhase.CONTINUOUS))
        self._book.end_auction()
        self._choices.choice(self._fix).await_status(status, "2")

    def _fix_action(self, trader: ModelFixClient) -> None:
        chance = self._choices.random()
        if chance < 0.1:
            trader.leave()
        elif chance < 0.12:
            trader.trade(trader.drop_connection)
        elif chance < 0.14 and self._choices.has("operator"):
            trader.call_operator(partial(fix_session, self._processes.node.aeron_dir))
        else:
            trader.trade()

    def _http_action(self, trader: ModelHttpClient) -> None:
        if self._choices.uses("races", 0.1):
            trader.race()
        elif self._choices.uses("refusals", 0.05):
            trader.misprice()
        elif self._choices.uses("unknown-symbols", 0.02):
            trader.quote_unknown_symbol()
        elif self._choices.uses("second-gateway", 0.1):
            self._use_other_gateway(trader)
        elif self._choices.uses("websocket", 0.25):
            trader.trade_on_socket()
        elif self._choices.uses("history", 0.08):
            trader.check_account()
        else:
            trader.trade()

    def _use_other_gateway(self, trader: ModelHttpClient) -> None:
        """Read a trader's account at the other gateway while it is connected to its own, or move it there."""
        (port,) = set(self._processes.http_ports) - {trader.endpoint.port}
        if self._choices.uses("websocket", 0.6):
            holder = "viewer" if trader.name == "alice" and self._choices.random() < 0.5 else trader.name
            trader.trade_on_socket(reader=Endpoint(port, self._processes.settings.secrets[holder]))
        else:
            trader.move_to(port)
            trader.trade()

    def _restart(self) -> None:
        """Perform the next restart while requests are in flight."""
        choices = self._choices
        self._restarts = self._restarts or choices.sample(RESTARTS, len(RESTARTS))
        name, is_crash = self._restarts.pop()
        if name == "new day":
            self._begin_day()
            return

        def restart() -> None:
            self._history.add_context(f"{name} {'is killed' if is_crash else 'stops'} and starts again")
            self._history.checked[f"restart of {name}"] += 1
            self._processes.restart(name, is_crash)

        gateway = choices.choice(("fix", "http")) if name == "node" else name
        if not choices.uses(gateway):
            restart()
        elif gateway == "fix":
            choices.choice(self._fix).trade(restart)
        else:
            cancelling_trader = choices.choice(self._http)
            for trader in self._http:
                trader.move_to(self._processes.http.port)
                trader.wind_down(cancels_all=trader is cancelling_trader)
            port = choices.choice(self._processes.http_ports) if name == "http" else self._processes.http.port
            choices.choice(self._http).trade_across(restart, port)
            for trader in self._http:
                trader.start_over()

    def _begin_day(self) -> None:
        if self._choices.uses("new-days"):
            for trader in (*self._fix, *self._drop_copies):
                trader.end_day()
            self._history.add_context("a new day begins")
            self._history.checked["new day"] += 1
            self._processes.begin_day()


def run(folder: Path, seed: int, steps: int, seconds: float = float("inf"), without: Collection[str] = ()) -> Counter:
    """Run in an empty directory for `steps` or `seconds`, and return how often each outcome was checked.

    Raises Mismatch or Stalled, with a note on how to reproduce the failure.
    """
    listings = FIRST_LISTINGS[:2] if "more-instruments" in without else FIRST_LISTINGS
    choices, history = Choices(seed, book := Book(listings), without), History()
    duplicates = [DUPLICATE] if choices.has("duplicate-symbols") else []
    with running_venue(folder, [*duplicates, *listings], choices.has("second-gateway")) as processes:
        trading, deadline = Run(processes, book, choices, history), time.monotonic() + seconds
        try:
            while history.step < steps and time.monotonic() < deadline:
                trading.step()
            trading.finish()
        except Exception as error:
            options = "".join(f" --without {feature}" for feature in without)
            command = f"python -m tests.gateways.model --seed {seed} --steps {history.step}{options}"
            lines = [f"seed {seed}, step {history.step}; repeat it with", f"  {command}"]
            lines += history.of(error.orders if isinstance(error, Mismatch) else ())
            error.add_note("\n".join(lines))
            raise
    return +history.checked
