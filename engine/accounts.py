"""Accounts that are given as text, like FIX's `Account` (1): a number below 2^32, or else a name."""

import hashlib
import struct
from dataclasses import dataclass

from seriatim.engine.errors import FieldOutOfRangeError

NAME_BYTES_MAX = 64
NAMED_ACCOUNT_MIN = 2**31


@dataclass(frozen=True, slots=True)
class NameAccount:
    """Gives the account `name` of `owner` its permanent number, unless it has one. The number is the `id` of the
    `Administered` response. Orders and transfers do this themselves; limits and kill switches take the number.
    """

    owner: str
    name: str


def parse_account(field: str, text: str) -> int | bytes:
    """Return the number that the text spells, or else the digest of the name. Raises `FieldOutOfRangeError`."""
    try:
        encoded = str.encode(text, errors="surrogateescape")
    except (TypeError, UnicodeError):
        encoded = b""
    if not 0 < len(encoded) <= NAME_BYTES_MAX:
        raise FieldOutOfRangeError(field, text, f"text of 1 to {NAME_BYTES_MAX} bytes")
    return number_or_digest(encoded)


def number_or_digest(text: bytes) -> int | bytes:
    """Like `parse_account`, for bytes of any length."""
    return int(text) if text.isdigit() and int(text) < 2**32 else hashlib.sha256(text).digest()


def candidates(digest: bytes) -> list[int]:
    """Return the numbers that a name may get, by preference."""
    return [NAMED_ACCOUNT_MIN + word % (NAMED_ACCOUNT_MIN - 1) for word in struct.unpack("<8I", digest)]


def hashed_number(account: int | bytes) -> int:
    """Return the number of a parsed account, unless its owner has given that number to another name."""
    return account if isinstance(account, int) else candidates(account)[0]
