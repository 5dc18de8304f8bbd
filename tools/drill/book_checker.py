"""Checks a receiver's books against an engine that executes the same commands up to the same seq."""

import hashlib
from dataclasses import dataclass, field

import numpy as np

from seriatim.engine import Engine, EventKind
from seriatim.marketdata import Books
from seriatim.schemas import DefineInstrument, Side

SIDES = (Side.BUY, Side.SELL)


def digest_of_books(books: Books, instrument: int) -> bytes:
    """A digest of all levels and all orders of a receiver's book, in their order."""
    digest = hashlib.blake2b(digest_size=16)
    for side in SIDES:
        levels, orders = books.levels(instrument, side, DEPTH_COMPARED), books.orders(instrument, side)
        for rows, names in ((levels, ("price", "quantity", "orders")), (orders, ("order_id", "price", "shown"))):
            for name in names:
                digest.update(np.ascontiguousarray(rows[name]).astype(np.int64).tobytes())
    return digest.digest()


DEPTH_COMPARED = 65_536
"""Number of levels compared; more than any book in a drill has."""


def digest_of_engine(engine: Engine, instrument: int) -> bytes:
    """The digest of an engine's book, comparable with `digest_of_books`."""
    digest = hashlib.blake2b(digest_size=16)
    for side in SIDES:
        levels = engine.levels(instrument, side, DEPTH_COMPARED)
        queues = [engine.queue(instrument, side, int(price)) for price in levels["price"]]
        prices = np.repeat(levels["price"], [len(queue) for queue in queues])
        orders = np.concatenate(queues) if queues else np.zeros(0, [("order_id", "<u8"), ("leaves", "<i8")])
        level_cells = (levels["price"], levels["quantity"], levels["orders"])
        for cells in (*level_cells, orders["order_id"], prices, orders["leaves"]):
            digest.update(np.ascontiguousarray(cells).astype(np.int64).tobytes())
    return digest.digest()


@dataclass(slots=True)
class BookSample:
    """Digest of a book after command `seq`, before public message `number`."""

    number: int
    seq: int
    digest: bytes


@dataclass(slots=True)
class BookCheckResult:
    """Number of books compared, and of those that matched."""

    compared: int = 0
    equal: int = 0
    differing: list[int] = field(default_factory=list)
    """Seqs of the first few mismatches."""

    def count(self, sample: BookSample, digest: bytes) -> None:
        """Record one comparison."""
        self.compared += 1
        if sample.digest == digest:
            self.equal += 1
        elif len(self.differing) < 5:
            self.differing.append(sample.seq)


class BookChecker:
    """Replays one session's commands in a private engine, to get the book at any seq. `seqs` has one per command."""

    def __init__(self, session: int, terms: DefineInstrument, commands: np.ndarray, seqs: np.ndarray) -> None:
        self.engine = Engine()
        self.engine.execute_bytes(session, terms.encode())
        self._commands, self._seqs, self._instrument = commands.copy(), seqs, terms.instrument
        self._commands["session"] = session
        self._done = 0
        self.volume = 0
        """Traded volume, in lots."""

    def digest_at(self, seq: int) -> bytes:
        """The book's digest after `seq`. Seqs must be queried in ascending order."""
        end_index = int(np.searchsorted(self._seqs, seq, "right"))
        if end_index > self._done:
            events = self.engine.apply_array(self._commands[self._done : end_index])
            self.volume += int(events["quantity"][events["kind"] == EventKind.FILLED].sum())
            self._done = end_index
        return digest_of_engine(self.engine, self._instrument)

    def check(self, samples: list[BookSample]) -> BookCheckResult:
        """Compare each sample with the engine's book at its seq."""
        verdict = BookCheckResult()
        last_end_index, digest = -1, b""
        for sample in sorted(samples, key=lambda sample: sample.seq):
            end_index = int(np.searchsorted(self._seqs, sample.seq, "right"))
            if end_index != last_end_index:
                last_end_index, digest = end_index, self.digest_at(sample.seq)
            verdict.count(sample, digest)
        return verdict
