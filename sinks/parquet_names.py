"""The Parquet columns `user`, `session_name` and `client_order_id`, computed as in a journal's tables."""

import numpy as np
import pyarrow as pa

from seriatim._core.tables import attribute
from seriatim.dataset.arrow import record_batch
from seriatim.sinks.history import Columns

SCHEMA = pa.schema((name, pa.string()) for name in ("user", "session_name", "client_order_id"))


def names_of(tables: dict[str, Columns], attribution: bytes) -> dict[str, pa.RecordBatch]:
    """Return the text columns for the rows of each table in `history.TABLES`."""
    orders, executions = (_names(tables[name], attribution) for name in ("orders", "executions"))
    is_buy = np.asarray(tables["executions"]["side"] == "buy", bool)  # a matched trade has an execution of each side
    is_matched = tables["trades"]["buy_order"] != 0
    matched = pa.array(np.cumsum(is_matched) - 1, mask=~is_matched)
    sides = {"buy": executions.filter(is_buy).take(matched), "sell": executions.filter(~is_buy).take(matched)}
    trades = {f"{side}_{name}": rows[name] for side, rows in sides.items() for name in SCHEMA.names}
    return {"orders": orders, "executions": executions, "trades": pa.record_batch(trades)}


def _names(columns: Columns, attribution: bytes) -> pa.RecordBatch:
    seqs, events, sessions, ids = (
        np.ascontiguousarray(columns[name]) for name in ("seq", "event", "session", "cl_ord_id")
    )
    return record_batch(SCHEMA, attribute(attribution, seqs, events, sessions, ids, pa.allocate_buffer))
