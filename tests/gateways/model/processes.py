"""The real venue of a run: media driver, node, recorder, publisher and gateways, each a process."""

import signal
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

from seriatim.marketdata import JournalBooks
from seriatim.schemas import Side
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.node import SupervisedNode
from seriatim.venue.supervisor.services import SMALL_LOG, GatewayProcess
from seriatim.venue.supervisor.venue import Stage
from tests.gateways.model.listings import Listing
from tests.gateways.model.settings import Settings
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

OLD_LOGIC = "--logic-version", "6"
"""The last logic version that allows two instruments with one symbol."""
CLOCK_MARGIN = timedelta(seconds=1)
"""No FIX session logs on this close to the start of a day: the log's clock may differ slightly from ours."""


@dataclass(frozen=True)
class Processes:
    """The processes that a run restarts."""

    node: SupervisedNode
    fix: GatewayProcess
    http: GatewayProcess
    http_ports: list[int]
    """The port of `http`, and that of a second gateway, which keeps running."""
    settings: Settings

    def restart(self, name: str, is_crash: bool) -> None:
        """Stop a process with SIGKILL or SIGTERM, and start it again."""
        supervised = getattr(self, name)
        supervised.process.send_signal(signal.SIGKILL if is_crash else signal.SIGTERM)
        supervised.process.wait(TIMEOUT_S)
        supervised.start()

    def begin_day(self) -> None:
        """Restart the FIX gateway with trading hours that start a new day during the restart."""
        opening = datetime.now(UTC).replace(microsecond=0) + 2 * CLOCK_MARGIN
        self.settings.hours = f"[hours]\nopen = {opening:%H:%M:%S}\n"
        self.settings.write()
        self.restart("fix", is_crash=False)
        wait_for(lambda: datetime.now(UTC) > opening + CLOCK_MARGIN)

    def real_book(self) -> dict[tuple[int, str], list[tuple[int, int, int]]]:
        """Stop the node and replay its journal.

        Returns the id, price in ticks and open quantity of each order, by instrument and side, in priority order.
        """
        self.node.stop()
        with JournalBooks(self.node.journal) as market:
            while not market.has_caught_up:
                market.poll()
        return {
            (instrument, side.name.lower()): orders[["order_id", "price", "shown"]].tolist()
            for instrument in market.books.instruments
            for side in (Side.BUY, Side.SELL)
            if len(orders := market.books.orders(instrument, side))
        }


@contextmanager
def running_venue(folder: Path, listings: Sequence[Listing], has_second_gateway: bool) -> Iterator[Processes]:
    """Start a venue. Its instruments are defined under the old logic version, so they may share a symbol."""
    (settings := Settings(folder)).write()
    fix, http = (("--config", str(settings.path(name))) for name in ("fix", "http"))
    parts = {"recorder": SMALL_LOG, "publisher": (), "fix": fix}
    parts["http"] = *http, "--market-data", f"127.0.0.1:{free_port()}"
    venue = Venue(folder, node=("--segment-mib", "4"), users={}, separate_driver=True, listing=(), **parts)
    gateways = [venue.http]
    if has_second_gateway:
        gateways.append(venue.add("second http", GatewayProcess(venue.aeron_dir, *http, protocol="http")))
    with closing(venue):
        venue.node.command += OLD_LOGIC
        venue.start(Stage.NODES)
        venue.administer(*(listing.definition for listing in listings))
        venue.node.stop()
        del venue.node.command[-len(OLD_LOGIC) :]
        venue.start()
        yield Processes(venue.node, venue.fix, venue.http, [each.port for each in gateways], settings)
