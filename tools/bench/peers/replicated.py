"""An Aeron Cluster echo service on this machine, with the same layout of processes as our venue.

Each member is a JVM, and so are the client and its media driver. Unlike our processes, they share one Unix session:
Linux's autogrouping divides CPU time between sessions first, so on two cores separate sessions would halve the
throughput of three members.
"""

import json
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np

from seriatim._common.atomic_files import sync_folder
from seriatim.tools.bench.load import LoadResult, flush_file_system
from seriatim.tools.bench.peers import PeerUnavailableError
from seriatim.tools.bench.peers.cluster import JAVA, SYNC_LEVELS, driver_folder, member_list
from seriatim.venue.runtime.scratch import scratch_folder

IDLE_STRATEGIES = "backoff", "yield", "sleep"
"""The idle strategies to try; the best one depends on the number of cores."""
SWITCHED = "switched"
"""An idle strategy that follows the first letter of a file, so that one warm cluster can use each strategy, or rest."""
REST_S = 0.05
"""The sleep of a resting thread."""
ARCHIVE_SEGMENTS_KEPT = 2
INTERVALS_PER_TIMEOUT = 10
BUFFER_PROPERTIES = "aeron.socket.so_rcvbuf", "aeron.socket.so_sndbuf", "aeron.rcv.initial.window.length"
BUFFER_BYTES_MAX = 2 << 20
"""Size limit of socket buffers and windows. Aeron's default would limit a follower's flushes to 128 KiB each."""
DRIVER_TIMER_NS = 10_000_000
"""The media driver's timer, whose default of a second would delay an election's new streams."""


class EchoCluster:
    """A running cluster with a connected client. Its methods raise PeerUnavailableError."""

    def __init__(
        self, members: Sequence[subprocess.Popen[str]], client: subprocess.Popen[str], folder: Path, idle: str
    ) -> None:
        self._members, self._client, self._folder, self._idle = members, client, folder, idle
        self.log_bytes = 0
        """The length of a member's recorded log after the last `publish`."""
        self._response()
        flush_file_system(folder)

    def load(self, window: int, seconds: float, rate: int | None = None, idle: str = IDLE_STRATEGIES[0]) -> LoadResult:
        """Send for `seconds`. Returns the most recent latencies or, with a `rate`, a uniform sample of all."""
        return self._send(idle, "load", window, seconds, rate or 0)

    def publish(self, idle: str, size_bytes: int, count_max: int, window: int, seconds: float) -> LoadResult:
        """Send distinct random payloads."""
        return self._send(idle, "publish", window, seconds, size_bytes, count_max)

    def _send(self, idle: str, *request: object) -> LoadResult:
        """Run a load. A `SWITCHED` cluster uses the strategy `idle`, and rests afterwards."""
        self._switch(idle)
        time.sleep(REST_S)
        report = self._request(*request)
        self._switch("rest")
        self.log_bytes = report["log_bytes"]
        self._delete_old_segments()
        return LoadResult(report["echoes"], 0, report["elapsed_ns"] / 1e9, np.array(report["rtt_ns"], np.int64))

    def _switch(self, idle: str) -> None:
        with (self._folder / "idle").open("r+") as file:  # it is mapped, and must not be truncated
            file.write(idle[0])

    def _delete_old_segments(self) -> None:
        """Delete the parts of the log that all members have long passed. Only a restart would read them."""
        archives = [
            {int(path.stem.partition("-")[2]): path for path in archive.glob("*.rec")}
            for archive in self._folder.glob("*/archive")
        ]
        for position in sorted(set(archives[0]).intersection(*archives))[:-ARCHIVE_SEGMENTS_KEPT]:
            for segments in archives:
                segments[position].unlink()
        sync_folder(self._folder)

    def senders(self) -> Mapping[str, Callable[[int, float, int | None], LoadResult]]:
        """A sender for each idle strategy that the cluster's threads can use."""
        strategies = IDLE_STRATEGIES if self._idle == SWITCHED else (self._idle,)
        return {idle: partial(self.load, idle=idle) for idle in strategies}

    def fail_over(self) -> int:
        """Kill the leader, and return the nanoseconds until the client has the echo of a later message."""
        return self._request("kill", *(member.pid for member in self._members))["failover_ns"]

    def _request(self, *words: object) -> dict[str, Any]:
        assert self._client.stdin is not None
        self._client.stdin.write(" ".join(map(str, words)) + "\n")
        return self._response()

    def _response(self) -> dict[str, Any]:
        for line in self._client.stdout or ():
            if line.startswith("{"):
                return json.loads(line)
        errors = (self._folder / "errors").read_text()
        lines = [line for line in errors.splitlines() if line[:1].isalpha()]  # skip stack frames
        raise PeerUnavailableError(lines[-1] if lines else f"its client exited with {self._client.wait()}")


def warm_up(load: Callable[[str], object], seconds: float) -> None:
    """Call `load` with each idle strategy in turn, for at least `seconds`."""
    end_s = time.monotonic() + seconds
    while time.monotonic() < end_s:
        for idle in IDLE_STRATEGIES:
            load(idle)


def fastest_idle(load: Callable[[str], LoadResult]) -> tuple[float, str]:
    """Call `load` with each idle strategy, and return the highest rate and its strategy."""
    return max((load(idle).per_second, idle) for idle in IDLE_STRATEGIES)


def buffer_properties() -> dict[str, int]:
    """Aeron's properties for the socket buffers and windows of both contenders, within the kernel's limits."""
    limits = (int(Path(f"/proc/sys/net/core/{name}").read_text()) for name in ("rmem_max", "wmem_max"))
    return dict.fromkeys(BUFFER_PROPERTIES, min(BUFFER_BYTES_MAX, *limits))


def timeout_properties(timeout_ns: int) -> dict[str, int]:
    """Aeron's properties that set the leader heartbeat timeout and the election timeout to `timeout_ns`."""
    timeouts = ("leader.heartbeat.timeout", "election.timeout")
    intervals = ("leader.heartbeat.interval", "election.status.interval")
    return {
        **{f"aeron.cluster.{name}": timeout_ns for name in timeouts},
        **{f"aeron.cluster.{name}": timeout_ns // INTERVALS_PER_TIMEOUT for name in intervals},
        "aeron.cluster.startup.canvass.timeout": 1_000 * timeout_ns,  # a multiple of the heartbeat timeout
        "aeron.timer.interval": DRIVER_TIMER_NS,
    }


@contextmanager
def echo_cluster(
    program: Sequence[str],
    folder: Path,
    nodes: int,
    idle: str,
    timeout_ns: int | None = None,
    *,
    durability: str = "fsync",
    is_ipc: bool = False,
    sends_acks: bool = False,
) -> Iterator[EchoCluster]:
    """Run `program` from `cluster.build`. Without `timeout_ns`, Aeron's default timeouts apply.

    With `sends_acks`, the service sends a short ack instead of the echo.
    """
    assert nodes == 1 or not is_ipc, "an IPC client must share the leader's media driver"
    properties = {"idle": idle, **buffer_properties(), **(timeout_properties(timeout_ns) if timeout_ns else {})}
    with ExitStack() as stack:
        scratch, members = stack.enter_context(scratch_folder("members-", folder)), member_list(nodes)
        errors = stack.enter_context((scratch / "errors").open("a"))
        (scratch / "idle").write_text(IDLE_STRATEGIES[0])
        properties |= {"idle.file": scratch / "idle", "acks": sends_acks}
        if idle == SWITCHED:
            properties["aeron.cluster.session.timeout"] = "3600s"
        java = [*JAVA, *(f"-D{name}={value}" for name, value in properties.items()), *program]

        def start(role: str, *arguments: object) -> subprocess.Popen[str]:
            process = subprocess.Popen(
                [*java, role, *map(str, arguments)],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE if role == "client" else errors,
                stderr=errors,
                text=True,
                bufsize=1,
            )
            stack.enter_context(process)
            stack.callback(process.kill)
            return process

        aeron_dirs, transport = [driver_folder(stack) for _ in range(nodes)], "ipc" if is_ipc else "udp"
        processes = [
            start("member", aeron_dir, SYNC_LEVELS[durability], scratch / str(index), members, index, transport)
            for index, aeron_dir in enumerate(aeron_dirs)
        ]
        if is_ipc:
            client = start("client", aeron_dirs[0], "ipc")
        else:
            client_dir = driver_folder(stack)
            start("driver", client_dir)
            ingress = ",".join("=".join(member.split(",")[:2]) for member in members.split("|"))
            client = start("client", client_dir, ingress)
        yield EchoCluster(processes, client, scratch, idle)
