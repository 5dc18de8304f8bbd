"""`seriatim.backtest`: cases worked out on paper, repeatability, and the resulting journal."""

import asyncio
import gc
import json
import os
import resource
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from decimal import Decimal
from functools import partial
from pathlib import Path
from random import Random
from typing import Any

import pytest

from seriatim import AsyncClient, Client, backtest, follow_async, open_journal, subscribe_async
from seriatim._core.bus import encode
from seriatim.dataset.journal import Journal
from seriatim.engine import (
    AmendInstrument,
    CancelOrder,
    Command,
    ConfigureSession,
    DelistInstrument,
    Filled,
    Instrument,
    InstrumentLookupError,
    MassCancel,
    NewOrder,
    OrdType,
    ReduceOrder,
    ReplaceOrder,
    ReportTrade,
    SchedulePhase,
    SetInstrumentRules,
    SetPhase,
    Side,
    TimeInForce,
    TradingPhase,
)
from seriatim.errors import ConfigError, InvalidMoment, NoAnswer
from seriatim.journal import JournalError
from seriatim.marketdata import AsyncReceiver
from seriatim.schemas import CancelOn, Roles, SelfTradePrevention, TradeKind
from seriatim.tools.commands.journal.snapshot import write_snapshot
from seriatim.venue.supervisor.node import SupervisedNode
from tests.command_line import output_of
from tests.dataset.imported import AAPL, DATA, ROOT, import_file, needs_data
from tests.dataset.recorded_markets import ELM, OAK, Timed, buy, idle, record, sell
from tests.dataset.written_venue import START_NS, WrittenVenue, write_random_venue
from tests.recorder.recorder_help import remove_segments
from tests.recorder.service_records import reserving

IOC: dict[str, Any] = {"time_in_force": TimeInForce.IMMEDIATE_OR_CANCEL}
DAY_S = 86_400


def now_s() -> float:
    return (time.time_ns() - START_NS) / 1e9


async def send_at(commands: Timed) -> None:
    async with AsyncClient() as client:
        for time_s, command in commands:
            await asyncio.sleep(time_s - now_s())
            await client.submit(command)
        await idle()


def rows(table: Any, *columns: str) -> list[tuple]:
    found = table.select(*columns).to_arrow()
    return list(
        zip(*((found[it].cast("int64") if it == "time" else found[it]).to_pylist() for it in columns), strict=True)
    )


def trades(journal: Journal) -> list[tuple]:
    """Seconds, buyer, seller, quantity and price. The tests' programs have ClOrdIDs from 100 on."""
    found = rows(journal.trades, "time", "buy_client_order_id", "sell_client_order_id", "quantity", "price")
    return [((time_ns - START_NS) / 1e9, *(each and int(each) for each in rest)) for time_ns, *rest in found]


RULES: dict[str, tuple[Timed, Timed, list[tuple]]] = {
    "an order queues after earlier ones, and moves up when they shrink": (
        [
            (1, buy(1, 30, 50)),
            (1, buy(2, 20, 50)),
            (3, buy(3, 40, 50)),
            (4, CancelOrder(1)),
            (4, ReduceOrder(2, 5)),
            (5, sell(4, 30, 50)),
        ],
        [(2, buy(100, 10, 50))],
        [(5, 2, 4, 15, 50), (5, 100, 4, 10, 50), (5, 3, 4, 5, 50)],
    ),
    "a displaced order ends before the next command of the same instant": (
        [(1, buy(1, 10, 51)), (1, buy(2, 10, 49)), (2, sell(3, 10, 51)), (2, sell(4, 10, 49))],
        [(0, buy(100, 10, 51)), (0, buy(101, 10, 49))],
        [(2, 100, 3, 10, 51), (2, 101, 4, 10, 49)],
    ),
    "an order keeps the lots of a partial fill that it lost, through a reduce and a replace": (
        [(1, buy(1, 10, 50)), (2, sell(2, 4, 50)), (3, ReduceOrder(1, 1)), (4, ReplaceOrder(3, 1, 48, 8))],
        [(0, buy(100, 4, 50)), (5, sell(101, 99, 1, **IOC))],
        [(2, 100, 2, 4, 50), (5, 3, 101, 8, 48)],
    ),
    "a replace to a total that is filled already ends the order": (
        [(1, buy(1, 10, 50)), (3, ReplaceOrder(1, 1, 40, 6)), (4, sell(2, 5, 45))],
        [(0, sell(100, 6, 50))],
        [(1, 1, 100, 6, 50)],
    ),
    "an aggressor without its counterparty trades on to its limit, and does not rest": (
        [(1, sell(1, 5, 50)), (1, sell(2, 2, 51)), (3, buy(3, 5, 51)), (4, sell(4, 5, 51))],
        [(0, buy(100, 5, 50))],
        [(1, 100, 1, 5, 50), (3, 3, 2, 2, 51)],
    ),
    "a reported trade fills a better bid, and the rest is reported": (
        [(1, ReportTrade(OAK.id, 40, 8, TradeKind.HIDDEN, Side.SELL))],
        [(0, buy(100, 5, 50))],
        [(1, 100, 2**62, 5, 50), (1, None, None, 3, 40)],
    ),
    "a reported trade does not break the tie of a later auction": (
        [
            (1, SetInstrumentRules(instrument=OAK.id, reference_price=40)),
            (1, ReportTrade(OAK.id, 70, 1)),
            (1, SetPhase(TradingPhase.OPENING_AUCTION)),
            (2, buy(1, 5, 60)),
            (2, sell(2, 5, 40)),
            (3, SetPhase(TradingPhase.CONTINUOUS)),
        ],
        [],
        [(1, None, None, 1, 70), (3, 1, 2, 5, 40)],
    ),
    "an auction has the recorded reference price": (
        [
            (1, SetInstrumentRules(instrument=OAK.id, reference_price=40)),
            (1, SetPhase(TradingPhase.OPENING_AUCTION)),
            (2, buy(1, 5, 60)),
            (2, sell(2, 5, 40)),
            (3, SetPhase(TradingPhase.CONTINUOUS)),
        ],
        [],
        [(3, 1, 2, 5, 40)],
    ),
    "an auction whose end the recorded node missed does not trade": (
        [
            (1, SetPhase(TradingPhase.OPENING_AUCTION)),
            *((1, side(order, 5, 50, time_in_force=TimeInForce.DAY)) for order, side in enumerate((buy, sell), 1)),
            *(
                (1, SchedulePhase(instrument=OAK.id, time_ns=START_NS + time_s * 10**9, phase=phase))
                for time_s, phase in ((2, TradingPhase.CONTINUOUS), (3, TradingPhase.CLOSED))
            ),
        ],
        [],
        [],
    ),
    "an order that is displaced in an auction ends with it": (
        [
            (1, SetPhase(TradingPhase.OPENING_AUCTION)),
            (2, buy(1, 5, 50)),
            (2, sell(2, 5, 50)),
            (3, SetPhase(TradingPhase.CONTINUOUS)),
            (3, sell(3, 5, 50)),
        ],
        [(0, buy(100, 5, 50))],
        [(3, 100, 2, 5, 50)],
    ),
    "mass cancels and self-trade prevention leave recorded orders alone": (
        [(1, buy(1, 5, 50, account=3))],
        [(2, MassCancel()), (3, sell(100, 5, 50, account=3, self_trade_prevention=SelfTradePrevention.CANCEL_BOTH))],
        [(3, 1, 100, 5, 50)],
    ),
    "a recorded trade triggers a stop": (
        [(1, sell(1, 9, 50)), (2, buy(2, 1, 50))],
        [(0, buy(100, 3, None, ord_type=OrdType.STOP, stop_price=50))],
        [(2, 2, 1, 1, 50), (2, 100, 1, 3, 50)],
    ),
}
"""The recording, the program's commands, and the trades."""


@pytest.mark.parametrize("rule", RULES)
def test_how_recorded_orders_react(tmp_path: Path, rule: str):
    recorded, own, expected = RULES[rule]
    assert trades(backtest(record(tmp_path, recorded), send_at(own)).journal) == expected


@pytest.mark.parametrize(("latency_s", "buyer"), [(0.249_999_999, 100), (0.25, 1)])
def test_an_order_must_arrive_a_nanosecond_before_a_recorded_one(tmp_path: Path, latency_s: float, buyer: int):
    journal = record(tmp_path, [(1.25, buy(1, 5, 50)), (2, sell(2, 5, 50))])
    result = backtest(journal, send_at([(1, buy(100, 5, 50))]), order_latency_s=latency_s)
    assert trades(result.journal) == [(2, buyer, 2, 5, 50)]


@pytest.mark.parametrize(("order_s", "feed_s"), [(0, 0), (0.000_003, 0.000_007), (0.25, 0), (2, 3)])
def test_each_latency_is_exact(tmp_path: Path, order_s: float, feed_s: float):
    seen = []

    async def lift_the_offer() -> None:
        async with AsyncClient() as client, AsyncReceiver() as feed:
            seen.append(now_s())
            async for _ in feed:
                if len(feed.levels(OAK.id, Side.SELL)):
                    break
            seen.append(now_s())
            await client.submit(buy(100, 9, 50))
            async for event in client:
                if isinstance(event, Filled):
                    seen.append(now_s())

    journal = record(tmp_path, [(5, sell(1, 5, 50)), (20, sell(2, 1, 50))], 20)
    result = backtest(journal, lift_the_offer, order_latency_s=order_s, market_data_latency_s=feed_s)
    assert seen == pytest.approx([2 * order_s, 5 + feed_s, 5 + feed_s + 2 * order_s, 20 + order_s], abs=1e-10)
    assert trades(result.journal)[0][0] == pytest.approx(5 + feed_s + order_s, abs=1e-10)


def test_a_thread_trades_in_recorded_time_beside_the_tasks(tmp_path: Path):
    seen = []

    def trade() -> None:
        with Client() as client:
            time.sleep(1)
            seen.append((client.request("echo", b"hi").payload, int(now_s())))
            client.call(buy(100, 5, 50))
            seen.append((type(next(client.events()).typed()[0]), now_s()))

    async def program() -> None:
        async with AsyncClient() as client, subscribe_async("echo") as requests:
            trader = asyncio.create_task(asyncio.to_thread(trade))
            request = await anext(requests)
            await asyncio.sleep(1)
            await client.call(encode("echo", request.payload, request.seq, request.session))
            await trader

    result = backtest(record(tmp_path, [(4, sell(1, 5, 50))]), program)
    assert seen == [(b"hi", 2), (Filled, 4)]
    assert trades(result.journal) == [(4, 100, 1, 5, 50)]


@pytest.mark.parametrize("awaits", [True, False])
def test_a_thread_runs_until_the_recording_ends(tmp_path: Path, awaits: bool):
    seen = []

    def tick() -> None:
        try:
            while True:
                time.sleep(3)
                seen.append(round(now_s()))
        finally:
            seen.append(round(now_s()))

    async def program() -> None:
        ticking = asyncio.get_running_loop().run_in_executor(None, tick)
        if awaits:
            await ticking

    backtest(record(tmp_path, []), program)
    assert seen == [3, 6, 9, 10]


def test_tasks_exchange_requests_and_follow_the_log(tmp_path: Path):
    seen = []

    async def serve() -> None:
        async with AsyncClient() as client, subscribe_async("echo") as requests:
            async for request in requests:
                await client.call(encode("echo", request.payload, request.seq, request.session))

    async def program() -> None:
        server = asyncio.create_task(serve())
        async with AsyncClient() as client, follow_async(1) as follower:
            seen.extend([(await client.request("echo", b"hi", key="once")).payload for _ in range(2)])
            seen.append((await anext(follower.objects())).seq)
            with pytest.raises(NoAnswer, match="has no reply after 1 s"):
                await client.request("nobody", b"", timeout_s=1)
        server.cancel()

    backtest(record(tmp_path, []), program)
    assert seen == [b"hi", b"hi", 1]


def test_recorded_messages_and_replies_arrive_at_their_times(tmp_path: Path):
    with (venue := WrittenVenue(tmp_path / "recorded")).epoch():
        for session in (1, 2):
            venue.log_on(session, roles=Roles.PUBLISH)
        venue.end_block(10**9)
        venue.send_bytes(1, encode("signal", b"buy", 0, 0))
        venue.end_block(10**9)
        venue.send_bytes(2, encode("signal", b"done", 4, 1))
        venue.send_bytes(2, encode("signal", b"stray", 1, 1))
        venue.send_bytes(2, encode("signal", b"x" * 16_000, 0, 0))
    seen = []

    async def program() -> None:
        async with AsyncClient(), subscribe_async("signal") as signals:
            async for signal in signals:
                seen.append((now_s(), signal.payload[:4]))

    messages = rows(backtest(venue.folder, program).journal.messages, "seq", "session", "reply_to")
    assert seen == [(1, b"buy"), (2, b"xxxx")]
    assert [message[1:] for message in messages] == [(1, None), (2, messages[0][0]), (2, None)]


@pytest.mark.parametrize(("reserved", "expected"), [((), "other"), (("echo",), "echo")])
def test_a_reservation_makes_a_request_wait_for_its_own_topic(tmp_path: Path, reserved: tuple[str], expected: str):
    topics = []

    async def program() -> None:
        async with AsyncClient(name="service:x") as client:
            await client.call(reserving(*reserved))
            seq = await client.publish("echo", b"", key="once")
            for topic in "other", "echo":
                await client.call(encode(topic, b"", seq, client.session))
            topics.append((await client.request("echo", b"", key="once")).topic)

    backtest(record(tmp_path, []), program)
    assert topics == [expected]


def test_clients_are_served_in_the_order_in_which_they_sent(tmp_path: Path):
    async def program() -> None:
        async with AsyncClient() as first, AsyncClient() as second:
            for order, client in enumerate((second, first, first, second, first), 100):
                await client.submit(buy(order, 1, 50))

    result = backtest(record(tmp_path, [(5, sell(1, 5, 50))]), program, order_latency_s=0.001)
    assert [trade[1] for trade in trades(result.journal)] == [100, 101, 102, 103, 104]


def test_orders_reveals_no_fill_that_is_still_on_its_way(tmp_path: Path):
    filled = []

    async def program() -> None:
        async with AsyncClient() as client:
            await client.call(buy(100, 9, 50))
            for time_s in (5.2, 5.3):
                await asyncio.sleep(time_s - now_s())
                filled.extend((await client.orders()).orders["filled"])

    backtest(record(tmp_path, [(5, sell(1, 2, 50))]), program, order_latency_s=0.25)
    assert filled == [0, 2]


def random_flow(rng: Random) -> Iterator[tuple[float, Command]]:
    for order in range(1_000, 2_500):
        earlier, quantity, price = order - rng.randint(1, 12), rng.randint(2, 20), rng.randint(-4, 4) + order // 25
        terms = rng.choice([{}, {}, IOC, {"post_only": True}, {"display_quantity": 2}])
        new = [side(order, quantity, price, **terms) for side in (buy, sell)]
        changes = CancelOrder(earlier), ReduceOrder(earlier, 3), ReplaceOrder(order, earlier, price, quantity)
        yield (
            order // 5 / 100,
            rng.choice([*new * 2, *changes, changes[2], ReportTrade(OAK.id, price, 1, TradeKind.HIDDEN)]),
        )


@pytest.mark.system
@pytest.mark.parametrize("speed", ["5", "max"])
def test_resting_orders_get_the_same_fills_from_play(tmp_path: Path, speed: str):
    journal = record(tmp_path, random_flow(Random(1)))
    resting = [sell(100 + price, 15, price, display_quantity=5) for price in range(40, 100)]
    result = backtest(journal, send_at((0, order) for order in resting))
    with SupervisedNode(options=("--segment-mib", "2")) as node, Client(node.client_config()) as client:
        for command in (OAK, *resting):
            client.call(command)
        played = json.loads(
            output_of("journal", "play", journal, "--aeron-dir", node.aeron_dir, "--speed", speed, "--json")
        )
        client.close()
        node.stop()
        columns = "sell_order_id", "price", "quantity", "reported"
        live, simulated = (  # a playback has more order ids, because it cannot see whether an order would trade
            [(min(seller or 0, len(resting) + 1), *terms) for seller, *terms in rows(each.trades, *columns)]
            for each in (open_journal(node.journal), result.journal)
        )
        assert live == simulated
    assert played["trades_with_others"] == len(result.fills) > 100
    assert played["displaced"] > 10


def test_the_program_starts_with_the_book_of_since_and_cleans_up_after_until(tmp_path: Path):
    seen = []

    async def program() -> None:
        async with AsyncClient() as client, AsyncReceiver() as feed:
            await feed.wait_until_current()
            seen.extend([now_s(), list(feed.instruments), feed.levels(OAK.id, Side.BUY)["quantity"].tolist()])
            try:
                await idle()
            finally:
                await client.call(sell(100, 99, 1, **IOC))

    journal = record(tmp_path, [(1, buy(1, 5, 50)), (1, sell(2, 1, 50)), (4, ELM), (8, CancelOrder(1))])
    result = backtest(journal, program, since="08:00:02", until="08:00:06", market_data_latency_s=1)
    assert seen == [2, [OAK.id, ELM.id], [4]]
    assert trades(result.journal) == [(7.000_000_001, 1, 100, 4, 50)]


@pytest.mark.parametrize("wait", [lambda _: time.sleep(3), lambda client: client.wait(3)], ids=["sleep", "client"])
def test_the_end_interrupts_a_blocking_call(tmp_path: Path, wait: Callable[[Client], object]):
    seen = []

    async def program() -> None:
        with Client() as client:
            try:
                for _ in range(100):
                    wait(client)
            finally:
                await asyncio.sleep(1)
                seen.append(now_s())

    backtest(record(tmp_path, []), program)
    assert seen == [11.000_000_001]


def test_a_timed_wait_does_not_wait_for_the_threads_of_the_backtest(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    async def program() -> None:
        loop: Any = asyncio.get_running_loop()
        seen.append((loop.has_foreign_threads, threading.Event().wait(3), now_s()))

    seen, journal, all_threads = [], record(tmp_path, []), threading.enumerate
    older = all_threads()
    monkeypatch.setattr(threading, "enumerate", lambda: [it for it in all_threads() if it not in older])
    backtest(journal, program)
    assert seen == [(False, False, 3)]


def test_sessions_and_timers_work_across_a_gap_of_weeks(tmp_path: Path):
    async def program() -> None:
        async with AsyncClient() as other:
            await other.call(ConfigureSession(CancelOn.DISCONNECT, grace_ns=3 * 10**9))
            await other.call(buy(102, 1, 60))
        expiry: dict[str, Any] = {
            "time_in_force": TimeInForce.GOOD_TILL_DATE,
            "expire_time_ns": START_NS + DAY_S * 10**9,
        }
        async with (client := AsyncClient(name="maker")):
            await client.call(buy(100, 900, 50))
            await client.call(buy(101, 1, 60, **expiry))
        await asyncio.sleep(21 * DAY_S)
        async with client:
            missed = [await anext(events) for events in [aiter(client)] for _ in range(801)]
            assert sum(isinstance(event, Filled) for event in missed) == 800
            await asyncio.sleep(DAY_S)
            assert (await client.orders()).orders[["filled", "average_price"]].tolist() == [(800, 50)]
            await client.call(CancelOrder(100))

    filler = [(1, sell(each, 1, 99)) for each in range(1_000, 4_000)]  # the recorder must read spooled blocks
    journal = record(tmp_path, [*filler, *[(20 * DAY_S, sell(1, 1, 50, **IOC))] * 800], 30 * DAY_S)
    result = backtest(journal, program, order_latency_s=0.001).journal
    events = rows(result.order_events, "kind", "cl_ord_id", "time")
    ends = {
        order: round((time_ns - START_NS) / 1e9) for kind, order, time_ns in events if kind in ("cancelled", "expired")
    }
    assert ends == {102: 3, 101: DAY_S, 100: 22 * DAY_S}
    assert result.last_seq < 3_830


def assert_reproduced(recorded: Journal) -> Journal:
    columns = "time", "quantity", "symbol", "price", "buy_session", "sell_session", "reported"
    result = backtest(recorded, asyncio.sleep(0)).journal
    expected = rows(recorded.trades, *columns, "trade_id")
    made = {row[-1] for row in expected if row[1] > 0}  # a bust of an earlier trade is left out
    assert rows(result.trades, *columns) == [row[:-1] for row in expected if row[-1] in made] != []
    assert set(rows(result.commands, "reject_reason")) == {(None,)}
    return result


@pytest.mark.parametrize(("seed", "since"), [(1, None), (3, 1_000)])
def test_a_program_that_sends_nothing_reproduces_a_random_venue(tmp_path: Path, seed: int, since: int | None):
    assert_reproduced(open_journal(write_random_venue(tmp_path / "recorded", seed), since))


@needs_data
@pytest.mark.system
@pytest.mark.parametrize("file", [AAPL.name, "itch/ex20101224.TEST_ITCH_50.gz", "bitstamp/orders.csv.gz"])
def test_a_program_that_sends_nothing_reproduces_an_exchange(tmp_path: Path, file: str):
    import_file(DATA / file, tmp_path / "recorded")
    result = assert_reproduced(recorded := open_journal(tmp_path / "recorded"))
    assert not result.diff(recorded) or "itch" in file  # whose instruments are defined at different times


@pytest.mark.parametrize("since", [None, "08:00:02.5"])
def test_instruments_are_amended_delisted_and_selected(tmp_path: Path, since: str | None):
    def cross(time_s: int, instrument: int) -> Timed:
        return [(time_s, NewOrder(side, instrument, side, 1, 50)) for side in (Side.BUY, Side.SELL)]

    amend = AmendInstrument(OAK.id, Instrument(8, "ASH", Decimal(2), Decimal(1)))
    relist = [(4, DelistInstrument(ELM.id)), (4, Instrument(3, "ELM", Decimal(5), Decimal(1)))]
    journal = record(
        tmp_path,
        [(1, ELM), *cross(1, 7), (1, buy(5, 1, 1)), (2, amend), *cross(3, 8), *cross(3, 9), *relist, *cross(5, 3)],
    )
    assert_reproduced(open_journal(journal, since))
    assert rows(backtest(journal, idle, since=since, symbols=["ELM"]).journal.trades, "price") == [(50,), (250,)]


def test_a_truncated_journal_starts_with_the_book_of_its_snapshot(tmp_path: Path):
    venue = WrittenVenue(tmp_path / "recorded")
    for commands in ([OAK, buy(1, 5, 50)], [sell(2, 3, 50)]):
        with venue.epoch():
            venue.log_on(1)
            for command in commands:
                venue.send(1, command)
        if OAK in commands:
            write_snapshot(venue.folder)
    remove_segments(venue.folder, 1)
    assert_reproduced(open_journal(venue.folder))


def test_the_result_is_an_ordinary_journal(tmp_path: Path):
    journal = record(tmp_path, [(1, buy(4711, 5, 50)), (3, sell(2, 5, 50)), (4, buy(3, 1, 50)), (4, sell(4, 1, 50))])
    result = backtest(journal, send_at([(2, buy(100, 5, 51))]), out=(out := tmp_path / "result")).journal
    output_of("journal", "verify", out)
    assert result.order("4711").events["kind"].to_pylist() == ["accepted", "cancelled"]
    for other in (journal, backtest(journal, idle).journal):
        diff = result.diff(other)
        assert [[trade.buy_cl_ord_id for trade in side.own_trades()] for side in (diff.a, diff.b)] == [[100], [4711]]
    with pytest.raises(ConfigError, match="not empty"):
        backtest(journal, idle, out=out)


def test_a_temporary_journal_lasts_as_long_as_its_tables(tmp_path: Path):
    part = backtest(record(tmp_path, []), idle).journal.between(1)
    folder, table = part.source.folder, part.commands
    del part
    gc.collect()
    assert len(table.to_arrow()) > 0
    del table
    gc.collect()
    assert not folder.parent.exists()


async def fail(error: type[BaseException]) -> None:
    await asyncio.sleep(1)
    raise error


async def ignore_the_end() -> None:
    try:
        await idle()
    except asyncio.CancelledError:
        await idle()


@pytest.mark.parametrize(
    ("arguments", "error"),
    [
        ({"program": partial(fail, ZeroDivisionError)}, ZeroDivisionError),
        ({"program": partial(fail, KeyboardInterrupt)}, KeyboardInterrupt),
        ({"program": ignore_the_end}, NoAnswer),
        *(({"program": each}, ConfigError) for each in ("bot.py", fail, now_s)),
        *(({"order_latency_s": each}, ConfigError) for each in (-1, 3, float("nan"), "1ms")),
        *(({name: 1.5}, ConfigError) for name in ("journal", "out", "seed", "symbols", "fee_rate")),
        ({"market_data_latency_s": float("inf")}, ConfigError),
        ({"symbols": ["ELM"]}, InstrumentLookupError),
        ({"multiplier": {"ELM": 50}, "program": partial(fail, ZeroDivisionError)}, InstrumentLookupError),
        ({"since": "noon"}, InvalidMoment),
        ({"since": 5}, ConfigError),
    ],
)
def test_a_failed_backtest_leaves_nothing(tmp_path: Path, arguments: dict[str, Any], error: type[BaseException]):
    journal = record(tmp_path, [])
    with pytest.raises(error):
        backtest(**{"journal": journal, "program": idle, "out": tmp_path / "result", **arguments})
    assert list(tmp_path.iterdir()) == [journal]


def test_a_failed_write_leaves_nothing(tmp_path: Path):
    journal = record(tmp_path, [(1, sell(each, 1, 99)) for each in range(1, 3_000)])
    limits = resource.getrlimit(resource.RLIMIT_FSIZE)

    async def limit_file_sizes() -> None:
        resource.setrlimit(resource.RLIMIT_FSIZE, (200_000, limits[1]))
        try:
            await idle()
        finally:
            resource.setrlimit(resource.RLIMIT_FSIZE, limits)

    with pytest.raises(JournalError, match="another disk"):
        backtest(journal, limit_file_sizes, out=tmp_path / "result")
    assert list(tmp_path.iterdir()) == [journal]


@pytest.mark.system
def test_a_program_that_stops_time_is_told_to_set_a_latency(tmp_path: Path):
    async def program() -> None:
        async with AsyncClient() as client:
            while True:
                await client.call(MassCancel())

    with pytest.raises(ConfigError, match="order latency above 0"):
        backtest(record(tmp_path, []), program)


@pytest.mark.system
def test_ten_processes_give_the_same_hash(tmp_path: Path):
    journal = write_random_venue(tmp_path / "recorded", 1)
    code = (
        "import runpy, seriatim, sys; main = runpy.run_path(sys.argv[2])['main']; "
        "print(seriatim.backtest(sys.argv[1], main, order_latency_s=float(sys.argv[3])).hash)"
    )

    def hash_of(hash_seed: int, latency_s: str) -> bytes:
        command = [sys.executable, "-c", code, journal, ROOT / "examples/market_maker.py", latency_s]
        return subprocess.check_output(command, env=os.environ | {"PYTHONHASHSEED": str(hash_seed)}).split()[-1]

    (same,) = {hash_of(each, "0.001") for each in range(10)}
    assert hash_of(0, "0.002") != same
