"""Imports market data, and reads the resulting journal with the reference engine."""

import json
import os
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest

from seriatim import open_journal
from seriatim.dataset.source import JournalRange
from seriatim.engine import Filled, Rejected
from seriatim.engine.reference import ReferenceEngine
from seriatim.journal import JournalReader
from seriatim.schemas import Side, TradingPhase
from tests.command_line import error_of, output_of

ROOT = Path(__file__).resolve().parents[2]
AAPL = Path(os.environ.get("SERIATIM_DATA", ROOT.parent / "shared/data/aapl-2012-06-21-message-50.csv.gz"))
DATA = AAPL.parent
needs_data = pytest.mark.skipif(not (DATA / "bitstamp").is_dir(), reason=f"the real files are not in {DATA}")


def save(folder: Path, content: bytes | str, name: str = "OAK_2012-06-21.dat") -> Path:
    path = folder / name
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    return path


def import_file(file: Path, journal: Path, *options: object) -> dict[str, Any]:
    return json.loads(output_of("journal", "import", file, journal, "--json", *options))


def refusal(folder: Path, content: bytes | str, *options: object, name: str = "OAK_2012-06-21.dat") -> str:
    """Assert that an import fails and leaves no files, and return its error message."""
    file = save(folder, content, name)
    before = set(folder.iterdir())
    message = error_of("journal", "import", file, folder / "refused", *options)
    assert set(folder.iterdir()) == before
    return message


class Imported:
    """An import's report, and its journal as the reference engine executes it."""

    def __init__(self, folder: Path, content: bytes | str, *options: object) -> None:
        self.journal = folder / f"journal-{len(list(folder.iterdir()))}"
        self.report = import_file(save(folder, content), self.journal, *options)
        self.engine = ReferenceEngine()
        self.trades: list[tuple[int, str, Decimal, Decimal]] = []
        """Time, symbol, price and quantity of the matched trades."""
        self.makers: list[int] = []
        with JournalReader(self.journal) as reader:
            for block in reader:
                for frame in block.frames():
                    self._execute(frame.time_ns, bytes(frame.body))

    def _execute(self, time_ns: int, command: bytes) -> None:
        """Execute a session's command. Its 40-byte header has the session id at offset 24."""
        if not (session := int.from_bytes(command[24:28], "little")):
            return
        for event in self.engine.execute_bytes(session, command[40:], time_ns):
            assert not isinstance(event, Rejected), event
            if isinstance(event, Filled) and event.contra is not None:
                terms = self.engine.instrument(event.instrument)
                assert terms is not None
                self.trades.append(
                    (time_ns, terms.symbol, event.price * terms.tick_size, event.quantity * terms.lot_size)
                )
                self.makers.append(event.contra.cl_ord_id)

    def orders(self, side: int, symbol: str = "OAK") -> list[tuple[int, Decimal, Decimal]]:
        """ClOrdID, price and quantity, in priority order."""
        (instrument,) = (terms["id"] for terms in self.report["instruments"] if terms["symbol"] == symbol)
        terms = self.engine.instrument(instrument)
        assert terms is not None
        return [
            (cl_ord_id, price * terms.tick_size, leaves * terms.lot_size)
            for price, _, _ in self.engine.levels(instrument, Side(side), 1_000)
            for _, cl_ord_id, leaves, _, _ in self.engine.queue(instrument, side, price)
        ]

    @property
    def findings(self) -> dict[str, int]:
        return {name: found["count"] for name, found in (self.report["differences"] | self.report["left_out"]).items()}


def steps(journal: Path, symbol: str = "OAK") -> list[tuple[int, str]]:
    """The time and a short form of each command of a symbol, such as `new_order 7`, `auction 400` or `closed`."""
    opened, source, found = open_journal(journal), JournalRange(journal), []
    kinds = {row["seq"]: row["reported"] for row in opened.trades.select("seq", "reported").to_arrow().to_pylist()}
    commands = opened.commands.to_arrow()
    for row, time_ns in zip(commands.to_pylist(), commands["time"].cast("int64").to_pylist(), strict=True):
        assert row["reject_reason"] is None, row
        if row["symbol"] != symbol or row["command"] == "define_instrument":
            continue
        if row["command"] == "set_phase":
            with source.replica_at(row["seq"]) as replica:
                (phase,) = (each["phase"] for each in replica.instruments() if each["id"] == row["instrument"])
            found.append((time_ns, TradingPhase(phase).name.lower()))
        elif row["command"] == "report_trade":
            found.append((time_ns, f"{kinds[row['seq']]} {row['quantity']:.0f}"))
        elif row["session_name"] == "takers":
            found.append((time_ns, f"{row['command'].replace('new_order', 'take')} {row['quantity'] or 0:.0f}"))
        else:
            found.append((time_ns, f"{row['command']} {row['client_order_id'] or row['orig_client_order_id']}"))
    return found
