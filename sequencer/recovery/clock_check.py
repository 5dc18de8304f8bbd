"""Compares the wall clock with the log's time at a start, because a jump of the log's time expires orders."""

import time
from datetime import UTC, datetime, timedelta
from pathlib import Path

from seriatim._common.limits import TIME_JUMP_NS, TIME_JUMP_WARNING_NS
from seriatim._common.log import Log
from seriatim.config import NodeConfig
from seriatim.errors import TimeJump
from seriatim.journal import JournalError
from seriatim.journal.conversion import whole_log_end
from seriatim.journal.format.position import Position
from seriatim.journal.storage.recent import recoverable_blocks

log = Log("seriatim.node")


def check_clock_before_recovery(config: NodeConfig) -> bool:
    """Run `check_clock` without changing the journal. Return False if the journal is new or its end is unreadable."""
    folder = Path(config.journal)
    try:
        end = whole_log_end(folder)
        if unpublished := recoverable_blocks(folder, end):  # after a power cut
            end = Position.after(unpublished[-1])
    except (JournalError, OSError):
        return False  # recovery repairs or reports it
    check_clock(config, end)
    return True


def check_clock(config: NodeConfig, end: Position) -> None:
    """Warn if the wall clock is far from the time at the log's `end`. Raises TimeJump beyond the configured limit."""
    last_seq, now_ns = end.next_seq - 1, time.time_ns()
    if not last_seq:
        return
    ahead_ns, limit_ns = now_ns - end.time_ns, config.time_jump_max_ns
    clock, last_time = iso_time(now_ns), iso_time(end.time_ns)
    if limit_ns is not None and ahead_ns > limit_ns:
        ahead_s = ahead_ns // 10**9
        raise TimeJump(
            f"this machine's clock reads {clock}, but the log in {config.journal} ends at {last_time} with seq "
            f"{last_seq}. That jump of {timedelta(seconds=ahead_s)} exceeds the limit of {limit_ns // 10**9} s. "
            "Correct the clock. If it is right, confirm the outage by starting once with a higher time_jump_max_ns, "
            f"such as --max-time-jump {ahead_s + 3_600}, or for `seriatim up` with "
            f"`max-time-jump = {ahead_s + 3_600}` under [node] in the venue file"
        )
    if ahead_ns > TIME_JUMP_WARNING_NS:
        log.warning("the clock is far ahead of the log: a long outage, or a wrong clock",
                    clock=clock, last_time=last_time, last_seq=last_seq)  # fmt: skip
    elif ahead_ns < -TIME_JUMP_NS:
        log.warning(
            "the clock is behind the log, whose time never decreases. Correct the clock; if it is right, find the jump "
            "with `seriatim journal info`, and undo it with `seriatim journal restore --before`",
            clock=clock,
            last_time=last_time,
            last_seq=last_seq,
        )


def iso_time(time_ns: int) -> str:
    """Format a time for a message, in UTC."""
    return datetime.fromtimestamp(time_ns / 1e9, UTC).isoformat(timespec="milliseconds")
