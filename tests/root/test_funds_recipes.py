"""The programs and procedures of docs/guides/funds.md, on real processes."""

import json
import sys
from collections.abc import Iterator
from decimal import Decimal
from itertools import count
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest

from seriatim import Client, ClientConfig
from seriatim.engine import Asset, Command, Deposit, EventArray, Withdraw
from seriatim.errors import CommandRejected
from seriatim.schemas import RejectReason
from tests.command_line import output_of
from tests.root.page_reader import PYTHON_FILE, blocks, pages
from tests.venue import Venue
from tests.waiting import TIMEOUT_S

pytestmark = pytest.mark.system


@pytest.fixture
def guide(monkeypatch: pytest.MonkeyPatch) -> dict[str, Any]:
    """The names in the guide's Python files."""
    names: dict[str, Any] = {}
    for block in blocks(pages()["guides/funds"].read_text()):
        if file := PYTHON_FILE.match(block.text):
            module = ModuleType(file[1].removesuffix(".py"))
            monkeypatch.setitem(sys.modules, module.__name__, module)
            exec(block.text, vars(module))
            names |= vars(module)
    return names


def running(folder: Path) -> Venue:
    return Venue(folder, recorder=(), separate_driver=True, listing=[Asset("USD", 2)])


def client_of(venue: Venue) -> Client:
    return Client(ClientConfig(aeron_dir=venue.aeron_dir, timeout_s=TIMEOUT_S))


def funds(venue: Venue, line: str) -> Any:
    return json.loads(output_of("admin", "funds", *line.split(), "--json", "--aeron-dir", venue.aeron_dir))


def available(venue: Venue) -> Decimal:
    return sum((Decimal(row["available"]) for row in funds(venue, "show")["balances"]), Decimal(0))


class CrashingCaller:
    """Sends each command in a new session. When `countdown` reaches 0, its node and its caller crash."""

    def __init__(self, venue: Venue, countdown: Iterator[int]) -> None:
        self._venue, self._countdown = venue, countdown

    def call(self, command: Command) -> EventArray:
        with client_of(self._venue) as client:
            events = client.call(command)
        if next(self._countdown) == 0:
            self._venue.processes["node"].kill()
            self._venue.start()
            raise InterruptedError
        return events


@pytest.mark.timeout(600)
def test_a_move_between_two_venues_survives_a_crash_after_each_step(guide: dict[str, Any], tmp_path: Path):
    with running(tmp_path / "a") as origin, running(tmp_path / "b") as target:
        origin.administer(Asset("EUR", 2), *(Deposit(each, 1, "alice", each, 100) for each in ("USD", "EUR")))
        moves = [("USD", 10, 0), ("USD", 500, 0), ("USD", 10, 1), ("EUR", 10, 1), ("USD", 10, 2)]
        results = []
        for n, (asset, amount, step) in enumerate(moves, 1):
            countdown = count(step, -1)
            arguments = CrashingCaller(origin, countdown), CrashingCaller(target, countdown), "a-b", n, "alice"
            with pytest.raises(InterruptedError):
                guide["move"](*arguments, asset, amount)
            assert available(origin) + available(target) <= 200
            results.append(guide["move"](*arguments, asset, amount))
        assert results == [True, False, True, False, True]
        assert (available(origin), available(target), funds(origin, "show")["withdrawals"]) == (170, 30, [])


def test_catching_up_survives_a_crash_and_an_invalid_name_and_spans_sources(guide: dict[str, Any], tmp_path: Path):
    stored = [
        Deposit("bank", 1, "alice@example.com", "USD", 5),
        Deposit("card", 1, "alice", "USD", 5),
        Withdraw("bank", 2, "alice", "USD", 5),
    ]
    with running(tmp_path) as venue, client_of(venue) as client:
        next(guide["catch_up"](client, stored))  # a crash loses this result
        assert list(guide["catch_up"](client, stored)) == list(zip(stored, (False, True, True), strict=True))


def test_a_retry_after_a_restart_from_a_snapshot_changes_nothing(tmp_path: Path):
    line = "deposit venue:operator 5 USD --source bank --number 1"
    with running(tmp_path) as venue:
        assert funds(venue, line)["repeat"] is False
        venue.stop()
    output_of("journal", "snapshot", venue.journal)
    with running(tmp_path) as venue:  # the commands' saved session has gone with the driver
        assert "snapshot loaded" in venue.log_tails()
        assert (funds(venue, line)["repeat"], available(venue)) == (True, 5)


def test_the_transfers_that_a_restore_has_lost_are_found_and_sent_again(guide: dict[str, Any], tmp_path: Path):
    stored = [*(Deposit("bank", n, "alice", "USD", 10**n) for n in (1, 2, 3)), Withdraw("bank", 4, "alice", "USD", 1)]
    with running(tmp_path) as venue:
        venue.administer(*stored[:2])
        output_of("journal", "backup", venue.journal, tmp_path / "copy")
        venue.administer(*stored[2:])
        funds(venue, "deposit alice 7 USD")
        before = funds(venue, "show")
        venue.stop()
    assert "transfers after seq" in output_of("journal", "restore", tmp_path / "copy", venue.journal, "--halt")
    with running(tmp_path) as venue, client_of(venue) as client:
        assert funds(venue, "show")["sources"] == [{"name": "bank", "last_number": 2, "restored_after": 2}]
        assert "above number 2" in output_of("admin", "funds", "show", "--aeron-dir", venue.aeron_dir)
        with pytest.raises(CommandRejected) as rejection:
            guide["send"](client, Deposit("bank", 5, "alice", "USD", 1))
        assert rejection.value.reason == RejectReason.TRANSFER_GAP
        assert dict(guide["catch_up"](client, stored)) == dict.fromkeys(stored[1:], True)
        assert funds(venue, "deposit alice 7 USD --number 1")["repeat"] is False
        assert funds(venue, "show") | {"sources": []} == before | {"sources": []}
