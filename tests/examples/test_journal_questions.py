"""The answers of docs/guides/journal-questions.md and `examples/journal_notebook.py` agree with the reference engine.

`tests/root/test_page_examples.py` runs all of the guide's commands.
"""

import runpy
from collections import Counter, defaultdict
from decimal import Decimal

import pytest

from seriatim.engine import Cancelled, CancelReason, Filled, Rejected
from tests.dataset.scripted_day import OPEN_NS, SECOND_NS, trading_day
from tests.examples.questions_guide import PAGE, ROOT, Day

USERS = {2: "alice", 3: "carol", 4: "bob"}


@pytest.fixture(scope="module")
def day(tmp_path_factory: pytest.TempPathFactory) -> Day:
    events = []
    script = trading_day(
        after_each=lambda at, new: events.extend((at.seq, (at.time_ns - OPEN_NS) // (60 * SECOND_NS), e) for e in new)
    )
    return Day(script.write(tmp_path_factory.mktemp("monday")), events)


def test_the_life_of_an_order_is_printed_as_shown(day: Day):
    assert f"```text\n{day.answer('The life of an order')}```" in PAGE


def test_one_user_s_trades(day: Day):
    expected = [fill.trade_id for fill in day.of(Filled) if 2 in (fill.own.session, fill.contra.session)]
    assert [row["trade_id"] for row in day.rows("One user's trades as CSV")] == expected != []


def test_one_minute_bars(day: Day):
    by_minute = defaultdict(list)
    for _, minute, event in day.events:
        if isinstance(event, Filled):
            by_minute[minute].append(event)
    prices = [[Decimal(fill.price) / 100 for fill in fills] for fills in by_minute.values()]
    bars = day.rows("One-minute bars")
    assert [[Decimal(bar[name]) for name in ("open", "high", "low", "close")] for bar in bars] == [
        [each[0], max(each), min(each), each[-1]] for each in prices
    ]
    assert [int(bar["volume"]) for bar in bars] == [sum(fill.quantity for fill in each) for each in by_minute.values()]


def test_cancel_to_trade_ratio(day: Day):
    cancels = Counter(USERS[event.session] for event in day.of(Cancelled) if event.reason is CancelReason.REQUESTED)
    fills = Counter(USERS[party.session] for fill in day.of(Filled) for party in (fill.own, fill.contra))
    assert day.rows("Cancel-to-trade ratio by user") == [
        {"user": user, "cancels": cancels[user], "fills": fills[user], "ratio": round(cancels[user] / fills[user], 2)}
        for user in ("alice", "bob", "carol")
    ]


def test_rejects_by_reason(day: Day):
    counts = Counter()
    for row in day.rows("Rejects by reason"):
        counts[row["reason"]] += row["rejects"]
    assert counts == Counter(event.reason.name.lower() for event in day.of(Rejected))
    assert len(counts) > 1


def test_the_notebook_finds_the_command_that_traded_most(day: Day, monkeypatch: pytest.MonkeyPatch, capsys):
    monkeypatch.setenv("JOURNAL", str(day.folder))
    runpy.run_path(str(ROOT / "examples/journal_notebook.py"))
    volumes = Counter()
    for seq, _, event in day.events:
        if isinstance(event, Filled) and event.liquidity.name != "AUCTION":
            volumes[seq] += event.quantity
    printed = capsys.readouterr().out
    assert f"OAK traded most: {sum(fill.quantity for fill in day.of(Filled))}\n" in printed
    assert "seq {} traded {}\n".format(*volumes.most_common(1)[0]) in printed
