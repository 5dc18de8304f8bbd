"""Validation of the arguments that several `seriatim admin` commands share."""

from typing import Any

import click

from seriatim.tools.commands.admin.instrument_names import InstrumentName

INSTRUMENT = click.argument("instrument", type=InstrumentName())


def instrument_or_all(instrument: int | None, all_instruments: bool) -> int | None:
    """The instrument, or None for all. Raises UsageError unless exactly one of the two is given."""
    if all_instruments is (instrument is not None):
        raise click.UsageError("give either an INSTRUMENT or --all.")
    return instrument


def require_settings(none: bool, *values: Any) -> None:
    """Require either a value or `--none`, so that a command without options cannot remove all limits by accident."""
    if none is any(value is not None for value in values):
        raise click.UsageError("give at least one setting, or --none; everything that you omit is removed.")
