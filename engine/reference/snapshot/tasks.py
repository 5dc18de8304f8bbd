"""The `TASK` section: unfinished tasks, oldest first."""

from collections.abc import Callable
from functools import partial

from seriatim.engine.reference.cancelling import (
    AccountCancelTask,
    EndPeriodTask,
    IntradayCancelTask,
    MassCancelTask,
    OrderScan,
    SessionCancelTask,
)
from seriatim.engine.reference.life_cycle import ClearBookTask
from seriatim.engine.reference.phases import InstrumentTask, SetHaltTask, SetPhaseTask
from seriatim.engine.reference.snapshot.packing import SectionReader, pack, with_presence_flag
from seriatim.engine.reference.stops import StopCascadeTask
from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.task import Task
from seriatim.schemas import CancelReason, OptionalSide, TimeInForce, TradingPhase

# Task kinds, as stored in the first byte of each task.
MASS_CANCEL, SESSION, ACCOUNT, END_OF_DAY, STOPS, PHASE, HALT, CLEAR_BOOK = range(1, 9)
INTRADAY = 16
PERIOD_ENDS = {TimeInForce.DAY: END_OF_DAY, TimeInForce.AT_THE_OPENING: 12, TimeInForce.AT_THE_CLOSE: 13}
AT_ORDER, AT_END = 1, 2  # cursor kinds
NO_SESSION = 2**32 - 1
"""Session of a task that has no order left to visit."""


def write(state: EngineState) -> bytes:
    """Serialise the tasks, each prefixed with its kind byte."""
    return b"".join(_task(state, task) for task in state.tasks)


def _task(state: EngineState, task: Task) -> bytes:
    match task:
        case MassCancelTask(session, last, instrument, side, account, affected):
            filters = pack("?IB?I", *with_presence_flag(instrument), side, *with_presence_flag(account))
            return pack("BI", MASS_CANCEL, session) + filters + pack("QI", last, affected) + _cursor(state, task)
        case SessionCancelTask(session, last, reason):
            kind, cursor = (INTRADAY, _cursor(state, task)) if isinstance(task, IntradayCancelTask) else (SESSION, b"")
            return pack("BIQB", kind, session, last, reason) + cursor
        case AccountCancelTask(account, last):
            next_order = task.find(state)
            session = NO_SESSION if next_order is None else next_order.session
            return pack("BIQI", ACCOUNT, account, last, session) + _cursor(state, task)
        case EndPeriodTask(instrument, last, time_in_force):
            return pack("BIQ", PERIOD_ENDS[time_in_force], instrument, last)
        case StopCascadeTask(instrument) | ClearBookTask(instrument):
            return pack("BI", STOPS if isinstance(task, StopCascadeTask) else CLEAR_BOOK, instrument)
        case SetPhaseTask() | SetHaltTask():
            kind, value = (PHASE, task.phase) if isinstance(task, SetPhaseTask) else (HALT, task.on)
            return pack("BIBI", kind, task.session, value, task.cursor + 1) + _superseded(state, task)
    raise AssertionError("other tasks finish in the frame that starts them")


def _superseded(state: EngineState, task: InstrumentTask) -> bytes:
    if state.logic_version < 4:
        return b""
    return pack(f"I{len(task.superseded)}I", len(task.superseded), *sorted(task.superseded))


def _cursor(state: EngineState, scan: OrderScan) -> bytes:
    """Serialise the next order to visit."""
    next_order = scan.find(state)
    return pack("BQ", AT_END, 0) if next_order is None else pack("BQ", AT_ORDER, next_order.order_id)


def read(reader: SectionReader, state: EngineState) -> None:
    """Read the tasks. The orders and instruments that they refer to must be loaded already."""
    while reader.has_remaining:
        (kind,) = reader.take("B")
        reader.check(kind in READERS, "unknown task kind")
        state.tasks.append(READERS[kind](reader, state))


def _mass_cancel(reader: SectionReader, state: EngineState) -> Task:
    session, has_instrument, instrument, side, has_account, account = reader.take("I?IB?I")
    reader.check(not has_instrument or instrument in state.books, "an undefined instrument")
    side = reader.to_enum(OptionalSide, side)
    last, affected = _read_last_order_id(reader, state), *reader.take("I")
    reader.check(affected <= state.orders_max, "more cancelled orders than the engine can hold")
    task = MassCancelTask(
        session, last, instrument if has_instrument else None, side, account if has_account else None, affected
    )
    task.cursor = 0, _read_cursor(reader)
    return task


def _session(reader: SectionReader, state: EngineState) -> Task:
    (session,), last = reader.take("I"), _read_last_order_id(reader, state)
    return SessionCancelTask(session, last, reader.to_enum(CancelReason, *reader.take("B")))


def _intraday(reader: SectionReader, state: EngineState) -> Task:
    reader.check(state.logic_version >= 7, "unknown task kind")
    (session,), last = reader.take("I"), _read_last_order_id(reader, state)
    task = IntradayCancelTask(session, last, reader.to_enum(CancelReason, *reader.take("B")))
    task.cursor = 0, _read_cursor(reader)
    return task


def _account(reader: SectionReader, state: EngineState) -> Task:
    (account,), last = reader.take("I"), _read_last_order_id(reader, state)
    task = AccountCancelTask(account, last)
    (session,) = reader.take("I")
    task.cursor = session, _read_cursor(reader)
    return task


def _period_end(time_in_force: TimeInForce, reader: SectionReader, state: EngineState) -> Task:
    return EndPeriodTask(_instrument(reader, state), _read_last_order_id(reader, state), time_in_force)


def _stops(reader: SectionReader, state: EngineState) -> Task:
    return StopCascadeTask(_instrument(reader, state))


def _phase(reader: SectionReader, state: EngineState) -> Task:
    session, phase_code = reader.take("IB")
    phase = reader.to_enum(TradingPhase, phase_code)
    return SetPhaseTask(session, None, *_read_progress(reader, state), phase=phase)


def _halt(reader: SectionReader, state: EngineState) -> Task:
    reader.check(state.logic_version >= 4, "unknown task kind")
    session, on = reader.take("IB")
    reader.check(on <= 1, "a flag that is neither 0 nor 1")
    return SetHaltTask(session, None, *_read_progress(reader, state), on=bool(on))


def _read_progress(reader: SectionReader, state: EngineState) -> tuple[int, set[int]]:
    """Read the last instrument that was changed, and the instruments to skip."""
    (next_instrument,) = reader.take("I")
    count = reader.take("I")[0] if state.logic_version >= 4 else 0
    superseded = [*reader.take(f"{count}I")]
    all_pending = all(instrument >= next_instrument and instrument in state.listed() for instrument in superseded)
    reader.check(all_pending and superseded == sorted(set(superseded)), "an invalid list of instruments to skip")
    return next_instrument - 1, set(superseded)


READERS: dict[int, Callable[[SectionReader, EngineState], Task]] = {
    MASS_CANCEL: _mass_cancel,
    SESSION: _session,
    ACCOUNT: _account,
    **{kind: partial(_period_end, time_in_force) for time_in_force, kind in PERIOD_ENDS.items()},
    STOPS: _stops,
    PHASE: _phase,
    HALT: _halt,
    CLEAR_BOOK: lambda reader, state: ClearBookTask(_instrument(reader, state)),
    INTRADAY: _intraday,
}


def _read_last_order_id(reader: SectionReader, state: EngineState) -> int:
    """Read the id of the last order that the task covers."""
    (order_id,) = reader.take("Q")
    reader.check(order_id <= state.last_order_id, "an order id that was never assigned")
    return order_id


def _instrument(reader: SectionReader, state: EngineState) -> int:
    (instrument,) = reader.take("I")
    reader.check(instrument in state.books, "an undefined instrument")
    return instrument


def _read_cursor(reader: SectionReader) -> int:
    """Read the cursor and return the order id after which the scan resumes."""
    kind, order_id = reader.take("BQ")
    reader.check(kind in (AT_ORDER, AT_END), "an invalid cursor")
    return order_id - 1 if kind == AT_ORDER else 2**64
