"""Funds on a cluster whose hosts have their own venue files."""

import json
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest

from seriatim.venue.supervisor.driver import fresh_aeron_dir
from tests.cluster.hosts import Host, Hosts, request
from tests.command_line import output_of
from tests.tools.listings import EXAMPLE, NO_USER_RATES
from tests.waiting import wait_for

pytestmark = [pytest.mark.system, pytest.mark.timeout(600)]


def edit(host: Host, text: str) -> None:
    (host.folder / "venue.toml").write_text(text.replace("alice.key", "../alice.key"))
    if host.is_running:
        output_of("admin", "reload", "--aeron-dir", host.aeron_dir)


def test_hosts_apply_only_their_edits_and_a_transfer_is_repeated_at_a_new_leader(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    def as_bank(host: Host, line: str) -> Any:
        remote = f"--cluster=127.0.0.1:{host.ports['peer']}", "--user=bank", "--key-file", tmp_path / "bank.key"
        return json.loads(output_of("admin", "funds", *line.split(), *remote, "--json"))

    def rates() -> tuple[int, str, int]:
        shown = as_bank(first, "show")
        [instrument] = shown["instruments"]
        return instrument["id"], instrument["taker_fee"], len(shown["fees"])

    def statement(host: Host, query: str) -> Any:
        status, page = request(host.ports["http"], f"/statement?{query}", hosts.api_key)
        return status == 200 and page

    monkeypatch.setenv("AERON_DIR", fresh_aeron_dir())
    output_of("keygen", tmp_path / "alice.key")
    with Hosts(tmp_path) as hosts:
        edit(first := hosts.create(start=False), EXAMPLE)
        first.start()
        first.run("admin", "user", "add", "bank", tmp_path / "bank.key", "--role", "treasury")
        assert rates() == (1, "0.002", 1)
        edit(first, NO_USER_RATES.replace("0.2%", "0.3%"))
        edit(second := hosts.join(start=False), EXAMPLE)
        second.start()
        assert rates() == (1, "0.003", 0)
        edit(second, EXAMPLE.replace("0.01", "0.5"))
        assert rates() == (2, "0.003", 0)
        edit(first, NO_USER_RATES.replace("0.2%", "0.8%").replace("0.5%", "1%"))
        assert rates() == (2, "0.008", 0)

        hosts.join()
        leader, deposit = hosts.await_voters(3)["leader"], "deposit key:admin 5 BTC --source chain --number 1"
        assert as_bank(first, deposit)["repeat"] is False
        as_bank(first, "deposit key:admin 2 BTC --source chain --number 2")
        leading = next(host for host in hosts.all if host.id == leader)
        newest = wait_for(lambda: statement(leading, "limit=1"))
        leading.kill()
        survivor = next(host for host in hosts.all if host.is_running)
        assert json.loads(survivor.run("admin", "funds", *deposit.split(), "--json", "--timeout=60"))["repeat"] is True
        [balance] = as_bank(survivor, "show key:admin")["balances"]
        assert (balance["owner"], Decimal(balance["total"])) == ("key:admin", 7)
        assert json.loads(survivor.run("admin", "funds", "show", "key:admin", "--json"))["balances"] == [balance]
        older = wait_for(lambda: statement(survivor, f"page={newest['next_page']}"))
        assert [Decimal(each["postings"][0]["total"]) for each in newest["entries"] + older["entries"]] == [7, 5]
