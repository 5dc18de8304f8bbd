"""A client that prints the fees and reasons that it receives on each path, as JSON. It also runs on the previous
release. Arguments: the fields of its `ClientConfig` as JSON, and an instrument id, which is also its account.
"""

import json
import struct
import sys
from collections.abc import Iterable
from itertools import islice
from typing import Any

from seriatim import Client, follow
from seriatim.config import ClientConfig
from seriatim.engine import BustTrade, DropCopy, EventArray, NewOrder, OrdType, Side

REPORT_EXECUTION = struct.pack("<4HQq", 16, 142, 5301, 7, 1, 1)
"""Executes one lot of order 1. The previous release has no class for it."""


def summary(batches: Iterable[EventArray], count: int) -> list[str]:
    """Describe the first `count` events that have a reason or are trades."""
    events: Iterable[Any] = (pair for rows in batches for pair in zip(rows.typed(), rows, strict=True))
    texts = (
        # The previous release has no fees, and must see none of their terms as an account.
        event.reason.name if hasattr(event, "reason") else str(getattr(event, "fee", row["account"]))
        for event, row in events
        if hasattr(event, "reason") or hasattr(event, "trade_id")
    )
    return list(islice(texts, count))


def trade(client: Client, instrument: int) -> list[EventArray]:
    """Cause a reject, a self-trade, a cancelled stop, a reported execution and a bust."""
    orders = [
        NewOrder(1, instrument, Side.SELL, 100, 10_000, account=instrument),
        NewOrder(2, instrument, Side.BUY, 50, 10_000, account=instrument),
        NewOrder(3, instrument, Side.BUY, 50, None, account=instrument, ord_type=OrdType.STOP, stop_price=10_000),
        NewOrder(4, instrument, Side.BUY, 1, 10_000, account=instrument),
    ]
    numbers = [client.submit(each) for each in (*orders, REPORT_EXECUTION)]
    batches = list(client.events(until=lambda rows: numbers[-1] in rows["number"]))
    bust = client.submit(BustTrade(max(int(rows.trade_id.max()) for rows in batches)))
    return [*batches, *client.events(until=lambda rows: bust in rows["number"])]


def main(config: ClientConfig, instrument: int) -> dict[str, list[str]]:
    seen: dict[str, list[str]] = {}
    with Client(config) as client, Client(config) as subscriber:
        seq = int(subscriber.call(DropCopy(client.session))["seq"][0])
        position: dict[str, Any] = {"session": client.session, "last_event": client.last_event}
        with follow(seq, "events", channel="aeron:ipc", aeron_dir=config.aeron_dir) as follower:
            batches = (events.rows for events in follower)
            next(batches)
            seen["live"] = summary(trade(client, instrument), 7)
            seen["live follower"] = summary(batches, 5)
        seen["drop copy"] = summary(subscriber.events(), 7)
        too_large = NewOrder(5, instrument, Side.SELL, 1_000, 10_000, account=instrument)
        seen["outcome"] = summary([client.call(too_large, key="twice") for _ in range(2)], 2)
    with Client(config, **position) as client:
        seen["catch-up"] = summary(client.events(), 7)
    with follow(seq, "events", channel="aeron:ipc", aeron_dir=config.aeron_dir) as follower:
        seen["late follower"] = summary((events.rows for events in follower), 5)
    return seen


if __name__ == "__main__":
    print(json.dumps(main(ClientConfig(**json.loads(sys.argv[1])), int(sys.argv[2]))))
