"""The options, scratch directory and verdict that all drills share."""

import random
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import wraps
from pathlib import Path
from typing import Any

import click

from seriatim.tools.drill.power import remove_stale_images
from seriatim.tools.options.param_types import Integer
from seriatim.tools.options.shared import json_option, option
from seriatim.tools.output import emit
from seriatim.venue.runtime.scratch import scratch_folder

PREFIX = "seriatim-drill-"


def drill(command: Callable[..., dict[str, Any]]) -> Callable[..., None]:
    """Add `--seed` and `--json` to a command, print the verdict that it returns, and exit with 1 unless it passed."""

    @option("--seed", type=Integer(0), help="Random seed. [default: chosen at random and printed]")
    @json_option
    @wraps(command)
    def run(*, seed: int | None, as_json: bool, **options: Any) -> None:
        verdict = command(seed=seed_or_random(seed), **options)
        emit(verdict, as_json, f"drill {click.get_current_context().command.name}")
        if not verdict["passed"]:
            sys.exit(1)

    return run


@contextmanager
def drill_folder() -> Iterator[Path]:
    """Yield a scratch directory in the current one, after removing the files of drills that were killed."""
    remove_stale_images()
    with scratch_folder(PREFIX, Path()) as folder:
        yield folder


def seed_or_random(seed: int | None) -> int:
    """The given seed, or a random one."""
    return random.SystemRandom().randrange(1 << 32) if seed is None else seed
