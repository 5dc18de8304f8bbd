"""Opens TCP connections to hosts whose name lookups may be slow or fail."""

import os
import socket
import threading
import time
from contextlib import suppress

FRESH_ADDRESS_S = 0.05
"""Time to wait for a lookup if an earlier one has succeeded."""


class _Lookup:
    """One lookup of a host, on a thread that does not delay the exit. It keeps `addresses` until it has newer ones."""

    def __init__(self, host: str, addresses: list[str]) -> None:
        self.addresses = addresses
        self.error = "the name server does not respond"
        self.started_at = time.monotonic()
        self.done = threading.Event()
        threading.Thread(target=self._run, args=(host,), name="seriatim-lookup", daemon=True).start()

    def _run(self, host: str) -> None:
        try:
            self.addresses = _addresses(host, 0)
        except (OSError, UnicodeError) as error:
            self.error = str(error)
        self.done.set()


_lookups: dict[str, _Lookup] = {}
"""The latest lookup of each host. Callers share an unfinished one, so only the first of them waits a whole timeout."""
os.register_at_fork(after_in_child=_lookups.clear)


def dial(host: str, port: int, timeout_s: float) -> socket.socket:
    """Connect to the host's current address, or else to its last known one. Raises OSError."""
    *preferred, last = resolve(host, timeout_s)
    for address in preferred:
        with suppress(OSError):
            return socket.create_connection((address, port), timeout_s)
    return socket.create_connection((last, port), timeout_s)


def resolve(host: str, timeout_s: float) -> list[str]:
    """The host's current IP addresses, or else its last known ones. Raises OSError."""
    with suppress(OSError, UnicodeError):
        return _addresses(host, socket.AI_NUMERICHOST)
    lookup = _lookups.get(host)
    if lookup is None or lookup.done.is_set():
        lookup = _lookups[host] = _Lookup(host, lookup.addresses if lookup else [])
    lookup.done.wait(lookup.started_at + (FRESH_ADDRESS_S if lookup.addresses else timeout_s) - time.monotonic())
    if not lookup.addresses:
        raise OSError(f"cannot look up {host}: {lookup.error}")
    return lookup.addresses


def _addresses(host: str, flags: int) -> list[str]:
    return [str(address[0]) for *_, address in socket.getaddrinfo(host, None, type=socket.SOCK_STREAM, flags=flags)]
