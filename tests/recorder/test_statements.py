"""A recorder's statements equal the table `postings`, whatever has happened to its log."""

import shutil
import subprocess
import tarfile
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from decimal import Decimal
from functools import partial
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest

from seriatim import open_journal
from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim.auth.users import user_label
from seriatim.client._statement import StatementPage, query_statement
from seriatim.config import IPC, ClientConfig, RecorderConfig
from seriatim.engine import Deposit
from seriatim.journal.format.layout import segment_path
from seriatim.recorder.event_log import EventLog, examine, statement_reader
from seriatim.recorder.event_log.layout import STATEMENT_HEADS, STATEMENTS, segments, write_start
from seriatim.recorder.event_log.statement_index import StatementIndex
from seriatim.recorder.event_log.statement_reader import StatementReader
from seriatim.tools.commands.journal.snapshot import write_snapshot
from tests.dataset import written_venue
from tests.dataset.table_checks import rows_of
from tests.files import flip_all
from tests.previous_release import PREVIOUS
from tests.recorder.recorder_help import remove_segments, short_segments
from tests.sinks.funded_venue import LABEL, OWNERS, FundedVenue
from tests.venue import RecorderThread
from tests.waiting import TIMEOUT_S

Query = Callable[..., StatementPage]
GOLDEN = Path(__file__).parents[1] / "golden" / "statements.txz"
"""The journal and the log of a `FundedVenue`, in several segments."""
COLUMNS = "seq", "time", "trade_id", "instrument", "source", "kind", "account", "asset", "amount", "balance"


@contextmanager
def serving(journal: Path, aeron_dir: str, *, may_scan: bool = False) -> Iterator[Query]:
    settings: dict[str, Any] = {"aeron_dir": aeron_dir, "key": b"venue"}
    with (
        patch.object(StatementReader, "_scan_record", autospec=True, side_effect=StatementReader._scan_record) as scan,
        RecorderThread(RecorderConfig(journal=journal, log=journal.with_name("log"), **settings)),
        closing(RecorderConnectionPool()) as pool,
    ):
        yield partial(query_statement, ClientConfig(recorder=IPC, timeout_s=TIMEOUT_S, **settings), pool)
    assert scan.called == may_scan


def statement(
    query: Query, owner: str, position: tuple[int, int] | None = (0, 0)
) -> tuple[list[tuple[Any, ...]], bool]:
    """Return `COLUMNS` of all pages, oldest first, and whether the last page is truncated."""
    names = {"on_behalf_of": "gateway", "tenant": LABEL} if owner == OWNERS[-1] else {"on_behalf_of": owner}
    pages = []
    while position:
        pages.append(query(position=position, limit=7, **names))
        assert len(pages[-1].entries) <= 7
        position = pages[-1].next_position
    return [
        (entry.seq, entry.time_ns, entry.trade_id, entry.instrument, entry.source or 0, *fields, *amounts)
        for page in reversed(pages)
        for entry in reversed(page.entries)
        for *fields, decimals, amount, total in entry.postings
        for amounts in [(Decimal(f"{amount}e-{decimals}"), Decimal(f"{total}e-{decimals}"))]
    ], pages[-1].is_truncated


def assert_statements(query: Query, journal: Path, first_seq: int = 1) -> None:
    rows = [row for row in rows_of(open_journal(journal).postings) if row["seq"] >= first_seq]
    for owner in OWNERS:
        expected = [tuple(row.get(name, 0) for name in COLUMNS) for row in rows if row["owner"] == user_label(owner)]
        assert expected
        assert statement(query, owner) == (expected, first_seq > 1)


def test_statements_span_restarts_segments_and_uncommitted_records(tmp_path: Path, aeron_dir: str):
    venue = FundedVenue(tmp_path).fund()
    with short_segments(200):
        for _ in range(4):
            log = venue.trade(150).record()
    assert len(segments(log)) > 1
    with serving(venue.folder, aeron_dir) as query:
        assert_statements(query, venue.trade(150).folder)
        assert len({row[5] for owner in OWNERS for row in statement(query, owner)[0]}) == 7, "every kind of posting"
        assert statement(query, "stranger", query(limit=1).next_position) == ([], False)


def test_the_golden_log_is_read_through_its_index(tmp_path: Path, aeron_dir: str):
    with tarfile.open(GOLDEN) as archive:
        archive.extractall(tmp_path)
    with serving(tmp_path / "journal", aeron_dir) as query:
        assert_statements(query, tmp_path / "journal")
    assert not list(tmp_path.glob("log/set-aside-*"))


def record_without_index(venue: FundedVenue) -> None:
    with patch.multiple(StatementIndex, entries=lambda *_: [], checkpoint=lambda *_: (b"~", bytes(8))):
        venue.record()


def record_with_previous_release(venue: FundedVenue) -> None:
    if not PREVIOUS:
        pytest.skip("SERIATIM_PREVIOUS_PYTHON is not set")
    log = venue.folder.with_name("log")
    arguments = "recorder", venue.folder, log, "--once", "--segment-mib", "1", "--aeron-dir", log / "no-driver"
    subprocess.run([PREVIOUS, "-P", "-m", "seriatim", *arguments], check=True)


@pytest.mark.parametrize(
    "record_old", [record_without_index, pytest.param(record_with_previous_release, marks=pytest.mark.system)]
)
def test_an_upgrade_and_a_rollback_lose_no_entry(
    tmp_path: Path, aeron_dir: str, monkeypatch: pytest.MonkeyPatch, record_old: Callable[[FundedVenue], None]
):
    monkeypatch.setattr(written_venue, "LOGIC_VERSION", 8)
    monkeypatch.setattr(statement_reader, "SCAN_BYTES_MAX", 1)
    venue = FundedVenue(tmp_path).fund()
    with short_segments(200):
        for record in (record_old, FundedVenue.record, record_old, FundedVenue.record, record_old):
            record(venue.trade(80))
    with venue.day():
        venue.transfer(Deposit, "newcomer", "BTC", 1)
    with serving(venue.folder, aeron_dir, may_scan=True) as query:
        assert_statements(query, venue.folder)
        assert query(on_behalf_of="newcomer").next_position is None, "it need not search the older records"
    assert not list(tmp_path.glob("log/set-aside-*"))


@pytest.mark.system
@pytest.mark.parametrize("is_new_log", [False, True])
def test_a_statement_reports_where_the_log_begins_too_late(tmp_path: Path, aeron_dir: str, is_new_log: bool):
    venue = FundedVenue(tmp_path).fund().trade(100)
    log, first_seq = venue.record(), venue.seq + 1
    write_snapshot(venue.folder)
    with short_segments(1):
        venue.trade(100).record()
    whole = shutil.copytree(venue.folder, tmp_path / "whole")
    remove_segments(venue.folder, 1)
    write_start(log, first_seq)
    for segment in segments(log):
        if is_new_log or segment < first_seq:
            segment_path(log, segment).unlink()
    for _ in range(2):
        with serving(venue.folder, aeron_dir) as query:
            assert_statements(query, whole, first_seq)
            assert statement(query, "stranger") == ([], is_new_log)


@pytest.mark.system
def test_entries_that_a_restore_has_lost_leave_the_statement(tmp_path: Path, aeron_dir: str):
    venue = FundedVenue(tmp_path).fund().trade(100)
    venue.record()
    restored = venue.branch(tmp_path / "restored")
    shutil.copytree(venue.trade(100).record(), tmp_path / "restored" / "log")
    with serving(restored.trade(150).folder, aeron_dir) as query:
        assert_statements(query, restored.folder)


@pytest.mark.system
@pytest.mark.parametrize("kind", [STATEMENTS, STATEMENT_HEADS])
@pytest.mark.parametrize("part", ["key", "value"])
def test_a_damaged_index_is_rebuilt(tmp_path: Path, aeron_dir: str, kind: bytes, part: str):
    venue = FundedVenue(tmp_path).fund().trade(100)
    with short_segments(1):
        venue.record()
        log = venue.trade(100).record()
    with EventLog(log) as events:
        entry = events.last_entry(kind, kind + b"\xff")
    flip_all(segment_path(log, entry.segment), getattr(entry, part))
    assert examine(log)[-1].problem
    with serving(venue.folder, aeron_dir) as query:
        assert_statements(query, venue.folder)
