"""The interface between a sink's main loop and its store."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from types import MappingProxyType
from typing import NamedTuple, Protocol, Self, runtime_checkable

from seriatim.engine import Instrument
from seriatim.engine.order_state import OrderState
from seriatim.errors import SeriatimError
from seriatim.recorder.event_log import Events
from seriatim.sinks.funds import FundsState


class StoreUnavailable(SeriatimError):
    """The store is temporarily not writable. The batch was written either completely or not at all."""


class StoreBusy(StoreUnavailable):
    """The store responds, so its address is valid, but it accepts no writes for now. Retried even at start-up."""

    location = ""
    """The store's location, if it was being opened."""


class BatchRefused(StoreBusy):
    """The store did not accept a batch, and may accept a smaller one."""


class Superseded(StoreBusy):
    """Another sink has written to the store since this one read its checkpoint. Nothing was written."""


@contextmanager
def opening(location: str) -> Iterator[None]:
    """Add the location to a StoreBusy, so that a sink can publish metrics before its store has opened."""
    try:
        yield
    except StoreBusy as error:
        error.location = location
        raise


class Checkpoint(NamedTuple):
    """A store's position: the next event to write. It is unrelated to the recorder's checkpoints, which hold state."""

    seq: int
    event: int
    """Index among the events of the command `seq`."""
    epochs: str = ""
    """The encoded `Proof` of the store's history, or empty if the store is new or from an older release."""

    @classmethod
    def after(cls, events: Events) -> "Checkpoint":
        """Return the position after the last of the events, without a proof."""
        last = events.rows[-1]
        return cls(int(last["seq"]), int(last["index"]) + 1)


START = Checkpoint(1, 0)
"""The checkpoint of a new store."""


class LiveOrder(NamedTuple):
    """A live order, with the fields of the event that accepted it. `seq` and `time_ns` are 0 if they are unknown."""

    state: OrderState
    seq: int
    time_ns: int
    session: int
    instrument: int
    account: int
    side: int
    ord_type: int
    time_in_force: int


class Baseline(NamedTuple):
    """The venue's state just before the command `checkpoint.seq`."""

    checkpoint: Checkpoint
    instruments: list[Instrument]
    orders: list[LiveOrder]
    positions: dict[tuple[int, int, int], int] | None
    """Lots by session, account and instrument. None if the log begins at a snapshot that has no positions."""
    retired: Mapping[int, int | None] = MappingProxyType({})
    """The retired instrument ids, each with its successor, or None if it was delisted."""
    trade_accounts: Sequence[tuple[int, int, int]] = ()
    """See `VenueState.trade_accounts`."""
    funds: FundsState | None = None
    """Only a `FundsStore` gets them."""


class Store(Protocol):
    """An open database or directory that belongs to one journal. A context manager.

    Its methods raise StoreUnavailable, after which it is closed and opened again, and ConfigError if an operator must
    intervene.
    """

    events_max: int
    """Upper limit of the events in a batch."""
    pause_s: float
    """Time to wait for more events after a batch that reached the end of the log."""

    location: str
    """The store's address or path, without a password."""

    @property
    def checkpoint(self) -> Checkpoint:
        """The position of the next event to write."""
        ...

    def write(self, events: Events, checkpoint: Checkpoint) -> None:
        """Write a batch and the checkpoint after it, atomically. The batch may end within a command."""

    def check(self) -> None:
        """Raise StoreUnavailable if the connection is gone, or the stored checkpoint is no longer `checkpoint`."""

    def reset(self, baseline: Baseline) -> None:
        """Undo all events from the baseline's checkpoint on, and continue from its state.

        Must be atomic, or repeatable until the checkpoint is saved.
        """

    def interrupt(self) -> None:
        """Make a call that is blocked in another thread raise StoreUnavailable."""

    def __enter__(self) -> Self: ...

    def __exit__(self, *_: object) -> None: ...


@runtime_checkable
class FundsStore(Protocol):
    """The further members of a store that has wallets and transfers."""

    may_lack_funds: bool
    """True if an older release, which skips funds, has written the store, and it has not been checked since."""

    def load_funds(self, funds: FundsState) -> None:
        """Store the funds at the checkpoint."""

    def describe_transfers(self, seq: int) -> str:
        """Name the stored transfers from a seq on; empty if there are none."""
        ...
