"""Databento's status records, which state an instrument's trading hours and halts."""

from enum import IntEnum

import numpy as np

from seriatim.dataset.importing.mbo import CLOSE, HALT, MBO_RECORD, NO_ACTION, OPEN, PRE_OPEN, SNAPSHOT, record_type
from seriatim.dataset.times import DAY_NS

STATUS_FIELDS = {
    "length": ("u1", 0),
    "rtype": ("u1", 1),
    "publisher_id": ("<u2", 2),
    "instrument_id": ("<u4", 4),
    "ts_event": ("<u8", 8),
    "ts_recv": ("<u8", 16),
    "action": ("<u2", 24),
    "reason": ("<u2", 26),
    "is_trading": ("u1", 30),
    "is_quoting": ("u1", 31),
}
"""Types and offsets of the fields that are read. They are the same in every version of DBN."""
STATUS_BYTES = 40
STATUS_RECORD = record_type(STATUS_FIELDS, STATUS_BYTES)
YES, NO, UNKNOWN = b"YN~"
SCHEDULED = 1
"""The reason of a scheduled change. The only lower one is 0, for none."""


class Status(IntEnum):
    """The values of `action` that may change the phase."""

    PRE_OPEN = 1
    PRE_CROSS = 2
    QUOTING = 3
    CROSS = 4
    ROTATION = 5
    NEW_PRICE_INDICATION = 6
    TRADING = 7
    HALT = 8
    PAUSE = 9
    SUSPEND = 10
    PRE_CLOSE = 11
    CLOSE = 12
    POST_CLOSE = 13
    NOT_AVAILABLE_FOR_TRADING = 15


def as_mbo(statuses: np.ndarray) -> np.ndarray:
    """Status records as MBO records with our own action codes."""
    records = np.zeros(len(statuses), MBO_RECORD)
    for name in ("publisher_id", "instrument_id", "ts_event", "ts_recv"):
        records[name] = statuses[name]
    # Each day's data begins with a copy of the last status, which keeps its `ts_event`.
    records["flags"] = SNAPSHOT * (statuses["ts_recv"] % DAY_NS == 0)
    records["action"] = _actions(statuses)
    return records


def _actions(statuses: np.ndarray) -> np.ndarray:
    """Apply the first rule that fits. The action alone does not say whether the instrument trades: CME opens with a
    new price indication, and Nasdaq trades before its open and after its close.
    """
    action, trading, quoting = statuses["action"], statuses["is_trading"], statuses["is_quoting"]
    is_unavailable = action == Status.NOT_AVAILABLE_FOR_TRADING
    rules = (
        (~np.isin(action, list(Status)), NO_ACTION),
        (np.isin(action, (Status.HALT, Status.PAUSE, Status.SUSPEND)), HALT),
        ((trading == YES) | ((action == Status.TRADING) & (trading != NO)), OPEN),
        (is_unavailable & (statuses["reason"] > SCHEDULED), HALT),
        (is_unavailable | np.isin(action, (Status.CLOSE, Status.POST_CLOSE)), CLOSE),
        (np.isin(action, (Status.NEW_PRICE_INDICATION, Status.PRE_CLOSE)) & (trading != NO), NO_ACTION),
        (quoting == NO, HALT),
    )
    return np.select([fits for fits, _ in rules], [code for _, code in rules], PRE_OPEN)
