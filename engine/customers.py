"""Customers, and the commands that manage them. Each command needs the role `treasury`, and is safe to repeat: one that
changes nothing gets an `Administered` whose `id` is 1.
"""

from dataclasses import KW_ONLY, dataclass
from enum import IntEnum

from seriatim.schemas import CustomerAction


@dataclass(frozen=True, slots=True)
class SetCustomerStatus:
    """Opens, freezes, unfreezes or closes a customer. Its name has 1 to 16 graphic ASCII characters, and is its
    permanent id: no other customer ever gets it.
    """

    action: CustomerAction
    customer: str


@dataclass(frozen=True, slots=True)
class IssueKey:
    """Gives a customer an API key for all HTTP gateways. `key_hash` is the key's SHA-256 in hex, and a rate of 0 is no
    limit. A revoked key cannot be issued again.
    """

    customer: str
    key_hash: str
    _: KW_ONLY
    read_only: bool = False
    requests_per_second: int = 0
    orders_per_second: int = 0


@dataclass(frozen=True, slots=True)
class RevokeKey:
    """Revokes the customer's key with this hash, or with None all of its keys. Orders and funds stay."""

    customer: str
    key_hash: str | None


@dataclass(frozen=True, slots=True)
class ListClient:
    """A gateway's own command, which lists or removes an API key or a FIX client of its settings."""

    alias: str
    owner: str
    secret: bytes
    gateway: int
    listed: bool = True


CustomerCommand = SetCustomerStatus | IssueKey | RevokeKey | ListClient


class CustomerStatus(IntEnum):
    """The status of a customer."""

    OPEN = 1
    FROZEN = 2
    CLOSED = 3


@dataclass(frozen=True, slots=True)
class Customer:
    """A customer at one point of the log."""

    name: str
    status: CustomerStatus
    keys: tuple[IssueKey, ...] = ()
    """The valid keys, oldest first, as the commands that issued them."""
    revoked: tuple[str, ...] = ()
    """The hashes of the last 256 revoked keys, oldest first."""
