"""A complete venue in child processes. Its logs are truncated as far as their readers allow."""

import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path

from seriatim._common.closeable import Closeable
from seriatim.client import Client, administer
from seriatim.config import ClientConfig
from seriatim.engine import BustTrade, NewOrder, SetPhase
from seriatim.errors import NodeFailed
from seriatim.gateways.http.keys import hash_of
from seriatim.schemas import DefineInstrument
from seriatim.tools.drill.years.stores import DrillStore
from seriatim.tools.drill.years.traders.base import TIMEOUT_S
from seriatim.tools.drill.years.traders.http import HttpTrader
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.node import SupervisedNode
from seriatim.venue.supervisor.process import SERIATIM, STOP_TIMEOUT_S, SupervisedProcess, start_together
from seriatim.venue.supervisor.services import GatewayProcess, PublisherProcess

HTTP_ACCOUNTS = 3, 4
KEEP = "--keep", "0"
TAKE_BACK = "--rollback"


class DrillVenue(Closeable):
    """Node, recorder, publisher, both gateways and the sinks, on the media driver in `aeron_dir`.

    Its other files go beside `journal`.
    """

    def __init__(
        self, journal: Path, log: Path, aeron_dir: str, stores: Mapping[str, DrillStore], *, snapshot_every: int
    ) -> None:
        self.journal, self.log, self.aeron_dir, self.stores = journal, log, aeron_dir, stores
        self.public_log = journal.with_name(f"{journal.name}-public")
        http_file = journal.with_name("http.toml")
        http_keys = (f"{HttpTrader.protocol}-{account}" for account in HTTP_ACCOUNTS)
        http_file.write_text("".join(f'[key.{key}]\nhash = "{hash_of(key)}"\n' for key in http_keys))
        market_data = "--market-data", f"127.0.0.1:{free_port()}"
        small_log = "--segment-mib", "1", "--snapshot-every", str(snapshot_every), *KEEP
        recorder = "recorder", str(journal), str(log), *small_log
        self.node = SupervisedNode(journal, aeron_dir=aeron_dir, options=("--segment-mib", "2", *KEEP))
        self.fix = GatewayProcess(aeron_dir)
        self.http = GatewayProcess(aeron_dir, "--config", str(http_file), *market_data, protocol="http")
        self.sinks = {
            kind: SupervisedProcess(("sink", kind, str(log), *store.options, "--aeron-dir", aeron_dir))
            for kind, store in stores.items()
        }
        self.processes: dict[str, SupervisedProcess] = {
            "node": self.node,
            "recorder": SupervisedProcess((*recorder, "--aeron-dir", aeron_dir)),
            "marketdata": PublisherProcess(journal, self.public_log, aeron_dir, *small_log),
            "fix": self.fix,
            "http": self.http,
            **self.sinks,
        }

    def client_config(self) -> ClientConfig:
        """The settings of a client that waits through an outage."""
        return self.node.client_config(timeout_s=TIMEOUT_S, reconnect_s=2 * TIMEOUT_S)

    def administer(self, command: BustTrade | DefineInstrument | NewOrder | SetPhase) -> None:
        """Send a command in a new session of the operator. Raises CommandRejected."""
        with Client(self.client_config()) as operator:
            administer(operator, command)

    def start(self, *, take_back: bool = False) -> None:
        """Start the processes that are not running. With `take_back`, sinks roll back data lost in a restore."""
        for sink in self.sinks.values():
            sink.command = [word for word in sink.command if word != TAKE_BACK] + [TAKE_BACK] * take_back
        for stage in (["node"], ["recorder", "marketdata"], self.processes):  # gateways and sinks need the recorder
            start_together(self.processes[name] for name in stage if not self.processes[name].is_running)

    def stop(self) -> None:
        """Stop all processes in order, the node last. Raises NodeFailed if one does not exit."""
        for name, process in reversed(self.processes.items()):
            if process.is_running and not process.terminate(STOP_TIMEOUT_S):
                raise NodeFailed(f"{name} did not exit on SIGTERM")

    def kill(self) -> None:
        """Crash all processes."""
        for process in self.processes.values():
            process.kill()

    def check_running(self) -> None:
        """Raise NodeFailed if a process has exited."""
        for name, process in self.processes.items():
            if not process.is_running:
                raise NodeFailed(f"{name} has exited: {process.exit_reason()}")

    def log_tails(self) -> str:
        """Each process's last log lines."""
        return "\n".join(f"{name}:\n{process.log_tail()}" for name, process in self.processes.items())

    def close(self) -> None:
        for process in self.processes.values():
            process.close()


def run_command(*arguments: object) -> None:
    """Run a `seriatim` command, as an operator would. Raises NodeFailed."""
    words = list(map(str, arguments))
    result = subprocess.run([sys.executable, *SERIATIM, *words], capture_output=True, text=True, check=False)
    if result.returncode:
        raise NodeFailed(f"`seriatim {' '.join(words)}` failed: {result.stderr.strip()}")
