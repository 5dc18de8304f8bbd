"""Differential testing: two engines execute the same steps until they first differ."""

from decimal import Decimal
from operator import attrgetter
from typing import Any

from seriatim.engine import Engine, Event
from seriatim.engine.reference import ReferenceEngine
from seriatim.engine.reference.funds_digests import funds_digest
from seriatim.engine.reference.snapshot import funds
from seriatim.engine.state.engine_state import EngineState
from tests.engine.orders import book
from tests.engine.random_steps import Step, perform

INSTRUMENTS = 1, 2, 3
SESSIONS = 7, 8, 9
TOTALS = "outcome_hash", "live_orders", "last_order_id", "next_due"
totals_of = attrgetter(*TOTALS)


class DifferentialChecker:
    """Runs an engine under test alongside the reference.

    Events and totals are compared after each step, books and funds every `compare_every` steps, and snapshots every
    `save_every` steps, after which each engine continues from the other's snapshot.
    """

    def __init__(self, subject: Any = Engine, *, compare_every: int = 1, save_every: int = 16, **options: Any) -> None:
        self.now_ns = 0
        self._pending: list[tuple[Step, int, list[Event], tuple[int | None, ...]]] = []
        self._compare_every, self._save_every, self._steps = compare_every, save_every, 0
        self.subject, self.reference = subject(**options), ReferenceEngine(**options)
        for engine in (self.subject, self.reference):
            for instrument, symbol in ((1, "OAK"), (2, "ELM")):
                engine.define_instrument(instrument, symbol, tick_size=Decimal("0.01"), lot_size=Decimal(1))

    def state(self) -> EngineState:
        """Return the reference engine's state."""
        return self.reference._state

    def step(self, step: Step) -> str | None:
        """Execute a step and return a description of the first difference, if any."""
        self.run_ahead(step)
        return self.catch_up()

    def run_ahead(self, step: Step) -> list[Event]:
        """Execute a step on the reference only. Each engine is faster if it runs many steps in a row."""
        self.now_ns += step.after_ns
        events = perform(self.reference, step, self.now_ns)
        self._pending.append((step, self.now_ns, events, totals_of(self.reference)))
        return events

    def catch_up(self) -> str | None:
        """Execute the pending steps on the engine under test, and describe the first difference, if any."""
        pending, self._pending = self._pending, []
        for step, now_ns, events, totals in pending:
            if (emitted := perform(self.subject, step, now_ns)) != events:
                return f"events: {emitted}\n   not: {events}"
            if totals_of(self.subject) != totals:
                return f"{TOTALS}: {totals_of(self.subject)}\n   not: {totals}"
        self._steps += len(pending)
        difference = None if self._steps % self._compare_every else self._compare_books() or self._compare_funds()
        if difference is None and self._steps % self._save_every == 0:
            difference = self._swap_snapshots()
        return difference

    def _compare_books(self) -> str | None:
        for instrument in INSTRUMENTS:
            actual, expected = (book_state(engine, instrument) for engine in (self.subject, self.reference))
            if actual != expected:
                return f"instrument {instrument}: {actual}\n   not: {expected}"
        for session in SESSIONS:
            actual, expected = (
                [tuple(map(int, row)) for row in engine.orders(session)] for engine in (self.subject, self.reference)
            )
            if actual != expected:
                return f"orders of session {session}: {actual}\n   not: {expected}"
        return None

    def _compare_funds(self) -> str | None:
        if not self.state().funds.is_used:
            return None
        if self.subject._engine.funds() != funds.write(self.state()):
            return f"funds: {self.subject.funds()}\n   not: {self.reference.funds()}"
        return None if self.subject._engine.funds_digest() == funds_digest(self.state()) else "the digest of the funds"

    def _swap_snapshots(self) -> str | None:
        """Compare the snapshots, and restore each engine from the other's."""
        saved, expected = self.subject.snapshot(), self.reference.snapshot()
        if saved != expected:
            return different_sections(saved, expected)
        self.subject, self.reference = type(self.subject).load(expected), ReferenceEngine.load(saved)
        resaved = self.subject.snapshot(), self.reference.snapshot()
        return None if resaved == (saved, saved) else "a restored engine saves different bytes"


def different_sections(saved: bytes, expected: bytes) -> str:
    """Describe the sections in which two snapshots differ."""
    pairs = zip(sections_of(saved).items(), sections_of(expected).values(), strict=True)
    differing = [
        (name, actual_bytes, expected_bytes)
        for (name, actual_bytes), expected_bytes in pairs
        if actual_bytes != expected_bytes
    ]
    return "\n".join(
        f"section {name}: {actual_bytes.hex()}\n   not: {expected_bytes.hex()}"
        for name, actual_bytes, expected_bytes in differing
    )


def sections_of(snapshot: bytes) -> dict[str, bytes]:
    """Return the section payloads of an engine or replica snapshot by name; see docs/internals/snapshot-format.md."""
    sections, offset = {}, 24
    while offset < len(snapshot):
        name, length = (
            snapshot[offset : offset + 4].decode(),
            int.from_bytes(snapshot[offset + 8 : offset + 16], "little"),
        )
        sections[name] = snapshot[offset + 16 : offset + 16 + length]
        offset += 16 + length
    return sections


def book_state(engine: Any, instrument: int) -> list[Any]:
    """Return a book's observable state: indicative price, levels, the best queues, and one queue position."""
    levels = [book(engine, side, instrument) for side in (1, 2)]
    best = [(side, level[0][0]) for side, level in zip((1, 2), levels, strict=True) if level]
    queues = [[tuple(map(int, row)) for row in engine.queue(instrument, side, price)] for side, price in best]
    return [engine.indicative(instrument), levels, queues, engine.queue_position(7, instrument)]


def first_difference(steps: list[Step], **options: Any) -> tuple[int, str] | None:
    """Return the index of the first step after which the engines differ, and the difference."""
    checker = DifferentialChecker(**options)
    for index, step in enumerate(steps):
        if (difference := checker.step(step)) is not None:
            return index, difference
    return None


def shrink(steps: list[Step], tries_max: int = 2_000, **options: Any) -> list[Step]:
    """Shrink a failing list of steps by removing chunks while it still fails."""
    difference = first_difference(steps, **options)
    assert difference is not None, "the steps show no difference"
    steps = steps[: difference[0] + 1]
    size, tries = len(steps) // 2, 0
    while size and tries < tries_max:
        start = 0
        while start < len(steps) - 1 and tries < tries_max:
            candidate = steps[:start] + steps[start + size :]
            tries += 1
            difference = first_difference(candidate, **options) if candidate else None
            if difference is None:
                start += size
            else:
                steps = candidate[: difference[0] + 1]
        size //= 2
    return steps
