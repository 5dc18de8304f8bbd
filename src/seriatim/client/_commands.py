"""Validates and encodes the arguments of a client's methods."""

from typing import TypeAlias

import numpy as np

from seriatim._common.numbers import U64_MAX, whole_number
from seriatim._core.engine import encode_command
from seriatim.engine import (
    COMMAND,
    Command,
    CommandKind,
    command_body,
    command_row,
    fits_row,
)
from seriatim.schemas import Message

AnyCommand: TypeAlias = Command | Message | bytes | bytearray | memoryview
"""A command of `seriatim.engine`, a message of `seriatim.schemas`, or the SBE encoding of one."""

POLL_LIMIT_MAX = 1 << 20
"""Maximum `limit` of a poll: more events than arrive between two polls, and 128 MiB of rows."""


def check_rows(commands: np.ndarray) -> None:
    """Raise TypeError unless `commands` is a COMMAND array, and ValueError if a row is not an order command."""
    if not isinstance(commands, np.ndarray) or commands.dtype != COMMAND or commands.ndim != 1:
        shape = getattr(commands, "shape", ())
        kind = getattr(commands, "dtype", type(commands).__name__)
        raise TypeError(f"send takes a one-dimensional array of seriatim.engine.COMMAND, not {kind} of shape {shape}")
    kinds = commands["kind"]
    invalid = np.flatnonzero((kinds < CommandKind.NEW_ORDER) | (kinds > CommandKind.MASS_CANCEL))
    if len(invalid):
        raise ValueError(f"row {invalid[0]} has kind {kinds[invalid[0]]}, which is not a CommandKind")


def body_of(message: AnyCommand) -> bytes:
    """Return the SBE encoding of a command."""
    if not isinstance(message, Command):
        if not isinstance(message, Message | bytes | bytearray | memoryview):
            raise TypeError(
                f"a command must be a message from seriatim.schemas or seriatim.engine, not {type(message).__name__}"
            )
        return bytes(message)
    return encode_command(command_row(0, message)) if fits_row(message) else command_body(message)


def command_number(number: int) -> int:
    """Validate and return a command number. Raises TypeError or ValueError."""
    return whole_number(number, "the command number", 0, U64_MAX)


def poll_limit(limit: int) -> int:
    """Validate and return the maximum number of events of a poll. Raises TypeError or ValueError."""
    return whole_number(limit, "the limit of a poll", 1, POLL_LIMIT_MAX)
