"""After a restore, the gateways notify their market data subscribers, and serve only the new history."""

from pathlib import Path

import pytest
from websockets.exceptions import ConnectionClosed

from seriatim.client import administer
from seriatim.engine import BustTrade, NewOrder, Side
from seriatim.errors import Disconnected
from seriatim.gateways.fix.client import FixClient
from seriatim.journal.maintenance.backup import backup
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.services import PublisherProcess
from tests.gateways.fix.market_data import TRADES_REQUEST
from tests.gateways.market_venue import market
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system


def trade(venue: Venue, price: int) -> None:
    with venue.client() as client:
        for cl_ord_id, side in enumerate((Side.BUY, Side.SELL), 1):
            client.call(NewOrder(cl_ord_id, 1, side, 1, price))


def test_subscribers_are_notified_and_get_the_restored_history(tmp_path: Path):
    port = free_port()
    with market(tmp_path) as venue, venue.deployment.another_gateway("--market-data", f"127.0.0.1:{port}"):

        def high_and_close() -> dict[str, str]:
            response = venue.web.request("GET", "/instruments/OAK/bars?interval=86400")
            bars = response.body["bars"] if response.status == 200 else []
            return {"high": max(bar["high"] for bar in bars), "close": bars[-1]["close"]} if bars else {}

        def fix_subscriber(sender: str) -> FixClient:
            return FixClient("127.0.0.1", port, sender=sender, target="SERIATIM", timeout_s=TIMEOUT_S)

        trade(venue.deployment.venue, 5_000)
        backup(venue.deployment.node.journal, tmp_path / "restored" / "journal")
        trade(venue.deployment.venue, 9_000)
        wait_for(lambda: high_and_close().get("high") == "90.00")
        with Venue(tmp_path / "restored", listing=()) as restored:
            aeron_dir = venue.deployment.aeron_dir
            publisher = PublisherProcess(restored.journal, venue.publisher.log_folder, aeron_dir)
            with venue.subscriber() as web, fix_subscriber("BEFORE") as fix:
                before = web.receive()
                fix.send("V", TRADES_REQUEST)
                assert fix.receive(TIMEOUT_S).kind == "W"
                venue.publisher.stop()
                with publisher:
                    with pytest.raises(ConnectionClosed, match="1013"):
                        wait_for(lambda: not web.receive(TIMEOUT_S))
                    with pytest.raises(Disconnected, match="restored"):
                        wait_for(lambda: not fix.receive(TIMEOUT_S))
                    with venue.subscriber() as new_web, fix_subscriber("AFTER") as new_fix:
                        after = new_web.receive(TIMEOUT_S)
                        assert after["feed"] != before["feed"]
                        assert (after["number"] > before["number"], after["statistics"]["high"]) == (True, "50.00")
                        new_fix.send("V", TRADES_REQUEST)
                        assert new_fix.receive(TIMEOUT_S).kind == "W"
                        trade(restored, 5_100)
                        trade_id = wait_for(lambda: new_web.receive(TIMEOUT_S).get("trades"))[0]["trade_id"]
                        assert trade_id > 2**40
                        assert wait_for(lambda: new_fix.receive(TIMEOUT_S).get(278)) == str(trade_id)
                    wait_for(lambda: high_and_close() == {"high": "51.00", "close": "51.00"})
                    with restored.client() as operator:
                        administer(operator, BustTrade(trade_id))
                    wait_for(lambda: high_and_close() == {"high": "50.00", "close": "50.00"})
