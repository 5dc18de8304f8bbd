"""The `INST` section: terms, rules, phase, last price and schedule of each instrument, and the retired ids."""

from seriatim.engine.commands import SetInstrumentRules
from seriatim.engine.reference.nulls import decode_optional, encode_optional
from seriatim.engine.reference.snapshot.packing import SectionReader, pack, with_presence_flag
from seriatim.engine.state.engine_state import Book, EngineState, ScheduleEntry
from seriatim.engine.state.limits import PRICE_MAX, SCHEDULE_INTERVAL_MIN_NS, SCHEDULE_MAX
from seriatim.engine.state.validation import (
    instrument,
    is_valid_amendment,
    is_valid_instrument,
    is_valid_rules,
    phase_during_halt,
    sizes_of,
)
from seriatim.schemas import TradingPhase

# `struct` layouts, except `RULES` and `MINIMUMS`, which name the rules in their stored order.
TERMS = "I16sqbqb"
RULES = "band_low", "band_high", "collar", "reference_price", "order_quantity_max", "order_value_max"
MINIMUMS = "order_quantity_min", "order_value_min"
ENTRY = "qqB"
RETIRED = "I?I"


def write(state: EngineState) -> bytes:
    """Serialise the instruments by ascending id."""
    books = [state.books[number] for number in sorted(state.books)]
    retired = b"".join(
        pack(RETIRED, number, *with_presence_flag(state.retired[number])) for number in sorted(state.retired)
    )
    return pack("I", len(books)) + b"".join(_book(book, state.logic_version) for book in books) + retired


def _rule_names(logic_version: int) -> tuple[str, ...]:
    return RULES + MINIMUMS if logic_version >= 9 else RULES


def _book(book: Book, logic_version: int) -> bytes:
    sizes = [part for size in sizes_of(book.terms) for part in size]
    rule_values = [encode_optional(getattr(book.rules, name)) for name in _rule_names(logic_version)]
    entries = sorted(book.schedule, key=lambda entry: entry.index)
    return (
        pack(TERMS, book.terms.id, book.terms.symbol.encode("ascii"), *sizes)
        + _phase(book, logic_version)
        + pack(f"q{len(rule_values)}qB", book.last or 0, *rule_values, len(entries))
        + b"".join(pack(ENTRY, entry.time_ns, entry.interval_ns, entry.phase) for entry in entries)
    )


def _phase(book: Book, logic_version: int) -> bytes:
    """Serialise the phase and the halt flag. During a halt, `book.under_halt` is the phase that the halt overrides."""
    phase = book.phase if book.under_halt is None else book.under_halt
    return pack("B", phase) + (pack("?", book.under_halt is not None) if logic_version >= 4 else b"")


def read(reader: SectionReader, state: EngineState) -> None:
    """Read the instruments into empty books."""
    (count,) = reader.take("I")
    names = _rule_names(state.logic_version)
    for _ in range(count):
        terms = instrument(*reader.take(TERMS))
        reader.check(is_valid_instrument(terms), "invalid instrument terms")
        phase, under_halt = _read_phase(reader, state.logic_version)
        last, *rule_values, entry_count = reader.take(f"q{len(names)}qB")
        reader.check(0 <= last <= PRICE_MAX, "a last price out of range")
        rules = SetInstrumentRules(
            instrument=terms.id, **dict(zip(names, map(decode_optional, rule_values), strict=True))
        )
        reader.check(is_valid_rules(rules), "invalid instrument rules")
        book = Book(terms, rules, phase, under_halt, last or None)
        reader.check(entry_count <= SCHEDULE_MAX, "too many scheduled phases")
        for _ in range(entry_count):
            book.schedule.append(_entry(reader, state))
        state.books[terms.id] = book
    while state.logic_version >= 7 and reader.has_remaining:
        _read_retired(reader, state)


def _read_retired(reader: SectionReader, state: EngineState) -> None:
    number, is_amended, successor = reader.take(RETIRED)
    reader.check(number in state.books and number > next(reversed(state.retired), -1), "an invalid retired id")
    book = state.books[number]
    is_closed = book.phase == TradingPhase.CLOSED and book.under_halt is None and not book.schedule
    reader.check(is_closed, "a retired instrument that is not closed")
    state.retired[number] = successor if is_amended else None
    if is_amended:
        reader.check(successor in state.books and not state.books[successor].earlier, "an invalid successor")
        reader.check(
            is_valid_amendment(*book.earlier, book.terms, state.books[successor].terms), "an invalid successor"
        )
        state.books[successor].earlier = *book.earlier, book.terms


def _read_phase(reader: SectionReader, logic_version: int) -> tuple[TradingPhase, TradingPhase | None]:
    """Read the effective phase and, during a halt, the underlying one."""
    phase = reader.to_enum(TradingPhase, *reader.take("B"))
    is_halted = logic_version >= 4 and reader.take("?")[0]
    return (phase_during_halt(phase), phase) if is_halted else (phase, None)


def _entry(reader: SectionReader, state: EngineState) -> ScheduleEntry:
    time_ns, interval_ns, phase = reader.take(ENTRY)
    reader.check(time_ns > 0, "an invalid schedule time")
    is_valid_interval = interval_ns == 0 or interval_ns >= SCHEDULE_INTERVAL_MIN_NS
    reader.check(is_valid_interval, "an invalid schedule interval")
    state.entries += 1
    return ScheduleEntry(time_ns, interval_ns, reader.to_enum(TradingPhase, phase), state.entries)
