"""The two systems that are compared: the venue of `seriatim up` with two readers, and its nodes alone."""

import json
import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from threading import Event

from seriatim._common.ports import free_ports
from seriatim.errors import ConfigError, NodeFailed
from seriatim.metrics.counters import counts
from seriatim.tools.bench.usage import cpu_s, family_cpu_s
from seriatim.tools.bench.venue.arrivals import LOSSES, SEQ, SHARED_BYTES, Arrivals
from seriatim.tools.commands import up
from seriatim.venue.local_cluster import open_cluster
from seriatim.venue.supervisor.driver import fresh_aeron_dir
from seriatim.venue.supervisor.helpers import python_process
from seriatim.venue.supervisor.retention import GIB
from seriatim.venue.supervisor.venue import SupervisedVenue

KEEP_BYTES = GIB // 2
FREE_BYTES_MIN = GIB
"""The benchmark ends before it fills a disk that others may need."""
POSITION_COUNTERS = {"node": "executed seq", "recorder": "seq", "publisher": "public seq"}
GATEWAY_LOSS = "market data gap"
"""A gateway logs this when it has lost messages of the feed."""


@dataclass(frozen=True, slots=True)
class Reader:
    """A running `reader_process`."""

    process: "subprocess.Popen[str]"
    arrivals: Arrivals
    log: Path


@dataclass(frozen=True, slots=True)
class System:
    """A running venue, and the benchmark's readers of it."""

    venue: SupervisedVenue
    readers: dict[str, Reader] = field(default_factory=dict)

    @property
    def connection(self) -> dict[str, str]:
        """The arguments of `venue_config` for a client."""
        cluster, aeron_dir = self.venue.cluster, self.venue.aeron_dir
        return cluster.connection(aeron_dir) if cluster else {"aeron_dir": aeron_dir}

    def reader_seqs(self) -> dict[str, int]:
        """The last seq that each of the benchmark's readers has received."""
        return {name: reader.arrivals.words[SEQ] for name, reader in self.readers.items()}

    def counter_seqs(self) -> dict[str, int]:
        """The last seq that each node, recorder and publisher has reported."""
        cluster = self.venue.cluster
        drivers = {f" {each.id}": each.aeron_dir for each in cluster.members} if cluster else {"": self.venue.aeron_dir}
        return {
            count.who + suffix: count.value
            for suffix, aeron_dir in drivers.items()
            for count in counts(aeron_dir)
            if POSITION_COUNTERS.get(count.who) == count.name
        }

    def losses(self) -> set[tuple[str, int | str]]:
        """Evidence of lost market data, with the reader's name. Each further loss gives a new element."""
        logs = {name: list(process.log) for name, process in self.venue.processes.items()}
        return {
            *((name, line) for name, lines in logs.items() for line in lines if GATEWAY_LOSS in line),
            *((name, reader.arrivals.words[LOSSES]) for name, reader in self.readers.items()),
        }

    def venue_cpu_s(self) -> dict[str, float]:
        """The processor time of each of the venue's processes, with its children."""
        return {name: family_cpu_s(each.process.pid) for name, each in self.venue.processes.items() if each.process}

    def client_cpu_s(self) -> dict[str, float]:
        """The processor time of the benchmark's own processes."""
        return {"sender": cpu_s(os.getpid())} | {name: cpu_s(each.process.pid) for name, each in self.readers.items()}

    def check(self) -> None:
        """Raise NodeFailed if a process has exited, and ConfigError if the disk is nearly full."""
        check_space(self.venue.folder)
        self.venue.check_running()
        for name, reader in self.readers.items():
            if (code := reader.process.poll()) is not None:
                last_line = reader.log.read_text().strip().rpartition("\n")[2]
                raise NodeFailed(f"the benchmark's {name} has exited with code {code}: {last_line or 'no log output'}")


def check_space(folder: Path) -> None:
    """Raise ConfigError if the folder's disk is nearly full."""
    if shutil.disk_usage(folder).free < FREE_BYTES_MIN:
        raise ConfigError(
            f"less than {FREE_BYTES_MIN // GIB} GiB is free in {folder}; choose another --folder, or fewer --seconds"
        )


@contextmanager
def whole_venue(folder: Path, nodes: int) -> Iterator[System]:
    """Run the processes of `seriatim up` on free ports, with a receiver and a follower."""
    http, http_market, fix, fix_market = (f"127.0.0.1:{port}" for port in free_ports(4))
    aeron_dir = fresh_aeron_dir()
    with ExitStack() as stack:
        stack.callback(shutil.rmtree, aeron_dir, ignore_errors=True)  # a killed driver leaves it
        running = up.compose(
            folder, aeron_dir, (http, http_market), (fix, fix_market), nodes=nodes, keep_bytes=KEEP_BYTES
        )
        system = System(stack.enter_context(running.supervised))
        up.start(running, Event(), is_new=False, as_json=True)
        for name in ("receiver", "follower"):
            system.readers[name] = stack.enter_context(_reader(name, system))
        yield system


@contextmanager
def bare_nodes(folder: Path, nodes: int) -> Iterator[System]:
    """Run only the nodes. Without a recorder's snapshots their journals cannot be truncated."""
    with SupervisedVenue(folder) as venue:
        if cluster := open_cluster(folder, nodes):
            venue.add_driver()
            venue.add_cluster(cluster)
        else:
            venue.add_node()
        venue.start()
        yield System(venue)


@contextmanager
def _reader(name: str, system: System) -> Iterator[Reader]:
    log = system.venue.folder / f"{name}.log"
    with open(os.memfd_create(name), "r+b") as memory, open(log, "w") as output:
        memory.truncate(SHARED_BYTES)
        settings = {"name": name, "descriptor": memory.fileno(), "parent_pid": os.getpid(), **system.connection}
        arguments = "-m", "seriatim.tools.bench.venue.reader_process", json.dumps(settings)
        with python_process(
            *arguments, pass_fds=[memory.fileno()], stdout=output, stderr=output, start_new_session=True
        ) as process:
            yield Reader(process, Arrivals(memory.fileno()), log)
