"""A funded venue under `seriatim up`, for tests of customers and owners."""

import json
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from decimal import Decimal
from itertools import count
from pathlib import Path
from typing import Any

from seriatim import Client, administer
from seriatim._common.ports import free_ports
from seriatim.cluster.clients import venue_config
from seriatim.engine import Asset, CustomerAction, Deposit, FundedInstrument, Instrument, IssueKey, SetCustomerStatus
from seriatim.errors import Disconnected, LogonRefused
from seriatim.gateways.http.keys import hash_of
from tests.command_line import SERIATIM, output_of, run_main
from tests.gateways.deployment import LongTimeoutClient
from tests.gateways.http_venue import HttpClient, Response
from tests.waiting import TIMEOUT_S

MARKET = FundedInstrument(Instrument(10, "BTC/USD", Decimal(1), Decimal(1)), "BTC", "USD")
BID = {"instrument": "BTC/USD", "side": "buy", "quantity": 1, "price": 10}


class CustomerVenue:
    """With `has_keys`, it has a users file and an operator's key."""

    def __init__(self, folder: Path, aeron_dir: str, nodes: int, has_keys: bool, venue_file: str) -> None:
        self.folder, self.aeron_dir, self.ports, self._numbers = folder, aeron_dir, free_ports(4), count(1)
        names = "--http", "--fix", "--http-market-data", "--fix-market-data"
        self._options = [f"{name}=127.0.0.1:{port}" for name, port in zip(names, self.ports, strict=True)]
        self._options += [f"--nodes={nodes}"] * (nodes > 1)
        self._options += [f"--users={folder / 'users.toml'}"] * (has_keys and not venue_file)
        self._cluster = folder / "cluster.toml" if nodes > 1 else None
        self._key_file = folder / "operator.key" if has_keys else None
        folder.mkdir()
        if venue_file:
            (folder / "venue.toml").write_text(venue_file)
        elif has_keys:
            (folder / "users.toml").write_text("# Users\n")

    def start(self) -> None:
        command = [*SERIATIM, "up", str(self.folder), "--json", f"--aeron-dir={self.aeron_dir}", *self._options]
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE)
        assert json.loads(self.process.stdout.readline())
        self.config = self.config_of("", self._key_file)

    def stop(self) -> None:
        with self.process:
            self.process.terminate()

    def back_up(self) -> None:
        output_of("journal", "backup", self.folder / "journal", self.folder.parent / "backup")

    def restore(self, *options: str) -> None:
        self.stop()
        output_of("journal", "restore", self.folder.parent / "backup", self.folder / "journal", *options)
        self.start()

    def config_of(self, user: str, key_file: Path | None):
        return venue_config(self._cluster, aeron_dir=self.aeron_dir, user=user, key_file=key_file, timeout_s=TIMEOUT_S)

    def operate(self, *commands: Any) -> None:
        with Client(self.config) as operator:
            for command in commands:
                administer(operator, command)

    def admin(self, *words: object) -> subprocess.CompletedProcess[str]:
        """Run `seriatim admin`. The commands for credentials find the operator's key themselves."""
        needs_key = self._key_file and words[1] not in ("add", "remove", "rotate")
        return run_main(
            "admin", *words, f"--aeron-dir={self.aeron_dir}", *[f"--key-file={self._key_file}"] * bool(needs_key)
        )

    def deposit(self, owner: str, amount: int = 100, asset: str = "USD") -> Deposit:
        return Deposit("bank", next(self._numbers), owner, asset, amount)

    def sign_up(self, name: str) -> list[Any]:
        """Return the commands that open and fund a customer, whose key is its name."""
        return [SetCustomerStatus(CustomerAction.OPEN, name), IssueKey(name, hash_of(name)), self.deposit(name)]

    def request(self, key: str, path: str = "/balances", body: Any = None, **headers: str) -> Response:
        headers["Authorization"] = f"Bearer {key}"
        return HttpClient(self.ports[0]).request("POST" if body else "GET", path, body, who="", headers=headers)


def logs_on(venue: CustomerVenue, kind: str, name: str, file: Path) -> bool:
    with suppress(LogonRefused, Disconnected):
        if kind == "user":
            with Client(venue.config_of(name, file)):
                return True
        password = file.read_text().strip()
        with LongTimeoutClient("127.0.0.1", venue.ports[1], sender=name, target="SERIATIM", password=password) as firm:
            firm.log_out()
            return True
    return False


@contextmanager
def customer_venue(
    parent: Path, nodes: int = 1, *, has_keys: bool = True, venue_file: str = ""
) -> Iterator[CustomerVenue]:
    memory = tempfile.mkdtemp(prefix="seriatim-customers-", dir="/dev/shm")
    venue = CustomerVenue(parent / "venue", f"{memory}/driver", nodes, has_keys, venue_file)
    try:
        venue.start()
        venue.operate(Asset("BTC", 0), Asset("USD", 0), MARKET)
        yield venue
    finally:
        venue.stop()
        shutil.rmtree(memory, ignore_errors=True)
