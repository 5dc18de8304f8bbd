"""An order takes as much disk as docs/operations/sizing.md says."""

import json
import random
import re
from pathlib import Path

import pytest
from page_reader import pages

from seriatim import Client
from seriatim.engine import NewOrder, Side
from tests.command_line import output_of
from tests.venue import Up
from tests.waiting import wait_for

pytestmark = pytest.mark.system

ORDERS = 5_000
TOLERANCE = 0.15
"""Covers the logs' fixed pages, and the timestamps of a slow run."""


def allocated_bytes(folder: Path) -> int:
    return sum(path.stat().st_blocks * 512 for path in folder.iterdir())


def test_single_orders_take_the_bytes_in_the_table(tmp_path: Path):
    row = re.search(r"^\| One at a time.*", pages()["operations/sizing"].read_text(), re.MULTILINE)
    draw = random.Random(1).randrange
    with Up(tmp_path) as venue, Client(venue.client_config()) as client:
        for number in range(1, ORDERS + 1):
            client.call(NewOrder(number, 1, Side.BUY, quantity=draw(1, 1_000), price=draw(9_900, 10_000)))
        wait_for(lambda: len(client.orders().orders) == ORDERS)
    journal_bytes = json.loads(output_of("journal", "info", tmp_path / "journal", "--json"))["used_bytes"]
    sizes = journal_bytes, allocated_bytes(tmp_path / "log"), allocated_bytes(tmp_path / "journal-public")
    documented = [int(figure) for figure in re.findall(r"\d+", row[0])]
    assert [size / ORDERS for size in sizes] == pytest.approx(documented, rel=TOLERANCE)
