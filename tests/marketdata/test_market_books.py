"""Books built from a journal's public packets, without a network, match the engine's."""

import random
from pathlib import Path

import numpy as np
import pytest

from seriatim.client import Client
from seriatim.engine import EventKind
from seriatim.errors import SeriatimError
from seriatim.journal import JournalReader
from seriatim.marketdata import Books, MarketReplica, UpdateKind
from seriatim.schemas import TEMPLATES, Side
from seriatim.schemas.fields import Field
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import SMALL_SEGMENTS, flow, instrument, send_all
from tests.recorder.recorder_help import replayed_events

INSTRUMENTS = 3
OWNER_FIELDS = {"session", "session_epoch", "account", "cl_ord_id", "orig_cl_ord_id", "user", "number", "instance"}
PUBLIC_TEMPLATES = range(90, 104)
MARKER = 0x5EC2E7_0000_0001
"""The first client order id. Its upper half is a byte pattern that must not appear in any packet."""


@pytest.fixture(scope="module")
def journal(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Three instruments and two clients. Client order ids and the account are recognizable markers."""
    folder = tmp_path_factory.mktemp("market") / "journal"
    with SupervisedNode(folder, options=SMALL_SEGMENTS) as venue:
        with Client(venue.client_config()) as first, Client(venue.client_config()) as second:
            for number in range(1, INSTRUMENTS + 1):
                first.call(instrument(number, f"OAK{number}"))
            for part, client in enumerate((first, second, first, second)):
                commands = flow(part, 3_000, first_id=MARKER + part * 3_000, instruments=INSTRUMENTS)
                commands["account"] = 0xACC0_4242
                send_all(client, commands)
        venue.stop()
    return folder


def packets_of(journal: Path) -> list[bytes]:
    """Return every public packet of the journal."""
    packets = []
    with MarketReplica(7) as market, JournalReader(journal) as reader:
        for block in reader:
            published = market.apply_with_packets(block.data)
            ends = published.offsets + published.lengths
            packets += [published.data[start:end].tobytes() for start, end in zip(published.offsets, ends, strict=True)]
    return packets


def test_the_levels_match_the_engines_after_every_block(journal: Path):
    books = Books()
    with MarketReplica(7) as market, JournalReader(journal) as reader:
        for block in reader:
            published = market.apply_with_packets(block.data)
            books.take(published.data, published.offsets, published.lengths)
            books.updates()
            for number in range(1, INSTRUMENTS + 1):
                for side in (Side.BUY, Side.SELL):
                    assert np.array_equal(books.levels(number, side, 10_000), market.levels(number, side, 10_000))
        live_orders = market.state.live_orders
    state = books.feed_state
    assert state.is_current
    assert state.orders == live_orders
    assert state.counts["wrong"] == 0


def test_updates_are_numbered_without_a_gap_and_report_every_fill(journal: Path):
    books, rows = Books(), []
    for packet in packets_of(journal):
        books.take_one(packet)
        rows.append(books.updates())
    updates = np.concatenate(rows)
    assert np.array_equal(updates["number"], np.arange(1, len(updates) + 1))
    events = replayed_events(journal)
    fills = events[events["kind"] == EventKind.FILLED]
    trades = updates[updates["kind"] == UpdateKind.TRADED]
    for name in ("seq", "index", "time_ns", "price", "quantity", "instrument", "side"):
        assert np.array_equal(trades[name], fills[name]), name
    assert np.array_equal(trades["trade_id"], np.arange(1, len(trades) + 1))
    for number in range(1, INSTRUMENTS + 1):
        traded, statistics = trades[trades["instrument"] == number], books.statistics(number)
        assert statistics is not None
        assert (statistics.open, statistics.last) == (traded["price"][0], traded["price"][-1])
        assert (statistics.high, statistics.low) == (traded["price"].max(), traded["price"].min())
        assert (statistics.volume, statistics.trades) == (traded["quantity"].sum(), len(traded))


def test_every_update_has_a_seq_and_the_last_of_a_command_is_flagged(journal: Path):
    books = Books()
    for packet in packets_of(journal):
        books.take_one(packet)
    updates = books.updates()
    assert (updates["seq"] > 0).all()
    ends = np.flatnonzero(np.diff(updates["seq"].astype(np.int64)))
    assert (updates["flags"][ends] & 1 == 1).all()  # MarketFlags.END_OF_EVENT
    assert not (updates["flags"][np.setdiff1d(np.arange(len(updates) - 1), ends)] & 1).any()


def test_instruments_have_their_terms(journal: Path):
    books = Books()
    for packet in packets_of(journal):
        books.take_one(packet)
    assert books.instruments == [1, 2, 3]
    terms = books.terms(2)
    assert terms is not None
    assert (terms.symbol, str(terms.tick_size), str(terms.lot_size)) == ("OAK2", "0.01", "1")
    assert books.terms(9) is books.statistics(9) is None
    assert not books.is_current(9)
    assert not len(books.levels(9, Side.BUY))


def test_packets_are_deterministic(journal: Path):
    assert packets_of(journal) == packets_of(journal)


def test_no_public_message_has_a_field_that_identifies_an_owner():
    for template in (*range(80, 82), *PUBLIC_TEMPLATES):
        names = {name for name, value in vars(TEMPLATES[template]).items() if isinstance(value, Field)}
        assert names
        assert not names & OWNER_FIELDS, TEMPLATES[template].__name__


def test_no_packet_contains_a_client_order_id_or_an_account(journal: Path):
    packets = b"".join(packets_of(journal))
    for marker in (MARKER >> 32, 0xACC0_4242):
        assert marker.to_bytes(4, "little") not in packets
        assert marker.to_bytes(4, "big") not in packets


def test_a_snapshot_restores_the_book_after_any_loss(journal: Path):
    rng = random.Random(7)
    books = Books()
    with MarketReplica(7) as market, JournalReader(journal) as reader:
        for block in reader:
            published = market.apply_with_packets(block.data)
            delivered = np.array([rng.random() > 0.3 for _ in range(len(published))], bool)
            books.take(published.data, published.offsets[delivered], published.lengths[delivered])
            if rng.random() < 0.2:
                books.skip_gap()
                for index in range(market.listed):
                    snapshot = market.snapshot(index)
                    books.take(snapshot.data, snapshot.offsets, snapshot.lengths, 1)
        heartbeat = market.heartbeat()
        books.take(heartbeat.data, heartbeat.offsets, heartbeat.lengths)
        books.skip_gap()
        for index in range(market.listed):
            snapshot = market.snapshot(index)
            books.take(snapshot.data, snapshot.offsets, snapshot.lengths, 1)
        assert books.feed_state.is_current
        assert books.feed_state.counts["snapshots"] > INSTRUMENTS
        for number in range(1, INSTRUMENTS + 1):
            assert np.array_equal(books.levels(number, Side.BUY, 10_000), market.levels(number, Side.BUY, 10_000))


def test_a_late_joiner_learns_the_seq_and_time_from_snapshots(journal: Path):
    late_joiner, from_start = Books(), Books()
    with MarketReplica(7) as market, JournalReader(journal) as reader:
        for block in reader:
            published = market.apply_with_packets(block.data)
            from_start.take(published.data, published.offsets, published.lengths)
        join_packets = [market.heartbeat().copy(), *(market.snapshot(index).copy() for index in range(INSTRUMENTS))]
    for packets in join_packets:
        late_joiner.take(packets.data, packets.offsets, packets.lengths)
    assert late_joiner.feed_state.is_current
    assert late_joiner.feed_state.is_consistent
    assert (late_joiner.feed_state.seq, late_joiner.feed_state.time_ns) == (
        from_start.feed_state.seq,
        from_start.feed_state.time_ns,
    )
    assert late_joiner.feed_state.seq > 0


@pytest.mark.parametrize(
    ("offsets", "lengths", "error"),
    [
        ([0, 1 << 40], [32, 32], ValueError),
        ([0, 1], [32, 32], ValueError),
        ([0, -8], [32, 8], ValueError),
        ([0, 8], [32, -1], ValueError),
        ([0, 2**63 - 1], [32, 2**63 - 1], ValueError),
        ([0, 0], [32], ValueError),
        ([0.0], [32.0], TypeError),
    ],
)
def test_no_packet_is_applied_unless_all_lie_within_the_data(offsets: list, lengths: list, error: type[Exception]):
    books, heartbeat = Books(), MarketReplica(7).heartbeat()
    with pytest.raises(error):
        books.take(heartbeat.data, np.array(offsets), np.array(lengths))
    assert books.received_counts == (0, 0)
    books.take(heartbeat.data, np.zeros(2, np.int32), np.full(4, 32)[::2])
    assert books.received_counts == (2, 0)


@pytest.mark.parametrize(("side", "depth"), [(0, 1), (3, 1), (Side.BUY, -1)])
def test_an_invalid_side_or_depth_is_refused(side: Side, depth: int):
    with pytest.raises(ValueError, match=r"side|depth"):
        Books().levels(1, side, depth)


def test_a_closed_replica_refuses_calls_but_its_packets_stay_valid(journal: Path):
    with MarketReplica(7) as market, JournalReader(journal) as reader:
        published = [market.apply_with_packets(block.data) for block in reader]
    assert b"".join(
        packets.data[start : start + length].tobytes()
        for packets in published
        for start, length in zip(packets.offsets, packets.lengths, strict=True)
    ) == b"".join(packets_of(journal))
    for call in (market.apply_with_packets, market.save):
        with pytest.raises(SeriatimError, match="closed"):
            call(bytes(16))
