"""`seriatim bench engine --funded`: the same orders on a funded and an unfunded instrument, in alternating pairs."""

import itertools
import statistics
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from decimal import Decimal
from typing import Any

import numpy as np
from numpy.typing import NDArray

from seriatim.engine import Asset, Deposit, Engine, FundedInstrument, Instrument, Rejected, SetFees, Side
from seriatim.errors import SeriatimError
from seriatim.tools.bench import engine_flow
from seriatim.tools.bench.engine_curves import new_engine
from seriatim.tools.output.labels import human
from seriatim.tools.output.tables import console, plain_table, print_line
from seriatim.tools.synthetic import limit_orders

TURN_OPERATIONS = 50_000
"""Operations that one engine runs before the other takes its turn. A machine's speed drifts within a whole run."""
ASSETS = ("BASE", "QUOTE")
SUPPLY = 10**13
OTHER_INSTRUMENT = engine_flow.INSTRUMENT + 1


class PairMismatchError(SeriatimError):
    """The two engines of a pair did different work, so their speeds cannot be compared."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Case:
    """A workload. Each order belongs to a random user and account, and every tenth user has its own rates."""

    users: int = 100
    accounts: int = 1
    decimals: int = 6
    has_sweeps: bool = False
    funded_instrument: int = engine_flow.INSTRUMENT


CASES = {
    "unfunded, beside a funded one": Case(funded_instrument=OTHER_INSTRUMENT),
    "the same with 3,000 users": Case(users=3_000, funded_instrument=OTHER_INSTRUMENT),
    "1 user": Case(users=1),
    "100 users": Case(),
    "100 users, 4 accounts each": Case(accounts=4),
    "3,000 users": Case(users=3_000),
    "10,000 users": Case(users=10_000),
    "100 users, 18 decimals": Case(decimals=18),
    "100 users, sweeps of 9 orders": Case(has_sweeps=True),
    "10,000 users, 18 decimals, sweeps": Case(users=10_000, decimals=18, has_sweeps=True),
}


def measure(flow: NDArray[np.void], deadline: float, step: Callable[[], None]) -> dict[str, dict[str, Any]]:
    """Measure each case for its share of the time until the monotonic `deadline`, and at least once."""
    report = {}
    for done, (name, case) in enumerate(CASES.items()):
        now = time.monotonic()
        case_deadline = now + (deadline - now) / (len(CASES) - done)
        commands, snapshots = commands_of(case, flow), snapshots_of(case)
        pairs = list(run_pairs(snapshots, commands))
        while time.monotonic() < case_deadline:
            pairs.extend(run_pairs(snapshots, commands))
        low, ratio, high = np.percentile([funded / unfunded for unfunded, funded in pairs], [25, 50, 75]).round(3)
        unfunded, funded = (round(statistics.median(rates)) for rates in zip(*pairs, strict=True))
        report[name] = {
            "unfunded_per_second": unfunded,
            "funded_per_second": funded,
            "ratio": float(ratio),
            "ratio_quartiles": [float(low), float(high)],
            "pairs": len(pairs),
        }
        step()
    return report


def commands_of(case: Case, flow: NDArray[np.void]) -> NDArray[np.void]:
    commands = sweeps(len(flow)) if case.has_sweeps else flow.copy()
    order = commands["cl_ord_id"] + commands["orig_cl_ord_id"]
    rng = np.random.default_rng(engine_flow.SEED)
    commands["session"] = 1 + rng.integers(case.users, size=len(flow) + 1)[order]
    commands["account"] = rng.integers(case.accounts, size=len(flow))
    return commands


def sweeps(count: int) -> NDArray[np.void]:
    """Nine bids and an offer that fills them, repeatedly: the least matching work for the most settlements."""
    orders, is_taker = limit_orders(count, instrument=engine_flow.INSTRUMENT), np.arange(count) % 10 == 9
    orders["side"] = np.where(is_taker, Side.SELL, Side.BUY)
    orders["price"], orders["quantity"] = engine_flow.MID_TICKS, np.where(is_taker, 9, 1)
    return orders


def snapshots_of(case: Case) -> tuple[bytes, bytes]:
    """An engine with the case's users but no assets, and the same engine with ample funds."""
    engine, users = new_engine(), [f"user{number}" for number in range(case.users)]
    for session, user in enumerate(users, 1):
        engine.session_opened(session, user)
    unfunded = engine.snapshot()
    terms = Instrument(case.funded_instrument, f"FLOW{case.funded_instrument}", Decimal("0.01"), Decimal(1))
    wallets = enumerate(itertools.product(users, ASSETS, range(case.accounts)), 1)
    amount = Decimal(SUPPLY // (case.users * case.accounts))
    for command in (
        *(Asset(asset, case.decimals) for asset in ASSETS),
        FundedInstrument(terms, *ASSETS, maker_fee=Decimal("-0.0001"), taker_fee=Decimal("0.00075")),
        *(SetFees(Decimal("0.00005"), Decimal("0.0003"), owner=user) for user in users[9::10]),
        *(Deposit("bench", number, user, asset, amount, account) for number, (user, asset, account) in wallets),
    ):
        (response,) = engine.apply(0, command)
        assert not isinstance(response, Rejected), response
    return unfunded, engine.snapshot()


def run_pairs(snapshots: tuple[bytes, bytes], commands: NDArray[np.void]) -> Iterator[tuple[float, float]]:
    """Yield both engines' operations per second for each turn. Each engine goes first in every other pair."""
    engines = [Engine.load(snapshot) for snapshot in snapshots]
    for number, turn in enumerate(np.array_split(commands, max(2, len(commands) // TURN_OPERATIONS))):
        results = {index: engines[index].measure(turn) for index in (number % 2, 1 - number % 2)}
        if len({(results[index][1], engine.last_order_id) for index, engine in enumerate(engines)}) > 1:
            raise PairMismatchError("the funded instrument traded differently: use fewer --operations")
        yield len(turn) / results[0][0] * 1e9, len(turn) / results[1][0] * 1e9


def show(report: dict[str, dict[str, Any]]) -> None:
    table = plain_table("case", "without", "with funds", "ratio", "quartiles")
    for name, row in report.items():
        medians = (human(row[key]) for key in ("unfunded_per_second", "funded_per_second", "ratio"))
        table.add_row(name, *medians, "{:.2f}-{:.2f}".format(*row["ratio_quartiles"]))
    print_line("operations per second on one core; medians of alternating pairs")
    console.print(table)
