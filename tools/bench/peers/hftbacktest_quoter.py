"""The strategy of `seriatim bench backtest` in hftbacktest. A script, because the peer needs its own NumPy.

Arguments: the directory of the peer's packages, the file of events, and the plan as JSON. Prints times and quotes.
"""

import json
import sys
import time
from importlib import import_module
from typing import Any

sys.path.insert(0, sys.argv[1])
np: Any = import_module("numpy")
numba: Any = import_module("numba")
hft: Any = import_module("hftbacktest")


@numba.njit
def requote(venue: Any, start_ns: int, interval_ns: int, rounds: int, lots: float) -> Any:
    """Return a row for each quote: its price, whether it was accepted, and the time of its fill or 0."""
    quotes = np.zeros((2 * rounds, 3), np.int64)
    venue.elapse(0)
    for number in range(rounds + 2):  # two more, to cancel the last quotes and see the responses
        venue.elapse(start_ns + number * interval_ns - venue.current_timestamp)
        orders = venue.orders(0).values()
        while orders.has_next():
            order = orders.get()
            quotes[order.order_id, 0], quotes[order.order_id, 1] = round(order.price), order.status != hft.EXPIRED
            if order.status == hft.FILLED:
                quotes[order.order_id, 2] = order.exch_timestamp
            elif order.cancellable:
                venue.cancel(0, order.order_id, False)
        venue.clear_inactive_orders(0)
        depth = venue.depth(0)
        if number < rounds and np.isfinite(depth.best_bid):
            venue.submit_buy_order(0, 2 * number, depth.best_bid, lots, hft.GTX, hft.LIMIT, False)
        if number < rounds and np.isfinite(depth.best_ask):
            venue.submit_sell_order(0, 2 * number + 1, depth.best_ask, lots, hft.GTX, hft.LIMIT, False)
    return quotes


def read_events(path: str, latency_ns: int) -> Any:
    """Convert the rows of `book_events`."""
    times_ns, actions, is_buy, ids, prices, lots = np.load(path).T
    kinds = np.array([hft.ADD_ORDER_EVENT, hft.MODIFY_ORDER_EVENT, hft.CANCEL_ORDER_EVENT, hft.FILL_EVENT])
    events = np.zeros(len(ids), hft.types.event_dtype)
    events["ev"] = kinds[actions] | np.where(is_buy, hft.BUY_EVENT, hft.SELL_EVENT) | hft.EXCH_EVENT | hft.LOCAL_EVENT
    events["exch_ts"], events["local_ts"] = times_ns, times_ns + latency_ns
    events["order_id"], events["px"], events["qty"] = ids, prices, lots
    return events


def run(events: Any, plan: dict[str, int]) -> tuple[float, Any]:
    """Return the duration and the quotes of a backtest."""
    tick = float(np.gcd.reduce(events["px"].astype(np.int64)))  # it searches for best prices tick by tick
    start_s = time.perf_counter()
    asset = hft.BacktestAsset().data([events]).linear_asset(1.0).tick_size(tick).lot_size(1.0)
    asset.constant_order_latency(plan["latency_ns"], plan["latency_ns"])
    asset.l3_fifo_queue_model().no_partial_fill_exchange()  # its only exchange model for level 3
    venue = hft.HashMapMarketDepthBacktest([asset])
    quotes = requote(venue, plan["start_ns"], plan["interval_ns"], plan["rounds"], float(plan["lots"]))
    seconds = time.perf_counter() - start_s
    venue.close()
    return seconds, quotes


def main() -> None:
    plan = json.loads(sys.argv[3])
    events = read_events(sys.argv[2], plan["latency_ns"])
    (with_jit_s, _), (compiled_s, quotes) = run(events, plan), run(events, plan)
    print(json.dumps({"with_jit_s": with_jit_s, "compiled_s": compiled_s, "quotes": quotes.tolist()}))


if __name__ == "__main__":
    main()
