"""The interface of a sink's event sources, and the source that reads a local event log."""

from collections.abc import Callable
from pathlib import Path
from threading import Event
from typing import Protocol

from seriatim._common.log import Log
from seriatim.errors import ConfigError, PositionGone
from seriatim.recorder.event_log import Events
from seriatim.recorder.event_log.claim import LogClaim
from seriatim.recorder.event_log.layout import checked_meta
from seriatim.recorder.event_log.reader import CommittedLog
from seriatim.sinks.baseline import common_baseline, oldest_baseline
from seriatim.sinks.cursor import Cursor
from seriatim.sinks.funds import FundsState, funds_before
from seriatim.sinks.store import START, Baseline, Checkpoint, FundsStore, Store, StoreUnavailable

log = Log("seriatim.sink")

DIVERGED = "the store holds events that this venue does not have, as after a restore"


class EventCursor(Protocol):
    """A position in a source. Its methods raise LogRewound and PositionGone, like those of `Cursor`."""

    next_seq: int
    is_at_end: bool
    """True if the last `read` has returned all that the source had."""

    @property
    def end_seq(self) -> int:
        """The source's last seq, as far as it is known."""
        ...

    @property
    def is_recording(self) -> bool:
        """True if a recorder is running, so that the source may grow."""
        ...

    def verify(self) -> bool:
        """Check the position against the source's history. Return False if the source has not reached it."""
        ...

    def read(self, events_max: int) -> tuple[Events, Checkpoint] | None:
        """Return the next events, all of one epoch, and the checkpoint after them; None if there are none."""
        ...

    def wait(self, seconds: float, stopped: Event, events_max: int) -> bool:
        """Wait for `seconds`, or until `stopped`. Return True if a full batch has accumulated."""
        ...

    def await_events(self, seconds: float) -> None:
        """Wait until `read` may have more to return, for at most `seconds`."""

    def idle_checkpoint(self) -> Checkpoint | None:
        """Return the checkpoint past any eventless commands read since the last batch; None if there were none."""
        ...

    def funds(self) -> FundsState | None:
        """Return the funds at the verified position; None if the source cannot tell."""
        ...


class EventSource(Protocol):
    """The events of one journal."""

    journal: str
    """The journal's id."""

    def cursor(self, checkpoint: Checkpoint) -> EventCursor:
        """Return a cursor at a store's checkpoint. It replaces the previous one."""
        ...

    def claim(self, store: Store, seq: int | None) -> None:
        """Keep the events from `seq` on for the store, if the source can. None leaves an earlier claim as it is."""

    def resolve_divergence(self, store: Store, *, take_back: bool) -> None:
        """Reset a store that holds events of another history. Raises ConfigError if that is not allowed or possible."""

    def resolve_gap(self, store: Store, error: PositionGone, wait: Callable[[], object] | None) -> None:
        """Give a new store the state at which the source begins, or call `wait` if the recorder has yet to write that
        state. Raises PositionGone.
        """

    def pause(self) -> None:
        """Release connections and truncated segments while the store is unavailable."""

    def close(self) -> None: ...


def journal_id_of(folder: Path) -> str:
    """Return the id of the journal that an event log was recorded from. Raises ConfigError."""
    cluster_id = (checked_meta(folder) or {}).get("cluster")
    if not isinstance(cluster_id, str):
        raise ConfigError(f"there is no event log in {folder}; `seriatim up DIR` keeps one in DIR/log")
    return cluster_id


class LocalSource:
    """The event log in a directory. `kind` names the sink's claim on it. Raises ConfigError."""

    def __init__(self, folder: Path, kind: str) -> None:
        self.journal, self._folder, self._kind = journal_id_of(folder), folder, kind
        self._log = CommittedLog(folder)
        self._claim: LogClaim | None = None
        self._cursor: Cursor | None = None

    def cursor(self, checkpoint: Checkpoint) -> Cursor:
        self._close_cursor()
        self._cursor = Cursor(self._log, self.journal, checkpoint)
        return self._cursor

    def _close_cursor(self) -> None:
        if self._cursor is not None:
            self._cursor.close()
            self._cursor = None

    def claim(self, store: Store, seq: int | None) -> None:
        self._claim = self._claim or LogClaim(self._folder, f"sink-{self._kind}", store.location)
        if seq is not None:
            # A restore lowers claims only if it cuts the files, so none may lie beyond them.
            self._claim.advance(min(seq, max(self._log.next_seq - 1, START.seq)))

    def resolve_divergence(self, store: Store, *, take_back: bool) -> None:
        baseline = common_baseline(self._log, store.checkpoint)
        if baseline is None:
            raise ConfigError(
                f"{DIVERGED}. They cannot be taken back, because the event log, which begins with seq "
                f"{self._log.first_seq}, has no state that the store is known to share: use a new store"
            ) from None
        seq = baseline.checkpoint.seq
        self.claim(store, max(seq - 1, START.seq))
        transfers = store.describe_transfers(seq) if isinstance(store, FundsStore) else ""
        lost = transfers and f". The transfers among them are {transfers}"
        if not take_back:
            raise ConfigError(
                f"{DIVERGED}{lost}. The store is unchanged, and may be their only record. Add --rollback to undo what "
                f"it has from seq {seq} on, or use a new store"
            ) from None
        log.warning(f"{DIVERGED}; rolling them back{lost}", from_seq=seq, to_seq=store.checkpoint.seq)
        self._reset(store, baseline)

    def _reset(self, store: Store, baseline: Baseline) -> None:
        if isinstance(store, FundsStore):
            funds = funds_before(self._log, baseline.checkpoint.seq, 0, self._log.with_attribution)
            if funds is None:
                raise StoreUnavailable("the event log was truncated while the sink read its funds")
            baseline = baseline._replace(funds=funds)
        store.reset(baseline)

    def resolve_gap(self, store: Store, error: PositionGone, wait: Callable[[], object] | None) -> None:
        first_seq = self._log.first_seq
        if store.checkpoint != START:
            raise PositionGone(
                f"the store ends at seq {store.checkpoint.seq}, but the event log in {self._folder} begins with seq "
                f"{first_seq}: run the sink with --once on an archive that has the missing events, or use a new store",
                first_seq,
            ) from error
        try:
            baseline = oldest_baseline(self._log)
        except PositionGone:
            problem = (
                f"the event log in {self._folder} begins with seq {first_seq}, and lacks the instruments, live orders "
                "and positions from before that: run this release's recorder on it"
            )
            if wait is None:
                raise PositionGone(problem, first_seq) from None
            log.warning(f"{problem}; waiting")
            wait()
            return
        lacks = "ended orders and trades" if baseline.positions is not None else "ended orders, trades and positions"
        log.warning(f"the event log is truncated, so the store lacks earlier {lacks}", from_seq=baseline.checkpoint.seq)
        self._reset(store, baseline)

    def pause(self) -> None:
        self._close_cursor()
        self._log.close_removed_segments()

    def close(self) -> None:
        self._close_cursor()
        if self._claim is not None:
            self._claim.close()
        self._log.close()
