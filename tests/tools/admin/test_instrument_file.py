"""The CSV file of `seriatim admin instrument import`."""

from decimal import Decimal
from pathlib import Path

import pytest

from seriatim.engine import Instrument, InstrumentTable
from seriatim.errors import ConfigError
from seriatim.tools.commands.admin.instrument_file import plan_listing, read_instruments

CENT, ONE = Decimal("0.01"), Decimal(1)
VENUE = InstrumentTable(
    [Instrument(1, "OAK", CENT, ONE), Instrument(2, "ELM", CENT, ONE), Instrument(3, "OAK", ONE, ONE)], {1: 3, 2: None}
)
HEADER = "symbol,tick size,lot size,id\n"


def plan(folder: Path, text: str, encoding: str = "utf-8") -> list[Instrument]:
    (path := folder / "instruments.csv").write_bytes(text.encode(encoding))
    return plan_listing(read_instruments(path), VENUE)


@pytest.mark.parametrize(
    ("text", "encoding"),
    [
        ("symbol,tick_size,lot_size\nNA,0.005,1000\n0700,0.00000001,1", "utf-8"),
        (
            'Listings,,\r\n,,\r\nTicker,Tick Size ($),Lot\r\nNA,$0.005,"1,000"\r\n\'0700,1.00E-08,1\r\n,,\r\n',
            "utf-8-sig",
        ),
        ('Name;Lot size;Tick size;Symbol\nSociété;1.000;0,005;NA\n;1;1E-08;="0700"\n', "cp1252"),
        ("no,symbol,tick,lot\n#1,NA,0.005,1000\n# 2,FIR,1,1\n#3,0700,1e-8,1\n", "utf-8"),
        ("symbol\ttick\tlot\r\n NA \t0.0050\t1000.00\r\n0700\t1e-8\t1\r\n", "utf-16"),
    ],
)
def test_common_spreadsheet_export_formats_give_the_same_instruments(tmp_path: Path, text: str, encoding: str):
    expected = [Instrument(4, "NA", Decimal("0.005"), Decimal(1000)), Instrument(5, "0700", Decimal("1E-8"), ONE)]
    assert plan(tmp_path, text, encoding) == expected


def test_an_old_file_undoes_no_amendment_or_delisting(tmp_path: Path):
    missing = plan(tmp_path, HEADER + "OAK,0.01,1,1\nELM,0.01,1\nASH,1,1\nFIR,1,1,4")
    assert [(terms.id, terms.symbol) for terms in missing] == [(5, "ASH"), (4, "FIR")]


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("symbol,tick\nASH,1", "no column for the lot_size"),
        ("symbol;tick;lot\nASH;1;1.000", "line 2.*ambiguous separator"),
        (HEADER + "ASH,1,1\n#FIR,1,1\n", "line 3.*name or a comment"),
        (HEADER + "ASH,1,100,5\nFIR,1,10", "line 3.*'id' is missing"),
        (HEADER + 'ASH,1,1,"5', "line 2.*quotation mark"),
        (HEADER, "no instrument"),
        (HEADER + "ASH,0,1", "line 2, column 'tick size'.*above 0"),
        (HEADER + "A SH,1,1", "without spaces"),
        (HEADER + "ASH,1,1\nTotal,1,1", "row of totals"),
        (HEADER + "Mar-26,1,1", "converted by a spreadsheet"),
        (HEADER + "ASH,1,1\nASH,1,1", "line 3: ASH .*symbol .*line 2"),
        (HEADER + "ASH,1,1,2", "ELM has"),
        (HEADER + "OAK,5,1", "instrument amend"),
    ],
)
def test_an_invalid_file_is_refused_with_the_cause(tmp_path: Path, text: str, cause: str):
    with pytest.raises(ConfigError, match=cause):
        plan(tmp_path, text)
