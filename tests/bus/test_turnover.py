"""A venue gives back what its ended sessions, connections, orders and messages have used."""

import os
import re
import time
from contextlib import closing, suppress
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

import numpy as np
import pytest

from seriatim import Client, subscribe
from seriatim.client import Link
from seriatim.engine import COMMAND, CancelOn, CommandKind, ConfigureSession, NewOrder, OrdType, Side, TimeInForce
from seriatim.metrics.counters import counts
from tests.gateways.customer_venue import CustomerVenue
from tests.gateways.deployment import LongTimeoutClient
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = [pytest.mark.soak, pytest.mark.timeout(3_600)]

VENUE_FILE = """
keep = 0.004
[node]
session-expiry = 1
idempotency-key-life = 1
segment-mib = 2
[recorder]
segment-mib = 2
snapshot-every = 2000
[marketdata]
segment-mib = 2
snapshot-every = 2000
[user]
[fix.client.DESK]
[instrument.OAK]
tick-size = 1
lot-size = 1
"""
OAK = 1
SESSIONS, CONNECTIONS, MESSAGES = 1_000, 20, 20_000
TRADES, HTTP_LISTS, FIX_ORDERS = 70_000, 55, 500
"""One round exceeds `keep` in each log, and fills the windows of bustable trades and of ended HTTP orders."""
LASTING_SESSIONS = 5
"""The named sessions of the gateways and of this test."""
SNAPSHOTS_HELD = 3
GROWTH_MAX = 1.2
IOC = {"instrument": "OAK", "side": "buy", "quantity": 1, "price": 1, "time_in_force": "ioc"}


def run_sessions(venue: CustomerVenue) -> None:
    """Each session takes an owner, a risk entry, a key and an order."""
    with Link(venue.client_config()) as link:
        for _ in range(SESSIONS):
            with closing(link.session(on_behalf_of="alice")) as session:
                session.submit(ConfigureSession(CancelOn.DISCONNECT))
                session.call(NewOrder(1, OAK, Side.BUY, 1, 1), key="first", key_life_s=1e6)


def run_connections(venue: CustomerVenue, api_key: str, name: str) -> None:
    for number in range(CONNECTIONS):
        with (
            Client(venue.client_config()) as client,
            subscribe("news", start="now", config=venue.client_config()) as news,
        ):
            client.publish("news", b"hello")
            assert news.receive(TIMEOUT_S).payload == b"hello"
        with LongTimeoutClient("127.0.0.1", venue.ports["fix"], sender="DESK", target="SERIATIM") as firm:
            for order in range(FIX_ORDERS // CONNECTIONS):
                terms = {55: "OAK", 54: 1, 38: 1, 40: 2, 44: 1, 59: 3, 60: datetime.now(UTC)}
                firm.send("D", {11: f"{name}-{number}-{order}", **terms})
                while firm.receive()[39] != "4":  # a logout confirms only the reports that have been sent
                    pass
            firm.log_out()
    for number in range(HTTP_LISTS):
        wait_for(partial(is_list_placed, venue, api_key, f"{name}-{number}"))


def is_list_placed(venue: CustomerVenue, api_key: str, key: str) -> bool:
    """False if back pressure has held some of its orders back, which a client then sends again."""
    response = venue.request(api_key, "/orders", [IOC] * 1_000, **{"Idempotency-Key": key})
    errors = {each["problem"]["error"] for each in response.body if each["status"] != 201}
    assert errors <= {"venue_busy"}
    return not errors


def run_trades_and_messages(venue: CustomerVenue) -> None:
    rows = np.zeros(2 * TRADES, COMMAND)
    rows["kind"], rows["instrument"], rows["quantity"], rows["price"] = CommandKind.NEW_ORDER, OAK, 1, 100
    rows["ord_type"], rows["time_in_force"] = OrdType.LIMIT, TimeInForce.GOOD_TILL_CANCEL
    rows["cl_ord_id"], rows["side"] = np.arange(len(rows)) + 1, np.tile([Side.BUY, Side.SELL], TRADES)
    with Client(venue.client_config()) as client:
        client.publish_many("ticks", [bytes(100)] * MESSAGES, key="batch")
        while len(rows):
            rows = rows[client.send(rows) :]
            client.wait_all()


def entries(venue: CustomerVenue, table: str) -> int:
    return next(
        each.value
        for each in counts(venue.aeron_dir)
        if (each.name, each.labels) == ("table entries", {"table": table})
    )


def are_keys_evicted(venue: CustomerVenue, client: Client) -> bool:
    """Each frame evicts only a few expired keys, so this sends some. An idle log would take minutes for a round's."""
    client.publish_many("filler", [b""] * 100)
    return not entries(venue, "idempotency_keys")


def settle(venue: CustomerVenue) -> None:
    """Wait until everything has expired, and the snapshots and the retention have passed that point."""
    wait_for(lambda: entries(venue, "sessions") <= LASTING_SESSIONS)
    wait_for(lambda: not entries(venue, "orders"))  # the tables are sampled, so a value may predate the last order
    with Client(venue.client_config(), name="filler") as client:
        wait_for(partial(are_keys_evicted, venue, client))
        # The logs then end alike at each measurement, whatever the last round has left of a segment.
        client.publish_many("filler", (os.urandom(10_000) for _ in range(1_200)))
        for _ in range(SNAPSHOTS_HELD + 1):
            before = snapshots(venue)
            while snapshots(venue).items() & before.items():  # the pause between two is a multiple of their duration
                client.publish_many("filler", [b""] * 500)
                time.sleep(0.2)
    wait_for(lambda: not holders(venue))


def holders(venue: CustomerVenue) -> list[dict[str, str]]:
    return [each.labels for each in counts(venue.aeron_dir) if each.name == "held bytes" and each.value]


def snapshots(venue: CustomerVenue) -> dict[str, Path]:
    """The newest snapshot of each directory."""
    return {path.parent.name: path for path in sorted(venue.folder.rglob("*.snapshot"))}


def disk_bytes(folder: Path) -> int:
    total = 0
    for path in folder.rglob("*"):
        with suppress(FileNotFoundError):
            total += path.stat().st_blocks * 512
    return total


def memory_bytes(supervisor: int) -> dict[str, int]:
    """The anonymous memory of the supervisor and of each of its processes, by command."""
    sizes = {}
    children = [
        int(it) for task in Path(f"/proc/{supervisor}/task").iterdir() for it in (task / "children").read_text().split()
    ]
    for pid in supervisor, *children:
        status = dict(line.split(":", 1) for line in Path(f"/proc/{pid}/status").read_text().splitlines())
        command = re.search(r"seriatim ((?:gateway )?\w+)", Path(f"/proc/{pid}/cmdline").read_text().replace("\0", " "))
        sizes[f"memory of {command[1] if command else pid}"] = int(status["RssAnon"].split()[0]) << 10
    return sizes


def measure(venue: CustomerVenue) -> dict[str, int]:
    sizes = {f"snapshot in {name}": path.stat().st_size for name, path in snapshots(venue).items()}
    folders = {"disk": venue.folder, "shared memory": Path(venue.aeron_dir)}
    return sizes | {name: disk_bytes(folder) for name, folder in folders.items()} | memory_bytes(venue.process.pid)


def measure_at_rest(venue: CustomerVenue) -> dict[str, int]:
    """The lowest sizes in ten seconds. A snapshot that is being written takes memory and disk for a moment."""
    samples = []
    for _ in range(10):
        time.sleep(1)
        with suppress(FileNotFoundError):
            samples.append(measure(venue))
    return {name: min(sample[name] for sample in samples) for name in samples[0]}


def test_ten_times_the_turnover_leaves_memory_snapshots_and_disk_within_a_fifth(tmp_path: Path):
    sizes = []
    with CustomerVenue(tmp_path, venue_file=VENUE_FILE) as venue:
        api_key = (venue.folder / "http.key").read_text().strip()
        for rounds in range(1), range(1, 11):
            for number in rounds:
                run_sessions(venue)
                run_connections(venue, api_key, str(number))
                run_trades_and_messages(venue)
            settle(venue)
            sizes.append(measure_at_rest(venue))
    before, after = sizes
    print(*(f"{name}: {before[name]:,} to {after[name]:,}" for name in before), sep="\n")
    assert before.keys() >= {"snapshot in journal", "memory of node", "memory of recorder", "memory of gateway http"}
    assert {name: (before[name], after[name]) for name in before if after[name] > GROWTH_MAX * before[name]} == {}
