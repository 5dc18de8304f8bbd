"""Opens a new generation when a node starts on a backup, so that no id of the lost log is issued again."""

import time
from typing import TYPE_CHECKING

from seriatim._common.limits import TIME_JUMP_NS
from seriatim._common.log import Log
from seriatim.errors import NodeFailed, TimeJump
from seriatim.journal.storage.meta import DEFAULT_CREATED_NS, Meta
from seriatim.schemas import TradingPhase
from seriatim.sequencer.recovery.clock_check import iso_time
from seriatim.sequencer.replica import Replica

if TYPE_CHECKING:
    import numpy as np

GENERATIONS = 7
"""The first logic version in which order and trade ids skip ahead."""


def open_generation_if_backup(meta: Meta, replica: Replica, logic_version: int | None, log: Log) -> None:
    """Make the node that continues `replica` open a generation, if its journal is a backup. Raises `NodeFailed`
    and `TimeJump`.
    """
    state, now_ns = replica.state, time.time_ns()
    if not meta.is_backup(state.index):
        return
    last_time = iso_time(state.time_ns)
    if now_ns < min(DEFAULT_CREATED_NS, meta.created_ns, state.time_ns):  # a clock that was never set
        raise TimeJump(
            f"this machine's clock reads {iso_time(now_ns)}, but the backup in {meta.path.parent} ends at {last_time}. "
            "Correct the clock: a new generation derives its ids from it, and could repeat earlier ones"
        )
    generation = replica.plan_generation(meta.created_ns, now_ns)
    if generation is None:
        raise NodeFailed(f"{meta.path.parent} has no ids left for a new generation; check this machine's clock")
    meta.end_backup(state.index)
    if logic_version is not None and logic_version < GENERATIONS:
        log.warning("started on a backup below logic version 7: order and trade ids may be issued again, and clients "
                    "are not warned", last_seq=state.seq, last_time=last_time)  # fmt: skip
    else:
        log.warning("started on a backup: everything after its end is lost",
                    generation=generation, last_seq=state.seq, last_time=last_time)  # fmt: skip


def log_trading_if_restored(meta: Meta, replica: Replica, log: Log) -> None:
    """At the first start after a restore or recovery, log whether the venue trades."""
    if meta.is_newly_restored(replica.state.index):
        log.warning(trading_notice(*trading_counts(replica.linked_listings())))


def trading_counts(listings: "np.ndarray") -> tuple[int, int]:
    """The numbers of listed instruments that are not halted, and that are."""
    phases = listings["phase"][listings["status"] == 0].tolist()
    return len(phases) - phases.count(TradingPhase.HALT), phases.count(TradingPhase.HALT)


def trading_notice(trading: int, halted: int) -> str:
    """State whether a restored venue with these `trading_counts` trades."""
    if trading:
        return f"the restored venue is open for trading: {trading} of {trading + halted} instruments are not halted"
    if halted:
        return "the restored venue is halted until `seriatim admin halt --all --resume`"
    return "the restored venue has no instruments to trade"


def skip_discarded_generations(meta: Meta, replica: Replica, last_epoch: int, last_time_ns: int) -> None:
    """Keep the next generation of a restored journal above the last epoch of its discarded part. A generation that was
    opened under a clock that ran ahead is too high for the journal's age, so the journal becomes older by that lead,
    with a margin.
    """
    now_ns = time.time_ns()
    generation = replica.plan_generation(meta.created_ns, now_ns)
    if generation is not None and generation <= last_epoch and last_time_ns > now_ns:
        meta.adopt_origin(max(meta.created_ns - (last_time_ns - now_ns) - TIME_JUMP_NS, 0), {})
