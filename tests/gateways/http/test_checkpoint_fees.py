"""The fees of a session's executions and live orders survive in its checkpoint."""

import json
from decimal import Decimal
from pathlib import Path

from seriatim.auth.users import ALL_ROLES
from seriatim.engine import Asset, BustTrade, Deposit, FundedInstrument, Instrument, NewOrder, Side
from seriatim.gateways.http.native_orders import OrderCodec, OrderTracker
from seriatim.gateways.http.resume import parse_point
from seriatim.gateways.http.session_loader import NO_EPOCH
from seriatim.journal import JournalReader
from seriatim.recorder.ledger import LedgerReplica
from tests.dataset.written_venue import WrittenVenue
from tests.recorder.checkpoint_model import EXECUTIONS_KEPT

OPERATOR, BOT = 1, 2
GOLDEN = Path(__file__).parents[2] / "golden" / "checkpoint-with-fees"
LOTS = range(1, EXECUTIONS_KEPT + 5)


def write_history(folder: Path) -> None:
    """A lot costs the maker a fee of 1, and the taker 2. The bot's order 2 takes 5 lots, and then rests."""
    venue, sizes = WrittenVenue(folder), (Decimal(1), Decimal(1))
    with venue.epoch():
        venue.log_on(OPERATOR, roles=ALL_ROLES)
        venue.log_on(BOT, name="http bot")
        for number, asset in enumerate(("OAK", "USD"), 1):
            venue.send(OPERATOR, Asset(asset, 2))
            venue.send(OPERATOR, Deposit("bank", number, "", asset, 10**9, account=7))
        venue.send(OPERATOR, FundedInstrument(Instrument(1, "OAK", *sizes), "OAK", "USD", "0.01", "0.02"))
        venue.send(OPERATOR, Instrument(2, "ELM", *sizes))
        venue.send(OPERATOR, NewOrder(1, 1, Side.SELL, 5, 100, account=7))
        venue.send(BOT, NewOrder(1, 1, Side.BUY, 10**6, 100, account=7))
        venue.end_block()
        for lots in LOTS:
            venue.send(OPERATOR, NewOrder(1, 1, Side.SELL, lots, 100, account=7))
        venue.send(OPERATOR, BustTrade(1))
        venue.end_block()
        venue.send(BOT, NewOrder(2, 1, Side.SELL, 3, 100, account=7))
        venue.send(OPERATOR, NewOrder(1, 2, Side.SELL, 1, 100))
        venue.send(BOT, NewOrder(2, 2, Side.BUY, 1, 100))


def test_a_gateway_reads_the_fees_from_a_new_and_from_the_golden_checkpoint(tmp_path: Path):
    write_history(tmp_path / "journal")
    replica, codec = LedgerReplica(), OrderCodec()
    with JournalReader(tmp_path / "journal") as reader:
        for block in reader:
            with replica:
                replica.apply(block.data)
                snapshot = replica.save(reader.meta.cluster_id)
            replica = LedgerReplica.load(snapshot, reader.meta.cluster_id)
    with replica:
        codec.add(replica.linked_listings())
        written = replica.ledger.checkpoint(BOT)
    for checkpoint in (written, GOLDEN.read_bytes()):
        orders = OrderTracker(codec)
        assert orders.start_at(checkpoint, NO_EPOCH)
        fees = [each.get("fee") for each in json.loads(orders.executions(parse_point(0, "")))]
        assert fees == [*map(str, LOTS), "10", "3", "6", None][-EXECUTIONS_KEPT:]
        assert json.loads(orders.entered_order(2))["fee"] == "10"
        assert json.loads(orders.order(2))["fee"] == str(sum(LOTS) + 3)
