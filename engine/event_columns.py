"""Converts event rows to readable named columns, for data frames and exports."""

from collections.abc import Iterable
from enum import IntEnum, IntFlag
from typing import Any

import numpy as np

from seriatim.engine.amounts import EXACT
from seriatim.engine.commands import NO_PRICE
from seriatim.engine.events import EventKind
from seriatim.engine.fill_fees import FEE_COLUMNS, fee_column, is_funded
from seriatim.schemas import (
    SCHEMA,
    CancelReason,
    ExecInst,
    Liquidity,
    MassCancelResponse,
    MissedReason,
    OrdType,
    OutcomeKind,
    RejectReason,
    SelfTradePrevention,
    SessionEnd,
    Side,
    TimeInForce,
    TradingPhase,
)

BASE_COLUMNS = ("kind", "side", "price", "quantity", "leaves", "reason", "cl_ord_id", "order_id")
"""Columns that come first and are present even if empty."""

REUSED_COLUMNS = {
    EventKind.FILLED: {"orig_cl_ord_id": "trade_id"},
    EventKind.TRADE_BUSTED: {"orig_cl_ord_id": "trade_id"},
    EventKind.REJECTED: {"template_id": "command"},
    EventKind.ADMINISTERED: {"template_id": "command", "account": "id"},
    EventKind.MASS_CANCELLED: {"quantity": "affected", "reason": "response"},
    EventKind.PHASE_CHANGED: {"reason": "phase"},
    EventKind.OUTCOME: {"quantity": "events"},
    EventKind.SESSION_CLOSED: {"reason": "end"},
    EventKind.EVENTS_MISSED: {"quantity": "events", "reason": "why"},
    EventKind.ACCEPTED_EXTENDED: {
        "contra_order_id": "stop_price",
        "contra_leaves": "display_quantity",
        "contra_cl_ord_id": "minimum_quantity",
        "orig_cl_ord_id": "expire_time",
        "contra_session": "self_trade_group",
        "template_id": "instructions",
        "reason": "self_trade_prevention",
    },
}
"""For each event kind, maps a reused `EVENT` column to the name of the value stored in it."""

ENUM_COLUMNS: dict[str, type[IntEnum | IntFlag]] = {
    "kind": EventKind,
    "side": Side,
    "ord_type": OrdType,
    "time_in_force": TimeInForce,
    "liquidity": Liquidity,
    "outcome": OutcomeKind,
    "response": MassCancelResponse,
    "phase": TradingPhase,
    "why": MissedReason,
    "end": SessionEnd,
    "instructions": ExecInst,
    "self_trade_prevention": SelfTradePrevention,
}


def columns_of(rows: np.ndarray) -> dict[str, np.ndarray]:
    """Return the columns of an event array; see `EventArray.columns`."""
    columns = _split_reused(rows)
    is_order, is_reject = columns["ord_type"] > 0, np.isin(columns["kind"], (EventKind.REJECTED, EventKind.OUTCOME))
    columns["price"][columns["price"] == NO_PRICE] = 0
    columns["time"] = columns.pop("time_ns")
    del columns["flags"]
    non_empty = {name for name, column in columns.items() if column.any()}
    for name in ("time", "expire_time"):
        if name in columns:
            times = columns[name].astype("<i8")
            columns[name] = np.where(times, times.view("<M8[ns]"), np.datetime64("NaT", "ns"))
    reasons = columns["reason"]
    for name in columns.keys() & ENUM_COLUMNS.keys():
        columns[name] = _enum_names(
            columns[name], ENUM_COLUMNS[name], is_order if name == "time_in_force" else columns[name] > 0
        )
    columns["reason"] = np.where(
        is_reject, _enum_names(reasons, RejectReason, reasons > 0), _enum_names(reasons, CancelReason, reasons > 0)
    )
    if "command" in columns:
        names = {number: message.__name__ for number, message in SCHEMA.templates.items()}
        columns["command"] = _to_names(columns["command"], names, columns["command"] > 0)
    return {name: columns[name] for name in (*BASE_COLUMNS, *columns) if name in BASE_COLUMNS or name in non_empty}


def sources_of(alias: str) -> dict[EventKind, str]:
    """Return the `EVENT` column that holds a value named in `REUSED_COLUMNS`, for each kind that has the value."""
    return {kind: name for kind, names in REUSED_COLUMNS.items() for name in names if names[name] == alias}


def _split_reused(rows: np.ndarray) -> dict[str, np.ndarray]:
    """Copy the columns, moving reused values into columns of their own."""
    columns = {name: np.array(rows[name]) for name in rows.dtype.names or ()}
    for kind, names in REUSED_COLUMNS.items():
        of_kind = rows["kind"] == kind
        for name, alias in names.items() if of_kind.any() else ():
            column = columns.setdefault(alias, np.zeros(len(rows), rows.dtype[name]))
            column[of_kind] = rows[name][of_kind]
            columns[name][of_kind] = 0
    if (funded := is_funded(rows)).any():
        columns["fee"] = _at_one_scale(fee_column(rows), funded)
        columns["contra_fee"] = _at_one_scale(fee_column(rows, is_contra=True), funded)
        for name in FEE_COLUMNS:
            columns[name][funded] = 0
    return columns


def _at_one_scale(fees: np.ndarray, funded: np.ndarray) -> np.ndarray:
    """Give all fees the same number of decimals. DuckDB rounds a column to those of the rows that it samples."""
    zero = EXACT.scaleb(0, min(fee.as_tuple().exponent for fee in fees[funded]))
    scaled = np.full(fees.shape, zero, object)
    scaled[funded] = [EXACT.quantize(fee, zero) for fee in fees[funded]]
    return scaled


def _enum_names(numbers: np.ndarray, kind: Iterable[Any], is_set: np.ndarray) -> np.ndarray:
    return _to_names(numbers, {int(member): member.name for member in kind}, is_set)


def _to_names(numbers: np.ndarray, names: dict[int, str], is_set: np.ndarray) -> np.ndarray:
    """Map numbers to names, or to "" where `is_set` is False. A number without a name is shown as digits."""
    distinct, indexes = np.unique(numbers, return_inverse=True)
    labels = np.array([names.get(number, str(number)) for number in distinct.tolist()], "U")
    return np.where(is_set, labels[indexes], "")
