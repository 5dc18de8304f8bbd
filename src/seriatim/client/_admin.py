"""Runs an operator's command from Python, and raises an exception if it is rejected.

    with Client(ClientConfig(key_file="venue.key")) as client:
        administer(client, Instrument(1, "OAK", Decimal("0.01"), Decimal(1)))
        administer(client, SetPhase(TradingPhase.OPENING_AUCTION, instrument=1))

The commands are those of `seriatim.engine`; docs/operations/administration.md says what each does.
"""

import inspect
import re
from typing import Protocol

from seriatim.client._commands import AnyCommand
from seriatim.engine import Command, EventArray, EventKind
from seriatim.engine.bodies import message_of
from seriatim.engine.reasons import reject_text
from seriatim.errors import CommandRejected
from seriatim.schemas import OutcomeKind


class Caller(Protocol):
    """`seriatim.Client`, or a simulated one."""

    def call(self, message: AnyCommand, /) -> EventArray:
        """Sends a command and waits for its events."""
        ...


class AsyncCaller(Protocol):
    """`seriatim.AsyncClient`."""

    async def call(self, message: AnyCommand, /) -> EventArray:
        """Sends a command and waits for its events."""
        ...


def administer(client: Caller, command: AnyCommand) -> EventArray:
    """Call `client.call(command)` and return its events. Raises CommandRejected with the reason if the venue rejects
    the command, and any error of `call`.
    """
    if _is_async(client):
        raise TypeError("administer takes a blocking client; use `await administer_async(client, command)`")
    return _check_accepted(command, client.call(command))


async def administer_async(client: AsyncCaller, command: AnyCommand) -> EventArray:
    """Like `administer`, for an `AsyncClient`."""
    if not _is_async(client):
        raise TypeError("administer_async takes an AsyncClient; use `administer(client, command)`")
    return _check_accepted(command, await client.call(command))


def _is_async(client: Caller | AsyncCaller) -> bool:
    return inspect.iscoroutinefunction(client.call)


def _check_accepted(command: AnyCommand, events: EventArray) -> EventArray:
    # The response to a resent command is an Outcome row.
    for event in events[(events["kind"] == EventKind.REJECTED) | (events["outcome"] == OutcomeKind.REJECTED)]:
        reason = int(event["reason"])
        name = re.sub(r"(?<=[a-z])(?=[A-Z])", " ", command_name(command)).lower()
        raise CommandRejected(f"{name} was rejected: {reject_text(reason)}", reason)
    return events


def command_name(command: AnyCommand) -> str:
    """Return a command's name in the schema, or "The command" for encoded bytes."""
    if isinstance(command, bytes | bytearray | memoryview):
        return "The command"
    return message_of(command).__name__ if isinstance(command, Command) else type(command).__name__
