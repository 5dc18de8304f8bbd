"""A venue on this machine, composed of supervised child processes."""

import subprocess
import time
from collections.abc import Callable, Container, Sequence
from contextlib import ExitStack, suppress
from enum import IntEnum
from pathlib import Path
from typing import Any, TypeVar

from seriatim._common.closeable import Closeable
from seriatim.errors import NodeFailed
from seriatim.venue.supervisor.cluster import SupervisedCluster
from seriatim.venue.supervisor.driver import SupervisedDriver
from seriatim.venue.supervisor.node import SupervisedNode
from seriatim.venue.supervisor.process import STOP_TIMEOUT_S, SupervisedProcess, await_ready
from seriatim.venue.supervisor.services import GatewayProcess, run_publisher_in

P = TypeVar("P", bound=SupervisedProcess)


class Stage(IntEnum):
    """The start order. A process needs only those of earlier stages."""

    DRIVERS = 0
    """Also nodes that embed their driver, and the metrics server."""
    NODES = 1
    FOLLOWERS = 2
    """Recorders and publishers."""
    GATEWAYS = 3
    """Also sinks, and all other commands."""


class SupervisedVenue(Closeable):
    """The processes of a venue whose files are in `folder`. The `add` methods describe them, `start` runs those that
    are not running, and leaving the context ends all:

        with SupervisedVenue(folder) as venue:
            venue.add_driver()
            node = venue.add_node("--segment-mib", "4")
            venue.add_recorders()
            fix = venue.add_gateway("fix")
            venue.start()
            node.kill()
            venue.start()

    `aeron_dir` is the directory of the media driver, whether that is added or is running already. Each method's
    `options` are those of its command.
    """

    def __init__(self, folder: Path, aeron_dir: str = "") -> None:
        self.folder, self.journal, self.log = folder, folder / "journal", folder / "log"
        self.aeron_dir = aeron_dir
        """The media driver of clients, gateways and sinks, and of a single node. Members have their own."""
        self.cluster: SupervisedCluster | None = None
        self.sink_source: tuple[str, ...] = ()
        """The options with which sinks read a cluster's recorders instead of `log`."""
        self.processes: dict[str, SupervisedProcess] = {}
        self._starting: dict[Stage, list[SupervisedProcess]] = {}

    def add(self, name: str, process: P, launcher: Sequence[str] = ()) -> P:
        """Add any process. `launcher` is a prefix for its command."""
        assert name not in self.processes, name
        process.command[:0] = launcher
        self.processes[name] = process
        return process

    def add_driver(self, **settings: Any) -> SupervisedDriver:
        """Add the `driver` in `aeron_dir`, by default a new directory. `settings` are those of `SupervisedDriver`."""
        driver = self.add("driver", SupervisedDriver(self.aeron_dir, **settings))
        self.aeron_dir = driver.aeron_dir
        return driver

    def add_node(self, *options: str, **settings: Any) -> SupervisedNode:
        """Add the single `node`. It embeds a driver if the venue has none. `settings` are those of `SupervisedNode`."""
        node = SupervisedNode(self.journal, aeron_dir=self.aeron_dir or None, options=options, **settings)
        self.aeron_dir = node.aeron_dir
        return self.add("node", node)

    def add_cluster(self, cluster: SupervisedCluster) -> SupervisedCluster:
        """Add each `member N` of a cluster, in place of a single node."""
        self.cluster, self.sink_source = cluster, (f"--cluster={cluster.file}", f"--key-file={cluster.key_file}")
        for member in cluster.members:
            self.add(f"member {member.id}", member)
        return cluster

    def add_recorders(self, *options: str, marketdata: Sequence[str] | None = None) -> list[SupervisedProcess]:
        """Add the node's `recorder`, or a `recorder N` for each member that has a recorder channel. With the options
        `marketdata`, which may be empty, they also do the work of `add_publishers`.
        """
        if self.cluster:
            recorders = self.cluster.recorders(*options, marketdata=marketdata)
            return [self.add(f"recorder {n}", each) for n, each in recorders.items()]
        recorder = self._add_command("recorder", "recorder", str(self.journal), str(self.log), *options)
        if marketdata is not None:
            run_publisher_in(recorder, marketdata)
        return [recorder]

    def add_publishers(self, *options: str) -> list[SupervisedProcess]:
        """Add the node's publisher, `market data`, or a `market data N` for each member that has a channel for it."""
        if self.cluster:
            return [self.add(f"market data {n}", each) for n, each in self.cluster.publishers(*options).items()]
        return [self.add_publisher(self.journal, *options)]

    def add_publisher(self, journal: Path, *options: str) -> SupervisedProcess:
        """Add a single publisher, `market data`, of the node's or a member's journal."""
        return self._add_command("market data", "marketdata", str(journal), *options)

    def add_gateway(self, protocol: str, *options: str, **settings: Any) -> GatewayProcess:
        """Add the gateway `fix`, `http` or `grpc`. `settings` are those of `GatewayProcess`."""
        return self.add(protocol, GatewayProcess(self.aeron_dir, *options, protocol=protocol, **settings))

    def add_metrics(self, listen: str) -> SupervisedProcess:
        """Add the server of `metrics` and readiness."""
        return self._add_command("metrics", "metrics", "--listen", listen)

    def add_sink(self, name: str, kind: str, *options: str) -> SupervisedProcess:
        """Add a sink, which reads the node's event log or the cluster's recorders."""
        return self._add_command(name, "sink", kind, *options, *self.sink_source or (str(self.log),))

    def start(
        self,
        through: Stage = Stage.GATEWAYS,
        *,
        on_spawn: Callable[[str], None] = lambda _: None,
        stopped: Callable[[], bool] | None = None,
    ) -> None:
        """Start the processes that are not running, those of a stage together, and wait until each is ready.

        `on_spawn` receives their names. With `stopped` it waits without a timeout, and returns early once that is true.
        Raises NodeFailed or NoAnswer.
        """
        for stage in list(Stage)[: through + 1]:
            if stopped and stopped():
                return
            self.spawn(stage, on_spawn=on_spawn)
            await_ready(self._starting.pop(stage), stopped)

    def spawn(self, stage: Stage, *, on_spawn: Callable[[str], None] = lambda _: None) -> None:
        """Start the processes of a stage that are not running. The next `start` waits for them."""
        starting = self._starting.setdefault(stage, [])
        for name, process in self._stages()[stage].items():
            if not process.is_running and process not in starting:
                on_spawn(name)
                process.spawn()
                starting.append(process)

    def administer(self, *commands: Any) -> None:
        """Send operator commands to the node or the leader. Raises the errors of `seriatim.administer`."""
        target = self.cluster or self.processes["node"]
        assert isinstance(target, SupervisedCluster | SupervisedNode)
        target.administer(*commands)

    def check_running(self, excused: Container[SupervisedProcess] = ()) -> None:
        """Raise NodeFailed if a process that was started has exited, unless it is `excused`."""
        for name, process in self.processes.items():
            if process.process is not None and not process.is_running and process not in excused:
                raise NodeFailed(f"{name} has exited: {process.exit_reason()}\n{process.log_tail()}")

    def log_tails(self) -> str:
        """Each process's last log lines."""
        return "\n".join(f"{name}:\n{process.log_tail()}" for name, process in self.processes.items())

    def stop(self, timeout_s: float = STOP_TIMEOUT_S) -> None:
        """Stop the stages with SIGTERM, the last one first. A process's own `stop` then returns its final state.

        Processes that do not exit in time are killed; once all have ended, that raises NodeFailed.
        """
        killed = []
        for stage in reversed(self._stages()):
            children = {name: process.process for name, process in stage.items() if process.process is not None}
            for child in children.values():
                child.terminate()
            deadline = time.monotonic() + timeout_s
            for name, child in children.items():
                with suppress(subprocess.TimeoutExpired):
                    child.wait(max(deadline - time.monotonic(), 0))
                if stage[name].is_running:
                    stage[name].kill()
                    killed.append(name)
        if killed:
            raise NodeFailed(f"{', '.join(killed)} did not exit on SIGTERM")

    def kill(self) -> None:
        """Crash all processes."""
        for process in self.processes.values():
            process.kill()

    def close(self) -> None:
        """End the processes that are running, the last stage first, and release their resources."""
        with ExitStack() as stack:
            for stage in self._stages():
                for process in stage.values():
                    stack.callback(process.close)

    def _add_command(self, name: str, *arguments: str) -> SupervisedProcess:
        return self.add(name, SupervisedProcess((*arguments, "--aeron-dir", self.aeron_dir)))

    def _stages(self) -> list[dict[str, SupervisedProcess]]:
        return [{name: each for name, each in self.processes.items() if _stage_of(each) is stage} for stage in Stage]


def _stage_of(process: SupervisedProcess) -> Stage:
    match process.subcommand:
        case "driver" | "metrics":
            return Stage.DRIVERS
        case "node":
            return Stage.NODES if "--external-driver" in process.command else Stage.DRIVERS
        case "cluster":  # a standby
            return Stage.NODES
        case "recorder" | "marketdata":
            return Stage.FOLLOWERS
        case _:
            return Stage.GATEWAYS
