"""Operations whose cost must not grow with the size of the venue."""

import time
from decimal import Decimal
from statistics import median

import numpy as np
import pytest

from seriatim.engine import COMMAND, CommandKind, Engine, OrdType, RiskScope, SetKillSwitch, Side, TimeInForce

pytestmark = pytest.mark.system

ORDERS = 1 << 17


def median_tick_s(sessions: int) -> float:
    """Return the median CPU seconds per tick while an account's kill switch cancels orders among this many sessions."""
    engine = Engine(room=ORDERS)
    engine.define_instrument(1, "OAK", tick_size=Decimal("0.01"), lot_size=Decimal(1))
    index, orders = np.arange(ORDERS), np.zeros(ORDERS, COMMAND)
    orders["kind"], orders["instrument"], orders["side"] = CommandKind.NEW_ORDER, 1, Side.SELL
    orders["ord_type"], orders["time_in_force"] = OrdType.LIMIT, TimeInForce.GOOD_TILL_CANCEL
    orders["price"], orders["quantity"], orders["account"] = 1_000 + index % 5_000, 1, 1 + index % 10
    orders["session"], orders["cl_ord_id"] = 1 + index % sessions, 1 + index // sessions
    engine.apply_array(orders)
    engine.apply(9, SetKillSwitch(RiskScope.ACCOUNT, 7))
    times = []
    for _ in range(200):
        started_at = time.thread_time()
        engine._engine.tick()
        times.append(time.thread_time() - started_at)
    return median(times)


def test_a_kill_switch_of_an_account_takes_no_longer_among_many_sessions():
    assert median_tick_s(ORDERS) < 10 * median_tick_s(1 << 8)
