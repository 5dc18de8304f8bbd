"""The log's commands as a follower receives them: as arrays, or as objects."""

from dataclasses import dataclass
from typing import Any

import numpy as np

from seriatim._core.blocks import locate_commands
from seriatim.journal import JournalDamaged
from seriatim.schemas import CodecError, decode
from seriatim.schemas._origin import split_origin

COMMAND_ROW = np.dtype(
    [
        ("seq", "<u8"),
        ("time_ns", "<i8"),
        ("number", "<u8"),
        ("session", "<u4"),
        ("epoch", "<u4"),
        ("offset", "<u4"),
        ("length", "<u4"),
        ("template_id", "<u2"),
    ],
    align=True,
)
"""The dtype of one command of the log, 48 bytes. `offset` and `length` locate its SBE body in the batch's `data`.
`session` and `number` are 0 for commands that the node itself issued.
"""


@dataclass(frozen=True, slots=True)
class SequencedCommand:
    """A command with its position in the log."""

    seq: int
    time_ns: int
    epoch: int
    session: int
    number: int
    message: Any
    """A message of `seriatim.schemas`, or the raw bytes if they cannot be decoded."""


@dataclass(frozen=True, slots=True, repr=False)
class Commands:
    """Consecutive commands: `rows` of `COMMAND_ROW`, and the `data` that they refer to."""

    rows: np.ndarray
    data: bytes

    def __len__(self) -> int:
        return len(self.rows)

    def __repr__(self) -> str:
        seqs = self.rows["seq"]
        return f"commands of seq {seqs[0]} to {seqs[-1]}" if len(self) else "no commands"

    def body(self, place: int) -> bytes:
        """The SBE message of the row at index `place`, as it is logged: an `Origin` may follow its fixed fields."""
        row = self.rows[place]
        return self.data[int(row["offset"]) : int(row["offset"]) + int(row["length"])]

    def objects(self) -> list[SequencedCommand]:
        """The commands as objects, one per row."""
        names = ("seq", "time_ns", "epoch", "session", "number")
        starts, ends = self.rows["offset"].tolist(), (self.rows["offset"] + self.rows["length"]).tolist()
        messages = (_message(self.data[start:end]) for start, end in zip(starts, ends, strict=True))
        return list(map(SequencedCommand, *(self.rows[name].tolist() for name in names), messages))

    @classmethod
    def of(cls, data: bytes, first_seq: int, next_seq: int) -> "Commands":
        """The commands of concatenated blocks that hold the seqs from `first_seq` up to `next_seq`, exclusive.

        Raises `JournalDamaged` if they hold anything else.
        """
        rows = np.zeros(max(next_seq - first_seq, 0), COMMAND_ROW)
        is_complete = locate_commands(data, rows)
        if not is_complete or (len(rows) and (rows["seq"][0], rows["seq"][-1]) != (first_seq, next_seq - 1)):
            raise JournalDamaged(f"the blocks do not hold seq {first_seq} to {next_seq - 1}, as their headers state")
        return cls(rows, data)

    def after(self, seq: int) -> "Commands":
        """The commands after `seq`."""
        return Commands(self.rows[self.rows["seq"] > seq], self.data)


def _message(body: bytes) -> Any:
    try:
        return decode(split_origin(body)[0])
    except CodecError:
        return body
