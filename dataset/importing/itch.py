"""A Nasdaq TotalView-ITCH 5.0 file as a feed. `dataset/src/import/itch.rs` decodes the messages."""

import re
from collections.abc import Generator, Iterator
from datetime import date

import numpy as np

from seriatim._common.text_files import open_binary
from seriatim._core.importing import ItchDecoder, itch_message_bytes
from seriatim.dataset.coverage import Coverage, Extent
from seriatim.dataset.importing.rows import MARKET_ROW, Crossing
from seriatim.dataset.importing.stock_feed import StockFeed
from seriatim.errors import ConfigError

READ_BYTES = 1 << 20
STOCK_BYTES = 8
HEAD_BYTES = 14
"""The length of a system event with its prefix."""
END_OF_SESSION = b"\0\0"
"""An empty message may end a file in Nasdaq's BinaryFILE format."""
START_OF_MESSAGES = re.compile(rb"(\0.)?S.{10}O", re.DOTALL)
"""The system event that precedes all other messages of a day."""


def is_itch(head: bytes) -> bool:
    """True if a file begins with ITCH messages, with or without length prefixes."""
    if len(head) < 12:
        return False
    if head[0] == 0:
        return head[1] in (0, itch_message_bytes(head[2])) and itch_message_bytes(head[2]) is not None
    try:
        length = ItchDecoder(0, False, []).decode(head)[1]
    except ValueError:
        return head.startswith(b"S\0\0")  # the system event that starts a day; the reader will name the invalid message
    return length > 0 and b"\0" in head[1:5]  # a small stock locate or tracking number has a NUL; text has none


class ItchFeed(StockFeed):
    """An ITCH feed: the visible orders of all stocks, in a file for each day."""

    name = "itch"
    crossing = Crossing.SUSPEND
    supported = ("date", "zone", "tick_size")
    states_hours = True
    member = "itch"

    def batches(self) -> Generator[np.ndarray]:
        wanted = [symbol.encode().ljust(STOCK_BYTES) for symbol in self.options.symbol]
        if any(len(stock) > STOCK_BYTES for stock in wanted):
            raise ConfigError(f"a symbol in ITCH has at most {STOCK_BYTES} characters; repeat --symbol for several")
        is_whole: dict[date, bool] = {}
        for _ in self.each_file():
            is_whole.setdefault(self.day(), bool(START_OF_MESSAGES.match(self._head())))
        if all(is_whole.values()):
            self.coverage = Coverage(Extent.WHOLE)
        names: set[str] = set()
        decoder, ids = None, [0]
        for _ in self.each_file():
            if self.begins_day() or decoder is None:
                yield self.night()
                decoder, ids = self._decoder(wanted), [0]
            for rows in self._rows(decoder):
                for stock in decoder.stocks(len(ids) - 1):
                    names.add(name := stock.decode().rstrip())
                    ids.append(self.instrument_of(name))
                rows["instrument"] = np.array(ids, np.uint32)[rows["instrument"]]
                yield self.files.numbered(self.in_ticks(rows))
        self.check_symbols(names)
        self.add_tick_notes()

    def times_ns(self) -> Iterator[np.ndarray]:
        return (rows["time_ns"] for rows in self._rows(self._decoder([])))

    def _decoder(self, wanted: list[bytes]) -> ItchDecoder:
        return ItchDecoder(self.new_york_midnight_ns(), self._head().startswith(b"\0"), wanted)

    def _head(self) -> bytes:
        with open_binary(self.path, wanted=self.member) as file:
            return file.read(HEAD_BYTES)

    def _rows(self, decoder: ItchDecoder) -> Iterator[np.ndarray]:
        """Decode the current file. The decoder may have read earlier parts of its day."""
        messages, unwanted = decoder.messages, decoder.unwanted
        with open_binary(self.path, wanted=self.member, on_open=self.files.on_open) as file:
            data = file.read(READ_BYTES)
            while True:
                try:
                    decoded, length = decoder.decode(data)
                except ValueError as error:
                    problem = f"message {decoder.messages - messages + 1:,} {error}"
                    raise ConfigError(f"{self.path} is not a valid ITCH 5.0 file: {problem}") from None
                self.messages, self.skipped["other_symbols"] = decoder.messages - messages, decoder.unwanted - unwanted
                rows = np.frombuffer(decoded, MARKET_ROW)
                rows["message"] -= np.uint64(messages)
                yield rows
                data = data[length:] + (more := file.read(READ_BYTES))
                if not more:
                    break
        if data not in (b"", END_OF_SESSION):
            raise ConfigError(f"{self.path} is cut short within message {self.messages + 1:,}: download it again")
