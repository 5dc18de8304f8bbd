"""The outputs that a copy has computed, until the log shows them."""

from collections.abc import Sequence
from typing import NamedTuple

from seriatim.errors import ServiceDiverged
from seriatim.schemas import SCHEMA, CodecError, Publish

DESCRIPTION_CHARS_MAX = 300


class Outputs(NamedTuple):
    """Consecutive outputs of a service."""

    commands: list[bytes]
    seqs: list[int]
    """For computed outputs, the seqs of their inputs. For logged outputs, their own."""


class OutputQueue:
    """Outputs are numbered from 1. Every copy queues all of them, so that any copy can send those that are missing."""

    def __init__(self, name: str, logged: int, pending: Outputs) -> None:
        self._name = name
        self.logged = logged
        """The number of outputs that the log has shown."""
        self._commands, self._causes = list(pending.commands), list(pending.seqs)
        self._head = 0
        """Index of the first pending output. Earlier ones are deleted in bulk."""

    def __len__(self) -> int:
        return len(self._commands) - self._head

    def pending(self) -> Outputs:
        """A copy of the outputs that the log has not shown."""
        return Outputs(self._commands[self._head :], self._causes[self._head :])

    def commands_from(self, number: int, count: int) -> list[bytes]:
        """Up to `count` pending outputs, from this number on."""
        start = self._head + number - self.logged - 1
        return self._commands[start : start + count]

    def extend(self, computed: Outputs) -> None:
        """Queue new outputs."""
        self._commands += computed.commands
        self._causes += computed.seqs

    def confirm(self, logged: Outputs, numbers: Sequence[int]) -> None:
        """Remove the outputs that the log shows under these numbers. Raises ServiceDiverged unless they are next."""
        count, first = len(numbers), self.logged + 1
        if numbers != list(range(first, first + count)) or logged.commands != self.commands_from(first, count):
            for index, (command, seq, number) in enumerate(zip(*logged, numbers, strict=True)):
                self._check(index, command, seq, number)
        self.logged += count
        self._head += count
        if self._head > len(self):
            del self._commands[: self._head], self._causes[: self._head]
            self._head = 0

    def check_number(self, number: int, seq: int, index: int = 0) -> None:
        """Raise ServiceDiverged unless `number`, which the log has at `seq`, is that of the pending output `index`."""
        if number != (expected := self.logged + 1 + index):
            raise ServiceDiverged(
                f"service {self._name} expected output {expected} at seq {seq}, but the log is at output {number}. Its "
                "from_seq was changed, or another program has used its session: undo that, or give it a new name",
                seq,
            )

    def _check(self, index: int, command: bytes, seq: int, number: int) -> None:
        self.check_number(number, seq, index)
        slot = self._head + index
        if index >= len(self):
            cause, own = seq, "no such output for any earlier input"
        elif is_same_command(self._commands[slot], command):
            return
        else:
            cause = self._causes[slot]
            own = f"{describe(self._commands[slot])} for the input at seq {cause}, or for its timer"
        raise ServiceDiverged(
            f"service {self._name} differs from the log: output {number}, at seq {seq}, is {describe(command)}, but "
            f"this copy has {own}. Its code has changed, its snapshot is incomplete, or it depends on more than the "
            "log, such as the wall clock",
            cause,
        )


def is_same_command(first: bytes, second: bytes) -> bool:
    """True if two commands differ at most in their header's schema version, as after an upgrade."""
    return first[:6] == second[:6] and first[8:] == second[8:]


def describe(command: bytes) -> str:
    """An output as one line of text."""
    try:
        message = SCHEMA.decode(command)
    except CodecError:
        message = command
    text = repr(message)
    if isinstance(message, Publish):
        target = f"in reply to seq {message.reply_to}" if message.reply_to else f"on {message.topic!r}"
        text = f"a message {target}: {bytes(message.payload)!r}"
    return text if len(text) <= DESCRIPTION_CHARS_MAX else f"{text[:DESCRIPTION_CHARS_MAX]}…"
