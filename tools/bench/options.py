"""Options and limits that the benchmarks share."""

from collections.abc import Callable
from functools import wraps
from pathlib import Path
from typing import Any

from seriatim.tools.options.param_types import Integer, NonEmptyPath
from seriatim.tools.options.shared import json_option, option
from seriatim.tools.output import emit
from seriatim.venue.runtime.scratch import scratch_folder

PREFIX = "seriatim-bench-"
"""Name prefix of the benchmarks' scratch directories."""
RESTING_MAX = 4_000_000
WINDOW_MAX = 65_536


folder_option = option(
    "--folder",
    type=NonEmptyPath(file_okay=False, exists=True),
    default=".",
    show_default="the current directory",
    help="Directory for temporary journals; selects the disk that is measured.",
)
core_option = option(
    "--core", type=Integer(0), show_default="any", help="Pin the node to this CPU core, as `seriatim node --core` does."
)


def benchmark(title: str) -> Callable[[Callable[..., dict[str, Any]]], Callable[..., None]]:
    """Add `--folder` and `--json` to a command, which receives a scratch `folder`. Prints its result under `title`."""

    def decorate(command: Callable[..., dict[str, Any]]) -> Callable[..., None]:
        @folder_option
        @json_option
        @wraps(command)
        def run(*, folder: Path, as_json: bool, **options: Any) -> None:
            with scratch_folder(PREFIX, folder) as scratch:
                result = command(folder=scratch, **options)
            emit(result, as_json, title)

        return run

    return decorate
