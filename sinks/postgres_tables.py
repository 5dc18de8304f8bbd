"""Changes the PostgreSQL sink's tables of instruments, orders, trades and positions, in the caller's transaction."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import numpy as np

from seriatim.engine import EventKind, Instrument, instrument_of
from seriatim.engine.order_state import OrderState, accepts, earlier_orders, states_after
from seriatim.engine.position import trade_sides
from seriatim.engine.terms import retirements
from seriatim.recorder.event_log import Events
from seriatim.schemas import Side
from seriatim.sinks import history
from seriatim.sinks.postgres_connection import Connection
from seriatim.sinks.postgres_rows import copy_rows, time_of
from seriatim.sinks.store import START, Baseline, LiveOrder

STATE_COLUMNS = "order_id, cl_ord_id, price, stop_price, quantity, left_to_trade, filled, value, cancel_reason"
"""The columns of an `OrderState`."""
STATES = f"""
    unnest(
        %s::bigint[], %s::numeric[], %s::bigint[], %s::bigint[], %s::bigint[], %s::bigint[], %s::bigint[],
        %s::numeric[], %s::smallint[]
    ) AS states ({STATE_COLUMNS})
"""
ORDER_COLUMNS = f"{STATE_COLUMNS}, seq, time, session, instrument, account, side, ord_type, time_in_force"
"""The columns of a `LiveOrder`."""
TRADE_COLUMNS = "time, trade_id, seq, instrument, price, quantity, buy_order, sell_order"
READ_STATES = f"SELECT {STATE_COLUMNS} FROM seriatim.orders WHERE order_id = ANY(%s::bigint[])"
UPDATE_STATES = f"""
    UPDATE seriatim.orders SET
        cl_ord_id = states.cl_ord_id, price = states.price, stop_price = states.stop_price,
        quantity = states.quantity, left_to_trade = states.left_to_trade, filled = states.filled,
        value = states.value, cancel_reason = states.cancel_reason
    FROM {STATES} WHERE orders.order_id = states.order_id
"""
ADD_TO_POSITIONS = """
    INSERT INTO seriatim.positions AS positions
    SELECT sides.session, coalesce(account, CASE sides.side WHEN 1 THEN buy_account ELSE sell_account END, 0),
        sides.instrument, sum(sides.lots)
    FROM sides LEFT JOIN seriatim.orders USING (order_id) LEFT JOIN seriatim.earlier_trades USING (trade_id)
    GROUP BY 1, 2, 3
    ON CONFLICT (session, account, instrument) DO UPDATE SET lots = positions.lots + excluded.lots
"""
"""Adds the trade sides of a preceding `WITH sides` to the positions. A bust can name an order that is older than the
database; its account is then in `earlier_trades`.
"""
GIVEN_SIDES = """
    WITH sides (trade_id, order_id, session, instrument, side, lots) AS (
        SELECT * FROM unnest(%s::bigint[], %s::bigint[], %s::bigint[], %s::bigint[], %s::smallint[], %s::bigint[])
    )
"""
UNDONE_SIDES = """
    WITH reversals AS (
        SELECT trade_id, order_id, session, instrument, side, price, quantity FROM seriatim.busts
        WHERE seq >= %(seq)s AND order_id <> 0
        UNION ALL
        SELECT trade_id, order_id, session, trades.instrument, side, trades.price, -trades.quantity
        FROM seriatim.trades CROSS JOIN LATERAL (VALUES (buy_order), (sell_order)) AS parties (order_id)
        JOIN seriatim.orders USING (order_id) WHERE trades.seq >= %(seq)s
    ),
    sides AS (SELECT *, CASE side WHEN 1 THEN quantity ELSE -quantity END AS lots FROM reversals)
"""
TAKE_BACK = (
    UNDONE_SIDES + ADD_TO_POSITIONS,
    f"""{UNDONE_SIDES}
    DELETE FROM seriatim.positions WHERE lots = 0 AND (session, instrument) IN (SELECT session, instrument FROM sides)
    """,
    f"""{UNDONE_SIDES}
    UPDATE seriatim.orders SET filled = filled + undone.lots, value = orders.value + undone.value
    FROM (SELECT order_id, sum(quantity) AS lots, sum(price::numeric * quantity) AS value FROM sides GROUP BY 1) undone
    WHERE orders.order_id = undone.order_id AND seq < %(seq)s
    """,
    """
    WITH undone AS (DELETE FROM seriatim.busts WHERE seq >= %(seq)s RETURNING trade_id)
    UPDATE seriatim.trades SET busted = false WHERE trade_id IN (SELECT trade_id FROM undone)
    """,
    "DELETE FROM seriatim.trades WHERE seq >= %(seq)s",
    "DELETE FROM seriatim.orders WHERE seq >= %(seq)s",
)
"""Undoes trades and busts with the database's own rows, which are exact even where a baseline is not."""
REOPEN_ORDERS = f"""
    UPDATE seriatim.orders SET
        cl_ord_id = states.cl_ord_id, price = states.price, stop_price = states.stop_price,
        quantity = orders.filled + states.left_to_trade, left_to_trade = states.left_to_trade, cancel_reason = NULL
    FROM {STATES} WHERE orders.order_id = states.order_id
"""


def write_events(connection: Connection, events: Events) -> None:
    """Apply a batch."""
    _add_instruments(connection, map(instrument_of, events.listings), retirements(events.listings))
    _write_orders(connection, events.rows)
    trades = events.rows[np.isin(events.rows["kind"], (EventKind.FILLED, EventKind.TRADE_BUSTED))]
    if len(trades):
        _write_trades(connection, trades)
        _write_sides(connection, trades)
        _write_busts(connection, trades[trades["order_id"] == 0])  # of reported trades, so that they can be undone


def load_baseline(connection: Connection, baseline: Baseline) -> None:
    """Replace all rows with those of a baseline."""
    for table in ("instruments", "retirements", "orders", "trades", "earlier_trades", "busts", "positions"):
        connection.execute(f"DELETE FROM seriatim.{table}".encode())
    _add_instruments(connection, baseline.instruments, baseline.retired)
    _add_orders(connection, baseline.orders)
    copy_rows(connection, "earlier_trades", baseline.trade_accounts)
    copy_rows(connection, "positions", ((*key, lots) for key, lots in (baseline.positions or {}).items()))


def undo_events(connection: Connection, baseline: Baseline) -> None:
    """Undo the events from the baseline's checkpoint on."""
    if baseline.checkpoint.seq == START.seq:
        load_baseline(connection, baseline)
        return
    for statement in TAKE_BACK:
        connection.execute(statement.encode(), {"seq": baseline.checkpoint.seq})
    if baseline.orders:
        connection.execute(REOPEN_ORDERS.encode(), _arrays(order.state for order in baseline.orders))
    ids = _array(instrument.id for instrument in baseline.instruments)
    connection.execute("DELETE FROM seriatim.instruments WHERE id <> ALL(%s::bigint[])", [ids])
    retired = _array(baseline.retired)
    connection.execute("DELETE FROM seriatim.retirements WHERE instrument <> ALL(%s::bigint[])", [retired])


def _add_instruments(
    connection: Connection, instruments: Iterable[Instrument], retired: Mapping[int, int | None]
) -> None:
    for retirement in retired.items():
        connection.execute("INSERT INTO seriatim.retirements VALUES (%s, %s) ON CONFLICT DO NOTHING", retirement)
    for instrument in instruments:
        connection.execute(
            "INSERT INTO seriatim.instruments VALUES (%s, %s, %s, %s) ON CONFLICT DO NOTHING",
            (instrument.id, instrument.symbol, f"{instrument.tick_size:f}", f"{instrument.lot_size:f}"),
        )


def _write_orders(connection: Connection, events: np.ndarray) -> None:
    """Insert the orders that were accepted in this batch, and update the earlier orders that it changes."""
    stored = connection.execute(READ_STATES.encode(), [_array(earlier_orders(events))])
    earlier = [OrderState._make(None if value is None else int(value) for value in row) for row in stored]
    states, accepted = states_after(events, earlier), accepts(events)[["order_id", *LiveOrder._fields[1:]]].tolist()
    _add_orders(connection, ((states[order_id], *fields) for order_id, *fields in accepted))
    if earlier:
        connection.execute(UPDATE_STATES.encode(), _arrays(states[state.order_id] for state in earlier))


def _add_orders(connection: Connection, orders: Iterable[Sequence[Any]]) -> None:
    """Insert orders, each with the fields of a `LiveOrder`."""
    rows = ((*state, seq, time_of(time_ns), *terms) for state, seq, time_ns, *terms in orders)
    copy_rows(connection, f"orders ({ORDER_COLUMNS})", rows)


def _write_trades(connection: Connection, events: np.ndarray) -> None:
    trades = history.trades(events)
    is_new = trades["quantity"] > 0
    times = map(time_of, trades["time_ns"][is_new].tolist())
    columns = (trades[name][is_new].tolist() for name in TRADE_COLUMNS.split(", ")[1:])
    own, contra = history.fees(events[is_new]).T
    is_buy = events["side"][is_new] == Side.BUY
    fees = np.where(is_buy, own, contra), np.where(is_buy, contra, own)
    copy_rows(connection, f"trades ({TRADE_COLUMNS}, buy_fee, sell_fee)", zip(times, *columns, *fees, strict=True))
    if busted := trades["trade_id"][~is_new].tolist():
        connection.execute(
            "UPDATE seriatim.trades SET busted = true WHERE trade_id = ANY(%s::bigint[])", [_array(busted)]
        )


def _write_sides(connection: Connection, trades: np.ndarray) -> None:
    """Add both sides of trades and busts to the positions, and record each bust's sides in `busts`."""
    sides, lots = trade_sides(trades)
    _write_busts(connection, sides)
    columns = *(sides[name] for name in ("orig_cl_ord_id", "order_id", "session", "instrument", "side")), lots
    connection.execute((GIVEN_SIDES + ADD_TO_POSITIONS).encode(), [_array(column.tolist()) for column in columns])


def _write_busts(connection: Connection, sides: np.ndarray) -> None:
    if len(busts := sides[sides["kind"] == EventKind.TRADE_BUSTED]):
        # A bust's row has the trade id in `orig_cl_ord_id`.
        fields = ["orig_cl_ord_id", "order_id", "seq", "session", "instrument", "side", "price", "quantity"]
        copy_rows(connection, "busts", busts[fields].tolist())


def _array(numbers: Iterable[int | None]) -> str:
    """Return an array literal, which the statement casts to its type."""
    return "{" + ",".join(["NULL" if number is None else str(number) for number in numbers]) + "}"


def _arrays(rows: Iterable[Sequence[int | None]]) -> list[str]:
    """Return an array literal for each column."""
    return list(map(_array, zip(*rows, strict=True)))
