"""The venue's instruments, live orders and positions at a seq, from the event log alone."""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from seriatim._core.ledger import Ledger
from seriatim.engine import LISTING
from seriatim.engine.order_state import ORDER_STATE
from seriatim.engine.terms import latest_rows, listings_changed_by
from seriatim.errors import PositionGone
from seriatim.journal.errors import EventLogMismatch
from seriatim.recorder.event_log import EventLog
from seriatim.recorder.event_log.checkpoints import VenueCheckpoint, venue_checkpoint
from seriatim.recorder.ledger import apply_records

VENUE_ORDER = np.dtype(
    [
        ("state", ORDER_STATE),
        ("seq", "<u8"),
        ("time_ns", "<i8"),
        *((name, "<u4") for name in ("session", "instrument", "account")),
        *((name, "u1") for name in ("side", "ord_type", "time_in_force")),
    ],
    align=True,
)
"""The layout of `VenueOrderRow` in `native/src/python/ledger.rs`. Seq and time are those of the order's acceptance."""
_BEFORE_FIRST_SEQ = VenueCheckpoint(0, 0, 0, np.zeros(0, LISTING), b"")


@dataclass(frozen=True, slots=True)
class VenueState:
    """The venue's state after the command `seq`."""

    seq: int
    epoch: int
    """The epoch of that command."""
    time_ns: int
    """The timestamp of that command. If the command caused no event, this may be an earlier command's timestamp."""
    terms: np.ndarray
    """The instruments as a LISTING array, by ascending original id and without phases."""
    orders: np.ndarray
    """The live orders as a VENUE_ORDER array, by ascending id."""
    positions: dict[tuple[int, int, int], int]
    """Net lots by session, account and instrument. Flat positions of expired sessions may be missing."""
    is_partial: bool
    """True if the recorder lacked the beginning of the history. Trades from that period are then missing from the
    positions, and orders from that period have no seq or time.
    """
    trade_accounts: Sequence[tuple[int, int, int]] = ()
    """Trade id, buyer's account and seller's account of the latest trades that have an account. A bust names none."""


def venue_state(log: EventLog, at_seq: int | None = None) -> VenueState:
    """The state after `at_seq`, or at the end of the log if that is earlier. The default is the oldest state that
    the log can reconstruct.

    Raises PositionGone with the seq of that oldest state if `at_seq` precedes it, `EventLogDamaged`,
    `EventLogMismatch`, and `HistoryTruncated` if the log is truncated meanwhile.
    """
    end_seq, start = log.next_seq - 1, _checkpoint_for(log, at_seq)
    ledger = Ledger.decode(start.ledger) if start.seq else Ledger()
    if ledger is None:
        raise EventLogMismatch(f"the checkpoints in {log.folder} are from a later release; upgrade this program")
    last_seq = start.seq if at_seq is None else min(at_seq, end_seq)
    seq, epoch, time_ns, terms = start.seq, start.epoch, start.time_ns, [start.terms]
    for record in apply_records(ledger, log, start.seq + 1, last_seq):
        rows, defined = record.events.rows, record.events.listings
        seq, epoch = min(record.next_seq - 1, last_seq), record.epoch
        time_ns = record.time_ns if seq == record.next_seq - 1 else int(rows["time_ns"].max(initial=time_ns))
        if len(defined):
            terms.append(listings_changed_by(rows, defined))
    instruments, orders = np.concatenate(terms, dtype=LISTING), np.frombuffer(ledger.orders(), VENUE_ORDER)
    instruments["phase"] = 0
    instruments = latest_rows(instruments)
    orders = orders[np.argsort(orders["state"]["order_id"])]
    positions = dict(ledger.positions())
    return VenueState(seq, epoch, time_ns, instruments, orders, positions, ledger.is_partial(), ledger.trade_accounts())


def _checkpoint_for(log: EventLog, seq: int | None) -> VenueCheckpoint:
    if seq is not None and (found := venue_checkpoint(log, seq)) is not None:
        return found
    if (first_seq := log.first_seq) == 1:
        return _BEFORE_FIRST_SEQ
    oldest = venue_checkpoint(log, None)
    if oldest is None:
        raise PositionGone(
            f"the event log in {log.folder} begins with seq {first_seq} and has no checkpoint yet; this release's "
            "recorder writes one with its next record",
            first_seq,
        )
    if seq is not None:
        raise PositionGone(
            f"the state at seq {seq} is gone: the oldest checkpoint in {log.folder} is at seq {oldest.seq}", oldest.seq
        )
    return oldest
