"""Calls the C library's receiver."""

import os
from pathlib import Path
from typing import Any, Self

import numpy as np

from seriatim.marketdata import RESTING, UPDATE
from seriatim.schemas import Side
from tests.examples.c_library import CClient, Library
from tests.waiting import TIMEOUT_S

TIMEOUT_NS = int(TIMEOUT_S * 1e9)
ROWS_MAX = 100_000


class CReceiver:
    """A `SeriatimReceiver` with these fields of its settings. As a context manager it frees the receiver."""

    def __init__(self, library: Library, *publishers: tuple[str | None, str | None], **settings: Any) -> None:
        self.library, self.ffi, buffers = library, library.ffi, []

        def to_c(value: Any) -> Any:
            if isinstance(value, str | Path):
                buffers.append(self.ffi.new("char[]", os.fsencode(value)))
                return buffers[-1]
            return self.ffi.NULL if value is None else value.pointer if isinstance(value, CClient) else value

        config = self.ffi.new("SeriatimReceiverConfig *", library.lib.seriatim_default_receiver_config())
        array = self.ffi.new("SeriatimPublisherChannels[]", [list(map(to_c, each)) for each in publishers])
        if publishers:
            config.publishers, config.publisher_count = array, len(array)
        for name, value in {"timeout_ns": TIMEOUT_NS, **settings}.items():
            setattr(config, name, to_c(value))
        receiver = self.ffi.new("SeriatimReceiver **")
        library.check(library.lib.seriatim_receiver_connect(config, receiver))
        self.pointer = receiver[0]

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.run("free")

    def run(self, function: str, *arguments: Any) -> None:
        """Call `seriatim_receiver_<function>` on this receiver."""
        self.library.check(getattr(self.library.lib, f"seriatim_receiver_{function}")(self.pointer, *arguments))

    def get(self, function: str, result_type: str, *arguments: Any) -> Any:
        """Like `run`, and return the value that the function writes to its last argument."""
        result = self.ffi.new(f"{result_type} *")
        self.run(function, *arguments, result)
        return result[0]

    @property
    def state(self) -> Any:
        return self.get("state", "SeriatimFeedState")

    def poll(self, capacity: int = 1_024) -> np.ndarray:
        """Return an UPDATE array."""
        rows = np.zeros(capacity, UPDATE)
        return rows[: self.get("poll", "size_t", self.ffi.from_buffer("SeriatimUpdate[]", rows), capacity)]

    def levels(self, instrument: int, side: Side) -> list[tuple[int, int, int]]:
        rows = self.ffi.new("SeriatimLevel[]", ROWS_MAX)
        count = self.get("levels", "size_t", instrument, side, rows, ROWS_MAX)
        return [(row.price, row.quantity, row.orders) for row in rows[0:count]]

    def orders(self, instrument: int, side: Side) -> np.ndarray:
        """Return a RESTING array."""
        buffer = self.ffi.from_buffer("SeriatimRestingOrder[]", rows := np.zeros(ROWS_MAX, RESTING))
        return rows[: self.get("orders", "size_t", instrument, side, buffer, ROWS_MAX)]
