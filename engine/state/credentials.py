"""The owner behind each alias, such as `key:bob`, and the secret to which each user or tenant is bound."""

from dataclasses import dataclass, field
from enum import IntEnum
from typing import NamedTuple

NO_SECRET = bytes(16)


class BindingStatus(IntEnum):
    """The status of an owner's credential."""

    LISTED = 1
    RESTORED = 2
    """Not listed again since a restore."""
    REMOVED = 3
    LOCKED = 4
    """Listed with a secret that may be a stranger's."""


class Binding(NamedTuple):
    """The digests of the secret to which an owner's funds and orders belong, and of the one that was listed last."""

    status: BindingStatus
    secret: bytes
    listed: bytes


@dataclass
class Credentials:
    """The bindings by owner, and the gateway that has last listed each pair of alias and owner."""

    bindings: dict[str, Binding] = field(default_factory=dict)
    aliases: dict[tuple[str, str], int] = field(default_factory=dict)

    def __bool__(self) -> bool:
        return bool(self.bindings or self.aliases)

    def status(self, owner: str) -> BindingStatus | None:
        """Return the status of an owner's credential, if its secret is known."""
        return self.bindings[owner].status if owner in self.bindings else None


UNCLAIMED = Binding(BindingStatus.RESTORED, NO_SECRET, NO_SECRET)
"""The binding of a tenant whose wallet predates logic version 9, until a gateway lists it."""
