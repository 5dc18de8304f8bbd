"""`seriatim journal play` replays a journal into a live venue, even while a strategy trades there."""

import json
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from decimal import Decimal
from pathlib import Path

import pytest

from seriatim._core.importing import Player
from seriatim.auth.keys import write_key
from seriatim.client import Client
from seriatim.dataset.playing.playback import Playback
from seriatim.dataset.source import JournalRange
from seriatim.engine import EventKind, Instrument, NewOrder, ReplaceOrder, ReportTrade, Side, TradeKind
from seriatim.recorder.replica import RecordingReplica
from seriatim.tools.commands.journal.snapshot import write_snapshot
from seriatim.venue.supervisor.node import SupervisedNode
from tests.command_line import SERIATIM, error_of
from tests.dataset.exchange_model import OPEN_NS, as_itch, itch_add, random_day
from tests.dataset.imported import import_file, save
from tests.dataset.playback import play, up_to_date_journal
from tests.dataset.written_venue import WrittenVenue, write_random_venue
from tests.recorder.recorder_help import WatchedRecorder, remove_segments
from tests.waiting import TIMEOUT_S, wait_for

HEADER = "time,symbol,id,action,side,price,quantity\n"


@pytest.fixture(scope="module")
def node() -> Iterator[SupervisedNode]:
    """A venue without a recorder, in which instrument id 1 is taken. Each test has its own symbols or session."""
    with SupervisedNode(options=("--segment-mib", "2")) as node:
        node.administer(Instrument(1, "TAKEN", Decimal(1), Decimal(1)))
        yield node


@contextmanager
def recorder_of(node: SupervisedNode, log: Path, *options: str) -> Iterator[None]:
    with WatchedRecorder(node.journal, log, node.aeron_dir, *options) as recorder:
        recorder.await_serving()
        yield


def import_rows(folder: Path, *rows: str) -> Path:
    import_file(save(folder, HEADER + "\n".join(rows)), folder / "recorded")
    return folder / "recorded"


def books(journal: Path) -> dict[str, list]:
    """The levels of both sides and the phase, by symbol."""
    source = JournalRange(journal)
    with source.replica_at(source.last_seq) as replica:
        return {
            terms["symbol"].decode(): [
                *(
                    replica.levels(terms["id"], side, 1_000)[["price", "quantity", "orders"]].tolist()
                    for side in Side
                    if side
                ),
                terms["phase"],
            ]
            for terms in replica.instruments()
        }


def wait_for_levels(node: SupervisedNode, symbol: str, levels: list) -> None:
    wait_for(lambda: books(node.journal).get(symbol, [])[:2] == levels)


def trades(journal: Path, first_seq: int, id_field: str) -> list[tuple[int, ...]]:
    """Return the price, quantity, taker id and maker id of each trade from `first_seq` on."""
    fills = []
    with JournalRange(journal).replay(kind=RecordingReplica) as (replica, runs):
        for run in runs:
            rows = replica.record(run.data).events.rows
            rows = rows[(rows["kind"] == EventKind.FILLED) & (rows["seq"] >= first_seq)]
            fills += rows[["price", "quantity", id_field, f"contra_{id_field}"]].tolist()
    return fills


@pytest.mark.system
@pytest.mark.parametrize("seed", [6, 36, 57])
def test_a_venue_with_every_kind_of_order_and_rule_is_repeated_exactly(tmp_path: Path, seed: int):
    journal = write_random_venue(tmp_path / "recorded", seed)
    with SupervisedNode(options=("--segment-mib", "2")) as node:
        result, expected = play(node, journal, "--speed", "max"), trades(journal, 1, "order_id")
        played = trades(up_to_date_journal(node), 1, "cl_ord_id")
        assert books(node.journal) == books(journal)
    # A reported trade has no orders. That of an auction is matched between two orders that stand for its parties.
    assert [(*each[:2], 0, 0) if min(each[2:]) > Player.UNSEEN_ID else each for each in played] == expected
    matched = sum(taker != 0 for _, _, taker, _ in played)
    assert (result["trades"], result["trades_with_others"], result["rejected"]) == (matched, 0, {})
    assert len(expected) > 100


@pytest.mark.system
def test_a_later_start_sets_up_the_book_and_replaces_the_previous_run(node: SupervisedNode, tmp_path: Path):
    journal = tmp_path / "recorded"
    import_file(save(tmp_path, as_itch(random_day(1, 600, ("BAY", "BOX")))), journal)
    for since in (1, 200, 400):
        first_seq = JournalRange(node.journal).last_seq + 1
        play(node, journal, "--speed", 10, "--since", since)
        assert trades(up_to_date_journal(node), first_seq, "cl_ord_id") == trades(journal, since, "order_id") != []
        assert books(journal).items() <= books(node.journal).items()


def test_a_strategy_fills_recorded_orders_and_takes_their_fills(node: SupervisedNode, tmp_path: Path):
    rows = (
        "1,YEW,1,add,buy,10,5",
        "1,YEW,2,add,sell,20,5",
        "2,YEW,2,delete,,,",
        "2,YEW,1,execute,,,5",
        "2,YEW,3,add,buy,8,1",
    )
    source, fills = JournalRange(import_rows(tmp_path, *rows)), []
    with Client(node.client_config()) as strategy, Client(node.client_config()) as client:

        def trade_once(part: float) -> None:
            if part > 0.5 and not fills:
                wait_for_levels(node, "YEW", [[(10, 5, 1)], [(20, 5, 1)]])
                with JournalRange(node.journal).replica_at(JournalRange(node.journal).last_seq) as replica:
                    (yew,) = (int(terms["id"]) for terms in replica.instruments() if terms["symbol"] == b"YEW")
                fills.extend(strategy.call(NewOrder(1, yew, Side.BUY, 5, 20)))
                strategy.call(NewOrder(2, yew, Side.BUY, 5, 11))

        run = Playback(source, client, 2, on_progress=trade_once)
        run.run()
    result = run.result()
    assert [result[name] for name in ("trades_with_others", "already_filled", "displaced")] == [2, 1, 1]
    assert books(up_to_date_journal(node))["YEW"][:2] == [[(8, 1, 1)], []]
    assert result["seconds"] >= 0.5


@pytest.mark.system
def test_ctrl_c_cancels_the_orders_and_a_second_player_needs_its_own_session(node: SupervisedNode, tmp_path: Path):
    journal = import_rows(tmp_path, *(f"1,FIR,{order},add,buy,10,1" for order in range(1, 601)), "9000,FIR,1,delete,,,")
    command = [*SERIATIM, "journal", "play", journal, "--aeron-dir", node.aeron_dir, "--session", "fir", "--json"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
        try:
            wait_for_levels(node, "FIR", [[(10, 600, 600)], []])
            assert "using the session 'fir'" in error_of(*command[len(SERIATIM) :])
        finally:
            process.send_signal(signal.SIGINT)
        result = json.loads(process.communicate(timeout=TIMEOUT_S)[0])
    assert (process.returncode, result["live_orders"]) == (130, 0)
    assert books(up_to_date_journal(node))["FIR"][:2] == [[], []]


@pytest.mark.system
def test_converting_tick_and_lot_sizes_requires_a_recorder(tmp_path: Path):
    journal = import_rows(
        tmp_path, "1,OAK,1,add,buy,10.5,3", "1,OAK,2,add,buy,10.4,3", "1,OAK,2,delete,,,", "1,ELM,3,add,buy,1,1"
    )
    with SupervisedNode(options=("--segment-mib", "2")) as node:
        node.administer(Instrument(7, "OAK", Decimal("0.25"), Decimal("0.1")))
        assert "with `seriatim up`" in error_of("journal", "play", journal, "--aeron-dir", node.aeron_dir)
        with recorder_of(node, tmp_path / "events"):
            result = play(node, journal, "--symbol", "OAK")
        assert (result["off_grid"], result["already_filled"]) == (1, 0)
        assert {symbol: book[0] for symbol, book in books(up_to_date_journal(node)).items()} == {"OAK": [(42, 30, 1)]}


def test_a_truncated_journal_starts_with_the_book_of_its_snapshot(node: SupervisedNode, tmp_path: Path):
    with (venue := WrittenVenue(tmp_path / "journal")).epoch():
        venue.log_on(1)
        venue.send(1, Instrument(1, "ASH", Decimal(1), Decimal(1)))
        for order in (NewOrder(1, 1, Side.SELL, 10, 500), NewOrder(2, 1, Side.BUY, 4, 500)):
            venue.send(1, order)
    write_snapshot(venue.folder)
    with venue.epoch():
        venue.log_on(1)
        venue.send(1, ReplaceOrder(3, 1, 501, 9))
        venue.send(1, NewOrder(4, 1, Side.BUY, 2, 501))
    remove_segments(venue.folder, 1)
    assert play(node, venue.folder, "--speed", "max", "--session", "ash")["trades"] == 1
    assert books(up_to_date_journal(node))["ASH"][:2] == [[], [(501, 3, 1)]]
    assert "was truncated" in error_of("journal", "play", venue.folder, "--since", 2, "--aeron-dir", node.aeron_dir)


@pytest.mark.system
def test_a_user_who_cannot_set_phases_is_stopped_before_a_crossed_book_trades(tmp_path: Path):
    orders = itch_add(1, OPEN_NS, 1, "B", 5, "OAK", 101) + itch_add(1, OPEN_NS + 1, 2, "S", 5, "OAK", 100)
    import_file(save(tmp_path, orders), journal := tmp_path / "recorded")
    for name in ("venue", "desk"):
        write_key(tmp_path / f"{name}.key")
    users = save(tmp_path, '[desk]\nkey-file = "desk.key"\nroles = ["trade"]', "users.toml")
    access = "--key-file", str(tmp_path / "venue.key"), "--users", str(users)
    desk = "--user", "desk", "--key-file", tmp_path / "desk.key"
    with SupervisedNode(options=("--segment-mib", "2", *access)) as node:
        play(node, journal, "--until", 4, *access[:2])  # defines the instrument
        with recorder_of(node, tmp_path / "events", *access):
            assert play(node, journal, "--until", 5, *desk)["live_orders"] == 1
            with (venue := WrittenVenue(tmp_path / "reports")).epoch():
                venue.log_on(1)
                report = ReportTrade(1, 5, 1, TradeKind.HIDDEN)
                for command in Instrument(1, "OAK", Decimal(1), Decimal(1)), report, report:
                    venue.send(1, command)
            played = play(node, venue.folder, *desk)
            assert (played["commands"], played["rejected"]) == (0, {})
            assert "the role administer" in error_of("journal", "play", journal, "--aeron-dir", node.aeron_dir, *desk)
        node.stop()
        assert (trades(node.journal, 1, "cl_ord_id"), books(node.journal)["OAK"][:2]) == ([], [[], []])
