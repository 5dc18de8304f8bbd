"""The socket addresses that Aeron has bound."""

from typing import Any

from seriatim.aeron._library import ffi, text_of
from seriatim.aeron.errors import check

_ADDRESS_BYTES = 64
_ADDRESSES_MAX = 32


def local_addresses(read: Any, resource: Any) -> list[str]:
    """Read the bound addresses of a publication or subscription. `read` is Aeron's `*_local_sockaddrs` function."""
    buffers = [ffi.new("uint8_t[]", _ADDRESS_BYTES) for _ in range(_ADDRESSES_MAX)]
    vector = ffi.new("aeron_iovec_t[]", [(buffer, _ADDRESS_BYTES) for buffer in buffers])
    count = check(read(resource, vector, _ADDRESSES_MAX), "local addresses")
    return [text_of(ffi.cast("char *", buffer)) for buffer in buffers[:count]]
