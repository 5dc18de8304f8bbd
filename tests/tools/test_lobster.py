"""`seriatim flow lobster` accepts every unambiguous file format, and explains what is wrong with any other."""

import json
import re
import warnings
from pathlib import Path

import numpy as np
import pytest

from seriatim.dataset.importing import numeric_text
from seriatim.engine import COMMAND, CommandKind, Engine
from seriatim.errors import ConfigError, NodeFailed
from seriatim.schemas import DefineInstrument
from seriatim.tools.flow import lobster, run_flow
from tests.command_line import output_of, run_process

VALID_LINE = "34200.004241176,1,16113575,18,5853300,1\n"
DAY = f"""\
{VALID_LINE}34200.1,1,16113584,100,5853200,-1
34200.25,5,0,7,5853250,-1
34201,2,16113584,40,5853200,-1
34201,4,16113575,18,5853300,1
34202.5,7,0,0,-1,-1
"""
ROWS = [line.split(",") for line in DAY.splitlines()]


def with_format(separator: str = ",", begin: str = "", end: str = "", quote: str = "") -> str:
    """DAY with another separator, a prefix and suffix on each line, and quotes around each cell."""
    return "".join(f"{begin}{separator.join(f'{quote}{cell}{quote}' for cell in row)}{end}\n" for row in ROWS)


def with_index_column(separator: str = ",") -> str:
    return "".join(f"{index}{separator}{line}\n" for index, line in enumerate(DAY.splitlines()))


def with_number_format(form: str, *columns: int) -> str:
    """DAY with some columns in another number format."""
    rows = [[form.format(float(cell)) if index in columns else cell for index, cell in enumerate(row)] for row in ROWS]
    return "".join(",".join(row) + "\n" for row in rows)


FORMS = {
    "byte-order mark": "\ufeff" + DAY,
    "semicolons": with_format(";"),
    "tabs": with_format("\t"),
    "blanks, as of numpy.savetxt": with_format(" "),
    "blanks after commas": with_format(", "),
    "quotes": with_format(quote='"'),
    "a trailing comma": with_format(end=","),
    "many trailing commas": with_format(end=",,,,"),
    "a seventh column": with_format(end=",null"),
    "a seventh column with names": with_format(end=",MPID"),
    "a heading": "Time,Event Type,Order ID,Size,Price,Direction\n" + DAY,
    "a heading as a comment": "# time,type,order_id,size,price,direction\n" + DAY,
    "a heading of numbers": "0,1,2,3,4,5\n" + DAY,
    "a heading of unknown names": "A,B,C,D,E,F\n" + DAY,
    "a title, a blank line and a heading": "AAPL\n\ntime,type,id,size,price,side\n" + DAY,
    "the separator for Excel": "sep=;\n" + with_format(";"),
    "an index": with_index_column(),
    "an index and a heading": ",time,type,order_id,size,price,direction\n" + with_index_column(),
    "an index without a name, as of R": "time,type,order_id,size,price,direction\n" + with_index_column(),
    "an index and a heading of numbers": ",0,1,2,3,4,5\n" + with_index_column(),
    "an index and a seventh column": with_index_column().replace("\n", ",null\n"),
    "floats": with_number_format("{:.1f}", 1, 2, 3, 4, 5),
    "floats with exponents": with_number_format("{:.18e}", 0, 1, 2, 3, 4, 5),
    "prices with short exponents": DAY.replace("5853300", "5.8533E+06").replace("34201,", "3.4201E+04,"),
    "decimal commas": with_format(";").replace(".", ","),
    "floats with decimal commas": with_number_format("{:.1f}", 1, 2, 3, 4, 5).replace(",", ";").replace(".", ","),
    "blank lines": DAY.replace("\n", "\n\n") + "\n \n",
    "rows of commas at the end": DAY + ",,,,,\n,,,,,\n",
    "no last newline": DAY.removesuffix("\n"),
    "columns in another order, with their names": "price,size,direction,type,time,order id\n"
    + "".join(",".join(row[index] for index in (4, 3, 5, 1, 0, 2)) + "\n" for row in ROWS),
}


def commands(path: Path, text: str) -> np.ndarray:
    path.write_text(text, encoding="utf-8")
    flow = lobster.read(path)
    assert flow.rows == len(ROWS)
    return flow.commands


@pytest.mark.parametrize("form", FORMS)
def test_every_unambiguous_form_gives_the_same_commands(tmp_path: Path, form: str):
    expected = commands(tmp_path / "plain.csv", DAY)
    assert expected["kind"].tolist() == [
        *(CommandKind.NEW_ORDER, CommandKind.NEW_ORDER, CommandKind.REDUCE_ORDER),
        CommandKind.NEW_ORDER,  # the incoming order of the execution
    ]
    assert expected["price"].tolist() == [5_853_300, 5_853_200, 5_853_200, 5_853_300]
    assert commands(tmp_path / "form.csv", FORMS[form]).tolist() == expected.tolist()


def test_a_file_is_read_in_blocks_that_end_at_line_boundaries(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    expected = commands(tmp_path / "plain.csv", DAY)
    for characters in (1, 50, 99):
        monkeypatch.setattr(numeric_text, "BLOCK_CHARACTERS", characters)
        assert commands(tmp_path / "plain.csv", DAY).tolist() == expected.tolist()
        assert "line 7, time: '34200' is before 34202.5" in refusal(tmp_path / "late.csv", DAY + "34200,1,7,1,1,1\n")


def refusal(path: Path, text: str) -> str:
    """The error message for a file that is refused. Warnings are treated as errors."""
    path.write_text(text, encoding="latin-1")
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        with pytest.raises(ConfigError) as raised:
            lobster.read(path)
    return str(raised.value)


@pytest.mark.parametrize(
    ("line", "field"),
    [
        ("34200.1,1,7,10,-100,1", "price: '-100'"),
        ("34200.1,1,7,10,0,1", "price: '0'"),
        ("34200.1,1,7,-10,100,1", "size: '-10'"),
        ("34200.1,1,7,0,100,1", "size: '0'"),
        ("34200.1,1,7,1.5,100,1", "size: '1.5'"),
        ("34200.1,1,7,nan,100,1", "size: 'nan'"),
        ("34200.1,1,7,,100,1", "size: ''"),
        ("34200.1,1,7,10,inf,1", "price: 'inf'"),
        ("34200.1,1,7,10,1000000000001,1", "price: '1000000000001' is not a whole number from 1 to 10^12"),
        ("34200.1,1,7,1" + "0" * 5_000 + ",100,1", "size: '1000"),
        ('34200.1,1,7,"1,000",100,1', "size: '1,000'"),
        ("34200.1,1,281474976710656,10,100,1", "order id: '281474976710656'"),
        ("34200.1,1,0,10,100,1", "order id: '0'"),
        ("34200.1,1,1.61E+07,10,100,1", "order id: '1.61E+07' has lost significant digits"),
        ("34200.1,1,7,10,100,0", "direction is 1 or -1, not 0"),
        ("34200.1,1,7,10,100,buy", "direction is 1 or -1, not buy"),
        ("34200.1,1,7,10,100,1.1", "direction is 1 or -1, not '1.1'; pandas read the first message as a header"),
        ("34200.1,1,7,10,100,7", "direction is 1 or -1, not 7"),
        ("34200.1,1,7,10,100,-7", "direction is 1 or -1, not '-7'"),
        ("34200.004241175,1,7,10,100,1", "time: '34200.004241175' is before 34200.004241176"),
        ("34200.004241175,7,7,10,100,1", "time: '34200.004241175' is before 34200.004241176"),
        ("34200.1,0,7,10,100,1", "type: '0'"),
        ("34200.1,8,7,10,100,1", "type: '8'"),
        ("34200.1,nan,7,10,100,1", "type: 'nan'"),
        ("nan,1,7,10,100,1", "time: 'nan'"),
        ("-1,1,7,10,100,1", "time: '-1'"),
        ("noon,1,7,10,100,1", "time: 'noon' is not seconds after midnight"),
        ("34200.1,1,7,10,100", "columns: 5"),
        ("34200.1,1,7,10,100,1,,2", "columns: 8"),
        ("34200.1,1,7,10,\x00\xff,1", "price: "),
    ],
)
def test_an_invalid_value_is_named_by_file_line_and_field(tmp_path: Path, line: str, field: str):
    path = tmp_path / "orders.csv"
    error = refusal(path, f"{VALID_LINE}\n{line}\n{VALID_LINE}")
    assert error.startswith(f"{path} is not a LOBSTER message file: line 3, {field}")
    assert len(error) < len(str(path)) + 200


@pytest.mark.parametrize(
    ("text", "error"),
    [
        (DAY.replace("5853300", "585.33"), "10,000"),
        (DAY + DAY, "line 7, time: '34200.004241176'.* 34202.5.* one day"),
        ("5859400,200,5853300,18\n", "LOBSTER order book.*that day's"),
        ("5859400,200,5853300,18,5859800,9,5853000,150\n", "LOBSTER order book"),
        ("ask,size,bid,size\n5859400.0,200.0,5853300.0,18.0\n", "LOBSTER order book"),
        ("\0\x0cS\0\0\0\0\n7,8\n", "NASDAQ ITCH"),
        ("x," * 999_999, "line 1, columns: "),
        ("," + "x" * 999_999, "line 1, columns: 2 where"),
        ("time,type,price,size\n" + DAY, "order .*time, type, price, size"),
        ("hello\n", "line 1, columns: 1 .*6"),
        ("time,type,order id,size,price,direction\n", "line 1, time: 'time'"),
        (DAY.replace("\n", ",5859400,200,5853300,18\n"), "line 1, columns: 10 .*6"),
        ("", "it has no lines"),
        ("\n\n", "it has no lines"),
    ],
)
def test_a_file_of_another_kind_is_identified_with_a_remedy(tmp_path: Path, text: str, error: str):
    assert re.search(error, refusal(tmp_path / "orders.csv", text))


def test_skipped_rows_are_counted_but_not_validated(tmp_path: Path):
    path = tmp_path / "orders.csv"
    path.write_text(VALID_LINE + "34201,5,0,0,0,0\n34202,7,0,0,-1,-1\n34203,6,-1,,x,1\n34204,3,16113575,18,5853300,1\n")
    flow = lobster.read(path)
    assert flow.rows == 5
    assert flow.commands["kind"].tolist() == [CommandKind.NEW_ORDER, CommandKind.CANCEL_ORDER]
    assert flow.commands["price"][0] == 5_853_300


def test_executions_of_omitted_orders_are_not_blamed_on_the_engine(tmp_path: Path):
    path = tmp_path / "orders.csv"
    path.write_text(DAY + "34203,4,16113999,18,5853400,-1\n")
    flow = lobster.read(path)
    assert flow.executions_left_out() == 1
    assert "level 1" in lobster.caveat(2, 1)
    assert lobster.caveat(4_067, 12) == ""  # a file of 50 levels: orders older than the day


def test_the_command_reports_the_error_in_one_line(tmp_path: Path):
    path = tmp_path / "orders.csv"
    path.write_text("34200.1,1,7,10,-100,1\n")
    completed = run_process("flow", "lobster", path)
    assert (completed.returncode, completed.stdout) == (1, "")
    reason = "line 1, price: '-100' is not a whole number from 1 to 10^12"
    assert completed.stderr == f"seriatim: {path} is not a LOBSTER message file: {reason}\n"


@pytest.mark.system
def test_the_file_name_does_not_affect_the_result(tmp_path: Path):
    """The name must not become the symbol: `Äpfel` is not a valid one, so every order would be rejected."""
    path = tmp_path / "Äpfel (1).csv"
    rows = commands(path, DAY)
    result = json.loads(output_of("flow", "lobster", path, "--json", "--durability", "relaxed"))
    assert (result["fills"], result["rejects"], result["live_orders"]) == (1, 0, 1)
    engine, rows["session"] = Engine(), 1
    engine.execute_bytes(1, bytes(lobster.TERMS))
    engine.apply_array(rows)
    assert result["outcome_hash"] == f"{engine.outcome_hash:016x}"


@pytest.mark.system
def test_a_definition_that_the_venue_refuses_ends_the_flow_with_its_reason():
    terms = DefineInstrument(
        instrument=1, symbol="", tick_size=lobster.TERMS.tick_size, lot_size=lobster.TERMS.lot_size
    )
    settings = {"durability": "relaxed", "channel": "ipc", "udp_port": 0, "journal": None, "segment_mib": 2}
    with pytest.raises(NodeFailed, match="define instrument was rejected: "):
        run_flow(np.zeros(0, COMMAND), terms, 0, lambda *_: {}, **settings)
