"""`seriatim.backtest`: runs an asyncio program against a recorded journal, in recorded time."""

import asyncio
import inspect
import os
import shutil
import weakref
from collections.abc import Callable, Coroutine, Iterable
from contextlib import ExitStack, closing, suppress
from decimal import Decimal
from numbers import Integral, Real
from pathlib import Path
from tempfile import mkdtemp
from typing import Any

from seriatim.dataset.backtesting.costs import BySymbol, CostSchedule
from seriatim.dataset.backtesting.result import Backtest
from seriatim.dataset.backtesting.venue import RecordedVenue
from seriatim.dataset.importing.new_journal import new_journal
from seriatim.dataset.journal import Journal, open_journal
from seriatim.dataset.source import JournalRange
from seriatim.dataset.times import SECOND_NS, MomentLike
from seriatim.errors import ConfigError, NoAnswer
from seriatim.simulator.loop import VirtualLoop

Program = Callable[[], Coroutine[Any, Any, object]] | Coroutine[Any, Any, object]

ORDER_LATENCY_MAX_S = 2
"""A client gives its connection up after five seconds of silence, so a round trip must be shorter."""
MARKET_DATA_LATENCY_MAX_S = 3_600
CLEANUP_S = 60
"""Recorded time that the program has to end after it was cancelled."""
STILL_RUNNING = (
    f"the program is still running {CLEANUP_S} s after the end of the recording: let CancelledError end it, and stop "
    "any thread that it waits for"
)


def backtest(
    journal: Journal | Path | str,
    program: Program,
    *,
    out: Path | str | None = None,
    since: MomentLike | None = None,
    until: MomentLike | None = None,
    symbols: Iterable[str] = (),
    order_latency_s: float = 0,
    market_data_latency_s: float = 0,
    fee_rate: BySymbol = None,
    maker_fee_rate: BySymbol = None,
    taker_fee_rate: BySymbol = None,
    fee_per_lot: BySymbol = None,
    maker_fee_per_lot: BySymbol = None,
    taker_fee_per_lot: BySymbol = None,
    multiplier: BySymbol = None,
    seed: int = 0,
) -> Backtest:
    """Run `program`, an async function without arguments or a coroutine, against the orders recorded in `journal`.

    The program starts at `since`, with the books of that moment, and its clients and receivers connect to the backtest.
    At `until` it is cancelled, and may clean up. If it returns earlier, the recording plays on. `symbols` selects
    instruments. Commands and their events each take `order_latency_s`; market data takes `market_data_latency_s`.
    `seed` determines the program's random numbers.

    A fill's value is its price times its quantity times `multiplier`. It pays `fee_rate` of that value, plus
    `fee_per_lot` for each lot, which is the instrument's lot size and the unit of `NewOrder.quantity`. For fees that
    differ between resting and incoming orders, give the `maker_` and `taker_` arguments instead; a fill in an auction
    pays the taker's. A negative fee is a rebate. Each of these is a number, or a mapping such as
    `{"ES": 50, "MES": 5}`, whose key None stands for all other symbols. The default is no fee, and a multiplier of 1.

    The resulting journal appears in the new directory `out` once it is complete; by default it is temporary.

    Raises the program's exception, ConfigError, InstrumentLookupError, InvalidMoment, PositionGone and `JournalError`,
    and NoAnswer if the program does not end when cancelled.
    """
    with ExitStack() as stack:
        stack.callback(_discard, program)
        _check(journal, program, out, seed)
        latencies_ns = (
            _latency_ns("order", order_latency_s, ORDER_LATENCY_MAX_S),
            _latency_ns("market data", market_data_latency_s, MARKET_DATA_LATENCY_MAX_S),
        )
        costs = CostSchedule(
            fee_rate=fee_rate,
            maker_fee_rate=maker_fee_rate,
            taker_fee_rate=taker_fee_rate,
            fee_per_lot=fee_per_lot,
            maker_fee_per_lot=maker_fee_per_lot,
            taker_fee_per_lot=taker_fee_per_lot,
            multiplier=multiplier,
        )
        selected = _symbols(symbols)
        recorded = (journal if isinstance(journal, Journal) else open_journal(journal)).between(since, until)
        costs.check_symbols(recorded)
        temporary = _TemporaryFolder() if out is None else None
        folder = temporary.path if temporary else Path(out or "").expanduser().absolute()
        if folder.resolve().is_relative_to(recorded.source.folder.resolve()):
            raise ConfigError(f"{folder} is inside the recorded journal: name a new directory for the result")
        venue = RecordedVenue(stack, recorded.source, stack.enter_context(new_journal(folder)), selected, latencies_ns)
        # The program is cancelled just after the last recorded command has reached it.
        _ProgramRun(venue, int(seed), venue.end_ns + max(latencies_ns) + 1).run(program)
        state = venue.finish()
    recorded.source.on_progress = None
    source = _ResultRange(folder, zone=recorded.source.zone)
    source.temporary = temporary
    return Backtest(journal=recorded._with(source), recorded=recorded, hash=state.header_hash[:8].hex(), costs=costs)


class _TemporaryFolder:
    """A directory that is removed with this object, but not by a forked process."""

    def __init__(self) -> None:
        parent, pid = mkdtemp(prefix="seriatim-backtest-"), os.getpid()
        self.path = Path(parent, "journal")
        weakref.finalize(self, lambda: os.getpid() == pid and shutil.rmtree(parent, ignore_errors=True))


class _ResultRange(JournalRange):
    """Keeps a temporary journal for as long as any table or state can read it."""

    temporary: _TemporaryFolder | None = None


class _ProgramRun:
    """Runs a program on a venue's clock, and cancels it at `end_ns`."""

    def __init__(self, venue: RecordedVenue, seed: int, end_ns: int) -> None:
        self._venue, self._end_ns, self._alarm_ns = venue, end_ns, end_ns
        self._loop = VirtualLoop(venue.host, seed, self._on_alarm)
        self._interrupted: asyncio.Task[object] | None = None
        venue.host.set_alarm(end_ns)

    def run(self, program: Program) -> None:
        with closing(self._loop):
            self._loop.run(self._supervise(program), waits=False)

    async def _supervise(self, program: Program) -> None:
        coroutine = program() if callable(program) else program
        if not inspect.iscoroutine(coroutine):
            raise ConfigError(f"the program {program!r} is not an async function: define it with `async def`")
        task, end = self._loop.create_task(coroutine), self._loop.create_future()
        self._loop.call_at_ns(self._end_ns, end.set_result, None)
        await asyncio.wait((task, end), return_when=asyncio.FIRST_COMPLETED)
        if self._loop.now_ns() >= self._end_ns:
            if task is not self._interrupted:
                task.cancel()
            await asyncio.wait((task,), timeout=CLEANUP_S)
            if not task.done():
                raise NoAnswer(STILL_RUNNING)
            if task.cancelled():
                return
        task.result()
        if self._loop.has_threads:  # as after `asyncio.run`, they continue without the tasks
            await self._loop.cancel_tasks()
            await self._loop.join_threads(self._end_ns)

    def _on_alarm(self) -> None:
        """Serve the venue. After the end, also interrupt a blocking call, in which no timer can cancel the task."""
        self._venue.on_alarm()
        if self._loop.now_ns() >= (due_ns := self._alarm_ns):
            self._alarm_ns += CLEANUP_S * SECOND_NS
            self._venue.host.set_alarm(self._alarm_ns)
            if (task := asyncio.current_task(self._loop)) is not None:
                self._interrupted = task
                raise asyncio.CancelledError if due_ns == self._end_ns else NoAnswer(STILL_RUNNING)


def _discard(program: object) -> None:
    """Close a coroutine that has not started, which would otherwise warn."""
    if inspect.iscoroutine(program) and inspect.getcoroutinestate(program) == inspect.CORO_CREATED:
        program.close()


def _check(journal: object, program: object, out: object, seed: object) -> None:
    if not isinstance(journal, Journal | os.PathLike | str):
        raise ConfigError(f"the journal is {journal!r}; pass its directory, or the result of open_journal")
    if not isinstance(out, os.PathLike | str | None) or out == "":
        raise ConfigError(f"out is {out!r}; pass a new directory, or None")
    if not isinstance(seed, Integral) or not 0 <= int(seed) < 2**64:
        raise ConfigError(f"the seed is {seed!r}; it must be an integer from 0 to 2**64 - 1")
    if inspect.iscoroutine(program):
        if inspect.getcoroutinestate(program) != inspect.CORO_CREATED:
            raise ConfigError("this coroutine has run already; pass its function, which can run many times")
    elif not callable(program):
        raise ConfigError(f"the program is {program!r}; pass an async function")
    else:
        try:
            with suppress(ValueError):  # it has no signature
                inspect.signature(program, follow_wrapped=False).bind()
        except TypeError as error:
            raise ConfigError(f"the program gets no arguments ({error}); bind them with functools.partial") from None


def _latency_ns(name: str, seconds: object, seconds_max: int) -> int:
    if not isinstance(seconds, Real | Decimal) or not 0 <= float(seconds) <= seconds_max:
        raise ConfigError(f"the {name} latency is {seconds!r}; it must be a number of seconds from 0 to {seconds_max}")
    return round(float(seconds) * SECOND_NS)


def _symbols(symbols: object) -> list[str]:
    selected = list(symbols) if isinstance(symbols, Iterable) and not isinstance(symbols, str) else [symbols]
    if not all(isinstance(each, str) for each in selected):
        raise ConfigError(f"symbols is {symbols!r}; pass a list of symbols, such as ['AAPL']")
    return [str(each) for each in selected]
