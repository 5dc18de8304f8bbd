"""Account names on the command line, and at the gateways."""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner

from seriatim import administer, open_journal
from seriatim.engine import Deposit, tenant_owner
from seriatim.errors import ConfigError
from seriatim.gateways.fix.accounts import account_number
from seriatim.tools.commands.fix.account import command as account
from tests.bus.bus_help import run_command
from tests.bus.funded_market import funded_market
from tests.engine.orders import POOR, RICH
from tests.gateways.deployment import BUY, deployed, log_on, order, request
from tests.waiting import TIMEOUT_S


def test_names_that_share_a_number_are_reported():
    lines = CliRunner().invoke(account, ["7", "F25155", "F25155", "--json"], catch_exceptions=False).output.splitlines()
    assert (len(lines), json.loads(lines[0])) == (3, {"name": "7", "account": 7})
    with pytest.raises(ConfigError, match="'F25155' and 'F35683'"):
        CliRunner().invoke(account, ["F25155", "7", "F35683"], catch_exceptions=False)


@pytest.mark.system
def test_names_with_one_hash_have_their_own_money_and_limits_at_every_gateway(tmp_path: Path):
    def buy(name: str, lots: int) -> str:
        return request(desk, "D", order(f"{name}-{lots}", BUY, lots, "1", "F2") | {1: name})[39]

    with deployed(tmp_path) as venue, venue.operator() as operator:
        owner, access = tenant_owner("FIX DESK->SERIATIM"), ("--aeron-dir", venue.aeron_dir)
        for command in funded_market(2):
            administer(operator, command)
        operator.call(Deposit("bank", 1, owner, "USD", 1_000, account=RICH), key="a key precedes the name")
        with venue.client() as desk:
            assert [buy(POOR, 1), buy(RICH, 500)] == ["8", "0"]
            desk.log_out()
        run_command("admin", "funds", "deposit", "fix:DESK", 10, "USD", "--account", POOR, *access)
        access += "--owner", "fix:DESK"
        rich, poor = map(int, run_command("fix", "account", RICH, POOR, *access).split())
        assert rich == account_number(RICH.encode()) != poor
        run_command("admin", "limits", "set", "account", RICH, "--max-quantity", 1, *access)
        with venue.another_gateway() as other:
            log_on(desk := other.client())
            assert [buy(RICH, 2), buy(POOR, 20), buy(POOR, 2)] == ["8", "8", "0"]
            run_command("admin", "account", "kill", POOR, *access)
            assert desk.receive(TIMEOUT_S)[11] == f"{POOR}-2"
            assert buy(RICH, 1) == "0"
            assert request(desk, "D", order("off tick", BUY, 1, "1.001", "F2") | {1: POOR})[39] == "8"
            desk.log_out()
    shown = json.loads(run_command("admin", "show", venue.node.journal, "--account", POOR, "--json"))
    assert {each["account"] for each in shown["funds"]["balances"]} == {poor}
    rows = open_journal(venue.node.journal).order_events.to_arrow().to_pylist()
    assert {(row["fix_account"], row["account"]) for row in rows} == {(RICH, rich), (POOR, poor)}
