"""Validation of command fields and call arguments. A value is accepted unchanged or refused, never coerced."""

import hashlib
import operator
import re
import string
from enum import IntEnum
from typing import Any

import numpy as np
from numpy.typing import NDArray

from seriatim.engine.errors import ArrayError, FieldOutOfRangeError
from seriatim.schemas import (
    CustomerAction,
    OrdType,
    RiskScope,
    SelfTradePrevention,
    Side,
    TimeInForce,
    TradingPhase,
    UserAction,
)

U8 = 0, 2**8 - 1
U32 = 0, 2**32 - 1
U64 = 0, 2**64 - 1
I64 = -(2**63), 2**63 - 1

_BASE64URL = string.ascii_uppercase + string.ascii_lowercase + string.digits + "-_"
_UNITS = {
    **dict.fromkeys(("price", "stop_price", "band_low", "band_high", "collar", "reference_price"), "ticks"),
    **dict.fromkeys(("quantity", "display_quantity", "minimum_quantity", "order_quantity_max"), "lots"),
    **dict.fromkeys(("position", "position_max"), "lots"),
}
_CHOICES: dict[str, type[IntEnum]] = {
    "side": Side,
    "ord_type": OrdType,
    "time_in_force": TimeInForce,
    "self_trade_prevention": SelfTradePrevention,
    "phase": TradingPhase,
    "scope": RiskScope,
    "action": UserAction,
    "customer action": CustomerAction,
}
"""The type of each enum field, for error messages."""


def checked_int(name: str, value: Any, limits: tuple[int, int]) -> int:
    """Return the value as an int. Raises `FieldOutOfRangeError` unless it is an integer within the limits: numpy
    would silently coerce some other values, such as 10.0.
    """
    try:
        number = operator.index(value)
    except TypeError:
        number = None
    if number is None or not limits[0] <= number <= limits[1]:
        raise FieldOutOfRangeError(name, value, _expected(name, limits))
    return number


def _expected(name: str, limits: tuple[int, int]) -> str:
    if name in _CHOICES:
        *others, last = (f"{_CHOICES[name].__name__}.{choice.name}" for choice in _CHOICES[name])
        return f"{', '.join(others)} or {last}"
    if name in _UNITS:
        return f"a 64-bit integer number of {_UNITS[name]}"
    return f"an integer from {limits[0]:,} to {limits[1]:,}"


def symbol_bytes(symbol: Any) -> bytes:
    """Encode a symbol as Latin-1; the engine rejects non-ASCII symbols. Raises `FieldOutOfRangeError` if the symbol
    cannot be encoded in 16 bytes.
    """
    text = symbol if isinstance(symbol, str) else "\0"
    encoded = text.encode("latin-1", "ignore")
    if len(text) > 16 or len(encoded) < len(text) or 0 in encoded:
        raise FieldOutOfRangeError("symbol", symbol, "a str of 1 to 16 graphic ASCII characters")
    return encoded


def user_name(user: Any) -> bytes:
    """Encode a user name in 16 bytes; the operator's is empty. Raises `FieldOutOfRangeError` if it is invalid."""
    if not isinstance(user, str) or len(user) > 16 or not all("!" <= letter <= "~" for letter in user):
        raise FieldOutOfRangeError("user", user, "a str of up to 16 graphic ASCII characters")
    return user.encode("ascii").ljust(16, b"\0")


def name_bytes(field: str, name: Any, length: int) -> bytes:
    """Encode the name of a calendar, time zone, asset or source; it may be empty. Raises `FieldOutOfRangeError`."""
    if not (isinstance(name, str) and len(name) <= length and all("!" <= letter <= "~" for letter in name)):
        raise FieldOutOfRangeError(field, name, f"up to {length} ASCII characters, without spaces")
    return name.encode("ascii")


def tenant_name(tenant: Any) -> bytes:
    """Encode a tenant name in 16 bytes. It contains a space, which no user name does. Raises `FieldOutOfRangeError`."""
    if not (
        isinstance(tenant, str) and len(tenant) <= 16 and " " in tenant and tenant.isascii() and tenant.isprintable()
    ):
        raise FieldOutOfRangeError("tenant", tenant, "a str of up to 16 ASCII characters, including a space")
    return tenant.encode("ascii").ljust(16, b"\0")


def hashed_name(prefix: str, data: bytes) -> str:
    """Return a name of 16 characters: a prefix of two, and 84 bits of a SHA-256. Logs store it, so it never changes."""
    return prefix + "".join(_BASE64URL[byte % 64] for byte in hashlib.sha256(data).digest()[:14])


def owner_name(field: str, owner: Any) -> bytes:
    """Encode any spelling of an owner. Raises `FieldOutOfRangeError` if it is none."""
    if isinstance(owner, str) and not re.fullmatch("[!-~]{0,16}", owner):
        if owner.startswith(("key:", "fix:")):
            owner = hashed_name("a ", owner.encode(errors="surrogatepass"))
        elif not owner.startswith(("user:key:", "user:fix:", "user:user:", "user:venue:")) and " " not in owner:
            owner = owner.removeprefix("user:")
    if not (isinstance(owner, str) and len(owner) <= 16 and owner.isascii() and owner.isprintable()):
        raise FieldOutOfRangeError(field, owner, 'a name of up to 16 ASCII characters, "key:NAME" or "fix:COMPID"')
    return owner.encode("ascii")


def key_hash_bytes(key_hash: Any) -> bytes:
    """Decode the hash of a key. Raises `FieldOutOfRangeError`, without the value, which may be the key itself."""
    if not (isinstance(key_hash, str) and re.fullmatch("[0-9a-fA-F]{64}", key_hash) and key_hash.strip("0")):
        raise FieldOutOfRangeError("key_hash", "…", "the SHA-256 of a key, as a str of 64 hex digits")
    return bytes.fromhex(key_hash)


def flag(name: str, value: Any) -> int:
    """Convert a bool to 0 or 1. Raises `FieldOutOfRangeError` for other types, since "no" is truthy."""
    if not isinstance(value, bool | np.bool_):
        raise FieldOutOfRangeError(name, value, "True or False")
    return int(value)


def check_rows(name: str, array: Any, row: str, dtype: np.dtype[Any]) -> None:
    """Raise `ArrayError` unless `array` is a flat array of `dtype`. `row` names the dtype in the message."""
    if not isinstance(array, np.ndarray) or array.dtype != dtype or array.ndim != 1:
        actual = f"{array.dtype} of {array.shape}" if isinstance(array, np.ndarray) else type(array).__name__
        raise ArrayError(f"{name} must be a flat array of {row}, not {actual}")


def row_times(time_ns: Any, count: int) -> NDArray[np.int64]:
    """Convert `count` integers or datetime64 values to nanoseconds. Raises `ArrayError`."""
    array = np.asarray(time_ns)
    is_time = array.dtype.kind == "M" and not np.isnat(array).any()
    times_ns = array.astype("datetime64[ns]").astype(np.int64) if is_time else array
    if times_ns.dtype.kind not in "iu" or times_ns.shape != (count,) or (times_ns > I64[1]).any():
        shape = f"{array.dtype} of {array.shape}"
        raise ArrayError(
            f"time_ns must be an integer, or an integer or a datetime64 for each of {count} rows, not {shape}"
        )
    return np.ascontiguousarray(times_ns, np.int64)


def is_output_buffer(array: NDArray[Any]) -> bool:
    """Return True if the array is contiguous and writable, as native code requires."""
    return array.flags.c_contiguous and array.flags.writeable


def byte_view(name: str, value: Any) -> memoryview:
    """Return a byte view of a contiguous buffer. Raises TypeError for anything else."""
    try:
        return memoryview(value).cast("B")
    except TypeError:
        raise TypeError(f"{name} must be a contiguous bytes-like object, not {type(value).__name__}") from None
