"""Market data for clients without an API key."""

import ipaddress
from collections import OrderedDict

from starlette.requests import Request

from seriatim._core.http_server import Throttle
from seriatim.gateways.http.errors import HttpError
from seriatim.gateways.http.settings import PublicAccess

ADDRESSES_MAX = 20_000
"""Maximum number of tracked addresses. Evicting the oldest is harmless: its token bucket refills in a second, and the
gateway serves fewer requests than this in that time.
"""


class PublicRequests:
    """The rate limits of requests without a key."""

    def __init__(self, limits: PublicAccess) -> None:
        self._limits, self._total = limits, Throttle(limits.requests_per_second)
        self._by_address: OrderedDict[bytes, Throttle] = OrderedDict()

    def take(self, request: Request) -> None:
        """Count a request. Raises HttpError if it exceeds a limit."""
        address = b"" if request.client is None else _network_of(request.client.host)
        throttle = self._by_address.pop(address, None) or Throttle(self._limits.requests_per_second_per_address)
        self._by_address[address] = throttle
        if len(self._by_address) > ADDRESSES_MAX:
            self._by_address.popitem(last=False)
        if wait_s := throttle.take() or self._total.take():
            raise HttpError(429, "too_many_requests", "too many requests without an API key", retry_after_s=wait_s)


def _network_of(host: str) -> bytes:
    """Return an IPv4 address, or the /64 network of an IPv6 address, because one host may own a whole /64."""
    address = ipaddress.ip_address(host)
    return ((address.ipv4_mapped or address) if isinstance(address, ipaddress.IPv6Address) else address).packed[:8]
