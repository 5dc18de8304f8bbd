"""The fees of a session's executions, live orders and positions survive in its checkpoint."""

import json
import subprocess
from decimal import Decimal
from pathlib import Path

import pytest

from seriatim._core.ledger import without_position_fees
from seriatim.auth.users import ALL_ROLES
from seriatim.engine import AmendInstrument, Asset, BustTrade, Deposit, FundedInstrument, Instrument, NewOrder, Side
from seriatim.gateways.http.native_orders import OrderCodec, OrderTracker
from seriatim.gateways.http.positions import positions_of
from seriatim.gateways.http.resume import parse_point
from seriatim.gateways.http.session_loader import NO_EPOCH
from seriatim.journal import JournalReader
from seriatim.recorder.ledger import LedgerReplica
from tests.dataset.written_venue import WrittenVenue
from tests.previous_release import PREVIOUS
from tests.recorder.checkpoint_model import EXECUTIONS_KEPT
from tests.recorder.recorder_help import caught_up

OPERATOR, BOT = 1, 2
GOLDEN = Path(__file__).parents[2] / "golden" / "checkpoint-with-fees"
LOTS = range(1, EXECUTIONS_KEPT + 5)


def write_history(folder: Path, *, is_amended: bool = False) -> None:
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
        if is_amended:
            venue.send(OPERATOR, AmendInstrument(1, Instrument(3, "ASH", Decimal(1), Decimal(10))))
            venue.send(OPERATOR, NewOrder(1, 3, Side.SELL, 1, 100, account=7))
            venue.send(BOT, NewOrder(3, 3, Side.BUY, 1, 100, account=7))
            venue.send(OPERATOR, BustTrade(2))


def checkpoints(journal: Path) -> tuple[OrderCodec, list[bytes]]:
    """Return the instruments, and the bot's checkpoint after each block and a restart."""
    replica, codec, written = LedgerReplica(), OrderCodec(), []
    with JournalReader(journal) as reader:
        for block in reader:
            with replica:
                replica.apply(block.data)
                snapshot = replica.save(reader.meta.cluster_id)
            replica = LedgerReplica.load(snapshot, reader.meta.cluster_id)
            written.append(replica.ledger.checkpoint(BOT))
    with replica:
        codec.add(replica.linked_listings())
    return codec, written


def test_a_gateway_reads_the_fees_from_a_new_and_from_the_golden_checkpoint(tmp_path: Path):
    write_history(tmp_path / "journal")
    codec, [*_, written] = checkpoints(tmp_path / "journal")
    for checkpoint in (written, GOLDEN.read_bytes()):
        orders = OrderTracker(codec)
        assert orders.start_at(checkpoint, NO_EPOCH)
        fees = [each.get("fee") for each in json.loads(orders.executions(parse_point(0, "")))]
        assert fees == [*map(str, LOTS), "10", "3", "6", None][-EXECUTIONS_KEPT:]
        assert json.loads(orders.entered_order(2))["fee"] == "10"
        assert json.loads(orders.order(2))["fee"] == str(sum(LOTS) + 3)


def position_fees(codec: OrderCodec, checkpoint: bytes) -> dict[str, str | None]:
    orders = OrderTracker(codec)
    assert orders.start_at(checkpoint, NO_EPOCH)
    return {each["instrument"]: each.get("fees") for each in positions_of(orders.positions())}


def test_a_positions_fees_are_exact_or_omitted(tmp_path: Path):
    write_history(tmp_path / "journal", is_amended=True)
    codec, [first, *_, last] = checkpoints(tmp_path / "journal")
    for checkpoint in (last, GOLDEN.with_name("checkpoint-with-position-fees").read_bytes()):
        assert position_fees(codec, checkpoint) == {"ASH": str(sum(LOTS) + 3 + 6 - LOTS[0] + 20), "ELM": None}
    assert position_fees(codec, without_position_fees(first)) == {"ASH": "10"}
    assert position_fees(codec, GOLDEN.read_bytes()) == {"ASH": None, "ELM": None}


def test_release_0_4_gets_checkpoints_in_its_own_format(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    write_history(tmp_path / "new")
    assert without_position_fees(checkpoints(tmp_path / "new")[1][-1]) == GOLDEN.read_bytes()
    monkeypatch.setattr("tests.dataset.written_venue.LOGIC_VERSION", 8)
    write_history(tmp_path / "held")
    assert checkpoints(tmp_path / "held")[1][-1] == GOLDEN.read_bytes()


@pytest.mark.system
@pytest.mark.skipif(not PREVIOUS, reason="SERIATIM_PREVIOUS_PYTHON is not set")
def test_a_recorder_converts_a_checkpoint_for_the_previous_release(tmp_path: Path, aeron_dir: str):
    program = f"""if True:
        from seriatim.client.checkpoint import CheckpointQuery
        from seriatim.config import ClientConfig
        query = CheckpointQuery(ClientConfig(aeron_dir={aeron_dir!r}, recorder="aeron:ipc"), {BOT}, 10**9)
        while not (checkpoint := query.poll()):
            query.wait()
        print(checkpoint.data.hex())
    """
    write_history(tmp_path / "journal")
    with caught_up(tmp_path / "journal", tmp_path / "log", aeron_dir):
        output = subprocess.check_output([PREVIOUS, "-P", "-c", program], text=True)
    assert bytes.fromhex(output) == GOLDEN.read_bytes()
