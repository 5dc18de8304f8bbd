"""Two services that talk to each other lose and repeat no output, while leaders and copies are killed and hang."""

import random
import re
import signal
import statistics
import time
import zlib
from collections import defaultdict
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from threading import Event

import pytest

from seriatim import Client, follow
from seriatim.cluster.admin.init import init_cluster
from seriatim.venue.supervisor.cluster import SupervisedCluster
from seriatim.venue.supervisor.process import SupervisedProcess
from tests.services.copies import Copy, counters, service_venue
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.serial, pytest.mark.timeout(900)]

FAULTS = {"kill leader": 6, "pause leader": 6, "kill copy": 12, "pause copy": 11, "hang copy": 11, "kill both": 4}
BATCH, BATCH_INTERVAL_S = 50, 0.02
PAYLOAD = re.compile(rb"<(in|ask|reply|done) (\d+) (\d+)>$")
OUTPUT_BYTES_MAX = 256
"""A longer command is a part of a snapshot, which may happen to end with a pending output."""
PHASE = re.compile(r"service (started|is active|stands by|has lost)")
OUTPUT_FOR = {b"in": ("Front", b"ask"), b"ask": ("Back", b"reply"), b"reply": ("Front", b"done")}


class Drill:
    """Three members. Of each service, one copy reads a member's event log, and the other any recorder."""

    def __init__(self, venue: Venue) -> None:
        self.venue, self.cluster = venue, venue.cluster
        options = f"--cluster={self.cluster.file}", "--snapshot-interval=1"
        self.pairs = [
            [Copy(venue, name, *options), Copy(venue, name, *options, f"--log={member.event_log}")]
            for name, member in zip(("Front", "Back"), self.cluster.members, strict=False)
        ]
        self.sent, self.stopped = 0, Event()

    def publish(self) -> None:
        with Client(self.venue.client_config()) as client:
            while not self.stopped.wait(BATCH_INTERVAL_S):
                client.publish_many("in", [b"<in %d 0>" % number for number in range(self.sent, self.sent + BATCH)])
                self.sent += BATCH

    def settle(self, inputs: int) -> None:
        """Wait until each copy has seen the outputs for this many inputs."""

        def is_settled() -> bool:
            time.sleep(0.05)
            self.venue.check_running()
            seen = counters(self.venue.aeron_dir, "outputs")
            return len(seen) == 4 and all(count >= inputs * (1 + ("Front" in name)) for name, count in seen.items())

        wait_for(is_settled)

    def inject(self, fault: str, pair: list[Copy]) -> int:
        """Cause a fault until another process has taken over, and return the time at which it began."""
        wait_for(lambda: {*map(phase_of, pair)} == {"is active", "stands by"})
        (active, standby), leader = sorted(pair, key=phase_of), self.cluster.leader()
        term, began_ns = leader.counters()["term"], time.time_ns()
        match fault.split():
            case how, "leader":
                with disabled(leader, how):
                    self.cluster.leader(after_term=term)
            case how, "copy":
                with disabled(active, how):
                    wait_for(lambda: phase_of(standby) == "is active")
            case _:
                active.kill()
                standby.kill()
        self.venue.start()
        self.settle(self.sent + BATCH)
        return began_ns


def phase_of(copy: Copy) -> str:
    return PHASE.findall(copy.text)[-1]


@contextmanager
def disabled(victim: SupervisedProcess, how: str) -> Iterator[None]:
    assert victim.process is not None
    if how == "kill":
        victim.kill()
        yield
    elif how == "pause":
        victim.process.send_signal(signal.SIGSTOP)
        yield
        victim.process.send_signal(signal.SIGCONT)
    else:
        assert isinstance(victim, Copy)
        victim.hang_file.touch()
        yield
        victim.hang_file.unlink()


def check_journal(journal: Path, inputs: int) -> list[tuple[int, int]]:
    """Check the journal's raw commands with no code of services or subscribers. Return each input's start and end."""
    times, crcs, expected = defaultdict[bytes, list[int]](list), defaultdict[str, int](int), {}
    with follow(journal=journal) as follower:
        end_seq = follower.end_seq
        while follower.next_seq <= end_seq:
            batch = follower.wait(TIMEOUT_S)
            for index, time_ns in enumerate(batch.rows["time_ns"].tolist()):
                if len(body := batch.body(index)) <= OUTPUT_BYTES_MAX and (match := PAYLOAD.search(body)):
                    kind, number, crc = match[1], int(match[2]), int(match[3])
                    assert number == len(times[kind]), f"{match[0]} is repeated, or follows a gap"
                    assert kind == b"in" or expected.pop((kind, number)) == crc, f"{match[0]} is from a wrong state"
                    times[kind].append(time_ns)
                    if kind in OUTPUT_FOR:
                        service, output = OUTPUT_FOR[kind]
                        expected[output, number] = crcs[service] = zlib.crc32(match[0], crcs[service])
    assert [len(each) for each in times.values()] == [inputs] * 4
    return list(zip(times[b"in"], times[b"done"], strict=True))


def test_no_output_is_lost_or_repeated_through_fifty_kills_and_hangs(tmp_path: Path):
    """A takeover's time is that from the fault until the first later input has passed through both services."""
    rng, faults = random.Random(1), [fault for fault, count in FAULTS.items() for _ in range(count)]
    rng.shuffle(faults)
    cluster = SupervisedCluster(init_cluster(tmp_path, 3, with_recorders=True))  # with the default timeouts
    with ThreadPoolExecutor(1) as pool, service_venue(tmp_path, cluster=cluster) as venue:
        drill = Drill(venue)
        venue.start()
        load = pool.submit(drill.publish)
        try:
            drill.settle(BATCH)
            starts_ns = [drill.inject(fault, rng.choice(drill.pairs)) for fault in faults]
        except BaseException:
            print(venue.log_tails())
            raise
        finally:
            drill.stopped.set()
            load.result()
        drill.settle(drill.sent)
        drill.cluster.await_caught_up()
        venue.stop()
    spans, takeovers_s = check_journal(drill.cluster.members[0].journal, drill.sent), defaultdict(list)
    for fault, began_ns in zip(faults, starts_ns, strict=True):
        input_ns, done_ns = next(span for span in spans if span[0] > began_ns + BATCH_INTERVAL_S * 1e9)
        takeovers_s[fault].append((done_ns - began_ns) / 1e9)
        if fault.endswith("leader"):
            takeovers_s[f"{fault}, until the next input"].append((input_ns - began_ns) / 1e9)
    print(f"\n{drill.sent:,} inputs and {3 * drill.sent:,} outputs, each once")
    for fault, times_s in sorted(takeovers_s.items()):
        print(f"{fault}: {len(times_s)} times, median {statistics.median(times_s):.2f} s, max {max(times_s):.2f} s")
