"""Converts events to the immutable rows of the append-only tables, column by column.

Event rows reuse columns: `contra_order_id` holds a new order's stop price, and `orig_cl_ord_id` a trade's id.
Prices are in ticks and quantities in lots. Values that do not apply to a row are masked.
"""

from collections.abc import Mapping
from enum import IntEnum

import numpy as np

from seriatim.engine import NO_PRICE, EventKind
from seriatim.engine.amounts import EXACT
from seriatim.engine.fill_fees import fee_column, is_funded
from seriatim.engine.position import trade_sides
from seriatim.schemas import CancelReason, Liquidity, OrdType, Side, TimeInForce

Columns = dict[str, np.ndarray]
"""Columns by name. `seq` and `event` identify a row. `event` is twice the event's index within its command, plus one
for the maker's side of a trade.
"""

PRICES = frozenset(["price", "stop_price"])
SCALED = PRICES | {"quantity", "left"}
"""The columns that are in ticks or lots."""


def _enum_names(kind: type[IntEnum]) -> dict[int, str]:
    return {value: value.name.lower() for value in kind}


ACCEPTED_KINDS = EventKind.ACCEPTED, EventKind.ACCEPTED_EXTENDED
ACTIONS: dict[int, str] = {
    **dict.fromkeys(ACCEPTED_KINDS, "accepted"),
    EventKind.REDUCED: "reduced",
    EventKind.REPLACED: "replaced",
    EventKind.CANCELLED: "cancelled",
}
SIDES, LIQUIDITIES, REASONS = map(_enum_names, (Side, Liquidity, CancelReason))
ORD_TYPES, TIMES_IN_FORCE = map(_enum_names, (OrdType, TimeInForce))


def orders(rows: np.ndarray) -> Columns:
    """Return a row for each accepted order and for each change to one, except fills.

    For a replaced stop order without a limit, `price` is the new stop price: the event does not distinguish the two.
    """
    rows = rows[np.isin(rows["kind"], list(ACTIONS))]
    kind, quantity = rows["kind"], rows["quantity"]
    is_new, is_cancelled, has_reason = (
        np.isin(kind, ACCEPTED_KINDS),
        kind == EventKind.CANCELLED,
        kind != EventKind.REPLACED,
    )
    has_price = (is_new | (kind == EventKind.REPLACED)) & (rows["price"] != NO_PRICE)
    has_stop_price = is_new & (rows["contra_order_id"] > 0)
    return {
        **_key_columns(rows, 2 * rows["index"]),
        "what": _name_column(kind, ACTIONS),
        **_select_columns(rows, "order_id", "session", "cl_ord_id", "instrument"),
        "account": np.ma.array(rows["account"], mask=~is_new),
        "side": _name_column(rows["side"], SIDES, is_new),
        "ord_type": _name_column(rows["ord_type"], ORD_TYPES, is_new),
        "time_in_force": _name_column(rows["time_in_force"], TIMES_IN_FORCE, is_new),
        "price": np.ma.array(rows["price"], mask=~has_price),
        "stop_price": np.ma.array(rows["contra_order_id"].astype(np.int64), mask=~has_stop_price),
        "quantity": quantity,
        "left": np.where(is_new, quantity, np.where(is_cancelled, 0, rows["leaves"])),
        "reason": _name_column(rows["reason"], REASONS, ~is_new & has_reason),
    }


def trades(rows: np.ndarray) -> Columns:
    """Return a row for each trade, and a row with negative quantity for each bust. A reported trade has orders 0."""
    rows, is_busted = _trades_and_busts(rows)
    is_buy = rows["side"] == Side.BUY
    own, contra = rows["order_id"], rows["contra_order_id"]
    return {
        **_key_columns(rows, 2 * rows["index"]),
        "trade_id": rows["orig_cl_ord_id"],
        **_select_columns(rows, "instrument", "price"),
        "quantity": np.where(is_busted, -rows["quantity"], rows["quantity"]),
        "buy_order": np.where(is_buy, own, contra),
        "sell_order": np.where(is_buy, contra, own),
    }


def executions(rows: np.ndarray) -> Columns:
    """Return a row for each side of each matched trade, and rows with negative quantity for each bust."""
    sides, _ = trade_sides(rows)
    is_trade = sides["kind"] == EventKind.FILLED
    return {
        **_key_columns(sides, 2 * sides["index"] + np.arange(len(sides), dtype=np.uint32) % 2),
        "trade_id": sides["orig_cl_ord_id"],
        **_select_columns(sides, "order_id", "session", "cl_ord_id", "instrument"),
        "side": _name_column(sides["side"], SIDES),
        "price": sides["price"],
        "quantity": np.where(is_trade, sides["quantity"], -sides["quantity"]),
        "left": np.ma.array(sides["leaves"], mask=~is_trade),
        "liquidity": _name_column(sides["liquidity"], LIQUIDITIES, is_trade),
        "fee": fees(_trades_and_busts(rows, where=rows["order_id"] != 0)[0]).ravel(),
    }


def fees(rows: np.ndarray) -> np.ndarray:
    """Return the taker's and the maker's fee of each trade, as decimal text: negated in a bust, None if unfunded."""
    texts, funded = np.full((len(rows), 2), None, object), is_funded(rows)
    are_busts = (rows["kind"][funded] == EventKind.TRADE_BUSTED).tolist()
    for party in (0, 1):
        charged = zip(fee_column(rows[funded], is_contra=party == 1), are_busts, strict=True)
        texts[funded, party] = [f"{EXACT.minus(fee) if is_bust else fee:f}" for fee, is_bust in charged]
    return texts


TABLES = {"orders": orders, "executions": executions, "trades": trades}


def _trades_and_busts(rows: np.ndarray, *, where: np.ndarray | bool = True) -> tuple[np.ndarray, np.ndarray]:
    """Return the trades and busts, and a mask of the busts."""
    rows = rows[np.isin(rows["kind"], (EventKind.FILLED, EventKind.TRADE_BUSTED)) & where]
    return rows, rows["kind"] == EventKind.TRADE_BUSTED


def _key_columns(rows: np.ndarray, event: np.ndarray) -> Columns:
    return {"seq": rows["seq"], "event": event, "time_ns": rows["time_ns"]}


def _select_columns(rows: np.ndarray, *names: str) -> Columns:
    return {name: rows[name] for name in names}


def _name_column(
    codes: np.ndarray, name_by_code: Mapping[int, str], is_present: np.ndarray | bool = True
) -> np.ndarray:
    names = np.full(256, None, object)
    names[list(name_by_code)] = list(name_by_code.values())
    return np.ma.array(names[codes], mask=~np.broadcast_to(is_present, codes.shape))
