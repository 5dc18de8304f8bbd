"""A funded venue under `seriatim up`, for tests of customers and owners."""

import subprocess
from contextlib import ExitStack, suppress
from decimal import Decimal
from itertools import count
from pathlib import Path
from typing import Any, Self

from seriatim import Client, administer
from seriatim.engine import Asset, CustomerAction, Deposit, FundedInstrument, Instrument, IssueKey, SetCustomerStatus
from seriatim.errors import Disconnected, LogonRefused
from seriatim.gateways.http.keys import hash_of
from tests.command_line import output_of, run_main
from tests.gateways.deployment import LongTimeoutClient
from tests.gateways.http_venue import HttpClient, Response
from tests.venue import Up
from tests.venue.processes import list_users

MARKET = FundedInstrument(Instrument(10, "BTC/USD", Decimal(1), Decimal(1)), "BTC", "USD")
BID = {"instrument": "BTC/USD", "side": "buy", "quantity": 1, "price": 10}


class CustomerVenue(Up):
    """Lists `MARKET` on entry. With `has_keys`, it has a users file and an operator's key."""

    def __init__(self, parent: Path, nodes: int = 1, *, has_keys: bool = True, venue_file: str = "") -> None:
        (folder := parent / "venue").mkdir()
        super().__init__(folder, *[f"--nodes={nodes}"] * (nodes > 1))
        self._key_file, self._numbers = folder / "operator.key" if has_keys else None, count(1)
        self.http_port = self.ports["http"]
        """Where `request` goes."""
        if venue_file:
            (folder / "venue.toml").write_text(venue_file)
        elif has_keys:
            self.options += (f"--users={list_users(folder, {})}",)

    def __enter__(self) -> Self:
        with ExitStack() as stack:
            stack.callback(self.kill)
            self.start()
            self.operate(Asset("BTC", 0), Asset("USD", 0), MARKET)
            stack.pop_all()
        return self

    def back_up(self) -> None:
        output_of("journal", "backup", self.folder / "journal", self.folder.parent / "backup")

    def restore(self, *options: str) -> None:
        self.stop()
        output_of("journal", "restore", self.folder.parent / "backup", self.folder / "journal", *options)
        self.start()

    def operate(self, *commands: Any) -> None:
        with Client(self.client_config()) as operator:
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
        return HttpClient(self.http_port).request("POST" if body else "GET", path, body, who="", headers=headers)


def logs_on(venue: CustomerVenue, kind: str, name: str, file: Path) -> bool:
    with suppress(LogonRefused, Disconnected):
        if kind == "user":
            with Client(venue.client_config(name, key_file=file)):
                return True
        password = file.read_text().strip()
        with LongTimeoutClient(
            "127.0.0.1", venue.ports["fix"], sender=name, target="SERIATIM", password=password
        ) as firm:
            firm.log_out()
            return True
    return False
