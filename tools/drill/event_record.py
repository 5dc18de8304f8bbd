"""File formats in which a drill's client records the commands that it sends and the events that it receives.

All times are from the monotonic clock, which all processes share.
"""

import struct
from pathlib import Path
from typing import NamedTuple

import numpy as np

from seriatim.engine import COMMAND

RECEIVED_EVENT = np.dtype(
    [
        ("time_ns", "<i8"),
        ("seq", "<u8"),
        ("number", "<u8"),
        ("order_id", "<u8"),
        ("orig_cl_ord_id", "<u8"),
        ("price", "<i8"),
        ("quantity", "<i8"),
        ("session", "<u4"),
        ("index", "<u4"),
        ("kind", "u1"),
        ("flags", "u1"),
        ("reason", "u1"),
        ("liquidity", "u1"),
        ("reserved", "V4"),
    ]
)
"""The time at which a client read an event, and columns of its `EVENT` row. A fill has the trade id in
`orig_cl_ord_id`.
"""
EVENT_COLUMNS = (RECEIVED_EVENT.names or ())[1:-1]

SENT_HEADER = struct.Struct("<qqQQ")
SENT_COMMAND = np.dtype(
    [("due_ns", "<i8"), ("sent_ns", "<i8"), ("session", "<u8"), ("number", "<u8"), ("command", COMMAND)]
)
"""A SENT_HEADER and a command, or zeros for `noise`. Latency counts from `due_ns`, because a client that waits
for a reconnect sends late.
"""

LAST_FLAG, REPEATED_FLAG = 1, 2


class TraderRecord(NamedTuple):
    """The history of one client process, in chronological order."""

    sent: np.ndarray
    """A SENT_COMMAND array."""
    events: np.ndarray
    """A RECEIVED_EVENT array."""

    @property
    def responses(self) -> np.ndarray:
        """The events of the client's own commands."""
        return self.events[self.events["number"] > 0]

    def acknowledged_ns(self) -> np.ndarray:
        """The time of each command's first complete response, in the order of `sent`; 0 if it has none."""
        responses = self.responses
        acks = responses[responses["flags"] & LAST_FLAG > 0]
        return look_up(command_keys(acks), acks["time_ns"], command_keys(self.sent))


def look_up(keys: np.ndarray, values: np.ndarray, wanted: np.ndarray) -> np.ndarray:
    """The value at the first occurrence of each wanted key; 0 where there is none."""
    distinct, firsts = np.unique(keys, return_index=True)
    if not len(distinct):
        return np.zeros(len(wanted), values.dtype)
    positions = np.searchsorted(distinct, wanted).clip(max=len(distinct) - 1)
    return np.where(distinct[positions] == wanted, values[firsts[positions]], 0)


def command_keys(rows: np.ndarray) -> np.ndarray:
    """Session and command number of each row, as one integer."""
    return rows["session"].astype(np.uint64) << np.uint64(40) | rows["number"]


def sent_file(record: Path) -> Path:
    """The file with the commands of the client whose events are in `record`."""
    return record.with_name(f"commands-of-{record.name}")


def read_record(record: Path) -> TraderRecord:
    """Read the files of a client that has exited."""
    return TraderRecord(np.fromfile(sent_file(record), SENT_COMMAND), np.fromfile(record, RECEIVED_EVENT))
