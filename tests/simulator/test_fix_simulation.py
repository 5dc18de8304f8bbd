"""`seriatim sim --fix`: every report arrives once and in order, and planted bugs show that the checker can fail."""

import json

import pytest
from click.testing import CliRunner

from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.fix.message import Message, pop_message
from seriatim.simulator.fix._simulation import FixSimulation, faults_with_fix, run_fix
from seriatim.tools.sim import command


@pytest.mark.parametrize("seeds", [2, pytest.param(200, marks=pytest.mark.soak)])
@pytest.mark.parametrize("nodes", [1, 3])
def test_every_report_arrives_once(nodes, seeds):
    result = json.loads(CliRunner().invoke(command, f"--fix --nodes {nodes} --seeds {seeds} --json").stdout)
    assert result["failed"] == []
    assert all(result["exercised"].values())


def test_a_seed_repeats():
    simulation = FixSimulation(3, faults=faults_with_fix(3), nodes=3)
    assert (result := run_fix(simulation)) == run_fix(simulation)
    assert result.violation is None
    assert simulation.command == "seriatim sim --seed 3 --steps 100 --clients 3 --nodes 3 --fix"


def changed(message, fields):
    return Message(tuple((dict(message.fields) | fields).items()))


def gap_fill_resent_fills(message, _):
    is_hit = message.is_poss_dup and message.unsigned(32) and message[56] != "COPY"
    return changed(message, {35: "4", 123: "Y", 36: str(message.number + 1)}) if is_hit else message


def repeat_a_report_under_a_new_number(message, earlier):
    reports = [other for other in earlier if other.kind == "8"]
    return changed(reports[-1], {34: message[34]}) if reports and message.kind in "01" else message


def resend_with_another_exec_id(message, _):
    return changed(message, {17: "0"}) if message.is_poss_dup and message.kind == "8" else message


def copy_for_the_wrong_firm(message, _):
    return changed(message, {115: "FIRM1"}) if 115 in message and message.number % 20 == 0 else message


def first_violation(monkeypatch):
    monkeypatch.setattr("seriatim.simulator.fix._simulation.SETTLE_ROUNDS", 20)
    return next(filter(None, (run_fix(FixSimulation(seed)).violation for seed in range(1, 20, 2))), "")


@pytest.mark.parametrize(
    ("bug", "violation"),
    [
        (gap_fill_resent_fills, "expected Report(kind='fill'"),
        (repeat_a_report_under_a_new_number, "expected"),
        (resend_with_another_exec_id, "differs"),
        (copy_for_the_wrong_firm, "copy of FIRM1"),
    ],
)
def test_a_bug_in_the_gateways_output_is_found(monkeypatch, bug, violation):
    received = {}

    def pop_with_bug(stream):
        if (message := pop_message(stream)) is None or message[49] != "SERIATIM":
            return message
        received.setdefault(message[56], []).append(message)
        return bug(message, received[message[56]])

    monkeypatch.setattr("seriatim.gateways.fix.client.pop_message", pop_with_bug)
    assert violation in first_violation(monkeypatch)


@pytest.mark.parametrize("copies", [0, 2])
def test_an_order_that_is_lost_or_executed_twice_in_a_resend_is_found(monkeypatch, copies):
    def resend(client, first, _):
        orders = [fields for number, (_, kind, fields) in client._sent.items() if number >= first and kind == "D"]
        client._gap_fill(first, client.next_out)
        for fields in orders * copies:
            client._send("D", list((dict(fields) | {11: f"again {client.next_out}"}).items()))

    monkeypatch.setattr(FixClient, "_resend", resend)
    assert "executed order" in first_violation(monkeypatch)
