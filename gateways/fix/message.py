"""FIX messages for scripts and tests: field access (`message[39]`), display, encoding and parsing."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from decimal import Decimal
from functools import cached_property
from typing import cast

from seriatim._aliases import with_member_aliases
from seriatim.errors import ConfigError

SOH = "\x01"
HEAD = re.compile(rb"8=FIX[^\x01]{1,8}\x019=(\d{1,7})\x01")
TAG = re.compile(rb"(\d{1,9})=")
UNSIGNED = re.compile(r"[0-9]{1,18}")
HEAD_BYTES_MAX = 32
TRAILER_BYTES = len("10=000|")
HEADER_TAGS = frozenset(
    [43, 50, 57, 90, 91, 97, 115, 116, 122, 128, 129, 142, 143, 144, 145, 212, 213, 347, 369, 627, 628, 629, 630]
)
"""Header fields, which are written first regardless of their position in the caller's list."""
DATA_TAG_BY_LENGTH_TAG = {90: 91, 93: 89, 95: 96, 212: 213, 445: 446, 618: 619, 621: 622}
DATA_TAG_BY_LENGTH_TAG |= {tag: tag + 1 for tag in (*range(348, 365, 2), 1184, 1401, 1403, 2351)}
"""Maps each length tag to its data tag. A data field may contain SOH."""
PASSWORD_TAGS = frozenset([96, 554, 925])
"""Fields that hold passwords."""

Fields = Mapping[int, object] | Iterable[tuple[int, object]]
"""Tags and values. As a sequence of pairs, a tag may repeat."""


@with_member_aliases
@dataclass(frozen=True)
class Message:
    """A FIX message. `str()` shows it with `|` between the fields, and with passwords masked."""

    fields: tuple[tuple[int, str], ...]

    @cached_property
    def _first_values(self) -> dict[int, str]:
        return dict(reversed(self.fields))

    def __getitem__(self, tag: int) -> str:
        """Return the first value of a tag. Raises KeyError if there is none."""
        return self._first_values[tag]

    def __contains__(self, tag: int) -> bool:
        return tag in self._first_values

    def get(self, tag: int, default: str = "") -> str:
        """Return the first value of a tag, or `default`."""
        return self._first_values.get(tag, default)

    def all(self, tag: int) -> list[str]:
        """Return every value of a tag, as in a repeating group."""
        return [value for field_tag, value in self.fields if field_tag == tag]

    @property
    def kind(self) -> str:
        """MsgType (35)."""
        return self.get(35)

    @property
    def number(self) -> int:
        """MsgSeqNum (34)."""
        return self.unsigned(34)

    @property
    def is_poss_dup(self) -> bool:
        """True if PossDupFlag (43) is set."""
        return self.get(43) == "Y"

    def unsigned(self, tag: int) -> int:
        """Return the first value of a tag as an unsigned integer, or 0 if it is not one."""
        value = self.get(tag)
        return int(value) if UNSIGNED.fullmatch(value) else 0

    def __str__(self) -> str:
        return "".join(f"{tag}={'***' if tag in PASSWORD_TAGS else value}|" for tag, value in self.fields)


def pairs(fields: Fields) -> list[tuple[int, str]]:
    """Convert the values to text. Raises ConfigError for a value that cannot be sent."""
    items = cast("Iterable[tuple[int, object]]", fields.items() if isinstance(fields, Mapping) else fields)
    texts = [(tag, format_value(value)) for tag, value in items]
    for index, (tag, value) in enumerate(texts):
        is_data = index > 0 and DATA_TAG_BY_LENGTH_TAG.get(texts[index - 1][0]) == tag
        if SOH in value and not is_data:
            raise ConfigError(f"the value of tag {tag} contains SOH (byte 1), the field delimiter; remove it")
    return texts


def format_value(value: object) -> str:
    """Format a value for FIX."""
    match value:
        case bool():
            return "Y" if value else "N"
        case float() | Decimal():
            return format(Decimal(str(value)), "f")
        case datetime():
            return value.astimezone(UTC).strftime("%Y%m%d-%H:%M:%S.%f")[:-3]
    return str(value)


def encode(begin_string: str, fields: Iterable[tuple[int, str]]) -> bytes:
    """Encode a message with BodyLength and CheckSum. `fields` must begin with MsgType (35)."""
    body = "".join(f"{tag}={value}{SOH}" for tag, value in fields).encode("utf-8", "surrogateescape")
    message = f"8={begin_string}{SOH}9={len(body)}{SOH}".encode() + body
    return message + f"10={sum(message) % 256:03}{SOH}".encode()


def pop_message(stream: bytearray) -> Message | None:
    """Remove and return the next complete message of a stream, or return None.

    Garbled bytes are dropped, as FIX prescribes; the resulting gap leads to a resend request.
    """
    while stream:
        head = HEAD.match(stream)
        if head is None:
            if len(stream) < HEAD_BYTES_MAX and stream.startswith(b"8=FIX"[: len(stream)]):
                return None
            _skip_garbled(stream)
            continue
        end = head.end() + int(head[1]) + TRAILER_BYTES
        if len(stream) < end:
            return None
        raw = bytes(stream[:end])
        if raw.endswith(b"10=%03d\x01" % (sum(raw[:-TRAILER_BYTES]) % 256)) and (message := _parse(raw)):
            del stream[:end]
            return message
        _skip_garbled(stream)
    return None


def _skip_garbled(stream: bytearray) -> None:
    """Drop bytes up to the next possible start of a message."""
    start = stream.find(b"8=FIX", 1)
    del stream[: start if start > 0 else len(stream)]


def _parse(raw: bytes) -> Message | None:
    """Parse a message. Return None if it has an invalid field or no MsgSeqNum."""
    fields: list[tuple[int, str]] = []
    index = 0
    while index < len(raw):
        tag = TAG.match(raw, index)
        if tag is None:
            return None
        data_length = fields[-1][1] if fields and DATA_TAG_BY_LENGTH_TAG.get(fields[-1][0]) == int(tag[1]) else ""
        end = tag.end() + int(data_length) if UNSIGNED.fullmatch(data_length) else raw.find(b"\x01", tag.end())
        if raw[end : end + 1] != b"\x01":
            return None
        fields.append((int(tag[1]), raw[tag.end() : end].decode("utf-8", "surrogateescape")))
        index = end + 1
    message = Message(tuple(fields))
    return message if message.unsigned(34) else None
