"""Incremental work: a task that may need many steps runs a bounded number of them per frame."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from seriatim.engine.state.engine_state import EngineState
    from seriatim.engine.state.order import Order


class Task:
    """Work that runs in steps, in the current frame and in later ticks."""

    has_priority = False
    """True if the task runs before other tasks, from logic version 5 on."""

    def find(self, state: EngineState) -> Any:
        """Return the subject of the next step, or None if the task is done."""
        raise NotImplementedError

    def step(self, state: EngineState, subject: Any) -> None:
        """Run one step."""
        raise NotImplementedError

    def expires(self, order: Order) -> bool:  # noqa: ARG002  overridden by EndPeriodTask
        """Return True if the order's trading day or auction has ended: it is still live, but must not trade."""
        return False

    def finish(self, state: EngineState) -> None:
        """Called when the task is done."""

    def pause(self, state: EngineState) -> None:
        """Called if the task is unfinished at the end of its first frame."""


def start_task(state: EngineState, task: Task) -> None:
    """Queue a task after those that this frame has already started. A task with nothing to do finishes at once."""
    if task.find(state) is None:
        task.finish(state)
    else:
        state.started.append(task)


def run(state: EngineState, tasks: list[Task], steps: int) -> int:
    """Run up to `steps` steps in queue order, and return the number of unused steps.

    A task that completes with the very last step still finishes, but no further task is examined. From logic version 5
    on, an interrupted task without priority moves to the back of the queue.
    """
    while tasks and steps:
        task = tasks[0]
        while (subject := task.find(state)) is not None and steps:
            task.step(state, subject)
            steps -= 1
        if subject is None:
            task.finish(state)
            tasks.remove(task)
        elif state.logic_version >= 5 and not task.has_priority:
            tasks.remove(task)
            tasks.append(task)
    return steps


def defer(state: EngineState, unfinished: list[Task]) -> None:
    """Queue a frame's unfinished tasks. Priority tasks go ahead of all ordinary tasks; the rest go to the back."""
    priority_tasks = [task for task in unfinished if task.has_priority and state.logic_version >= 5]
    insert_at = next((index for index, task in enumerate(state.tasks) if not task.has_priority), len(state.tasks))
    state.tasks[insert_at:insert_at] = priority_tasks
    state.tasks += [task for task in unfinished if task not in priority_tasks]
