"""`seriatim drill marketdata`: checks every book that a receiver builds from a lossy feed against an engine's.

Node, driver and a recorder that runs the publisher are child processes. The transport does not repair losses (UDP uses
`reliable=false`; on IPC the drill drops packets itself), so the receiver must request retransmissions or wait for a
snapshot.
"""

import random
import time
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import click
import numpy as np

from seriatim._common.limits import DRIVER_TIMEOUT_MS
from seriatim.aeron import Aeron, CncFile, MessageBatch
from seriatim.client import Client, administer
from seriatim.config import IPC
from seriatim.errors import NoAnswer
from seriatim.marketdata import Books, Receiver, UpdateKind
from seriatim.marketdata.feed import MARKET_COUNTER_TYPE_ID
from seriatim.marketdata.settings import SNAPSHOT_STREAM
from seriatim.schemas import DefineInstrument, MarketPacket, SnapshotPacket
from seriatim.tools.bench import engine_flow
from seriatim.tools.drill.book_checker import BookChecker, BookCheckResult, BookSample, digest_of_books
from seriatim.tools.drill.options import drill, drill_folder
from seriatim.tools.flow import lobster
from seriatim.tools.options.param_types import Integer, NonEmptyPath, Number
from seriatim.tools.options.shared import option
from seriatim.tools.output import progress
from seriatim.venue.supervisor.venue import SupervisedVenue

CHANNELS = ("multicast", "udp", "ipc")
SNAPSHOT_INTERVAL_S = 0.05
TIMEOUT_S = 60.0
CHUNK = 256
LEAD_S = 2 * SNAPSHOT_INTERVAL_S
"""The sender's maximum lead over the last snapshot packet, in seconds of flow. Without a limit, a stalled process would
turn the flow into one burst, with few packets to lose and few snapshots to check.
"""
IDLE_S = 0.001
UNRELIABLE = "|reliable=false|tether=false"
"""Subscription parameters: Aeron neither requests lost packets nor waits for a slow subscriber."""


@dataclass(frozen=True, slots=True)
class MarketDataDrillOptions:
    """Parameters of the drill."""

    channel: str
    loss: float
    seed: int
    rate: int
    """Commands per second."""
    requests_retransmissions: bool = True
    """If False, the receiver recovers from snapshots only."""
    port: int = 9_310


@dataclass(frozen=True, slots=True)
class FeedChannels:
    """The feed's channels for the publisher and a receiver."""

    publish: str
    receive: str
    requests: str
    flags: tuple[str, ...] = ()


def feed_channels(channel: str, port: int) -> FeedChannels:
    """The channels for one of `CHANNELS`."""
    if channel == "ipc":
        return FeedChannels(IPC, f"{IPC}?tether=false", IPC)
    requests = f"aeron:udp?endpoint=127.0.0.1:{port + 1}"
    if channel == "udp":
        unicast = f"aeron:udp?endpoint=127.0.0.1:{port}"
        return FeedChannels(unicast, f"{unicast}{UNRELIABLE}", requests)
    group = f"aeron:udp?endpoint=224.20.30.41:{port}|interface=127.0.0.1"
    return FeedChannels(group, f"{group}{UNRELIABLE}", requests, ("--listen-beyond-loopback",))


class PacketDropper:
    """Drops packets at random, for IPC, which has no loss of its own."""

    def __init__(self, fraction: float, seed: int) -> None:
        self._fraction = fraction
        self._random = random.Random(seed)
        self.lost = 0

    def drops(self) -> bool:
        """True if the next packet is dropped."""
        lost = self._random.random() < self._fraction
        self.lost += lost
        return lost


class SampledBooks(Books):
    """Books that apply one packet at a time, and record a sample whenever that leaves them exact and consistent."""

    def __init__(self, instrument: int, loss: PacketDropper | None) -> None:
        super().__init__()
        self._instrument, self._loss = instrument, loss
        self.samples: list[BookSample] = []
        self.enable_stepping()
        self._seen = 0

    def take(self, data: np.ndarray, offsets: np.ndarray, lengths: np.ndarray, source: int = 0) -> None:
        for index in range(len(offsets)):
            packet = slice(index, index + 1)
            if source == 0 and self._loss is not None and self._loss.drops():
                continue
            super().take(data, offsets[packet], lengths[packet], source)
            self._sample()
            while self.step():
                self._sample()

    def _sample(self) -> None:
        feed_state = self.feed_state
        if feed_state.is_exact and feed_state.is_consistent and feed_state.next_number > self._seen:
            self._seen = feed_state.next_number
            self.samples.append(BookSample(self._seen, feed_state.seq, digest_of_books(self, self._instrument)))


@dataclass(slots=True)
class SnapshotSampler:
    """Builds a separate book from each snapshot in the cycle."""

    subscription: Any
    instrument: int
    samples: list[BookSample] = field(default_factory=list)
    packets: int = 0
    """Number of snapshot packets received."""
    _batch: MessageBatch = field(default_factory=MessageBatch)
    _pieces: list[bytes] = field(default_factory=list)
    _number: int = 0

    def poll(self) -> None:
        """Process the snapshot packets that have arrived."""
        while self.subscription.poll_batch(self._batch):
            for message in self._batch:
                self.packets += 1
                self._on_packet(bytes(message))

    def _on_packet(self, piece: bytes) -> None:
        header = SnapshotPacket.wrap(piece)
        if header.piece == 0:
            self._pieces, self._number = [], header.next_number
        is_next_piece = header.piece == len(self._pieces) and header.next_number == self._number
        if header.instrument != self.instrument or not is_next_piece:
            return
        self._pieces.append(piece)
        if len(self._pieces) < header.pieces:
            return
        books, number = Books(), header.next_number
        start_packet = MarketPacket(
            feed=header.feed, first_number=number, instruments=header.instruments, count=0, body_length=0
        ).encode()
        for message in (start_packet, *self._pieces):
            books.take_one(message)
        updates = books.updates()
        assert len(updates) == 1
        assert updates[0]["kind"] == UpdateKind.SNAPSHOT
        if not self.samples or self.samples[-1].number != number:
            self.samples.append(BookSample(number, int(updates[0]["seq"]), digest_of_books(books, self.instrument)))


@dataclass(slots=True)
class MarketDataRun:
    """The receiver's state in a running drill."""

    receiver: Receiver
    books: SampledBooks
    snapshots: SnapshotSampler
    seqs: np.ndarray
    first_number: int = 0

    def poll(self) -> None:
        """Poll the feed and the snapshots."""
        self.receiver.poll()
        self.snapshots.poll()

    def record_seqs(self, events: np.ndarray) -> None:
        """Record the seq of each command."""
        own = events[events["number"] >= self.first_number]
        self.seqs[own["number"] - self.first_number] = own["seq"]


def marketdata_drill(
    options: MarketDataDrillOptions,
    commands: np.ndarray,
    terms: DefineInstrument,
    folder: Path,
    on_progress: Callable[[int], None] = lambda _: None,
) -> dict[str, Any]:
    """Run the drill in the empty directory `folder` and check the result. Raises NodeFailed or NoAnswer."""
    channels = feed_channels(options.channel, options.port)
    on_network = options.channel != "ipc"
    loss = None if on_network else PacketDropper(options.loss, options.seed)
    with ExitStack() as stack:
        network_loss = options.loss if on_network else 0.0
        processes = stack.enter_context(SupervisedVenue(folder))
        aeron_dir = processes.add_driver(loss=network_loss, seed=options.seed).aeron_dir
        venue = processes.add_node()
        flags = ("--channel", channels.publish, "--requests", channels.requests, *channels.flags)
        flags += ("--snapshot-interval", str(SNAPSHOT_INTERVAL_S))
        processes.add_recorders(marketdata=("--log", str(folder / "public"), *flags))
        processes.start()
        aeron = stack.enter_context(Aeron(aeron_dir, driver_timeout_ms=DRIVER_TIMEOUT_MS))
        books = SampledBooks(terms.instrument, loss)
        receiver = Receiver(
            channels.receive,
            requests=channels.requests,
            aeron_dir=aeron_dir,
            asks=options.requests_retransmissions,
            books=books,
        )
        stack.enter_context(receiver)
        snapshots = aeron.add_subscription(channels.receive, SNAPSHOT_STREAM)
        sampler = SnapshotSampler(snapshots, terms.instrument)
        run = MarketDataRun(receiver, books, sampler, np.zeros(len(commands), np.uint64))
        client = stack.enter_context(Client(venue.client_config(timeout_s=30.0)))
        administer(client, terms)
        run.first_number = client.next_number
        elapsed_s = send(run, client, commands, options.rate, on_progress)
        catch_up(run, aeron_dir)
        state = venue.stop()
        session = client.session
    return check_books(options, run, BookChecker(session, terms, commands, run.seqs), state, elapsed_s)


def send(
    run: MarketDataRun, client: Client, commands: np.ndarray, rate: int, on_progress: Callable[[int], None]
) -> float:
    """Send all commands at up to `rate` while polling the receiver. Returns the elapsed seconds."""
    last = run.first_number + len(commands) - 1
    start_s, sent, deadline = time.monotonic(), 0, time.monotonic() + TIMEOUT_S
    allowed_count = snapshot_packets = 0
    while client.answered < last:
        if run.snapshots.packets > snapshot_packets:
            snapshot_packets, acknowledged = run.snapshots.packets, client.answered - run.first_number + 1
            allowed_count = min(len(commands), acknowledged + int(LEAD_S * rate) + 1)
        due_count = min(allowed_count, int((time.monotonic() - start_s) * rate) + 1)
        if sent < due_count:
            sent += client.send(commands[sent : min(due_count, sent + CHUNK)])
        events = client.poll()
        if len(events):
            run.record_seqs(events)
            deadline = time.monotonic() + TIMEOUT_S
            on_progress(client.answered - run.first_number + 1)
        elif time.monotonic() > deadline:
            raise NoAnswer(f"no response or snapshot for {TIMEOUT_S:.0f} s after command {client.answered}")
        elif sent == allowed_count:
            client.wait(IDLE_S)
        run.poll()
    while len(events := client.poll()):  # `answered` also counts responses that have not been polled
        run.record_seqs(events)
    return time.monotonic() - start_s


def catch_up(run: MarketDataRun, aeron_dir: str) -> None:
    """Poll until the receiver has every message and a snapshot of the final state has arrived."""
    last_seq, deadline = int(run.seqs.max(initial=0)), time.monotonic() + TIMEOUT_S
    while True:
        run.poll()
        feed_state, counters = run.receiver.feed_state, publisher_counters(aeron_dir)
        number = counters.get("public number", 0) + 1
        is_done = (
            counters.get("public seq", 0) >= last_seq and feed_state.is_current and feed_state.next_number == number
        )
        if is_done and run.snapshots.samples and run.snapshots.samples[-1].number == number:
            return
        if time.monotonic() > deadline:
            raise NoAnswer(f"the receiver did not catch up in {TIMEOUT_S:.0f} s: {feed_state}; published: {counters}")
        time.sleep(IDLE_S)


def publisher_counters(aeron_dir: str) -> dict[str, int]:
    """The publisher's counters, by label."""
    with CncFile(aeron_dir) as file:
        return {counter.label: counter.value for counter in file.counters.find(MARKET_COUNTER_TYPE_ID)}


def check_books(
    options: MarketDataDrillOptions, run: MarketDataRun, checker: BookChecker, state: dict[str, Any], elapsed_s: float
) -> dict[str, Any]:
    """Check the recorded books, and return the result for `emit`."""
    feed_state = run.receiver.feed_state
    engine_check = checker.check(run.books.samples + run.snapshots.samples)
    snapshot_check = BookCheckResult()
    by_number = {snapshot.number: snapshot for snapshot in run.snapshots.samples}
    for sample in run.books.samples:
        if (snapshot := by_number.get(sample.number)) is not None:
            snapshot_check.count(sample, snapshot.digest)
    statistics = run.receiver.statistics(run.snapshots.instrument)
    hashes_agree = int(state["outcome_hash"], 16) == checker.engine.outcome_hash
    volume_agrees = statistics is not None and statistics.volume == checker.volume
    return {
        "channel": options.channel,
        "loss": options.loss,
        "orders": len(run.seqs),
        "messages_public": feed_state.next_number - 1,
        "gaps": feed_state.counts["gaps"],
        "requests": run.receiver.requests_sent,
        "given_up": feed_state.counts["skipped"],
        "snapshots": len(run.snapshots.samples),
        "receiver_at_snapshots": snapshot_check.compared,
        "receiver_same_as_snapshot": snapshot_check.equal,
        "books_compared": engine_check.compared,
        "books_equal": engine_check.equal,
        "differing_seqs": engine_check.differing,
        "engine_is_the_nodes": hashes_agree,
        "volume_agrees": volume_agrees,
        "seconds": round(elapsed_s, 3),
        "seed": options.seed,
        "passed": hashes_agree
        and volume_agrees
        and engine_check.compared == engine_check.equal > 0
        and snapshot_check.compared == snapshot_check.equal
        and not feed_state.counts["wrong"],
    }


@click.command("marketdata", short_help="Check market data recovery under packet loss.")
@click.argument("file", type=NonEmptyPath(exists=True, dir_okay=False), required=False)
@option(
    "--channel",
    type=click.Choice(CHANNELS),
    default="multicast",
    help="Transport of the feed. Multicast stays on the loopback interface.",
)
@option("--loss", type=Number(0, 0.5), default=0.05, help="Fraction of packets dropped.")
@option("--rate", type=Integer(100, 1_000_000), default=20_000, help="Commands per second.")
@option("--operations", type=Integer(1), default=50_000, help="Without FILE: length of the synthetic flow.")
@option("--snapshots-only", is_flag=True, help="Recover from snapshots only, without retransmission requests.")
@option("--port", type=Integer(1024, 65_000), default=9_310, help="First of two consecutive UDP ports.")
@drill
def command(file: Path | None, *, operations: int, snapshots_only: bool, **settings: Any) -> dict[str, Any]:
    """Check a market data receiver's books under packet loss.

    Sends the LOBSTER message file FILE, or the synthetic flow, through a node. The feed loses packets and the transport
    does not repair them, so the receiver must request retransmissions.

    The receiver's book after each packet, and every published snapshot, is compared order by order with a second
    engine's book at the same seq. That engine's outcome hash must equal the node's.

    \b
    Examples:
      seriatim drill marketdata AAPL_2012-06-21_message_50.csv.gz
      seriatim drill marketdata --channel ipc --loss 0.2 --json
      seriatim drill marketdata --snapshots-only --loss 0.01
    """
    options = MarketDataDrillOptions(requests_retransmissions=not snapshots_only, **settings)
    if file is not None:
        commands, terms = lobster.read(file).commands, lobster.TERMS
    else:
        commands, terms = engine_flow.generate(operations, lambda _: None), engine_flow.TERMS
    with drill_folder() as folder, progress("sending", len(commands)) as advance:
        return marketdata_drill(options, commands, terms, folder, advance)
