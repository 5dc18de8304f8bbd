"""Asks running gateways whose wallets their API keys and FIX clients use. Only a gateway knows: a key may have a user,
or the tenant of its former name.
"""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from seriatim._transport.control import LocalProcess

PAGE_CLIENTS = 200
"""Clients per response, which must fit into one control message."""
TIMEOUT_S = 5.0


class GatewayClient(NamedTuple):
    """An API key or a FIX client."""

    name: str
    """`key:NAME` or `fix:COMPID`."""
    user: str
    tenant: str
    """Its label as a tenant of that user; empty if it trades as the user."""
    is_listed: bool = True
    """False for a disabled client, and for one of a gateway that admits any name."""


def client_page(clients: Iterable[GatewayClient], name: str, after: str) -> list[GatewayClient]:
    """A gateway's response to the request `clients`."""
    return sorted(each for each in clients if name in ("", each.name) and each.name > after)[:PAGE_CLIENTS]


def gateway_clients(processes: Iterable[LocalProcess], name: str) -> Iterator[GatewayClient]:
    """The clients with this name, or all for "", of the gateways among `processes`. Raises ConfigError or NoAnswer."""
    kinds = {"key": ("http",), "fix": ("fix",)}.get(name.partition(":")[0], ("http", "fix"))
    for gateway in (process for process in processes if process.kind in kinds):
        after = ""
        while page := gateway.request("clients", TIMEOUT_S, name=name, after=after):
            yield from (GatewayClient(*row) for row in page)
            after = page[-1][0]
