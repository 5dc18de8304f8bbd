"""Typed event objects, and the named accessors for columns whose meaning depends on the event kind."""

import copy
import pickle
from dataclasses import asdict
from typing import get_args

import numpy as np
import pytest

from seriatim.engine import (
    EVENT,
    Administered,
    ArrayError,
    CancelReason,
    ClientEvent,
    ColumnName,
    EventArray,
    EventKind,
    EventsMissed,
    MissedReason,
    Outcome,
    OutcomeKind,
    RejectReason,
    SessionClosed,
    SessionEnd,
    Triggered,
    events_of,
)
from seriatim.schemas import DefineInstrument


def rows_of(*kinds: int, **values: int) -> EventArray:
    """One row per kind. By default each numeric column has a distinct value, and each enum column is 1."""
    rows = np.zeros(len(kinds), EVENT).view(EventArray)
    for index, name in enumerate(EVENT.names or ()):
        rows[name] = values.get(name, 1 if EVENT[name].itemsize <= 2 else 10 + index)
    rows["kind"] = kinds
    return rows


ALL_KINDS = rows_of(*EventKind)


def test_the_types_list_every_event_class_and_column():
    assert set(map(type, ALL_KINDS.typed())) == set(get_args(ClientEvent))
    assert get_args(ColumnName) == EVENT.names


def test_pickled_and_copied_events_keep_their_seq_time_and_number():
    events = ALL_KINDS.typed()
    for version in (events, pickle.loads(pickle.dumps(events)), copy.deepcopy(events)):
        assert version == events
        assert {(event.seq, event.time_ns, event.number) for event in version} == {(10, 11, 12)}


def test_the_stamp_does_not_affect_equality():
    (event,) = events_of(rows_of(EventKind.TRIGGERED), lambda _: pytest.fail("no terms are needed"))
    unstamped = Triggered(**asdict(event))
    assert (event, event.seq, unstamped.seq) == (unstamped, 10, 0)


def test_events_pickled_by_an_earlier_release_still_load():
    stored = b"\x80\x02cseriatim.engine.events\nTriggered\n)\x81](K\x01K\x02K\x03K\x04eb."
    event = pickle.loads(stored)
    assert (event, event.seq) == (Triggered(1, 2, 3, 4), 0)


def test_a_fill_has_the_fields_of_its_own_party():
    (fill,) = rows_of(EventKind.FILLED, order_id=1, cl_ord_id=2, leaves=3, session=4, orig_cl_ord_id=5).typed()
    assert (fill.order_id, fill.cl_ord_id, fill.leaves, fill.session, fill.trade_id) == (1, 2, 3, 4, 5)


def test_client_only_rows_convert_to_their_event_classes():
    kinds = EventKind.SESSION_CLOSED, EventKind.EVENTS_MISSED, EventKind.INSTRUMENT_DEFINED
    assert rows_of(*kinds, session=3, quantity=7, instrument=5, reason=3).typed() == [
        SessionClosed(3, SessionEnd.REPLACED),
        EventsMissed(7, 3, MissedReason.GONE),
        Administered(DefineInstrument.TEMPLATE_ID, 5, 3),
    ]


@pytest.mark.parametrize("kind", OutcomeKind)
def test_an_outcome_has_a_reason_only_if_it_is_a_reject(kind: OutcomeKind):
    reason = RejectReason.BOOK_FULL if kind is OutcomeKind.REJECTED else None
    rows = rows_of(EventKind.OUTCOME, outcome=kind, reason=reason or 0, order_id=4, cl_ord_id=5, quantity=6)
    assert rows.typed() == [Outcome(12, kind is not OutcomeKind.NOT_EXECUTED, 10, 11, 4, 5, 6, reason, kind)]


@pytest.mark.parametrize("rows", [rows_of(200), rows_of(EventKind.CANCELLED, reason=200)], ids=["kind", "enum"])
def test_an_unknown_row_is_an_error(rows: EventArray):
    with pytest.raises(ArrayError, match="at seq 10"):
        rows.typed()


SHARED_NAMES = """
    trade_id orig_cl_ord_id affected phase stop_price display_quantity minimum_quantity expire_time_ns self_trade_group
    self_trade_prevention
"""
FIELDS_OF_ACCESSOR = {
    **{name: [name] for name in SHARED_NAMES.split()},
    "mass_cancel_response": ["response"],
    "event_count": ["events", "count"],
    "session_end": ["end"],
    "instructions": ["post_only"],
}


@pytest.mark.parametrize("accessor", FIELDS_OF_ACCESSOR)
def test_an_accessor_returns_the_typed_events_field_or_zero_if_it_has_none(accessor: str):
    expected = [sum(getattr(event, name, 0) for name in FIELDS_OF_ACCESSOR[accessor]) for event in ALL_KINDS.typed()]
    assert any(expected)
    assert getattr(ALL_KINDS, accessor).tolist() == expected


@pytest.mark.parametrize(
    ("accessor", "enum"),
    [("reject_reason", RejectReason), ("cancel_reason", CancelReason), ("missed_reason", MissedReason)],
)
def test_each_kind_of_reason_has_its_own_accessor(accessor: str, enum: type):
    rows = rows_of(*EventKind, outcome=OutcomeKind.REJECTED)
    expected = [int(isinstance(getattr(event, "reason", None), enum)) for event in rows.typed()]
    assert getattr(rows, accessor).tolist() == expected


def test_an_account_is_not_taken_for_an_administered_id():
    assert rows_of(EventKind.ADMINISTERED, EventKind.ACCEPTED, account=7).administered_id.tolist() == [7, 0]


def test_a_write_to_an_accessor_is_refused():
    with pytest.raises(ValueError, match="read-only"):
        ALL_KINDS.trade_id[0] = 1
    with pytest.raises(AttributeError, match="read-only"):
        ALL_KINDS.trade_id = 1


def test_events_are_selected_by_kind():
    selected = ALL_KINDS.of_kind(EventKind.TRADE_BUSTED, EventKind.FILLED)
    assert selected.columns()["kind"].tolist() == ["FILLED", "TRADE_BUSTED"]
    assert (ALL_KINDS[:0].of_kind(EventKind.FILLED).typed(), ALL_KINDS[:0].trade_id.tolist()) == ([], [])


def test_the_end_of_a_session_is_not_shown_as_a_cancel_reason():
    columns = rows_of(EventKind.SESSION_CLOSED, reason=SessionEnd.LOGOFF).columns()
    assert (columns["end"].tolist(), columns["reason"].tolist()) == (["LOGOFF"], [""])
