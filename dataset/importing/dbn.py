"""A Databento Binary Encoding (DBN) file as a feed.

Databento's library decodes the metadata and the rare records, whose layouts depend on the version. MBO and status
records have one layout, and are viewed as arrays: the library would allocate an object per record.
"""

import io
import math
import re
from collections.abc import Generator, Iterator
from datetime import date
from pathlib import Path
from typing import Any

import numpy as np

from seriatim._common.extras import optional_extra
from seriatim._common.text_files import open_binary
from seriatim.dataset.importing.feed import ImportOptions
from seriatim.dataset.importing.mbo import MBO_BYTES, MBO_FIELDS, UNDEFINED_PRICE, MboFeed, record_type
from seriatim.dataset.importing.price_levels import holds_levels
from seriatim.dataset.importing.status import STATUS_BYTES, STATUS_FIELDS, as_mbo
from seriatim.dataset.times import DAY_NS
from seriatim.errors import ConfigError

PRELUDE_BYTES = 8
"""Size of the file's prelude: the magic `DBN`, the version byte and the metadata length."""
METADATA_BYTES_MAX = 1 << 30
HEADER_BYTES = 16
LENGTH_UNIT_BYTES = 4
READ_BYTES = 1 << 20
MBO, STATUS, DEFINITION, SYMBOL_MAPPING = 0xA0, 0x12, 0x13, 0x16
RECORD_BYTES_MIN = {MBO: MBO_BYTES, STATUS: STATUS_BYTES}
LEVEL_TYPES = {0x01, 0x0A, 0xB1, *range(0xC0, 0xC6)}
"""The record types of the schemas of price levels: MBP-1, MBP-10, CMBP-1 and the kinds of BBO."""
EPOCH = date(1970, 1, 1)


def is_dbn(head: bytes) -> bool:
    """True if a file begins like DBN metadata."""
    return head.startswith(b"DBN") and head[3:4] < b"\t"  # the version byte is below any character of text


class DbnFeed(MboFeed):
    """A file of the schema `mbo`, or a recorded live session that includes it."""

    name = "dbn"
    member = ".dbn"
    schema = "mbo"

    def __init__(self, path: Path, options: ImportOptions) -> None:
        super().__init__(path, options)
        with optional_extra("dbn"):
            import databento_dbn  # noqa: PLC0415 - optional
        self._library: Any = databento_dbn
        self._intervals: dict[int, list[tuple[range, str]]] = {}
        """Maps each instrument id to its symbols and the range of days on which each applies."""

    def symbol_of(self, instrument_id: int, day: int) -> str:
        intervals = self._intervals.get(instrument_id, [(range(0), str(instrument_id))])
        return next((symbol for days, symbol in intervals if day in days), intervals[0][1])

    def records(self) -> Iterator[tuple[np.ndarray, np.ndarray]]:
        self.messages = self.skipped["level_records"] = 0
        with open_binary(self.path, wanted=self.member, on_open=self.files.on_open) as file:
            decoder, data = self._read_metadata(file), b""
            while more := file.read(READ_BYTES):
                data = yield from self._split(data + more, decoder)
        if data:
            raise ConfigError(f"{self.path} is cut short within record {self.messages + 1:,}: download it again")

    def _read_metadata(self, file: io.BufferedReader) -> Any:
        """Read the symbols, and return a decoder for the records."""
        prelude = file.read(PRELUDE_BYTES)
        length = int.from_bytes(prelude[4:], "little")
        if not is_dbn(prelude) or length > METADATA_BYTES_MAX:
            raise ConfigError(f"{self.path} does not begin with the metadata of a DBN file")
        decoder = self._library.DBNDecoder()
        metadata = self._decode(decoder, prelude + file.read(length))
        if re.search("mbp|bbo", str(metadata.schema)):
            raise holds_levels(self.path, f"the schema {metadata.schema}", "request the schema mbo")
        if metadata.schema is not None and str(metadata.schema) != self.schema:
            raise ConfigError(f"{self.path} has the schema {metadata.schema}, without orders: request the schema mbo")
        self._intervals = {}
        for requested, intervals in metadata.mappings.items():
            for interval in intervals:
                symbol, number = requested, interval["symbol"]
                if str(metadata.stype_out) != "instrument_id":
                    symbol, number = number, symbol
                if number.isdecimal():
                    days = range((interval["start_date"] - EPOCH).days, (interval["end_date"] - EPOCH).days)
                    self._intervals.setdefault(int(number), []).append((days, symbol))
        return decoder

    def _decode(self, decoder: Any, data: bytes) -> Any:
        """Decode the metadata, or one record."""
        try:
            decoder.write(data)
            decoded = decoder.decode()
        except (self._library.DBNError, ValueError) as error:
            advice = "if its version is new, upgrade databento-dbn"
            raise ConfigError(f"{self.path} is not a valid DBN file ({error}); {advice}") from None
        if not decoded:
            raise ConfigError(f"{self.path} is cut short within its metadata: download it again")
        return decoded[0]

    def _define(self, definition: Any) -> None:
        if 0 < (tick := definition.min_price_increment) < UNDEFINED_PRICE:
            book = self.book_of(definition.instrument_id, definition.publisher_id, definition.ts_recv // DAY_NS)
            self.defined_ticks[book] = math.gcd(self.defined_ticks.get(book, 0), tick)

    def _split(self, data: bytes, decoder: Any) -> Generator[tuple[np.ndarray, np.ndarray], None, bytes]:
        """Yield the complete records in `data`, and return the rest."""
        offset = 0
        while offset + HEADER_BYTES <= len(data):
            length, rtype, count = data[offset] * LENGTH_UNIT_BYTES, data[offset + 1], 1
            if length < RECORD_BYTES_MIN.get(rtype, HEADER_BYTES):
                raise ConfigError(f"{self.path} is not a valid DBN file: record {self.messages + 1:,} is too short")
            if is_dbn(data[offset : offset + PRELUDE_BYTES]):
                advice = "pass the original files to the import instead"
                raise ConfigError(f"{self.path} has a second DBN file after record {self.messages:,}: {advice}")
            if offset + length > len(data):
                break
            if rtype in (MBO, STATUS):
                layout = record_type(MBO_FIELDS if rtype == MBO else STATUS_FIELDS, length)
                records = np.frombuffer(data, layout, (len(data) - offset) // length, offset)
                is_other = (records["length"] != data[offset]) | (records["rtype"] != rtype)
                count = int(is_other.argmax()) or len(records)
                yield records[:count] if rtype == MBO else as_mbo(records[:count]), np.arange(count) + self.messages + 1
            elif rtype == SYMBOL_MAPPING:
                mapping = self._decode(decoder, data[offset : offset + length])
                self._intervals[mapping.instrument_id] = [(range(0), mapping.stype_out_symbol)]
            elif rtype in LEVEL_TYPES:
                self.skipped["level_records"] += 1
            elif rtype == DEFINITION:
                self._define(self._decode(decoder, data[offset : offset + length]))
            self.messages += count
            offset += count * length
        return data[offset:]
