"""The `CALE` section: calendars, their instruments and the draft. It is omitted if there are none."""

from seriatim.engine.calendar_commands import DraftCalendarOffset, DraftCalendarPhase
from seriatim.engine.reference.snapshot.packing import SectionReader, pack
from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.limits import CALENDARS_MAX
from seriatim.engine.state.timetable import Timetable, is_valid_name, name_of

NAMES, OFFSET, PHASE, ASSIGNMENT = "16s48s", "Ii", "IBIB", "I16sq"
"""The `struct` layouts of the section's records."""


def write(state: EngineState) -> bytes:
    """Serialise the calendars by name, their instruments by id, and the draft."""
    parts = [pack("I", len(state.calendars))]
    for name, timetable in sorted(state.calendars.items()):
        parts += pack(NAMES, name.encode(), timetable.zone.encode()), _timetable(timetable)
    books = [book for _, book in sorted(state.books.items()) if book.calendar]
    parts.append(pack("I", len(books)))
    parts += (pack(ASSIGNMENT, book.terms.id, book.calendar.encode(), book.calendar_due_ns) for book in books)
    for session, draft in state.calendar_draft.items():
        parts += pack("I", session), _timetable(draft)
    return b"".join(parts)


def _timetable(timetable: Timetable) -> bytes:
    offsets = [pack(OFFSET, entry.since_seconds, entry.offset_seconds) for entry in timetable.offsets]
    phases = [pack(PHASE, entry.date, entry.weekday, entry.second, entry.phase) for entry in timetable.phases]
    return b"".join((pack("I", len(offsets)), *offsets, pack("I", len(phases)), *phases))


def read(reader: SectionReader, state: EngineState) -> None:
    """Read the section, after the instruments."""
    (count,) = reader.take("I")
    reader.check(count <= CALENDARS_MAX, "too many calendars")
    for _ in range(count):
        name, zone = map(name_of, reader.take(NAMES))
        reader.check(is_valid_name(name) and is_valid_name(zone), "an invalid name of a calendar or a time zone")
        state.calendars[name] = _read_timetable(reader, zone)
        reader.check(state.calendars[name].is_complete, "a calendar without a weekly phase")
    for _ in range(*reader.take("I")):
        instrument, padded, due_ns = reader.take(ASSIGNMENT)
        is_valid = instrument in state.books and name_of(padded) in state.calendars and due_ns >= 0
        reader.check(is_valid and instrument not in state.retired, "an invalid assignment of a calendar")
        state.books[instrument].calendar, state.books[instrument].calendar_due_ns = name_of(padded), due_ns
    if reader.has_remaining:
        (session,) = reader.take("I")
        state.calendar_draft = {session: _read_timetable(reader, "")}
    reader.finish()


def _read_timetable(reader: SectionReader, zone: str) -> Timetable:
    timetable = Timetable(zone=zone)
    for kind, layout in ((DraftCalendarOffset, OFFSET), (DraftCalendarPhase, PHASE)):
        for _ in range(*reader.take("I")):
            reader.check(timetable.append(kind(*reader.take(layout))), "an invalid entry of a calendar")
    reader.check(bool(timetable.offsets), "a calendar without an offset")
    return timetable
