"""The options and the start-up that all long-running commands share."""

import os
from collections.abc import Callable
from contextlib import nullcontext
from functools import wraps
from pathlib import Path
from typing import Any

import click

from seriatim._common.heap import use_one_arena
from seriatim.tools.options.param_types import Integer, NonEmptyPath
from seriatim.tools.options.shared import option
from seriatim.tools.output import emit
from seriatim.tools.output.logs import set_up_logs
from seriatim.venue.runtime.log_file import logging_to
from seriatim.venue.runtime.parent import continue_without_parent
from seriatim.venue.runtime.readiness import notifying


def service(state_title: str = "", *, trims_heap: bool = False) -> Callable[[Callable[..., Any]], Callable[..., None]]:
    """Add `--with-parent`, `--parent-pid`, `--log-file` and `--json` to a command, and set up its logs.

    The command receives `parent_exited`, a function that returns True if `--with-parent` is set and the parent has
    exited. With `state_title`, the command returns its final state, which is printed. A command that
    `trims_heap` gets a heap that can be trimmed whole.
    """
    json_help = "Print logs and the final state as JSON lines." if state_title else "Log as JSON lines."

    def decorate(command: Callable[..., Any]) -> Callable[..., None]:
        @option("--with-parent", is_flag=True, help="Exit when the parent process exits, even if it is killed.")
        @option(
            "--parent-pid",
            type=Integer(1),
            metavar="PID",
            help="With --with-parent: the parent's PID, in case it exits during startup.",
        )
        @option("--log-file", type=NonEmptyPath(dir_okay=False), help="Append the log to this file. SIGHUP reopens it.")
        @option("--json", "as_json", is_flag=True, help=json_help)
        @wraps(command)
        def run(
            *, with_parent: bool, parent_pid: int | None, log_file: Path | None, as_json: bool, **options: Any
        ) -> None:
            if parent_pid is not None and not with_parent:
                raise click.UsageError("--parent-pid requires --with-parent")
            parent = parent_pid or os.getppid()  # first, because the parent may exit at any time
            if trims_heap:
                use_one_arena()
            if with_parent:
                continue_without_parent()
            with notifying(), nullcontext() if log_file is None else logging_to(log_file):
                set_up_logs(as_json)
                state = command(parent_exited=lambda: with_parent and os.getppid() != parent, **options)
            if state_title:
                emit(state, as_json, state_title)

        return run

    return decorate
