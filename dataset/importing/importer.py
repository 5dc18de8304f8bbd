"""Imports files: detects their format, passes their rows through the native importer, and writes the journal."""

import time
from collections.abc import Callable, Sequence
from contextlib import closing
from pathlib import Path
from typing import Any

import numpy as np

from seriatim._common.text_files import open_binary
from seriatim._core.importing import Importer
from seriatim.dataset.importing import csv_columns, csv_mbo, csv_orders, csv_words
from seriatim.dataset.importing.csv_reader import find_header, first_lines, name_key
from seriatim.dataset.importing.dbn import DbnFeed, is_dbn
from seriatim.dataset.importing.feed import SYMBOL_BYTES, Feed, ImportOptions
from seriatim.dataset.importing.file_order import check_distinct, in_time_order, span_of
from seriatim.dataset.importing.itch import ItchFeed, is_itch
from seriatim.dataset.importing.lobster import LobsterFeed
from seriatim.dataset.importing.lobster_book import without_book_files
from seriatim.dataset.importing.mbo import MboFeed
from seriatim.dataset.importing.new_journal import NewJournal, new_journal
from seriatim.dataset.importing.numeric_text import cells_of, is_header_line, number_of, split
from seriatim.dataset.importing.price_levels import check_not_levels, holds_levels
from seriatim.dataset.importing.report import FindingCallback, ImportReport
from seriatim.dataset.importing.rows import MARKET_ROW, Action
from seriatim.dataset.importing.status_files import StatusFiles, status_reader
from seriatim.dataset.times import SECOND_NS, format_time
from seriatim.engine.sizes import size_parts
from seriatim.errors import ConfigError
from seriatim.sequencer.replica import State, read_state

FEEDS: dict[str, type[Feed]] = {
    feed.name: feed for feed in (LobsterFeed, ItchFeed, DbnFeed, csv_mbo.CsvMboFeed, csv_orders.CsvFeed)
}
HEAD_BYTES = 512
OTHER_FORMATS = {
    **dict.fromkeys(
        (b"\xd4\xc3\xb2\xa1", b"\x4d\x3c\xb2\xa1", b"\x0a\x0d\x0d\x0a"), "a packet capture: extract its messages"
    ),
    b"\x50\x2a\x4d\x18": "a DBZ file: convert it to DBN with Databento's `dbn` command",
    b"\0\x05T": "ITCH 4.1: only version 5.0 is supported",
    **dict.fromkeys((b"{", b"[{"), "JSON: save it as CSV"),
}
AHEAD_MAX_NS = 60 * SECOND_NS
"""How far a message's time may lie in the future. A node's clock would continue from the journal's last time."""
HOURS_ACTIONS = Action.PRE_OPEN, Action.OPEN, Action.CLOSE
SESSION_MAX_NS = 16 * 3_600 * SECOND_NS
"""Files that span more than this may have a close. Nasdaq trades for so long."""
ORDERING_SHARE = 0.2
"""The part of the progress that stands for the pass which orders several files."""


def detect_format(path: Path) -> str:
    """Detect a file's format from its content, and return its name. Raises ConfigError if it is unsupported."""
    with open_binary(path, wanted=Feed.member) as file:
        head = file.read(HEAD_BYTES)
    if is_dbn(head) or is_itch(head):
        return "dbn" if is_dbn(head) else "itch"
    for magic, advice in OTHER_FORMATS.items():
        if head.startswith(magic):
            raise ConfigError(f"{path} is {advice}")
    lines = first_lines(path)
    if head[257:262] == b"ustar" or "\0" in "".join(lines):
        kind = "a tar archive: unpack it" if head[257:262] == b"ustar" else "not text, ITCH 5.0 or DBN"
        raise ConfigError(f"{path} is {kind}")
    if not any(line.strip() for line in lines):
        raise ConfigError(f"{path} is empty")
    return "databento-csv" if _is_databento(lines) else "lobster" if _is_lobster(lines) else "csv"


def _is_databento(lines: list[str]) -> bool:
    """True if the columns have Databento's names, and the actions are not words."""
    header = find_header(lines, csv_mbo.COLUMN_NAMES, {})
    if not set(csv_mbo.REQUIRED) <= set(header.columns):
        return False
    if find_header(lines, csv_columns.COLUMN_NAMES, {}).columns.keys() & {"status", "time_in_force"}:
        return False
    actions = (split(line, header.separator)[header.columns["action"] :][:1] for line in lines[header.line :])
    return not any(name_key(cell) in csv_words.ACTIONS and len(cell) > 1 for cells in actions for cell in cells)


def _is_lobster(lines: list[str]) -> bool:
    """True if the first message has numbers only, apart from LOBSTER's seventh column, and no header contradicts it."""
    header = find_header(lines, csv_columns.COLUMN_NAMES, {})
    rows = (cells_of(line)[0] for line in lines)
    cells = next((cells for cells in rows if not is_header_line(cells) and len(cells) > 3), [])
    if len(header.columns) >= len(csv_columns.REQUIRED):
        if header.columns.keys() & {"status", "time_in_force"} or name_key(header.name_of("action")) == "exectype":
            return False
        action = header.columns.get("action", len(cells))
        return action < len(cells) and number_of(cells[action]) >= 0
    return bool(cells) and not any(cell[:1].isalpha() for cell in cells[1:6])


def import_file(
    path: Path | Sequence[Path],
    folder: Path,
    options: ImportOptions | None = None,
    *,
    on_progress: Callable[[float], None] = lambda _: None,
    on_finding: FindingCallback | None = None,
) -> dict[str, Any]:
    """Import a file of market data, or several in any order, as a new journal in `folder`, and return the report.

    Raises ConfigError for an invalid file or option, `JournalError` and OSError. A failed import leaves no journal.
    """
    options, start = options or ImportOptions(), time.monotonic()
    paths = [path] if isinstance(path, Path) else list(path)
    for each in filter(None, (*paths, options.trades)):
        if each.exists() and not each.is_file():
            raise ConfigError(f"{each} is not a regular file, but the import reads it twice: save it to a file first")
    feed, statuses = _open_feed(paths, options)
    with new_journal(folder) as journal, closing(feed.batches()) as batches:
        done = ORDERING_SHARE if len(paths) > 1 else 0
        if done:
            _order_files(feed, statuses, lambda fraction: on_progress(done * fraction))
        run = _Import(feed, journal, ImportReport(feed, on_finding))
        for rows in batches:
            run.apply(rows)
            on_progress(done + (1 - done) * feed.files.progress(feed.passes))
        result = run.finish()
    return {
        "journal": str(folder),
        **result,
        "snapshots": journal.snapshots,
        "seconds": round(time.monotonic() - start, 3),
    }


def _open_feed(paths: list[Path], options: ImportOptions) -> tuple[Feed, dict[Path, type[MboFeed]]]:
    """A feed of the files of orders, and the reader of each status file."""
    check_distinct(paths)
    paths, member = without_book_files(paths), FEEDS[options.format or "csv"].member
    if not paths:
        raise ConfigError("there is no file to import")
    statuses = {path: reader for path in paths if (reader := status_reader(path, member))}
    if not (orders := [path for path in paths if path not in statuses]):
        raise ConfigError(f"{paths[0]} has status records, without orders: request the schema mbo, and pass both files")
    doubts = [] if options.format in ("itch", "dbn") else [check_not_levels(path, options.column) for path in orders]
    formats = {options.format or ("csv" if options.column else detect_format(path)): path for path in orders}
    (name, path), *others = formats.items()
    if others:
        other, other_path = others[0]
        raise ConfigError(f"{path} has the format {name}, but {other_path} has {other}: pass files of one format")
    feed = FEEDS[name](path, options)
    feed.files.paths = orders
    feed.warnings += filter(None, doubts)
    if statuses and not isinstance(feed, MboFeed):
        raise ConfigError(f"{next(iter(statuses))} has Databento's status records, but {path} has the format {name}")
    return feed, statuses


def _order_files(feed: Feed, statuses: dict[Path, type[MboFeed]], on_progress: Callable[[float], None]) -> None:
    """Read the times of all files, and give the feed those that have messages, in time order."""
    readers: dict[Path, type[Feed]] = dict.fromkeys(feed.files.paths, type(feed)) | statuses
    spans = []
    for count, (path, reader) in enumerate(readers.items(), 1):
        if span := span_of(reader(path, ImportOptions() if path in statuses else feed.options)):
            spans.append(span)
        else:
            feed.notes.append(f"{path.name} has no messages")
        on_progress(count / len(readers))
    if not (orders := in_time_order(span for span in spans if span.path not in statuses)):
        return
    feed.files.paths = [span.path for span in orders]
    if ordered := {span.path: statuses[span.path] for span in in_time_order(s for s in spans if s.path in statuses)}:
        assert isinstance(feed, MboFeed)
        feed.merge = StatusFiles(feed, ordered, orders[0].first_ns, orders[-1].last_ns).merge
        feed.states_hours = True


def _check_times(feed: Feed, rows: np.ndarray) -> None:
    is_invalid = (rows["time_ns"] <= 0) | (rows["time_ns"] > time.time_ns() + AHEAD_MAX_NS)
    if is_invalid.any():
        row = rows[is_invalid.argmax()]
        time_ns, (path, message) = int(row["time_ns"]), feed.files.locate(row["message"])
        problem = f"is in the future, at {format_time(time_ns)}" if time_ns > 0 else "has no valid time"
        raise ConfigError(f"{path}: message {message:,} {problem}; check the date and the zone")


class _Import:
    """One import: passes a feed's rows to the native importer, and its output to the journal and the report."""

    def __init__(self, feed: Feed, journal: NewJournal, report: ImportReport) -> None:
        self._feed, self._journal, self._report = feed, journal, report
        self._importer = Importer(feed.crossing)
        self._declared = 0
        self._first_ns: int | None = None
        self._states_hours = False

    def apply(self, rows: np.ndarray) -> None:
        for terms in self._feed.instruments[self._declared :]:
            sizes = size_parts("tick_size", terms.tick_size), size_parts("lot_size", terms.lot_size)
            self._importer.declare(terms.id, terms.symbol.encode().ljust(SYMBOL_BYTES, b"\0"), *sizes)
        self._declared = len(self._feed.instruments)
        self._report.add_messages(rows)
        is_kept = rows["action"] != 0
        if len(rows := rows if is_kept.all() else rows[is_kept]):
            if self._importer.state().seq >= self._journal.next_snapshot_seq:
                self._journal.add_snapshot(*self._snapshot())
            _check_times(self._feed, rows)
            self._first_ns = self._first_ns or self._start(rows)
            if self._feed.depth is None:
                self._importer.apply(rows)
            else:
                self._importer.apply_with_depth(rows, self._feed.depth.ravel())
            self._take_output()

    def _start(self, rows: np.ndarray) -> int:
        """Pass on the coverage and any file of trades, and return the journal's first time."""
        first_ns, has_status = int(rows["time_ns"][0]), bool(np.isin(rows["action"], HOURS_ACTIONS).any())
        self._states_hours = has_status or self._feed.states_hours
        self._importer.describe(self._feed.coverage.tag, self._states_hours)
        if self._feed.options.trades is None or not len(tape := self._feed.tape):
            return first_ns
        _check_times(self._feed, tape)
        self._importer.set_tape(tape)
        return min(first_ns, int(tape["time_ns"][0]))

    def _snapshot(self) -> tuple[bytes, State]:
        data = self._importer.snapshot(self._journal.journal_id)
        self._take_output()
        return data, read_state(self._importer.state())

    def _take_output(self) -> None:
        blocks, findings, confirmations, times_adjusted, adjustment_max_ns = self._importer.take_output()
        for block in blocks:
            self._journal.append(block)
        self._report.add_findings(np.frombuffer(findings, MARKET_ROW))
        self._report.confirmations += confirmations
        self._report.times_adjusted += times_adjusted
        self._report.adjustment_max_ns = max(self._report.adjustment_max_ns, adjustment_max_ns)

    def finish(self) -> dict[str, Any]:
        feed = self._feed
        if self._report.has_only_levels:
            raise holds_levels(
                feed.path, "by the types or flags of its records", "request mbo of a dataset with orders"
            )
        if self._first_ns is None:
            causes = "".join(
                "; {count:,} are {description}".format(**each) for each in self._report.left_out().values()
            )
            raise ConfigError(f"{feed.files} has no orders among its {feed.messages:,} messages{causes}")
        self._importer.finish()
        if count := self._importer.trades_out_of_hours:
            feed.warnings.append(
                f"{count:,} of the trades are outside of the stated trading hours, so they are reported trades; "
                "check that the status records cover every day"
            )
        (data, state), trades, volumes = self._snapshot(), self._importer.trades, self._importer.volumes()
        if not self._states_hours and state.time_ns - self._first_ns > SESSION_MAX_NS:
            feed.notes.append(
                "no trading hours are stated, so a backtest ends a day after 8 quiet hours or after 24 hours, and "
                "misses a shorter break; for Databento's data, add the files of the schema status"
            )
        del self._importer  # free its memory before the snapshot is loaded for verification
        self._journal.add_last_snapshot(data, state)
        return {
            **self._report.as_dict(volumes),
            "instruments": [
                {
                    "id": terms.id,
                    "symbol": terms.symbol,
                    "tick_size": f"{terms.tick_size:f}",
                    "lot_size": f"{terms.lot_size:f}",
                }
                for terms in feed.instruments
            ],
            "commands": state.seq,
            "trades": trades,
            "live_orders": state.live_orders,
            "first_time_ns": self._first_ns,
            "last_time_ns": state.time_ns,
            "outcome_hash": f"{state.outcome_hash:016x}",
        }
