"""Random flows of plain orders as arrays, and the engines that execute them."""

from decimal import Decimal

import numpy as np

from seriatim.engine import CancelOrder, Engine, MassCancel, NewOrder, ReduceOrder, ReplaceOrder
from seriatim.engine.reference import ReferenceEngine


def engine_pair(orders_max: int = 1 << 22, version: int = 2) -> tuple[Engine, ReferenceEngine]:
    settings = {"orders_max": orders_max, "logic_version": version}
    engines = Engine(**settings), ReferenceEngine(**settings)
    for engine in engines:
        for instrument in (1, 2):
            engine.define_instrument(instrument, f"OAK{instrument}", tick_size=Decimal("0.01"), lot_size=Decimal(1))
    return engines


def random_flow(
    seed: int, count: int
) -> list[tuple[int, NewOrder | CancelOrder | ReduceOrder | ReplaceOrder | MassCancel]]:
    """Generate a session with about fifty live orders and occasional far-away prices."""
    rng = np.random.default_rng(seed)
    flow = []
    for cl_ord_id in range(1, count + 1):
        session, kind = int(rng.integers(1, 4)), rng.random()
        earlier = max(1, cl_ord_id - int(rng.integers(1, 120)))
        far_offset = 10 ** int(rng.integers(3, 12)) if rng.random() < 0.03 else 0
        price, quantity = 1_000 + int(rng.integers(-6, 7)) + far_offset, int(rng.integers(1, 12))
        if kind < 0.6:
            terms = int(rng.integers(1, 3)), int(rng.integers(1, 3)), quantity, price
            flow.append((session, NewOrder(cl_ord_id, *terms, time_in_force=int(rng.choice([1, 1, 1, 3, 4])))))
        elif kind < 0.8:
            flow.append((session, CancelOrder(earlier)))
        elif kind < 0.9:
            flow.append((session, ReduceOrder(earlier, quantity)))
        elif kind < 0.995:
            flow.append((session, ReplaceOrder(cl_ord_id, earlier, price, quantity)))
        else:
            flow.append((session, MassCancel()))
    return flow


def new_engine() -> Engine:
    engine = Engine()
    for instrument in (1, 2):
        engine.define_instrument(instrument, f"OAK{instrument}", tick_size=Decimal("0.01"), lot_size=Decimal(1))
    return engine


def terms(_id):
    """The instrument lookup for `events_of`, which these tests must not need."""
    raise AssertionError("no instrument is defined by a row")
