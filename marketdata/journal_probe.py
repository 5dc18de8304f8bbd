"""Shows a publisher's output how far the venue has got, so that it can measure its lag."""

import time
from contextlib import suppress
from pathlib import Path

from seriatim._core.follower import MarketOutput
from seriatim.journal import JournalError
from seriatim.journal.format.layout import IN_SYNC_NAME
from seriatim.journal.storage.bounds import last_block
from seriatim.journal.storage.recent import published_index

PROBE_INTERVAL_NS = 50_000_000
MEMBER_ALLOWANCE_NS = 1_000_000_000
"""The part of a member's lag behind its cluster that does not count. Its marks, and so this probe, resolve no less."""


class JournalProbe:
    """Reads the end of `journal` for `output` and, if it is a member's, when it was last in sync with its cluster."""

    def __init__(self, journal: Path, output: MarketOutput, *, is_member: bool) -> None:
        self._journal, self._output, self._is_member = journal, output, is_member
        self._probe_at_ns = 0
        self._mark: tuple[int, int] | None = None
        """The modification time of the member's last mark, and the same moment on the steady clock."""
        if is_member:
            output.set_in_sync_until(0)

    def poll(self, *, is_on_ring: bool) -> None:
        """Probe the journal if that is due. A follower on the node's ring reports the end by itself."""
        now_ns = time.clock_gettime_ns(time.CLOCK_BOOTTIME)
        if now_ns < self._probe_at_ns:
            return
        self._probe_at_ns = now_ns + PROBE_INTERVAL_NS
        with suppress(JournalError, OSError):  # the lag then grows, and the follower reports the cause
            if self._is_member:
                self._read_mark(now_ns)
            if not is_on_ring:
                self._output.mark_end(self._end_index(), now_ns)

    def _end_index(self) -> int:
        return published_index(self._journal) or (last.index if (last := last_block(self._journal)) else 0)

    def _read_mark(self, now_ns: int) -> None:
        """A member marks its journal once it has what the leader had committed at the time of the previous mark."""
        modified_ns = (self._journal / IN_SYNC_NAME).stat().st_mtime_ns
        if self._mark is None or modified_ns != self._mark[0]:
            if self._mark is not None:
                self._output.set_in_sync_until(self._mark[1] + MEMBER_ALLOWANCE_NS)
            self._mark = modified_ns, now_ns - max(0, time.time_ns() - modified_ns)
