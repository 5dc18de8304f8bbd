"""A complete venue in child processes. Its logs are truncated as far as their readers allow."""

import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from seriatim.client import Client, administer
from seriatim.config import ClientConfig
from seriatim.errors import NodeFailed
from seriatim.gateways.http.keys import hash_of
from seriatim.tools.drill.years.stores import DrillStore
from seriatim.tools.traders.base import TIMEOUT_S
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.process import SERIATIM
from seriatim.venue.supervisor.services import PublisherProcess
from seriatim.venue.supervisor.venue import Stage, SupervisedVenue

HTTP_ACCOUNTS = 3, 4
KEEP = "--keep", "0"
TAKE_BACK = "--rollback"


def http_key(account: int) -> str:
    """The name and the secret of an account's API key."""
    return f"http-{account}"


class DrillVenue(SupervisedVenue):
    """Node, recorder, publisher, both gateways and the sinks, on the media driver in `aeron_dir`.

    Its other files go beside `journal`.
    """

    def __init__(
        self, journal: Path, log: Path, aeron_dir: str, stores: Mapping[str, DrillStore], *, snapshot_every: int
    ) -> None:
        super().__init__(journal.parent, aeron_dir)
        self.journal, self.log, self.stores = journal, log, stores
        self.public_log = journal.with_name(f"{journal.name}-public")
        http_file = journal.with_name("http.toml")
        http_keys = map(http_key, HTTP_ACCOUNTS)
        http_file.write_text("".join(f'[key.{key}]\nhash = "{hash_of(key)}"\n' for key in http_keys))
        market_data = "--market-data", f"127.0.0.1:{free_port()}"
        small_log = "--segment-mib", "1", "--snapshot-every", str(snapshot_every), *KEEP
        self.node = self.add_node("--segment-mib", "2", *KEEP)
        self.add_recorders(*small_log)
        self.add("marketdata", PublisherProcess(journal, self.public_log, aeron_dir, *small_log))
        self.fix = self.add_gateway("fix")
        self.http = self.add_gateway("http", "--config", str(http_file), *market_data)
        self.sinks = {kind: self.add_sink(kind, kind, *store.options) for kind, store in stores.items()}

    def client_config(self) -> ClientConfig:
        """The settings of a client that waits through an outage."""
        return self.node.client_config(timeout_s=TIMEOUT_S, reconnect_s=2 * TIMEOUT_S)

    def administer(self, *commands: Any) -> None:
        """Send commands in a new session of the operator, which waits through an outage. Raises CommandRejected."""
        with Client(self.client_config()) as operator:
            for command in commands:
                administer(operator, command)

    def start(self, through: Stage = Stage.GATEWAYS, *, take_back: bool = False, **settings: Any) -> None:
        """Start the processes that are not running. With `take_back`, sinks roll back data lost in a restore."""
        for sink in self.sinks.values():
            sink.command = [word for word in sink.command if word != TAKE_BACK] + [TAKE_BACK] * take_back
        super().start(through, **settings)


def run_command(*arguments: object) -> None:
    """Run a `seriatim` command, as an operator would. Raises NodeFailed."""
    words = list(map(str, arguments))
    result = subprocess.run([sys.executable, "-P", *SERIATIM, *words], capture_output=True, text=True, check=False)
    if result.returncode:
        raise NodeFailed(f"`seriatim {' '.join(words)}` failed: {result.stderr.strip()}")
