"""A venue with FIX market data, and a parser of its messages."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.fix.message import Message
from seriatim.venue.supervisor.helpers import free_port
from tests.gateways.deployment import Deployment, LongTimeoutClient, deployed
from tests.waiting import wait_for

TRADES_REQUEST = [(262, "trades"), (263, 1), (264, 0), (265, 1), (267, 1), (269, 2), (146, 1), (55, "OAK")]


class MarketDataVenue:
    """A deployment with a publisher and a market data port."""

    def __init__(self, deployment: Deployment, port: int) -> None:
        self.deployment, self.publisher, self.port = deployment, deployment.venue.publisher, port

    def client(self, sender: str = "DATA", **settings: object) -> FixClient:
        return LongTimeoutClient("127.0.0.1", self.port, sender=sender, target="SERIATIM", **settings)

    def await_listed(self, symbol: str) -> None:
        """Wait until the gateway has received the instrument from its feed; an earlier request could be rejected."""
        with self.client("PROBE") as probe:

            def is_listed() -> bool:
                probe.send("x", {320: "probe", 559: 0, 55: symbol})
                return probe.receive().get(55) == symbol

            wait_for(is_listed)


@contextmanager
def market(folder: Path, *options: str) -> Iterator[MarketDataVenue]:
    port = free_port()
    with deployed(folder, "--market-data", f"127.0.0.1:{port}", *options, publisher=()) as deployment:
        yield MarketDataVenue(deployment, port)


def entries(message: Message) -> list[dict[int, str]]:
    """Return the entries of a snapshot or an incremental refresh."""
    parsed: list[dict[int, str]] = []
    for tag, value in message.fields:
        if tag == (269 if message.kind == "W" else 279):
            parsed.append({})
        if parsed:
            parsed[-1][tag] = value
    return parsed
