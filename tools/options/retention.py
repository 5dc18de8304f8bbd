"""The options of the retention policy, which all commands that write or truncate a log share."""

from collections.abc import Callable
from typing import Any

import click

from seriatim.config import FIX_HOLD_NS
from seriatim.tools.options.param_types import NonEmptyPath, Number
from seriatim.tools.options.shared import option, stacked
from seriatim.venue.supervisor.retention import DAY_NS, GIB

KEEP_GIB_MAX, KEEP_DAYS_MAX = 1 << 30, 100_000
"""Upper limits of the options, so that bytes and nanoseconds fit into 64 bits."""


def retention_options(log_name: str, default: str = "everything") -> Callable[[Any], Any]:
    """`--keep`, `--keep-days` and `--archive` for the log `log_name`, as the fields of `RetentionPolicy`."""
    return stacked(
        keep_option(
            f"Keep this many GiB of {log_name}. Older segments are removed once they are no longer needed.", default
        ),
        option(
            "--keep-days",
            "keep_ns",
            type=Number(0, KEEP_DAYS_MAX),
            callback=_scaled_by(DAY_NS),
            metavar="DAYS",
            help=f"Keep this many days of {log_name}. With --keep, the limit that is reached first applies.",
        ),
        option(
            "--archive",
            type=NonEmptyPath(file_okay=False),
            metavar="DIR",
            help="Copy segments to this directory before removing them.",
        ),
    )


def keep_option(text: str, default: str = "everything") -> Callable[[Any], Any]:
    """`--keep`, as `keep_bytes`."""
    size = Number(0, KEEP_GIB_MAX)
    return option(
        "--keep", "keep_bytes", type=size, callback=_scaled_by(GIB), show_default=default, metavar="GIB", help=text
    )


def fix_hold_option(command: Any) -> Any:
    """`--fix-hold-days`, as `RecorderConfig.fix_hold_ns`."""
    return option(
        "--fix-hold-days",
        "fix_hold_ns",
        type=Number(0, KEEP_DAYS_MAX),
        default=FIX_HOLD_NS // DAY_NS,
        callback=_scaled_by(DAY_NS),
        metavar="DAYS",
        help="Keep reports that a FIX client has not confirmed for this many days, even beyond --keep and --keep-days.",
    )(command)


def _scaled_by(unit: int) -> Callable[[click.Context, click.Parameter, float | None], int | None]:
    return lambda _context, _parameter, value: None if value is None else int(value * unit)
