"""A caller times a service's replies, while another client floods another topic.

python -m tests.overload.flooded_service --nodes 3 --seconds 30

It prints the latencies of a service that follows a recorder, and of one with `--log`, beside those of a quiet venue,
and the processor time that a message of the flood costs each. Measure with `make setup PROFILE=release`.
"""

import argparse
import multiprocessing
import os
import subprocess
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

from seriatim import Client, SequencedMessage, Service
from tests.command_line import SERIATIM
from tests.overload.soak import PAUSE_S, flood, report
from tests.overload.venue import LoadedVenue
from tests.waiting import TIMEOUT_S


class Remote(Service):
    topics = ("remote",)

    def on_message(self, message: SequencedMessage) -> None:
        self.reply(message, message.payload)


class Local(Remote):
    topics = ("local",)


@contextmanager
def running_service(venue: LoadedVenue, service: type[Service], *options: str) -> Iterator[int]:
    """Yield the id of its process."""
    options += f"--aeron-dir={venue.aeron_dir}", f"--snapshots={venue.folder / 'service-snapshots'}"
    if venue.cluster_file:
        options += f"--cluster={venue.cluster_file}", f"--key-file={venue.folder / 'operator.key'}"
    target = f"tests.overload.flooded_service:{service.__name__}"
    with subprocess.Popen([*SERIATIM, "service", target, *options], cwd=Path(__file__).parents[2]) as process:
        try:
            yield process.pid
        finally:
            process.terminate()


def time_requests(caller: Client, is_over: Callable[[], bool]) -> dict[str, list[int]]:
    samples = defaultdict[str, list[int]](list)
    while not is_over():
        for topic in "remote", "local":
            began_ns, payload = time.perf_counter_ns(), os.urandom(16)
            assert caller.request(topic, payload, timeout_s=TIMEOUT_S).payload == payload
            samples[f"{topic} service"].append(time.perf_counter_ns() - began_ns)
        time.sleep(PAUSE_S)
    return samples


def processor_s(pid: int) -> float:
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--nodes", type=int, default=1)
    parser.add_argument("--seconds", type=float, default=30, help="of the flood")
    parser.add_argument("--no-back-pressure", action="store_true")
    options = parser.parse_args()
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        venue = stack.enter_context(
            LoadedVenue(folder, options.nodes, *["--no-back-pressure"] * options.no_back_pressure)
        )
        log = next(path.parent for path in sorted(folder.rglob("log.json")) if '"contra_session"' in path.read_text())
        pids = {
            "remote service": stack.enter_context(running_service(venue, Remote)),
            "local service": stack.enter_context(running_service(venue, Local, f"--log={log}")),
            "recorder": venue.recorder_pids()[0],
        }
        flooder = stack.enter_context(ProcessPoolExecutor(1, multiprocessing.get_context("spawn")))
        caller = stack.enter_context(venue.client())
        for topic in "remote", "local":
            caller.request(topic, b"", timeout_s=TIMEOUT_S)
        quiet_until = time.monotonic() + options.seconds / 4
        report("quiet", time_requests(caller, lambda: time.monotonic() > quiet_until))
        before = {name: processor_s(pid) for name, pid in pids.items()}
        flooding = flooder.submit(flood, venue.client_config(), "messages", options.seconds)
        samples, (count, _) = time_requests(caller, flooding.done), flooding.result()
        report(f"{count / options.seconds:,.0f} messages/s", samples)
        for name, pid in pids.items():
            print(f"{name}: {(processor_s(pid) - before[name]) / count * 1e6:.2f} µs per message of the flood")


if __name__ == "__main__":
    main()
