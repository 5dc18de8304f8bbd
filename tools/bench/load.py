"""Order flows for the benchmarks, and the native load generator that sends them."""

import subprocess
import time
from dataclasses import dataclass
from pathlib import Path

import numpy as np

from seriatim._core.client import load_session
from seriatim.client import Client
from seriatim.engine import COMMAND, CommandKind, EventKind
from seriatim.engine.reasons import reject_text
from seriatim.errors import CommandRejected
from seriatim.journal.format.layout import scan
from seriatim.journal.writer import SPARES
from seriatim.schemas import DefineInstrument, Side
from seriatim.tools.synthetic import MID_TICKS, definition, limit_orders

INSTRUMENT = 1
NEIGHBOURS_INSTRUMENT = 2
"""The instrument of the other clients, so that they never trade with the measured one."""

LOAD_ORDERS = 100_000
PRICES = 50
RESTING_PRICES = 1_000
LATENCIES_MAX = 1 << 22
BATCH = 4_096
PREPARED_WITHIN_S = 20.0
SEED = 20260101


@dataclass(frozen=True, slots=True)
class LoadResult:
    """Result of a load run."""

    commands: int
    fills: int
    seconds: float
    latencies_ns: np.ndarray
    """Time until each command's last event. A closed-loop run keeps only the last `LATENCIES_MAX` samples."""

    @property
    def per_second(self) -> float:
        """Commands per second."""
        return self.commands / self.seconds


def terms(instrument: int = INSTRUMENT) -> DefineInstrument:
    """The definition of a benchmark instrument."""
    return definition(instrument, f"BENCH{instrument}")


@dataclass(slots=True)
class CyclicFlow:
    """Commands that are sent cyclically across load runs. Their IDs grow by `id_stride` in each cycle."""

    rows: np.ndarray
    id_stride: int
    sent: int = 0

    def next_cycle(self) -> np.ndarray:
        """A full cycle, starting at the next unsent row."""
        cycles, index = divmod(self.sent, len(self.rows))
        rows = np.roll(self.rows, -index)
        cycle_numbers = np.full(len(rows), cycles)
        cycle_numbers[len(rows) - index :] += 1
        for field in ("cl_ord_id", "orig_cl_ord_id"):
            ids = rows[field]
            ids[ids > 0] += (cycle_numbers[ids > 0] * self.id_stride).astype(ids.dtype)
        return rows


def orders(count: int, instrument: int = INSTRUMENT) -> np.ndarray:
    """Alternating buys and sells. Each sell trades with the preceding buy, so the book stays small."""
    rows, index = limit_orders(count, instrument=instrument), np.arange(count)
    rows["side"] = np.where(index % 2, Side.SELL, Side.BUY)
    rows["price"] = MID_TICKS + index // 2 % PRICES
    rows["quantity"] = 10
    return rows


def trading(instrument: int = INSTRUMENT) -> CyclicFlow:
    """Orders that trade with each other."""
    return CyclicFlow(orders(LOAD_ORDERS, instrument), LOAD_ORDERS)


def resting_orders(count: int) -> np.ndarray:
    """Orders that rest, on 1,000 price levels per side."""
    rows = orders(count)
    distance = np.random.default_rng(SEED).integers(1, RESTING_PRICES, count, endpoint=True)
    rows["price"] = MID_TICKS + np.where(rows["side"] == Side.BUY, -distance, distance)
    return rows


def turnover(resting: np.ndarray) -> CyclicFlow:
    """Cancels of these orders in random order, each followed by a replacement order."""
    rows = np.zeros(2 * len(resting), COMMAND)
    rows["kind"][::2] = CommandKind.CANCEL_ORDER
    rows["orig_cl_ord_id"][::2] = np.random.default_rng(SEED).permutation(resting["cl_ord_id"])
    rows[1::2] = resting
    rows["cl_ord_id"][1::2] += len(resting)
    return CyclicFlow(rows, len(resting))


def load(
    client: Client,
    window: int,
    seconds: float,
    flow: CyclicFlow,
    *,
    rate: int | None = None,
    is_hot: bool | None = None,
) -> LoadResult:
    """Send the flow for `seconds`, with up to `window` commands in flight.

    With a `rate` per second, the run is open-loop: latency counts from each command's scheduled time. A hot client
    spins when idle; `is_hot` defaults to true if `window` is 1.
    """
    rows, is_hot = flow.next_cycle(), window == 1 if is_hot is None else is_hot
    samples = LATENCIES_MAX if rate is None else round(rate * seconds) + 1
    latencies_ns = np.ones(samples, np.uint32)  # ones: keeps page faults out of the timing
    commands, fills, elapsed_ns = load_session(
        client._session, rows, flow.id_stride, window, seconds, latencies_ns, rate, is_hot
    )
    flow.sent += commands
    return LoadResult(commands, fills, elapsed_ns / 1e9, latencies_ns[:commands])


def fill_book(client: Client, count: int) -> np.ndarray:
    """Fill the book with `count` resting orders and return them. Raises CommandRejected if one is rejected."""
    orders = resting_orders(count)
    sent = 0
    while client.answered < client.next_number - 1 or sent < count:
        sent += client.send(orders[sent : sent + BATCH])
        events = client.poll()
        for reason in events["reason"][events["kind"] == EventKind.REJECTED][:1].tolist():
            raise CommandRejected(f"a resting order was rejected: {reject_text(reason)}", reason)
    return orders


def prepare_flow(client: Client, resting: int) -> CyclicFlow:
    """Fill the book with `resting` orders and return their `turnover` flow; with 0, the `trading` flow."""
    return turnover(fill_book(client, resting)) if resting else trading()


def wait_prepared(journal: Path) -> None:
    """Wait until the node has preallocated its segments, so that startup work is not measured."""
    deadline_s = time.monotonic() + PREPARED_WITHIN_S
    while len(scan(journal).spares) < SPARES and time.monotonic() < deadline_s:
        time.sleep(0.05)
    flush_file_system(journal)


def flush_file_system(path: Path) -> None:
    """Flush before a measurement: the write-back of other files can delay a commit by hundreds of milliseconds."""
    subprocess.run(["sync", "--file-system", path], check=True)
