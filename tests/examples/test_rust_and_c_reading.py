"""The Rust and C clients read from a real venue. Each C function wraps the Rust client, so this tests both."""

import os
import re
import shutil
import signal
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from decimal import Decimal
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from seriatim import subscribe
from seriatim.engine import LIVE_ORDER, AmendInstrument, Instrument, NewOrder, Side
from seriatim.schemas import FollowEnd
from tests.bus.bus_help import instrument
from tests.bus.funded_market import funded_market
from tests.examples.c_library import ROOT, CClient, Failure, Library, build
from tests.recorder.subscriber_help import echoing, take
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.timeout(2_400)]  # a plain `pytest` may have to compile the clients
TIMEOUT_NS = int(TIMEOUT_S * 1e9)


@pytest.fixture(scope="module")
def library() -> Library:
    return Library(build()[1])


@pytest.fixture
def venue(library: Library, tmp_path: Path) -> Iterator[Venue]:  # noqa: ARG001  (it starts after the build)
    with Venue(tmp_path, recorder=(), listing=()) as venue:
        yield venue


class CSubscription(CClient):
    """A `SeriatimSubscription`."""

    def __exit__(self, *_: object) -> None:
        self.run("unsubscribe")

    def receive(self, timeout_ns: int = TIMEOUT_NS) -> tuple[Any, ...] | None:
        message = self.ffi.new("SeriatimMessage *")
        return fields(self.ffi, message) if self.get("receive", "bool", timeout_ns, message) else None


def fields(ffi: Any, it: Any) -> tuple[Any, ...]:
    """The fields of a `SequencedMessage`."""
    topic, user = (ffi.string(text).decode() for text in (it.topic, it.user))
    return it.seq, it.time_ns, topic, ffi.buffer(it.payload)[: it.length], it.session, user, it.reply_to


def subscribed(library: Library, kind: str, *topics: str, position: Any = (), **settings: Any) -> CSubscription:
    ffi, names = library.ffi, [library.ffi.new("char[]", topic.encode()) for topic in topics]
    start = ffi.new("SeriatimStart *", [library.constants("SERIATIM_START_KIND_").get(kind, 99), position])
    subscription = ffi.new("SeriatimSubscription **")
    with library.config(**settings) as config:
        library.check(library.lib.seriatim_subscribe(config, [*names, ffi.NULL], start, subscription))
    return CSubscription(library, subscription[0])


def test_each_kind_of_start_selects_the_messages_that_python_gets(library: Library, venue: Venue):
    def start(kind: str, position: Any = ()) -> CSubscription:
        return subscribed(library, kind, "news", "größe", position=position, aeron_dir=venue.aeron_dir)

    with venue.client() as client, subscribe("news", "größe", config=client.config) as python:
        for topic, payload in ("news", b""), ("other", b"x"), ("größe", bytes(range(250)) * 64), ("news", b"third"):
            client.publish(topic, payload)
        expected = [
            (it.seq, it.time_ns, it.topic, it.payload, it.session, it.user, it.reply_to) for it in take(python, 3)
        ]
        with start("BEGINNING") as subscription:
            assert subscription.receive() == expected[0]
            position = subscription.get("subscription_position", "SeriatimLogPosition")
        for kind, at in (
            ("POSITION", position),
            ("POSITION", {"next_seq": expected[1][0]}),
            ("TIME", {"time_ns": expected[1][1]}),
        ):
            with start(kind, at) as subscription:
                assert [subscription.receive(), subscription.receive(), subscription.receive(0)] == [
                    *expected[1:],
                    None,
                ]
        with start("NOW") as subscription:
            assert subscription.receive(10**7) is None
            assert client.publish("news", b"new") == subscription.receive()[0]
        position.journal[0] ^= 1
        with pytest.raises(Failure, match="READ_REFUSED") as refused:
            start("POSITION", position)
        assert refused.value.reason == FollowEnd.OTHER_JOURNAL


def test_an_invalid_subscription_is_named(library: Library, venue: Venue):
    for text, kind, topic in ("start->kind is 99", "NONE", "a"), ("first seq", "POSITION", "a"), ('to ""', "NOW", ""):
        with pytest.raises(Failure, match=f"INVALID_ARGUMENT: .*{text}"):
            subscribed(library, kind, topic, aeron_dir=venue.aeron_dir)


def test_a_long_outage_is_an_error_after_which_nothing_is_lost(library: Library, venue: Venue):
    settings = {"aeron_dir": venue.aeron_dir, "timeout_ns": 3 * 10**9, "reconnect_ns": 10**8}
    with venue.client() as client, subscribed(library, "NOW", "news", **settings) as subscription:
        venue.recorder.kill()
        seq = client.publish("news", b"")
        with pytest.raises(Failure, match="DISCONNECTED: cannot reconnect to a recorder"):
            subscription.receive()
        with library.connect(**settings) as querying, pytest.raises(Failure, match=r"NO_RECORDER: .*Start one"):
            querying.get("instruments", "size_t", library.ffi.NULL, 0)
        venue.start()
        assert subscription.receive()[0] == seq


def test_a_waiting_subscription_refuses_other_threads_and_gets_no_signals(library: Library, venue: Venue):
    def is_refused() -> bool:
        try:
            subscription.get("subscription_position", "SeriatimLogPosition")
        except Failure as failure:
            return "one thread at a time" in str(failure)
        return False

    def receive() -> tuple[Any, ...] | None:
        with suppress(Failure):  # the other thread's call may be the first
            return subscription.receive()

    with subscribed(library, "NOW", "news", aeron_dir=venue.aeron_dir) as subscription, ThreadPoolExecutor(1) as pool:
        receiving = pool.submit(wait_for, receive)
        wait_for(is_refused)
        statuses = [path.read_text() for path in Path("/proc/self/task").glob("*/status")]
        masks = [re.search(r"SigBlk:\s(\w+)", status)[1] for status in statuses if "seriatim-client" in status]
        assert {int(mask, 16) >> signal.SIGTERM - 1 & 1 for mask in masks} == {1}
        with venue.client() as client:
            seq = client.publish("news", b"")
        assert receiving.result()[0] == seq


def test_requests_of_many_threads_get_their_own_replies(library: Library, venue: Venue):
    ffi, text = library.ffi, library.ffi.new("char[]", b"once")

    def request(payload: bytes, key: Any = ffi.NULL, timeout_ns: int = TIMEOUT_NS) -> tuple[Any, ...]:
        return fields(ffi, client.get("request", "SeriatimMessage", b"echo", payload, len(payload), key, timeout_ns))

    with library.connect(aeron_dir=venue.aeron_dir, timeout_ns=TIMEOUT_NS) as client, ThreadPoolExecutor(50) as pool:
        key, payloads = ffi.new("SeriatimKey *", [text, 0]), [b"%d" % n for n in range(500)]
        with pytest.raises(Failure, match=r"NO_RESPONSE: .*echo"):
            request(b"keyed", key, 10**7)
        with echoing(venue.client_config()):
            assert [reply[3] for reply in pool.map(request, payloads)] == payloads
        assert request(b"keyed", key)[3] == b"keyed"  # the reply has arrived while nobody waited


def test_queries_return_what_python_gets(library: Library, venue: Venue):
    ffi = library.ffi
    amended = AmendInstrument(1, Instrument(2, "ELM", Decimal("0.05"), Decimal(10)))
    venue.administer(instrument(), amended, *funded_market(20, "", account=7))
    with venue.client(name="desk") as python:
        for cl_ord_id, side, quantity in (1, Side.SELL, 5), (2, Side.BUY, 2), (3, Side.SELL, 1):
            python.call(NewOrder(cl_ord_id, 20, side, quantity, 100, account=7))
        orders, balances = python.orders(), python.balances()
    with library.connect(aeron_dir=venue.aeron_dir, name="desk", timeout_ns=TIMEOUT_NS) as client:
        rows, count = np.zeros(1, LIVE_ORDER), ffi.new("size_t *")
        last_event = client.get("orders", "uint64_t", ffi.from_buffer("SeriatimLiveOrder[]", rows), 1, count)
        assert (count[0], last_event, rows.tobytes()) == (2, orders.last_event.number, orders.orders[:1].tobytes())
        wallets = ffi.new("SeriatimBalance[2]")
        assert client.get("balances", "size_t", wallets, 2) == len(balances)
        found = [(it.account, *map(ffi.string, (it.asset, it.total.text, it.held.text))) for it in wallets]
        assert [
            (account, asset.decode(), *(Decimal(it.decode()) for it in rest)) for account, asset, *rest in found
        ] == [(it.account, it.asset, it.total, it.held) for it in balances]
        listings = ffi.new("SeriatimListing[3]")
        assert client.get("instruments", "size_t", listings, 3) == 3
        assert [(it.id, ffi.string(it.symbol), it.successor, it.is_listed) for it in listings] == [
            (1, b"OAK", 2, False),
            (2, b"ELM", 0, True),
            (20, b"F20", 0, True),
        ]
        assert Decimal(listings[1].tick_mantissa).scaleb(listings[1].tick_exponent) == Decimal("0.05")


def test_a_cargo_project_outside_the_checkout_runs_the_guides_examples(venue: Venue, tmp_path: Path):
    """It has no lock file, like a user's new project. Its compiled crates are kept between runs."""
    blocks = dict(
        re.findall(r"^```(ini|rust)\n(.*?)^```", (ROOT / "docs/guides/rust-and-c.md").read_text(), re.S | re.M)
    )
    project = tmp_path / "projects/bot"
    (project / "src/bin").mkdir(parents=True)
    project.with_name("seriatim").symlink_to(ROOT)
    (project / "Cargo.toml").write_text(f'[package]\nname = "bot"\nedition = "2024"\n\n{blocks["ini"]}')
    (project / "src/bin/read.rs").write_text(blocks["rust"])
    shutil.copy(ROOT / "examples/trade.rs", project / "src/bin")
    venue.administer(instrument())
    environment = os.environ | {"AERON_DIR": venue.aeron_dir, "CARGO_TARGET_DIR": str(ROOT / "target/outside")}
    for name, expected in ("trade", "seller: cancelled 6\n"), ("read", "operator: Closed on Monday\ninstruments: 1\n"):
        command = "cargo", "run", "--quiet", "--bin", name
        result = subprocess.run(command, cwd=project, env=environment, capture_output=True, text=True, check=False)
        assert (result.returncode, result.stdout[-len(expected) :]) == (0, expected), result.stderr
