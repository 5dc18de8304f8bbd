"""Tasks and futures that behave alike in every run."""

import asyncio
from itertools import count
from typing import Any

from seriatim._core import simulator as core
from seriatim.simulator.loop.ordering import OrderedWeakSet, order_asyncio_sets
from seriatim.simulator.loop.scheduler import UNTIMED_S_MAX, Scheduler

RETRIEVAL_S = 1
"""The time after an error at which the loop first looks whether anybody has retrieved it."""


class Numbered:
    """Hashes by a serial number, not by address. `asyncio.wait` and `TaskGroup` iterate over sets of futures."""

    __slots__ = ()
    _number: int | None = None

    def __hash__(self: Any) -> int:
        if self._number is None:
            self._number = int(next(self._loop.future_numbers))
        return self._number


class Future(Numbered, asyncio.Future[Any]):
    """A future of a `TaskScheduler`."""


class Task(Numbered, asyncio.Task[Any]):
    """A task of a `TaskScheduler`."""

    _log_destroy_pending: bool

    def cancel(self, msg: Any = None) -> bool:
        """Unlike asyncio, do not count the cancel of a task that has failed as a retrieval of its error."""
        return not self.done() and super().cancel(msg)


class TaskScheduler(Scheduler):
    """Keeps its tasks, so that neither their lives nor their errors depend on the garbage collector."""

    def __init__(self, host: core.Host, on_alarm: Any) -> None:
        super().__init__(host, on_alarm)
        order_asyncio_sets()
        self._asyncgens = OrderedWeakSet()
        self.future_numbers, self._task_numbers = count(), count(1)
        self._tasks: dict[Task, None] = {}
        """Those that run or have an unretrieved error, the oldest first."""
        self._callback_errors: list[BaseException] = []

    def create_future(self) -> asyncio.Future[Any]:
        return Future(loop=self)

    def create_task(self, coro: Any, **options: Any) -> asyncio.Task[Any]:
        if options.get("name") is None:
            options["name"] = f"Task-{next(self._task_numbers)}"
        task: Any
        if (factory := self.get_task_factory()) is None:
            task = Task(coro, loop=self, **options)
        elif factory is getattr(asyncio, "eager_task_factory", None):
            options.setdefault("eager_start", True)
            task = Task(coro, loop=self, **options)
        else:
            task = super().create_task(coro, **options)
        self._tasks[task] = None
        task.add_done_callback(self._forget)
        return task

    def _forget(self, task: Task, waited_s: int = 0) -> None:
        """Drop a task that has ended. An error that stays unretrieved ends the run, which may be polling for the task's
        work. One that is no `Exception`, such as pytest's timeout, gets little time.
        """
        if not task._log_traceback:
            self._tasks.pop(task, None)
        elif not waited_s:
            self.call_later(RETRIEVAL_S, self._forget, task, RETRIEVAL_S)
        elif waited_s < UNTIMED_S_MAX and isinstance(task._exception, Exception):
            self.call_later(UNTIMED_S_MAX - waited_s, self._forget, task, UNTIMED_S_MAX)
        else:
            self._failure = task._exception

    def _fail_for_callback(self) -> None:
        if self._callback_errors:
            self._failure = self._callback_errors[0]

    def default_exception_handler(self, context: dict[str, Any]) -> None:
        if "handle" in context and "exception" in context:
            self._callback_errors.append(context["exception"])
            self.call_later(RETRIEVAL_S, self._fail_for_callback)
        else:
            super().default_exception_handler(context)

    def take_errors(self) -> list[BaseException]:
        """Return the errors that asyncio would only log: those of callbacks, and of tasks that nobody has awaited."""
        failed = [task for task in self._tasks if task._log_traceback]
        errors, self._callback_errors = self._callback_errors, []
        return errors + [error for task in failed if (error := task.exception()) is not None]

    def describe_waits(self) -> list[str]:
        """Return one line for each task that has not ended."""
        frames = [frame for task in self._tasks if not task.done() for frame in task.get_stack(limit=1)]
        return [f"{it.f_code.co_qualname} waits at {it.f_code.co_filename}:{it.f_lineno}" for it in frames]

    async def cancel_tasks(self) -> None:
        """Cancel all other tasks in the order of their creation, and wait for them."""
        if others := [task for task in self._tasks if task is not asyncio.current_task() and task.cancel()]:
            await asyncio.wait(others)
