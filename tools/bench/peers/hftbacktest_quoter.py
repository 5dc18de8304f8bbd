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

ADD, MODIFY, DELETE, FILL, HIDDEN = range(5)
"""The values of `book_events.Action`."""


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


def read_events(path: str, latency_ns: int) -> tuple[Any, float]:
    """Convert the events of `book_events`, and return them with the peer's tick size.

    Its level-3 model ignores trades, and knows only the fills of orders in its book. So a hidden trade becomes an order
    that is added, filled and cancelled at once, unseen by the strategy. If it is between two prices, it is halfway.
    """
    rows = np.load(path)
    is_hidden = rows["action"] == HIDDEN
    step = np.gcd.reduce(rows["price"][~is_hidden].astype(np.int64))  # it searches for best prices tick by tick
    rows["price"] = (np.floor(rows["price"] / step) + np.ceil(rows["price"] / step)) * step / 2
    rows = np.repeat(rows, np.where(is_hidden, 3, 1))
    is_hidden = rows["action"] == HIDDEN
    rows["action"][is_hidden] = np.resize([ADD, FILL, DELETE], is_hidden.sum())
    kinds = np.array([hft.ADD_ORDER_EVENT, hft.MODIFY_ORDER_EVENT, hft.CANCEL_ORDER_EVENT, hft.FILL_EVENT])
    events = np.zeros(len(rows), hft.types.event_dtype)
    sides = np.where(rows["is_buy"], hft.BUY_EVENT, hft.SELL_EVENT)
    events["ev"] = kinds[rows["action"]] | sides | hft.EXCH_EVENT | np.where(is_hidden, 0, hft.LOCAL_EVENT)
    events["exch_ts"], events["local_ts"] = rows["time_ns"], rows["time_ns"] + latency_ns
    events["order_id"], events["px"], events["qty"] = rows["order_id"], rows["price"], rows["lots"]
    return events, step / 2


def run(events: Any, tick: float, plan: dict[str, int]) -> tuple[float, Any]:
    """Return the duration and the quotes of a backtest."""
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
    events, tick = read_events(sys.argv[2], plan["latency_ns"])
    (with_jit_s, _), (compiled_s, quotes) = run(events, tick, plan), run(events, tick, plan)
    print(json.dumps({"with_jit_s": with_jit_s, "compiled_s": compiled_s, "quotes": quotes.tolist()}))


if __name__ == "__main__":
    main()
