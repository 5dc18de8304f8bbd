"""The outputs that a copy has computed, until the log shows them."""

from bisect import bisect_right
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from seriatim.errors import ServiceDiverged
from seriatim.schemas import SCHEMA, CodecError, Publish

DESCRIPTION_CHARS_MAX = 300
CAUSES = (
    "Its code has changed without a higher logic_version, its snapshot is incomplete, or it depends on more than the "
    "log, such as the wall clock"
)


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
        self._triggers = list(pending.seqs)
        """For each output, the seq of its input, or that at which its timer has fired."""

    def __len__(self) -> int:
        return len(self._commands) - self._head

    def copy(self) -> "OutputQueue":
        """An independent queue with the same outputs."""
        queue = OutputQueue(self._name, self.logged, self.pending())
        queue._triggers = self._triggers[self._head :]
        return queue

    def pending(self) -> Outputs:
        """A copy of the outputs that the log has not shown."""
        return Outputs(self._commands[self._head :], self._causes[self._head :])

    def commands_from(self, number: int, count: int) -> list[bytes]:
        """Up to `count` pending outputs, from this number on."""
        start = self._head + number - self.logged - 1
        return self._commands[start : start + count]

    @property
    def computed(self) -> int:
        """The number of the last output."""
        return self.logged + len(self)

    @property
    def next_seqs(self) -> tuple[int, int]:
        """For the first pending output: the seq of its input, and the seq at which it was computed."""
        return self._causes[self._head], self._triggers[self._head]

    def extend(self, computed: Outputs, triggers: Mapping[int, int]) -> None:
        """Queue new outputs. `triggers` has the seq at which a timer has fired, by the index of each of its outputs."""
        start = len(self._triggers)
        self._triggers += computed.seqs
        for index, seq in triggers.items():
            self._triggers[start + index] = seq
        self._commands += computed.commands
        self._causes += computed.seqs

    def confirm(self, logged: Outputs, numbers: Sequence[int]) -> None:
        """Remove the outputs that the log shows under these numbers. Raises ServiceDiverged unless they are next."""
        count, first = len(numbers), self.logged + 1
        if numbers != list(range(first, first + count)) or logged.commands != self.commands_from(first, count):
            for index, (command, seq, number) in enumerate(zip(*logged, numbers, strict=True)):
                self._check(index, command, seq, number)
        self.logged += count
        self._drop(count)

    def check_settled(self, settled_seq: int, seq: int) -> None:
        """Raise ServiceDiverged if an output is pending for an input that the record at `seq` has settled."""
        if len(self) and self._triggers[self._head] <= settled_seq:
            cause = self._causes[self._head]
            raise ServiceDiverged(
                f"service {self._name} differs from the log: this copy has {describe(self._commands[self._head])} for "
                f"the input at seq {cause}, or for its timer, but the record at seq {seq} has settled that input "
                f"without it. It has sent nothing. {CAUSES}",
                cause,
            )

    def drop_settled(self, settled_seq: int) -> None:
        """Discard the outputs for inputs that an earlier version has handled."""
        self._drop(bisect_right(self._triggers, settled_seq, self._head) - self._head)

    def _drop(self, count: int) -> None:
        self._head += count
        if self._head > len(self):
            del self._commands[: self._head], self._causes[: self._head], self._triggers[: self._head]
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
            f"this copy has {own}. {CAUSES}",
            cause,
        )


def is_same_command(first: bytes, second: bytes) -> bool:
    """True if two commands differ at most in their header's schema version, as after an upgrade."""
    return without_version(first) == without_version(second)


def without_version(command: bytes) -> bytes:
    """A command without its header's schema version."""
    return command[:6] + command[8:]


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
