"""A run of the model-based test: five traders act at random on one book, across restarts, until a mismatch."""

import time
from collections import Counter
from collections.abc import Collection
from functools import partial
from itertools import product
from pathlib import Path

from seriatim.errors import CommandRejected
from seriatim.schemas import TradingPhase
from tests.gateways.fix_operator import fix_session
from tests.gateways.model.book import TICK_SIZES, Book
from tests.gateways.model.choices import Choices
from tests.gateways.model.drop_copy import DropCopy
from tests.gateways.model.fix_client import ModelFixClient
from tests.gateways.model.history import History, Mismatch
from tests.gateways.model.http_client import ModelHttpClient
from tests.gateways.model.processes import DUPLICATE_ID, INSTRUMENT_IDS, Processes, define_instrument, running_venue

FIX_VERSIONS = "FIX.4.2", "FIX.4.4", "FIX.5.0SP2"
HTTP_KEYS = "alice", "bob"
RESTARTS = (*product(("node", "fix", "http"), (False, True)), ("new day", False))
"""(process, is_crash) pairs. Restarts are slow, so a run cycles through this fixed set in random order."""
AUCTIONS = ("opg", TradingPhase.OPENING_AUCTION, "4"), ("cls", TradingPhase.CLOSING_AUCTION, "5")
"""The time in force, the phase and TradSesStatus (340) of each auction."""
RESTART_EVERY = 100
QUICK_STEPS = RESTART_EVERY * len(RESTARTS) + 50
"""The number of steps in CI: enough to perform each kind of restart once."""


class Run:
    """Schedules the traders. One acts at a time, so the seed determines every trade."""

    def __init__(self, processes: Processes, choices: Choices, history: History) -> None:
        self._processes, self._choices, self._history, self._book = processes, choices, history, Book()
        shared = self._book, choices, history
        self._fix = [ModelFixClient(version, processes.fix.port, *shared) for version in FIX_VERSIONS]
        self._http = [ModelHttpClient(name, processes.http.port, *shared) for name in HTTP_KEYS]
        self._drop_copies = (
            [DropCopy(processes.fix.port, self._fix, choices, history)] if choices.has("drop-copy") else []
        )
        self._restarts: list[tuple[str, bool]] = []

    def step(self) -> None:
        """Perform one random action."""
        choices = self._choices
        self._history.step += 1
        if self._history.step % RESTART_EVERY == 0 and choices.uses("restarts"):
            self._restart()
        elif choices.uses("auctions", 0.01) and choices.has("fix"):
            self._auction()
        elif choices.uses("duplicate-symbols", 0.005):
            self._define_duplicate()
        elif choices.uses("drop-copy", 0.03):
            self._drop_copies[0].act()
        elif choices.uses("fix", 0.6) or not choices.uses("http"):
            self._fix_action(choices.choice(self._fix))
        else:
            self._http_action(choices.choice(self._http))

    def finish(self) -> None:
        """Let every trader check its orders, and compare the model's book with the journal's."""
        for trader in (*self._fix, *self._http, *self._drop_copies):
            trader.finish()
        real_book = self._processes.real_book()
        for symbol, instrument in INSTRUMENT_IDS.items():
            for side in ("buy", "sell"):
                orders, actual = self._book.queue(symbol, side), real_book.pop((instrument, side), [])
                expected = [
                    (order.order_id, int(order.terms.price / TICK_SIZES[symbol]), order.leaves) for order in orders
                ]
                if actual != expected:
                    missing = [order for order, row in zip(orders, expected, strict=True) if row not in actual]
                    raise Mismatch(f"the {side} side of {symbol} should be {expected}\nand is {actual}", missing)
                self._history.checked["resting order"] += len(orders)
        if real_book:
            raise Mismatch(f"orders rest in a book that no symbol names: {real_book}")

    def _auction(self) -> None:
        """Let the FIX traders fill the books of an auction, and then resume continuous trading."""
        self._book.auction, phase, status = self._choices.choice(AUCTIONS)
        self._history.add_context(f"{phase.name} begins")
        self._processes.set_phase(phase)
        self._choices.choice(self._fix).await_status("2", status)
        for trader in self._choices.choices(self._fix, k=8):
            trader.trade()
        self._history.add_context(f"{phase.name} ends")
        self._processes.set_phase(TradingPhase.CONTINUOUS)
        self._book.end_auction()
        self._choices.choice(self._fix).await_status(status, "2")

    def _fix_action(self, trader: ModelFixClient) -> None:
        chance = self._choices.random()
        if chance < 0.1:
            trader.leave()
        elif chance < 0.12:
            trader.trade(trader.drop_connection)
        elif chance < 0.14 and self._choices.has("operator"):
            trader.call_operator(partial(fix_session, self._processes.aeron_dir))
        else:
            trader.trade()

    def _http_action(self, trader: ModelHttpClient) -> None:
        if self._choices.uses("races", 0.1):
            trader.race()
        elif self._choices.uses("refusals", 0.05):
            trader.misprice()
        elif self._choices.uses("websocket", 0.25):
            trader.trade_on_socket()
        elif self._choices.uses("history", 0.08):
            trader.check_history()
        else:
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
                trader.wind_down(cancels_all=trader is cancelling_trader)
            choices.choice(self._http).trade_across(restart)
            for trader in self._http:
                trader.start_over()

    def _begin_day(self) -> None:
        if self._choices.uses("new-days"):
            for trader in (*self._fix, *self._drop_copies):
                trader.end_day()
            self._history.add_context("a new day begins")
            self._history.checked["new day"] += 1
            self._processes.begin_day()

    def _define_duplicate(self) -> None:
        instrument, symbol = self._choices.choice((1, DUPLICATE_ID + 1)), self._choices.choice(list(TICK_SIZES))
        try:
            define_instrument(self._processes.node, instrument, symbol)
        except CommandRejected:
            self._history.checked["duplicate symbol"] += 1
        else:
            raise Mismatch(f"instrument {instrument} was defined with the symbol {symbol}, which is in use", [symbol])


def run(folder: Path, seed: int, steps: int, seconds: float = float("inf"), without: Collection[str] = ()) -> Counter:
    """Run in an empty directory for `steps` or `seconds`, and return how often each outcome was checked.

    Raises Mismatch or Stalled, with a note on how to reproduce the failure.
    """
    choices, history = Choices(seed, without), History()
    with running_venue(folder, choices.uses("duplicate-symbols")) as processes:
        trading, deadline = Run(processes, choices, history), time.monotonic() + seconds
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
