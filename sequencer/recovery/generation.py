"""Opens a new generation when a node starts on a backup, so that no id of the lost log is issued again."""

import time
from datetime import UTC, datetime

from seriatim._common.log import Log
from seriatim.errors import NodeFailed
from seriatim.journal.storage.meta import Meta
from seriatim.sequencer.replica import Replica

GENERATIONS = 7
"""The first logic version in which order and trade ids skip ahead."""


def open_generation_if_backup(meta: Meta, replica: Replica, logic_version: int | None, log: Log) -> None:
    """Make the node that continues `replica` open a generation, if its journal is a backup. Raises `NodeFailed`."""
    state = replica.state
    if not meta.is_backup(state.index):
        return
    generation = replica.plan_generation(meta.created_ns, time.time_ns())
    if generation is None:
        raise NodeFailed(f"{meta.path.parent} has no ids left for a new generation; check this machine's clock")
    meta.end_backup(state.index)
    last_time = datetime.fromtimestamp(state.time_ns / 1e9, UTC).isoformat(timespec="milliseconds")
    if logic_version is not None and logic_version < GENERATIONS:
        log.warning("started on a backup below logic version 7: order and trade ids may be issued again, and clients "
                    "are not warned", last_seq=state.seq, last_time=last_time)  # fmt: skip
    else:
        log.warning("started on a backup: everything after its end is lost",
                    generation=generation, last_seq=state.seq, last_time=last_time)  # fmt: skip
