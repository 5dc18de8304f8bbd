"""`Journal.order` and `seriatim journal order`. The reference engine is the oracle of queue positions."""

import json
from collections import defaultdict
from decimal import Decimal
from pathlib import Path

import pytest

from seriatim import open_journal
from seriatim.dataset.order_life import _queue_positions
from seriatim.engine import BustTrade, CancelOrder, Instrument, NewOrder, OrdType, ReplaceOrder, Side
from seriatim.errors import OrderNotFound
from tests.command_line import error_of, output_of, run_main
from tests.dataset.scripted_day import OPERATOR, Script, trading_day


@pytest.mark.system
def test_every_queue_position_of_a_day_is_that_of_the_reference_engine(tmp_path: Path):
    expected: dict[int, list[tuple]] = defaultdict(list)

    def observe(script: Script, _events: list) -> None:
        for session in (2, 3, 4):
            for order_id, cl_ord_id, *_ in script.engine.orders(session):
                if (at := script.engine.queue_position(session, cl_ord_id)) is not None:
                    position = Decimal(at.price) / 100, at.leaves, at.orders_ahead, at.quantity_ahead
                    if not expected[order_id] or expected[order_id][-1][2:] != position:
                        expected[order_id].append((script.seq, order_id, *position))

    script = trading_day(900, observe)
    journal = open_journal(script.write(tmp_path))
    all_positions = _queue_positions(
        journal, set(range(1, script.engine.last_order_id + 1)), journal.order_events.schema
    )
    rows = [tuple(row.values()) for row in all_positions.drop_columns("time").to_pylist()]
    assert rows == sorted(row for positions in expected.values() for row in positions)
    assert len(rows) > 1500
    events = journal.order_events.to_arrow().drop_columns(["time", "expire_time"]).to_pylist()
    for order_id in sorted(expected, key=lambda order_id: -len(expected[order_id]))[:5]:
        life = journal.order(order_id)
        assert [tuple(row.values()) for row in life.queue.drop_columns("time").to_pylist()] == expected[order_id]
        own = [event for event in events if event["order_id"] == order_id]
        assert life.events.drop_columns(["time", "expire_time"]).to_pylist() == own


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Order 3 is renamed from A to B to C. Orders 5 and 6, and a rejected order, use the id A again."""
    script = Script()
    alice, bob, carol = script.log_on("alice"), script.log_on("bob", "DESKB"), script.log_on("carol", "DESKC")
    for session, command, fix in (
        (alice, NewOrder(2, 1, Side.BUY, 5, 100), None),
        (alice, NewOrder(1, 1, Side.BUY, 7, 100), None),
        (bob, NewOrder(11, 1, Side.BUY, 10, 100), {11: "A"}),
        (alice, CancelOrder(2), None),
        (bob, ReplaceOrder(12, 11, 100, 9), {11: "B", 41: "A"}),
        (bob, ReplaceOrder(13, 12, 101, 9), {11: "C", 41: "B"}),
        (alice, NewOrder(9, 1, Side.SELL, 4, 101), None),
        (bob, CancelOrder(13), {11: "X", 41: "C"}),
        (bob, NewOrder(11, 1, Side.BUY, 3, 100), {11: "A"}),
        (carol, NewOrder(11, 1, Side.SELL, 3, 200), {11: "A"}),
        (carol, NewOrder(11, 1, Side.SELL, 3, 200), {11: "A"}),
        (carol, NewOrder(21, 1, Side.SELL, 3, 200), {11: "\x1b[31m[red]"}),
        (alice, CancelOrder(1), None),
    ):
        script.time_ns += 1_000_000_001
        script.send(session, command, fix)
    return script.write(tmp_path_factory.mktemp("order"), block_commands=3)


@pytest.mark.parametrize("name", [3, "3", "B", "C", "X"])
def test_every_id_in_a_chain_of_replaces_finds_the_whole_life(folder: Path, name: int | str):
    life = open_journal(folder).order(name)
    assert life.order_ids == [3]
    assert life.events["kind"].to_pylist() == ["accepted", "replaced", "replaced", "filled", "cancelled"]
    assert life.events["client_order_id"].to_pylist() == ["A", "B", "C", "C", "C"]
    assert life.queue["quantity_ahead"].to_pylist() == [12, 7, 7, 0, 0]


def test_a_reused_id_finds_all_its_orders_unless_it_is_narrowed(folder: Path):
    journal = open_journal(folder)
    assert journal.order("A").order_ids == [3, 5, 6]
    assert journal.order("A").events["kind"].to_pylist().count("rejected") == 1
    assert journal.order("A", user="bob").order_ids == [3, 5]
    assert journal.order("A", session="DESKC").order_ids == journal.order("A", session=4).order_ids == [6]
    assert journal.between(since=15).order("A", user="bob").order_ids == [5]


def test_a_live_order_is_followed_to_the_end_of_the_journal(folder: Path):
    assert open_journal(folder).order(5).queue["orders_ahead"].to_pylist() == [1, 0]
    assert open_journal(folder, until=17).order(5).queue["orders_ahead"].to_pylist() == [1]


def test_a_numeric_string_matches_both_kinds_of_id_but_an_int_only_order_ids(folder: Path):
    journal = open_journal(folder)
    assert journal.order("2").order_ids == [1, 2]
    assert journal.order(2).order_ids == journal.order("2", by="order_id").order_ids == [2]
    assert journal.order(2, by="client_order_id").order_ids == [1]
    with pytest.raises(OrderNotFound, match=r"ClOrdID .*string"):
        journal.order(9)


@pytest.mark.parametrize("name", ["a", "", "03", "9" * 30, "' OR 1=1 --", "\udcff"])
def test_an_unknown_id_is_an_error(folder: Path, name: str):
    assert "no order has the " in error_of("journal", "order", folder, "--", name)


def test_the_command_prints_events_and_queue_changes_in_seq_order(folder: Path):
    title, _, _, *lines = output_of("journal", "order", folder, "B").splitlines()
    assert title == "Order 3: buy 10 OAK limit good_till_cancel; user bob, session 3 (DESKB)"
    assert [" ".join(line.split()[2:]) for line in lines] == [
        "9 accepted 1 10 2 12 ClOrdID A",
        "10 moved up 1 10 1 7",
        "11 replaced 1 9 1 7 ClOrdID B, was A, quantity 9, priority kept",
        "12 replaced 1.01 9 0 0 ClOrdID C, was B, quantity 9, priority lost",
        "13 filled 1.01 5 0 0 4 at 1.01, trade 1, added",
        "14 cancelled 1.01 0 5 removed, request X, requested",
    ]


def test_the_command_prints_a_json_line_for_each_order(folder: Path):
    orders = [json.loads(line) for line in output_of("journal", "order", folder, "A", "--json").splitlines()]
    assert [(order["order_id"], len(order["events"]), len(order["queue"])) for order in orders] == [
        *((3, 5, 5), (5, 1, 2), (6, 1, 1), (None, 1, 0))
    ]
    assert orders[2]["queue"] == [
        {"seq": 16, "time": "2026-01-05T09:30:10.000000010Z", "price": "2", "leaves_quantity": "3"}
        | {"orders_ahead": 0, "quantity_ahead": "0"}
    ]
    assert "4 orders" in run_main("journal", "order", folder, "A").stderr


@pytest.mark.system
def test_a_request_that_came_too_late_is_part_of_the_order_s_life(tmp_path: Path):
    script = Script()
    bob, eve = script.log_on("bob", "DESKB"), script.log_on("eve")
    for session, command, fix in (
        (eve, CancelOrder(0, order_id=1), None),  # eve guesses bob's order id, here and again below
        (bob, NewOrder(11, 1, Side.BUY, 10, 100), {11: "A"}),
        (bob, ReplaceOrder(12, 11, 100, 9), {11: "B", 41: "A"}),
        (eve, NewOrder(12, 1, Side.SELL, 9, 100), None),
        (eve, CancelOrder(0, order_id=1), None),
        (bob, CancelOrder(12), {11: "late", 41: "B"}),
        (bob, CancelOrder(0, order_id=1), {11: "by-id"}),
        (bob, NewOrder(12, 1, Side.BUY, 1, 100), {11: "B"}),
        (bob, CancelOrder(12), {11: "in-time", 41: "B"}),
        (OPERATOR, BustTrade(1), None),
        (bob, CancelOrder(12), {11: "twice", 41: "B"}),
    ):
        script.send(session, command, fix)
    journal = open_journal(script.write(tmp_path, block_commands=2))

    def requests(name: int | str, **owner: str) -> list[tuple]:
        events = journal.order(name, **owner).events.select(["order_id", "user", "request_id"]).to_pylist()
        return [tuple(row.values()) for row in events if row["request_id"] or row["user"] != "bob"]

    assert requests("A") == requests("late") == requests("by-id") == [(1, "bob", "late"), (1, "bob", "by-id")]
    assert requests(3) == requests("twice") == [(3, "bob", "in-time"), (3, "bob", "twice")]
    assert requests(1, user="eve") == [(None, "eve", None)] * 2
    assert journal.order("late").events["kind"][0].as_py() == "accepted"
    assert "ClOrdID B, request late, unknown_order" in output_of("journal", "order", tmp_path, "A")


@pytest.mark.system
def test_the_commands_show_a_changed_stop_price_and_the_finest_ticks(tmp_path: Path):
    script = Script()
    script.send(OPERATOR, Instrument(2, "SHIB", Decimal("1e-12"), Decimal(1)))
    script.send(OPERATOR, NewOrder(1, 2, Side.SELL, 1, None, OrdType.STOP, stop_price=5))
    script.send(OPERATOR, ReplaceOrder(2, 1, 7, 1))
    script.send(OPERATOR, NewOrder(3, 2, Side.BUY, 2, 9))
    script.send(OPERATOR, NewOrder(4, 2, Side.SELL, 1, 9))
    folder = script.write(tmp_path / "journal")
    assert "was 1, stop price 0.000000000007, quantity 1" in output_of("journal", "order", folder, 1)
    assert json.loads(output_of("journal", "plot", folder, tmp_path / "p.png", "--json"))["trades"] == 1


def test_control_characters_in_an_id_are_escaped(folder: Path):
    assert r"ClOrdID \x1b[31m[red]" in output_of("journal", "order", folder, 7)
