"""Random order histories in several exchanges' conventions are imported exactly, with reported rounding, or refused."""

import random
from decimal import Decimal
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import patch

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st

from seriatim.dataset.importing import csv_reader
from seriatim.dataset.importing.csv_values import hashed_id
from tests.dataset.exchange_model import BUY, SELL
from tests.dataset.imported import Imported, refusal
from tests.dataset.order_histories import CONVENTIONS, History, as_lines


@pytest.mark.parametrize(
    "examples", [1, pytest.param(10, marks=pytest.mark.system), pytest.param(100, marks=pytest.mark.soak)]
)
@pytest.mark.parametrize("convention", CONVENTIONS)
def test_a_history_is_imported_exactly_or_with_reported_rounding_or_is_refused(
    tmp_path: Path, convention: str, examples: int
):
    @settings(max_examples=examples, deadline=None, phases=[Phase.generate], report_multiple_bugs=False)
    @given(st.integers(0, 2**32))
    def check(seed: int) -> None:
        rng = random.Random(f"{convention} {seed}")
        with TemporaryDirectory(dir=tmp_path) as folder, patch.object(csv_reader, "BLOCK_ROWS", rng.randint(20, 200)):
            check_history(Path(folder), rng, convention)

    check()


def check_history(folder: Path, rng: random.Random, convention: str) -> None:
    history = History(rng, rng.randint(2, 8) if convention == "statuses only" else 60)
    text = "".join(lines := as_lines(history, convention))
    if convention == "trades":
        assert "--column action=" in refusal(folder, text)
        return
    if convention == "statuses only" and "PARTIALLY_FILLED" in text:
        assert "--column last_quantity=" in refusal(folder, text)
        return
    imported = Imported(folder, text)
    check_counts(imported, history, convention, len(lines) - 1)
    lot_size = Decimal(imported.report["instruments"][0]["lot_size"])
    is_rounded = "rounded_quantity" in imported.findings
    if is_rounded:
        assert max(event.order.total for event in history.events) > lot_size * 10**11, "a finer lot size fits"
    assert imported.report["volume"]["reported"] == 0
    assert is_rounded or not imported.report["warnings"]
    tolerance = 5 * lot_size * is_rounded
    trades = [(maker, *trade[2:]) for maker, trade in zip(imported.makers, imported.trades, strict=True)]
    check_same(trades, [] if convention == "kraken" else history.trades, tolerance)
    for side, name in ((BUY, "buy"), (SELL, "sell")):
        check_same(imported.orders(side), [(it.id, it.price, it.open) for it in history.queue(name)], tolerance)
    cut = lines[-1][: rng.randint(lines[-1].index(",") + 2, lines[-1].rindex(","))]
    assert f"line {len(lines) + 1}" in refusal(folder, text + cut)


def check_counts(imported: Imported, history: History, convention: str, rows: int) -> None:
    """Every row is applied or counted, and only rows of orders that never rested are left out."""
    report, names = imported.report, [event.name for event in history.events]
    left_out = {name: found["count"] for name, found in report["left_out"].items()}
    assert report["applied"] + sum(left_out.values()) == report["messages"] == rows
    assert set(report["differences"]) <= {"rounded_quantity"}
    untraded = sum(event.name == "expired" and not event.order.filled for event in history.events)
    assert left_out.pop("cancelled_on_entry", 0) <= untraded
    if convention == "bitstamp":  # it also reports changes to market orders, which are never in the book
        changes = sum(event.name == "took" and event.order.kind == "market" for event in history.events)
        assert left_out.pop("unknown_order", 0) <= changes
    expected = {
        "coinbase": {"no_change": names.count("new"), "unknown_order": names.count("new") - names.count("rested")},
        "bitstamp": {},
        "kraken": {},
    }.get(convention, {"rejected_by_exchange": names.count("rejected")})
    assert left_out == {name: count for name, count in expected.items() if count}


def check_same(ours: list[tuple], theirs: list[tuple], tolerance: Decimal) -> None:
    """Compare lists of an order's id, a price and a quantity."""
    expected = [(int(name) if name.isdecimal() else hashed_id(name), price) for name, price, _ in theirs]
    assert [each[:2] for each in ours] == expected
    assert all(abs(our[2] - their[2]) <= tolerance for our, their in zip(ours, theirs, strict=True))
