"""The real venue of a run: media driver, node, recorder and both gateways, each a process."""

import signal
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from pathlib import Path

from seriatim import Client, administer
from seriatim.engine import Instrument, SetPhase, TradingPhase
from seriatim.marketdata import JournalBooks
from seriatim.schemas import Side
from seriatim.venue.supervisor.node import SupervisedNode
from seriatim.venue.supervisor.services import SMALL_LOG, GatewayProcess
from seriatim.venue.supervisor.venue import SupervisedVenue
from tests.gateways.http_venue import write_http_config
from tests.gateways.model.book import TICK_SIZES
from tests.waiting import TIMEOUT_S, wait_for

INSTRUMENT_IDS = {"OAK": 5, "ELM": 6}
DUPLICATE_ID = 9
"""A second ELM in the old journal. Although it is defined first, the symbol belongs to the lowest id."""
OLD_LOGIC = "--logic-version", "6"
"""The last logic version that allows two instruments with one symbol."""
FIX_CLIENTS = '[client.DESK]\nmicroseconds = true\n[client.AUDIT]\nmicroseconds = true\ndrop-copy-of = ["DESK"]\n'
CLOCK_MARGIN = timedelta(seconds=1)
"""No FIX session logs on this close to the start of a day: the log's clock may differ slightly from ours."""


@dataclass(frozen=True)
class Processes:
    """The processes that a run restarts."""

    node: SupervisedNode
    fix: GatewayProcess
    http: GatewayProcess
    fix_config: Path
    aeron_dir: str

    def restart(self, name: str, is_crash: bool) -> None:
        """Stop a process with SIGKILL or SIGTERM, and start it again."""
        supervised = getattr(self, name)
        supervised.process.send_signal(signal.SIGKILL if is_crash else signal.SIGTERM)
        supervised.process.wait(TIMEOUT_S)
        supervised.start()

    def begin_day(self) -> None:
        """Restart the FIX gateway with trading hours that start a new day during the restart."""
        opening = datetime.now(UTC).replace(microsecond=0) + 2 * CLOCK_MARGIN
        self.fix_config.write_text(f"{FIX_CLIENTS}[hours]\nopen = {opening:%H:%M:%S}\n")
        self.restart("fix", is_crash=False)
        wait_for(lambda: datetime.now(UTC) > opening + CLOCK_MARGIN)

    def set_phase(self, phase: TradingPhase) -> None:
        """Set the phase of all instruments."""
        with Client(self.node.client_config(timeout_s=TIMEOUT_S)) as operator:
            administer(operator, SetPhase(phase))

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


def define_instrument(node: SupervisedNode, instrument: int, symbol: str) -> None:
    """Define an instrument. Raises CommandRejected."""
    with Client(node.client_config(timeout_s=TIMEOUT_S)) as operator:
        administer(operator, Instrument(instrument, symbol, TICK_SIZES[symbol], Decimal(1)))


@contextmanager
def running_venue(folder: Path, has_duplicate: bool) -> Iterator[Processes]:
    """Start a venue. With `has_duplicate` its journal has two instruments for ELM, from the old logic version."""
    with SupervisedVenue(folder) as venue:
        venue.add_driver()
        node = venue.add_node("--segment-mib", "4")
        node.command += OLD_LOGIC
        venue.start()
        if has_duplicate:
            define_instrument(node, DUPLICATE_ID, "ELM")
        for symbol, instrument in INSTRUMENT_IDS.items():
            define_instrument(node, instrument, symbol)
        node.stop()
        del node.command[-len(OLD_LOGIC) :]
        (fix_config := folder / "fix.toml").write_text(FIX_CLIENTS)
        venue.add_recorders(*SMALL_LOG)
        fix = venue.add_gateway("fix", "--config", str(fix_config))
        http = venue.add_gateway("http", "--config", str(write_http_config(folder)))
        venue.start()
        yield Processes(node, fix, http, fix_config, venue.aeron_dir)
