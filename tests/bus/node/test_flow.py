"""One hour of real order flow through the bus. The data file is not in the repository: see SERIATIM_DATA."""

import itertools
import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from seriatim.engine import CancelOrder, Command, CommandKind, Engine, NewOrder, ReduceOrder
from seriatim.engine.reference import ReferenceEngine
from seriatim.tools.flow import lobster
from seriatim.venue.supervisor.helpers import free_port
from tests.waiting import TIMEOUT_S

ROOT = Path(__file__).resolve().parents[3]
FILE = Path(os.environ.get("SERIATIM_DATA", ROOT.parent / "shared/data/aapl-2012-06-21-message-50.csv.gz"))

pytestmark = [
    pytest.mark.system,
    pytest.mark.skipif(not FILE.is_file(), reason=f"LOBSTER's sample is not at {FILE}; set SERIATIM_DATA to its path"),
]


def as_command(row: dict[str, int]) -> Command:
    """Convert a flow row to a command object for the reference engine."""
    match row["kind"]:
        case CommandKind.NEW_ORDER:
            names = ("cl_ord_id", "instrument", "side", "quantity", "price", "ord_type", "time_in_force", "account")
            values: dict[str, Any] = {name: row[name] for name in names}
            return NewOrder(**values)
        case CommandKind.REDUCE_ORDER:
            return ReduceOrder(row["orig_cl_ord_id"], row["quantity"])
        case _:
            return CancelOrder(row["orig_cl_ord_id"])


@pytest.fixture(scope="module")
def expected() -> tuple[lobster.Flow, str]:
    """The flow and its outcome hash according to the reference engine."""
    flow = lobster.read(FILE)
    native, reference = Engine(), ReferenceEngine()
    commands = flow.commands.copy()
    commands["session"] = 1
    native.execute_bytes(1, bytes(lobster.TERMS))
    native.apply_array(commands)
    reference.execute_bytes(1, bytes(lobster.TERMS))
    for row in commands.tolist():
        reference.apply(1, as_command(dict(zip(commands.dtype.names or (), row, strict=True))))
    assert reference.outcome_hash == native.outcome_hash
    return flow, f"{reference.outcome_hash:016x}"


@pytest.mark.parametrize(("channel", "durability"), [*itertools.product(("ipc", "udp"), ("fsync", "relaxed"))])
def test_the_hour_has_the_same_outcome_on_every_channel_and_in_every_durability(
    channel: str, durability: str, expected: tuple[lobster.Flow, str]
):
    flow, outcome_hash = expected
    command = [sys.executable, "-m", "seriatim", "flow", "lobster", str(FILE), "--json", "--channel", channel]
    command += ["--durability", durability, "--udp-port", str(free_port())]
    process = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    assert process.returncode == 0, process.stderr
    result: dict[str, Any] = json.loads(process.stdout)
    assert result["executions"] == 4_067
    assert result["same_order_as_exchange"] == 3_985
    assert result["messages"] == flow.rows
    assert result["orders"] == len(flow.commands)
    assert result["outcome_hash"] == outcome_hash
