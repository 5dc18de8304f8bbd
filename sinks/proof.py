"""Identifies the history that a store holds. Seqs repeat after a restore, but (seq, epoch, time) is unique."""

from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

EPOCHS_MAX = 64
"""Maximum epochs in a proof, which keeps it within 5 kB. Each node start and each election begins an epoch."""


class Mark(NamedTuple):
    """Identifies a command. Within one history, none of its fields ever decreases."""

    seq: int
    epoch: int
    time_ns: int

    def can_precede(self, other: "Mark") -> bool:
        """True if this command can be `other`, or lie before it on the same history."""
        return self == other or (self.seq < other.seq and self.epoch <= other.epoch and self.time_ns <= other.time_ns)


@dataclass(frozen=True, slots=True)
class Proof:
    """A fingerprint of a store's history: the first and last stored command of each recent epoch, oldest first.

    The last command alone would show that the log has another history, but not where the two diverge once backups of
    different ages have been restored in turn.
    """

    spans: tuple[tuple[Mark, Mark], ...] = ()

    @classmethod
    def decode(cls, text: str) -> "Proof":
        """Parse the result of `encode`."""
        spans = (map(int, span.split(":")) for span in text.split())
        return cls(
            tuple(
                (Mark(first_seq, epoch, first_ns), Mark(last_seq, epoch, last_ns))
                for epoch, first_seq, first_ns, last_seq, last_ns in spans
            )
        )

    def encode(self) -> str:
        """Return the proof as ASCII text."""
        return " ".join(
            f"{first.epoch}:{first.seq}:{first.time_ns}:{last.seq}:{last.time_ns}" for first, last in self.spans
        )

    @property
    def first(self) -> Mark:
        """The oldest command in the proof."""
        return self.spans[0][0]

    @property
    def last(self) -> Mark:
        """The newest command."""
        return self.spans[-1][1]

    def extended(self, mark: Mark) -> "Proof":
        """Return the proof extended by a later command."""
        if self.spans and self.last.epoch == mark.epoch:
            return Proof((*self.spans[:-1], (self.spans[-1][0], mark)))
        return Proof((*self.spans[1 - EPOCHS_MAX :], (mark, mark)))

    def covering(self, rows: np.ndarray, epoch: int) -> "Proof":
        """Return the proof extended by a later batch: EVENT rows of one epoch."""
        first, last = (Mark(int(row["seq"]), epoch, int(row["time_ns"])) for row in rows[[0, -1]])
        return self.extended(first).extended(last)

    def ending_with(self, mark: Mark) -> "Proof":
        """Return the proof without the commands after `mark`."""
        return Proof(tuple(span for span in self.spans if span[0].seq <= mark.seq)).extended(mark)

    def covers(self, mark: Mark) -> bool:
        """True if the command lies within one of the spans."""
        return any(first.can_precede(mark) and mark.can_precede(last) for first, last in self.spans)

    def admits(self, mark: Mark) -> bool:
        """True if the command is consistent with the proof. It may lie outside the spans, unlike with `covers`."""
        return all(own.can_precede(mark) or mark.can_precede(own) for span in self.spans for own in span)
