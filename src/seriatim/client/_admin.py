"""Runs an operator's command from Python, and raises an exception if it is rejected.

    with Client(ClientConfig(key_file="venue.key")) as client:
        administer(client, Instrument(1, "OAK", Decimal("0.01"), Decimal(1)))
        administer(client, SetPhase(TradingPhase.OPENING_AUCTION, instrument=1))

The commands are those of `seriatim.engine`; docs/operations/administration.md says what each does.
"""

import inspect
import re
from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Protocol, TypeVar

from seriatim.client._blocking import Client
from seriatim.client._commands import AnyCommand
from seriatim.client._session import events_of
from seriatim.engine import Command, EventArray, EventKind
from seriatim.engine.bodies import message_of
from seriatim.engine.reasons import reject_text
from seriatim.errors import CommandRejected
from seriatim.schemas import OutcomeKind

CommandT = TypeVar("CommandT", bound=AnyCommand)
IN_FLIGHT_MAX = 512
"""Commands of a batch that await their responses together: enough to share a commit, and too few to delay traders."""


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


def administer_many(client: Client, commands: Iterable[AnyCommand]) -> list[CommandRejected | None]:
    """Send commands in order without waiting for each response. Return each one's rejection, or None if accepted.

    A batch is not atomic: it continues after a rejection, and any part of it may have been executed if it raises an
    error of `call`. Commands for customers and transfers are safe to repeat.
    """
    if _is_async(client):
        raise TypeError("administer_many takes a blocking client; use `asyncio.gather` with `administer_async`")
    return [rejection_of(command, events) for command, events in call_many(client, commands)]


def call_many(client: Client, commands: Iterable[CommandT]) -> Iterator[tuple[CommandT, EventArray]]:
    """Like `client.call` for each command, with several in flight."""
    remaining = iter(commands)
    while batch := list(islice(remaining, IN_FLIGHT_MAX)):
        requests = [client._session.command(each, None, None, None, True) for each in batch]
        try:
            for request in requests:
                if not (request.step() or request.number):  # unsent, and no later one may overtake it
                    request.wait()
            responses = [events_of(request) for request in requests]
        except BaseException:
            for request in reversed(requests):
                request.cancel()
            raise
        yield from zip(batch, responses, strict=True)


def _is_async(client: Caller | AsyncCaller) -> bool:
    return inspect.iscoroutinefunction(client.call)


def _check_accepted(command: AnyCommand, events: EventArray) -> EventArray:
    if rejection := rejection_of(command, events):
        raise rejection
    return events


def rejection_of(command: AnyCommand, events: EventArray) -> CommandRejected | None:
    """Return the error for a command's response, if that is a reject."""
    # The response to a resent command is an Outcome row.
    for event in events[(events["kind"] == EventKind.REJECTED) | (events["outcome"] == OutcomeKind.REJECTED)]:
        reason = int(event["reason"])
        name = re.sub(r"(?<=[a-z])(?=[A-Z])", " ", command_name(command)).lower()
        return CommandRejected(f"{name} was rejected: {reject_text(reason)}", reason)
    return None


def command_name(command: AnyCommand) -> str:
    """Return a command's name in the schema, or "The command" for encoded bytes."""
    if isinstance(command, bytes | bytearray | memoryview):
        return "The command"
    return message_of(command).__name__ if isinstance(command, Command) else type(command).__name__
