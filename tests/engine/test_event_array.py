"""Event arrays: printing, named columns, and suitability for data frames and files."""

import pickle
from dataclasses import fields, is_dataclass
from decimal import Decimal
from enum import Enum

import numpy as np
import pytest

from seriatim.engine import (
    COMMAND,
    EVENT,
    LEVEL,
    LIVE_ORDER,
    QUEUED,
    Engine,
    EventArray,
    EventKind,
    NewOrder,
    Side,
    command_row,
)
from seriatim.engine.event_rows import events_of
from seriatim.marketdata import RESTING, UPDATE
from seriatim.recorder.event_log import TERMS
from seriatim.recorder.event_log.layout import describe
from seriatim.recorder.follow import COMMAND_ROW
from seriatim.schemas import MissedReason

COLUMNS = """
    seq time_ns number order_id cl_ord_id orig_cl_ord_id price quantity leaves contra_order_id contra_cl_ord_id
    contra_leaves contra_session session index instrument account template_id kind side ord_type time_in_force reason
    liquidity priority_kept flags outcome reserved
"""


@pytest.fixture
def events() -> np.ndarray:
    """The events of two orders that trade: Accepted, Accepted, Filled."""
    engine = Engine()
    engine.define_instrument(1, "OAK", tick_size=Decimal("0.01"), lot_size=Decimal(1))
    orders = [command_row(7, NewOrder(1, 1, Side.SELL, 3, 10_050)), command_row(8, NewOrder(1, 1, Side.BUY, 2, 10_060))]
    return engine.apply_array(np.concatenate(orders))


@pytest.mark.parametrize("dtype", [COMMAND, EVENT, LEVEL, LIVE_ORDER, QUEUED, COMMAND_ROW, TERMS, UPDATE, RESTING])
def test_every_column_holds_numbers_or_text(dtype: np.dtype):
    """Data frames and files support no other types."""
    assert {dtype[name].kind for name in dtype.names or ()} <= set("iufS")


def test_event_rows_have_no_padding():
    """Some numpy copies drop padding, which would lose bytes of the event log."""
    assert sum(EVENT[name].itemsize for name in EVENT.names or ()) == EVENT.itemsize == 128


def test_an_event_prints_its_kind_and_fields(events: np.ndarray):
    accepted, _, filled = map(str, events)
    assert accepted == (
        "Accepted order_id=1 cl_ord_id=1 price=10050 quantity=3 session=7 instrument=1 account=0 side=SELL "
        "ord_type=LIMIT time_in_force=GOOD_TILL_CANCEL"
    )
    assert filled.startswith("Filled own={order_id=2 cl_ord_id=1 leaves=0 session=8} contra={order_id=1 ")
    assert filled.endswith(" number=1")


def test_an_array_prints_one_event_per_line_and_elides_long_arrays(events: np.ndarray):
    assert str(events) == "\n".join(map(str, events))
    assert repr(events) == f"3 events\n{events}"
    lines = str(np.tile(events, 1_000)).splitlines()
    assert lines == [*map(str, events), "… 2,994 more …", *map(str, events)]


@pytest.mark.parametrize(
    ("fields", "text"),
    [
        (
            {"kind": EventKind.OUTCOME, "number": 4, "seq": 9, "outcome": 1},
            "Outcome ACCEPTED order_id=0 cl_ord_id=0 number=4 seq=9",
        ),
        ({"kind": EventKind.SESSION_CLOSED, "session": 3}, "SessionClosed session=3"),
        (
            {
                "kind": EventKind.EVENTS_MISSED,
                "session": 3,
                "quantity": 7,
                "reason": MissedReason.GONE,
                "seq": 9,
            },
            "EventsMissed GONE count=7 session=3 seq=9",
        ),
        ({"kind": EventKind.INSTRUMENT_DEFINED, "instrument": 5}, "InstrumentDefined instrument=5 session=0"),
    ],
)
def test_rows_of_other_event_kinds_print_too(fields: dict[str, int], text: str):
    row = np.zeros(1, EVENT)
    for name, value in fields.items():
        row[name] = value
    assert str(row[0]) == text


def test_a_row_of_an_unknown_kind_prints_as_numbers():
    assert str(np.zeros(1, EVENT)[0]).startswith("(0, 0, ")


def test_columns_are_plain_arrays_and_slices_are_event_arrays(events: np.ndarray):
    for part in (
        events[1:],
        events[events["kind"] == EventKind.FILLED],
        events[[0, 2]],
        pickle.loads(pickle.dumps(events)),
    ):
        assert isinstance(part, EventArray)
    for column in (events["price"], events[["price", "quantity"]], events["price"] * 2):
        assert type(column) is np.ndarray
    assert isinstance(np.concatenate((np.zeros(1, EVENT), events)), EventArray)


def test_the_event_log_row_description_is_unchanged():
    """The description is compared on opening: a log with a different one would be deleted and rebuilt."""
    assert describe(b"") == {"format": 1, "cluster": "", "row_bytes": 128, "row": COLUMNS.split()}


def test_named_columns_show_enum_names(events: np.ndarray):
    columns = events.columns()
    assert list(columns)[:5] == ["kind", "side", "price", "quantity", "leaves"]
    assert columns["kind"].tolist() == ["ACCEPTED", "ACCEPTED", "FILLED"]
    assert columns["side"].tolist() == ["SELL", "BUY", "BUY"]
    assert columns["time_in_force"].tolist() == ["GOOD_TILL_CANCEL", "GOOD_TILL_CANCEL", ""]
    assert columns["trade_id"].tolist() == [0, 0, 1]
    assert not columns.keys() & {"account", "time", "priority_kept", "orig_cl_ord_id"}  # all zero
    assert list(events[:0].columns()) == list(columns)[:8]


def test_named_columns_show_times_as_datetime64():
    row = np.zeros(2, EVENT).view(EventArray)
    row["time_ns"] = 1_700_000_000_123_456_789, 0
    assert row.columns()["time"].astype(str).tolist() == ["2023-11-14T22:13:20.123456789", "NaT"]


UNCONVERTIBLE_KINDS = {
    EventKind.OUTCOME,
    EventKind.SESSION_CLOSED,
    EventKind.INSTRUMENT_DEFINED,
    EventKind.EVENTS_MISSED,
}
"""Client-only kinds, and `INSTRUMENT_DEFINED`, whose terms do not fit a row."""
COLUMN_OF_FIELD = {"shown": "quantity", "volume": "quantity", "template_id": "command", "expire_time_ns": "expire_time"}


@pytest.mark.parametrize("kind", sorted(set(EventKind) - UNCONVERTIBLE_KINDS))
def test_named_columns_match_the_event_objects(kind: EventKind):
    """Uses a row in which all numbers differ and every enum has the value 1."""
    row = np.zeros(1, EVENT).view(EventArray)
    for index, name in enumerate(EVENT.names or ()):
        row[name] = 1 if EVENT[name].itemsize == 1 else 10 + index
    row["kind"], row["template_id"] = kind, 1 if kind == EventKind.ACCEPTED_EXTENDED else 10
    (event,) = events_of(row, lambda _: pytest.fail("no terms are needed"))
    columns = {name: column[0] for name, column in row.columns().items()}
    if kind == EventKind.ACCEPTED_EXTENDED:
        assert columns["instructions"] == "POST_ONLY"
    for field in fields(event):
        value = getattr(event, field.name)
        if is_dataclass(value):
            prefix = "contra_" if field.name == "contra" else ""
            expected = {f"{prefix}{part.name}": getattr(value, part.name) for part in fields(value)}
        else:
            expected = {COLUMN_OF_FIELD.get(field.name, field.name): value}
        for name, part in expected.items():
            if name == "command":
                assert columns[name] == "NewOrder"
            elif name == "expire_time":
                assert columns[name].astype(int) == part
            elif name != "post_only":
                assert columns[name] == (part.name if isinstance(part, Enum) else part), name
