"""Positions from a recorder's checkpoint: the ledger and the gateway agree on amendments, busts and session names."""

from decimal import Decimal
from pathlib import Path

import pytest

from seriatim.engine import AmendInstrument, BustTrade, DelistInstrument, Instrument, NewOrder, Side
from seriatim.gateways.http.auth import USER_SESSION_NAME
from seriatim.gateways.http.key_sessions import PREFIX
from seriatim.gateways.http.native_orders import OrderCodec, OrderTracker
from seriatim.gateways.http.positions import positions_of
from seriatim.gateways.http.session_loader import NO_EPOCH
from seriatim.journal import JournalReader
from seriatim.recorder.ledger import LedgerReplica
from tests.dataset.written_venue import WrittenVenue
from tests.recorder.checkpoint_model import EXECUTIONS_KEPT

OPERATOR, BOT = 1, 2


def write_history(folder: Path, name: str, more_fills: int) -> None:
    venue = WrittenVenue(folder)

    def trade(instrument: int, lots: int, ticks: int) -> None:
        for session, bought in ((OPERATOR, -lots), (BOT, lots)):
            venue.send(session, NewOrder(1, instrument, Side.BUY if bought > 0 else Side.SELL, abs(lots), ticks))

    with venue.epoch():
        venue.log_on(OPERATOR)
        venue.log_on(BOT, name=name)
        for number, symbol in enumerate(("OAK", "ELM"), 1):
            venue.send(OPERATOR, Instrument(number, symbol, Decimal(1), Decimal(1)))
        trade(1, 105, 10)
        trade(1, 100, 1_000)
        trade(2, 7, 3)
        venue.end_block()
        venue.send(OPERATOR, DelistInstrument(2))
        venue.send(OPERATOR, AmendInstrument(1, Instrument(3, "ELM", Decimal("0.5"), Decimal(10))))
        trade(3, -11, 24)
        trade(3, 1, 23)
        for count in range(more_fills):
            trade(3, (-1) ** count, 23)
        venue.end_block()
        venue.send(OPERATOR, BustTrade(2))


@pytest.mark.parametrize(
    ("name", "more_fills"),
    [(USER_SESSION_NAME, EXECUTIONS_KEPT), (PREFIX + "bot", EXECUTIONS_KEPT), ("without holdings", 0)],
)
def test_a_position_follows_its_instrument_and_omits_a_busted_trade(tmp_path: Path, name: str, more_fills: int):
    write_history(tmp_path / "journal", name, more_fills)
    replica, codec = LedgerReplica(), OrderCodec()
    with JournalReader(tmp_path / "journal") as reader:
        for block in reader:
            with replica:
                replica.apply(block.data)
                snapshot = replica.save(reader.meta.cluster_id)
            replica = LedgerReplica.load(snapshot, reader.meta.cluster_id)
    with replica:
        unlinked = replica.linked_listings().copy()
        unlinked["successor"] = 0  # as from a recorder of 0.3.0
        codec.add(unlinked)
        orders = OrderTracker(codec)
        assert orders.start_at(replica.ledger.checkpoint(BOT), NO_EPOCH)
        assert orders.positions() is None
        codec.add(replica.linked_listings()[::-1].copy())
        codec.add(unlinked)
    assert [list(position.values()) for position in positions_of(orders.positions())] == [
        ["ELM", "7", "3", "21", "0", True],
        ["ELM", "5", "11.5", "57.5", "212.5"],
    ]
