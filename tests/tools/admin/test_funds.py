"""`seriatim admin asset`, `fees` and `funds`, on a venue that `seriatim up` runs from its file."""

import json
import os
import shlex
import signal
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import replace
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest

from seriatim import Client, administer
from seriatim.auth.keys import write_key
from seriatim.engine import Deposit, EventKind, NewOrder, Side
from seriatim.errors import CommandRejected, LogonRefused
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.http.keys import hash_of, new_secret
from seriatim.schemas import RejectReason
from seriatim.tools.commands.admin import transfers
from tests.cluster.hosts import request
from tests.command_line import error_of, output_of, run_main, run_process
from tests.tools.listings import EXAMPLE
from tests.tools.processes import subcommands
from tests.venue import Up
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

ROLES = {"bob": ["trade"], "bank": ["treasury"], "control": ["administer"], "hub": ["gateway", "trade"]}
SECRETS = {name: new_secret() for name in ("bot", "app")}
FILE = EXAMPLE + "".join(f'[user.{name}]\nkey-file = "{name}.key"\nroles = {roles}\n' for name, roles in ROLES.items())
FILE += "".join(f'[http.key.{name}]\nhash = "{hash_of(secret)}"\n' for name, secret in SECRETS.items())
FILE += 'user = "alice"\n[fix.client.DESK]\n[fix.client.FIRM]\nuser = "bob"\n'
SELL = {"instrument": "BTC/USD", "side": "sell", "quantity": "1", "price": "67000"}


class FundedVenue(Up):
    def words(self, line: str, user: str = "") -> list[object]:
        logon = f"--key-file={self.folder / (user or 'operator')}.key", f"--user={user}"
        return ["admin", *shlex.split(line), "--aeron-dir", self.aeron_dir, *logon]

    def run(self, line: str, user: str = "") -> Any:
        return json.loads(output_of(*self.words(line, user), "--json"))

    def totals(self, asset: str) -> dict[str, Decimal]:
        rows = (row for row in self.run("funds show")["balances"] if row["asset"] == asset)
        return {row["owner"]: total for row in rows if (total := Decimal(row["total"]))}

    def reload(self, text: str) -> str:
        (self.folder / "venue.toml").write_text(text)
        result = run_main("admin", "reload", "--aeron-dir", self.aeron_dir)
        return result.stdout if result.returncode else ""


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory) -> Iterator[FundedVenue]:
    folder = tmp_path_factory.mktemp("funds")
    for name in ("alice", *ROLES):
        write_key(folder / f"{name}.key")
    (folder / "venue.toml").write_text(FILE)
    with FundedVenue(folder) as venue:
        yield venue


@pytest.fixture
def asset(venue: FundedVenue) -> str:
    """An asset that no other test uses."""
    name = f"A{len(venue.run('funds show')['assets'])}"
    venue.run(f"asset define {name} --decimals 18", "control")
    return name


def test_gateway_clients_spend_what_they_got_before_their_first_logon_and_after_a_reload(venue: FundedVenue):
    for owner in ("key:bot", "key:app", "fix:DESK", "fix:FIRM"):
        venue.run(f"funds deposit {owner} 1 BTC", "bank")
    assert venue.totals("BTC") == {"key:bot": 1, "alice": 1, "fix:DESK": 1, "bob": 1}
    for secret in SECRETS.values():
        assert [request(venue.ports["http"], "/orders", secret, SELL)[0] for _ in range(2)] == [201, 409]
    for sender in ("DESK", "FIRM"):
        with FixClient(
            "127.0.0.1", venue.ports["fix"], sender=sender, target="SERIATIM", timeout_s=TIMEOUT_S
        ) as client:
            client.send("D", {11: "1", 55: "BTC/USD", 54: 2, 38: 1, 40: 2, 44: "67000", 60: "20261224-10:00:00"})
            assert client.receive()[39] == "0"
    before = venue.run("funds show")
    assert "live orders" in venue.reload(FILE.replace("0.5%", "1%"))
    unfunded = FILE.replace(FILE[FILE.index("base =") : FILE.index("[user")], "")
    assert "keep base" in venue.reload(unfunded + "[asset.EUR]\ndecimals = 2")
    assert venue.run("funds show") == before
    assert not venue.reload(FILE.replace("key.bot", "key.robot").replace("0.2%", "0.3%"))
    wait_for(lambda: "key:robot" in venue.totals("BTC"))
    venue.run("funds deposit key:robot 2 BTC")
    shown = venue.run("funds show key:robot")
    assert (Decimal(shown["balances"][0]["available"]), shown["instruments"][0]["taker_fee"]) == (2, "0.003")
    assert venue.run("funds show 'tenant:http bot'") == shown


@pytest.mark.parametrize(
    ("line", "cause"),
    [
        ("funds deposit alcie 1 BTC", "alice?"),
        ("funds deposit DESK 1 BTC --number 1 --source new", "fix:DESK?"),
        ("funds transfer alice fees 1 BTC", "venue:fees?"),
        ("funds deposit key:nobody 1 BTC --unchecked", "key:nobody"),
        ("funds deposit fix:desk 1 BTC", "fix:desk"),
        ("funds deposit '' 1 BTC", "not an owner"),
        ("funds deposit alice 1 btc", "BTC?"),
        ("funds deposit alice 0.000000001 BTC", "8 decimals"),
        ("funds deposit alice 1 BTC --source bnak", "--number 1"),
        ("fees set --owner alcie --maker-fee 0 --taker-fee 0", "alice?"),
        ("fees set BTC/USD --maker-fee 0 --taker-fee 1%", "0.5%"),
        ("asset define USD --decimals 2", "10 decimals"),
        ("instrument define 99 X --tick-size 0.01 --lot-size 0.00000001 --base USD --quote BTC", "10 decimals"),
        ("instrument amend BTC/USD --tick-size 0.001", "11 decimals"),
    ],
)
def test_a_mistake_changes_nothing_and_is_explained(venue: FundedVenue, line: str, cause: str):
    before = venue.run("funds show")
    assert cause in error_of(*venue.words(line))
    assert venue.run("funds show") == before


def test_an_instrument_is_not_listed_without_a_funds_check_silently(venue: FundedVenue, tmp_path: Path):
    line = "instrument add ELM --tick-size 1 --lot-size 1"
    assert "--base" in error_of(*venue.words(f"{line} --taker-fee 1%"), code=2)
    assert "no funds check" in output_of(*venue.words(line))
    (file := tmp_path / "list.csv").write_text("symbol,tick size,lot size,base,quote\nASH,1,1,BTC,USD\n")
    assert "'base'" in error_of(*venue.words(f"instrument import {file}"))


@pytest.mark.parametrize(("user", "other"), [("control", ""), ("alice", ""), ("hub", "bank"), ("", "unlisted")])
def test_no_other_role_moves_funds(venue: FundedVenue, user: str, other: str):
    try:
        with venue.client(user, on_behalf_of=other) as client, pytest.raises(CommandRejected) as rejection:
            administer(client, Deposit("other", 1, "alice", "USD", 1))
    except LogonRefused:
        assert user == "hub"  # it has no role in common with the bank
    else:
        assert rejection.value.reason == RejectReason.NOT_ALLOWED


def test_unknown_rates_are_not_reset(venue: FundedVenue, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr("seriatim.venue.funding.OPTIONAL_TIMEOUT_S", 1e-6)
    line = "instrument add BTC/USD --tick-size 0.01 --lot-size 0.00000001 --base BTC --quote USD --fee-cap 0.5%"
    assert "--taker-fee" in error_of(*venue.words(line))


def test_a_trader_sees_only_its_own_funds(venue: FundedVenue, asset: str):
    for owner in ("alice", "bob"):
        venue.run(f"funds deposit {owner} 1 {asset}")
    assert {each["owner"] for each in venue.run("funds show", "alice")["balances"]} == {"alice"}
    assert "treasury" in error_of(*venue.words(f"funds deposit bob 1 {asset}", "alice"))


def test_numbered_transfers_are_exact_and_repeat_without_effect(venue: FundedVenue, asset: str):
    amount = "99999999999999.999999999999999999"
    lines = f"deposit carol {amount} {asset} --unchecked", f"withdraw carol 9 {asset}", f"withdraw carol 1 {asset}"
    lines += "settle 2 paid", "settle 3 cancelled", f"withdraw carol 5 {asset}"
    for is_repeat in (False, True):
        for number, line in enumerate(lines, 1):
            assert venue.run(f"funds {line} --source wire --number {number}", "bank")["repeat"] is is_repeat
    assert "99,999,999,999,985.999999999999999999" in output_of(*venue.words("funds show carol"))
    assert [each["number"] for each in venue.run("funds show carol")["withdrawals"]] == [6]
    assert "--source wire?" in error_of(*venue.words("funds settle 6 paid"))
    reused = run_main(*venue.words(f"funds deposit carol 1 {asset} --source wire --number 1 --json"))
    assert (reused.returncode, json.loads(reused.stdout)["reason"]) == (1, "TRANSFER_NUMBER_REUSED")


def test_a_transfer_whose_number_is_taken_first_moves_on(
    venue: FundedVenue, asset: str, monkeypatch: pytest.MonkeyPatch
):
    amounts = [1, 10]

    def lose_the_race(client: Client, command: Deposit) -> object:
        if amounts:
            administer(rival, replace(command, amount=amounts.pop()))
        return administer(client, command)

    monkeypatch.setattr(transfers, "administer", lose_the_race)
    with venue.client("bank") as rival:
        assert venue.run(f"funds deposit bob 1 {asset}")["repeat"] is False
    assert venue.totals(asset) == {"bob": 12}
    with ThreadPoolExecutor(3) as pool:
        list(pool.map(lambda _: run_process(*venue.words(f"funds deposit bob 1 {asset}")).check_returncode(), range(3)))
    assert venue.totals(asset) == {"bob": 15}


@pytest.mark.parametrize("fault", ["interrupt before", "interrupt during", "interrupt after", "timeout"])
def test_the_printed_command_retries_exactly_once(venue: FundedVenue, asset: str, fault: str):
    node = subcommands(venue.process.pid)["node"]

    def fail(client: Client, command: Deposit) -> None:
        if fault in ("interrupt during", "timeout"):
            os.kill(node, signal.SIGSTOP)
        if fault == "interrupt during":
            client.submit(command)
        elif fault != "interrupt before":
            administer(client, command)
        signal.raise_signal(signal.SIGINT)

    with pytest.MonkeyPatch.context() as patch, ExitStack() as stack:
        stack.callback(os.kill, node, signal.SIGCONT)
        patch.setattr(transfers, "administer", fail)
        failed = run_main(*venue.words(f"funds deposit fix:DESK 1.50 {asset} --account 7 --timeout 3", "bank"))
    assert failed.returncode == (1 if fault == "timeout" else 130)
    [retry] = (shlex.split(line)[1:] for line in failed.stderr.splitlines() if line.startswith("seriatim admin"))
    assert "account 7" in output_of(*retry)
    assert "a repeat" in output_of(*retry)
    assert venue.totals(asset) == {"fix:DESK": Decimal("1.5")}


def test_own_rates_apply_and_a_bust_reports_the_deficits_that_it_leaves(venue: FundedVenue, asset: str):
    line = f"instrument define 50 X --tick-size 1 --lot-size 1 --base USD --quote {asset}"
    venue.run(f"{line} --fee-cap 5%")
    assert "cap 5%" in venue.run(f"{line} --taker-fee 2%")["text"][1]
    assert "taker 2%" in venue.run(f"{line} --fee-cap 5%")["text"][1]
    venue.run("fees set X --owner key:app --maker-fee -1% --taker-fee 0", "control")
    venue.run("fees set --owner bob --maker-fee 0 --taker-fee 0")
    venue.run("fees clear --owner bob")
    venue.run("funds deposit alice 1 USD")
    venue.run(f"funds deposit bob 105 {asset}")
    with venue.client("alice") as alice, venue.client("bob") as bob:
        administer(alice, NewOrder(1, 50, Side.SELL, 1, 100))
        events = administer(bob, NewOrder(1, 50, Side.BUY, 1, 100))
    assert venue.totals(asset) == {"alice": 101, "bob": 3, "venue:fees": 1}
    venue.run(f"funds transfer venue:fees venue:operator 1 {asset}")
    venue.run(f"funds transfer alice bob 50 {asset}")
    number = venue.run(f"funds withdraw alice 10 {asset}")["number"]
    bust = venue.run(f"trade bust {events[events['kind'] == EventKind.FILLED].trade_id[0]}", "control")
    assert {each["owner"]: Decimal(each["available"]) for each in bust["deficits"]} == {"alice": -60, "venue:fees": -1}
    assert [each["number"] for each in bust["uncovered_withdrawals"]] == [number]
    show = "admin", "show", venue.folder / "journal"
    assert json.loads(output_of(*show, "--json"))["funds"]["deficits"] == bust["deficits"]
    assert f"50 X USD {asset} 0% 2% 5%" in " ".join(output_of(*show, "--instrument", "X").split())
