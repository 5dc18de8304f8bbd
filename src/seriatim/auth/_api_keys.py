"""API keys, which both the HTTP gateway and a cluster's members validate."""

import hashlib
import json
import re
import secrets
from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from pathlib import Path
from typing import Annotated, Any

from seriatim._common.deltas import DerivedTable
from seriatim._common.validation import Range, check_types, from_table, typed_tables
from seriatim.auth.users import check_user_name
from seriatim.errors import ConfigError

SECRET_BYTES = 32
HASH_DIGITS = 64


class Scope(StrEnum):
    """A permission of an API key."""

    READ = "read"
    TRADE = "trade"
    OPERATE = "operate"
    ADMINISTER = "administer"


IMPLIED_SCOPES = {Scope.TRADE: Scope.READ, Scope.ADMINISTER: Scope.OPERATE}


@dataclass(frozen=True, slots=True, kw_only=True)
class ApiKey:
    """The settings of one API key.

    name: A human-readable label.
    hash: The SHA-256 of the key, in hex. Keys are random, so the hash cannot be reversed.
    user: The venue user that owns the key's orders; by default the gateway's own.
    scopes: The permissions: `read` shows orders, `trade` also sends them, `operate` shows the venue's metrics,
        `administer` also halts trading and disables users.
    requests_per_second: Request rate limit and burst size; 0 for no limit. Cancels are exempt.
    orders_per_second: Rate limit for new and changed orders, counting each order of a list; 0 for no limit.
    """

    name: str
    hash: str = field(repr=False)
    user: str = ""
    scopes: frozenset[Scope] = frozenset((Scope.TRADE,))
    requests_per_second: Annotated[int, Range(0, 999_999)] = 0
    orders_per_second: Annotated[int, Range(0, 999_999)] = 0

    def __post_init__(self) -> None:
        check_types(self, f"[key.{self.name}]")
        check_user_name(self.user)
        if len(self.hash) != HASH_DIGITS or not set(self.hash) <= set("0123456789abcdef"):
            raise ConfigError(f"[key.{self.name}]: hash must be the 64 hex digits that `seriatim gateway key` prints")


def read_api_key(name: str, table: dict[str, Any]) -> ApiKey:
    """Parse the table [key.NAME]. Raises ConfigError."""
    key = from_table(ApiKey, table, f"[key.{name}]", Path(), name=name)
    if not key.scopes:
        raise ConfigError(f"[key.{name}]: scopes is empty; list some of {', '.join(Scope)}")
    return key


def read_api_keys(document: Mapping[str, Any]) -> list[ApiKey]:
    """Parse all tables [key.NAME]. Raises ConfigError."""
    return [*_api_keys(typed_tables(document, "key")).values()]


@DerivedTable
def _api_keys(name: str, typed: tuple[Any, ...]) -> ApiKey:
    return read_api_key(name, typed[0])


def new_secret() -> str:
    """Generate a key. It is shown once and never stored."""
    return f"srt_{secrets.token_urlsafe(SECRET_BYTES)}"


def hash_of(secret: str) -> str:
    """Return the hash that a gateway stores for a key."""
    return hashlib.sha256(secret.encode("latin-1", "replace")).hexdigest()


def toml_key(name: str) -> str:
    """Quote a name, if necessary, for use as a TOML key."""
    return name if re.fullmatch(r"[A-Za-z0-9_-]+", name) else json.dumps(name, ensure_ascii=False)
