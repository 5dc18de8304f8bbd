"""Finds the service that a new one seems to be: it has the same name, or outputs that the new one repeats."""

from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass, field

import numpy as np

from seriatim._core import bus
from seriatim.auth.users import user_label
from seriatim.errors import ConfigError
from seriatim.recorder.event_log.record import Events
from seriatim.schemas import Publish
from seriatim.services._execution.outputs import describe, without_version

OUTPUTS_KEPT = 1_024
"""Another service's first and last outputs are kept, because a timer of the new one may repeat them later."""


@dataclass(slots=True)
class _Other:
    first: list[bytes] = field(default_factory=list)
    last: deque[bytes] = field(default_factory=lambda: deque(maxlen=OUTPUTS_KEPT))
    repeated: bytes | None = None
    """One of its outputs that the new service had computed by then."""


class Lookalikes:
    """The other services in the log that the service `name` of `user` reads before its first start."""

    def __init__(self, name: str, user: str) -> None:
        self._name, self._user = name, user
        self._others: dict[tuple[str, str], _Other] = {}
        """By the label of the user, and the name."""
        self._digests: set[int] = set()
        self.sees_all_users = True

    def read(self, batch: Events, computed: Sequence[bytes]) -> None:
        """Note the next batch, and the new service's outputs for it."""
        self._digests.update(map(_digest, computed))
        for session, user, name in bus.service_sessions(batch.attribution) if batch.commands else ():
            if (user, name) != (user_label(self._user), self._name):
                other = self._others.setdefault((user, name), _Other())
                *_, commands = bus.logged_outputs(np.ascontiguousarray(batch.rows), batch.commands, session)
                other.first += commands[: OUTPUTS_KEPT - len(other.first)]
                other.last += commands
                if self._digests and other.repeated is None:
                    other.repeated = next((each for each in commands if _digest(each) in self._digests), None)

    def check_user(self, seq: int, *, can_admit: bool) -> None:
        """Raise ConfigError if another user has run a service of this name."""
        if (user := next((user for user, name in self._others if name == self._name), None)) is not None:
            raise ConfigError(
                f"service {self._name} has run as {user}. As {user_label(self._user)} it is a new service, and would "
                f"act on the old inputs again. Run it as {user}. Or {self._advice(seq, can_admit=can_admit)}"
            )

    def check_outputs(self, outputs: Sequence[bytes], seq: int, *, is_replay_exact: bool) -> None:
        """Raise ConfigError if these outputs seem to repeat another service's.

        A replay cannot reproduce what an earlier version or a repeating timer has sent. Outputs of the same kind then
        suffice.
        """
        advice = self._advice(seq, can_admit=True)
        kinds = (
            set() if is_replay_exact else {_kind(each) for each in (*outputs[:OUTPUTS_KEPT], *outputs[-OUTPUTS_KEPT:])}
        )
        for (user, name), other in self._others.items():
            similar = (
                it
                for it in (*other.first, *other.last)
                if _digest(it) in self._digests or (kinds and _kind(it) in kinds)
            )
            if (repeated := other.repeated or next(similar, None)) is not None:
                is_same_user = user == user_label(self._user)
                rename = f"run {self._command('rename', name)}" if is_same_user else f"run it as {user}, and rename it"
                raise ConfigError(
                    f"service {self._name} is new, but seems to repeat outputs of the service {name}, such as "
                    f"{describe(repeated)}. It has sent nothing. If it is that service renamed, {rename}. If it is "
                    f"new, {advice}"
                )
        if not self.sees_all_users:
            raise ConfigError(
                f"service {self._name} is new, and has outputs for old inputs. Its user may not see whether another "
                f"service has sent them, so it has sent nothing. If none has, {advice}"
            )

    def _advice(self, seq: int, *, can_admit: bool) -> str:
        advice = f"set its from_seq to {seq + 1} to skip the old inputs"
        return f"{advice}, or let it act on them with {self._command('admit')}" if can_admit else advice

    def _command(self, *words: str) -> str:
        return f"`{' '.join(('seriatim service', *words, self._name, *(['--of', self._user] if self._user else [])))}`"


def _digest(command: bytes) -> int:
    return hash(without_version(command))


def _kind(command: bytes) -> tuple[bytes, bool, str]:
    """The template, and for a message whether it is a reply, and its topic."""
    if int.from_bytes(template := command[2:4], "little") != Publish.TEMPLATE_ID:
        return template, False, ""
    message = Publish.wrap(command)
    return template, message.reply_to != 0, message.topic
