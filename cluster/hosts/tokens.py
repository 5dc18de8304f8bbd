"""Join tokens, and their entries in the settings.

token/HASH   its `expires_ns`; once it is spent, also the joiner's `ticket` and its `node` id
"""

import base64
import hashlib
import secrets
import struct
import zlib
from collections.abc import Collection
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Self

from seriatim.cluster.certificates import authority_pin
from seriatim.cluster.config import ClusterConfig
from seriatim.cluster.settings.table import Changes, Settings
from seriatim.errors import ConfigError, OperationRefused

PREFIX = "srt1."
SECRET_BYTES = 16
HEADER = struct.Struct(f"4s32s{SECRET_BYTES}s")
HOUR_NS = 3_600 * 1_000_000_000
VALID_HOURS = 24
RESUME_NS = 7 * 24 * HOUR_NS
"""Time in which the host that has spent a token can repeat its join. An outside authority may take days to sign."""
GET_ANOTHER = "get another with `seriatim cluster token`"


@dataclass(frozen=True, slots=True)
class Token:
    """All that a new host needs to find a cluster, to trust it and to be admitted."""

    cluster_prefix: bytes
    """The start of the cluster's id."""
    pin: bytes
    secret: bytes = field(repr=False)
    addresses: tuple[str, ...]

    def encode(self) -> str:
        """One word that needs no quotes in a shell."""
        body = HEADER.pack(self.cluster_prefix, self.pin, self.secret) + ",".join(self.addresses).encode()
        return PREFIX + base64.urlsafe_b64encode(body + zlib.crc32(body).to_bytes(4)).decode().rstrip("=")

    @classmethod
    def decode(cls, text: str) -> Self:
        """Ignores the line breaks of a terminal. Raises ConfigError."""
        word = "".join(text.split())
        with suppress(ValueError, struct.error):
            data = base64.urlsafe_b64decode(word.removeprefix(PREFIX) + "==")
            if word.startswith(PREFIX) and zlib.crc32(data[:-4]).to_bytes(4) == data[-4:]:
                prefix, pin, secret = HEADER.unpack_from(data)
                return cls(prefix, pin, secret, tuple(data[HEADER.size : -4].decode().split(",")))
        raise ConfigError(f"the token is incomplete or mistyped; copy the whole word that begins with {PREFIX}")


def entry_name(secret: bytes) -> str:
    """The name of a token's entry."""
    return f"token/{hashlib.sha256(secret).hexdigest()}"


def new_tokens(cluster: ClusterConfig, node_id: int, count: int, expires_ns: int) -> tuple[Changes, list[str]]:
    """The entries and the texts of new tokens, which pin the authority of this local member."""
    pin, addresses = authority_pin(cluster, node_id), tuple(member.peer for member in cluster.members)
    tokens = [Token(cluster.cluster_id[:4], pin, secrets.token_bytes(SECRET_BYTES), addresses) for _ in range(count)]
    return {entry_name(token.secret): {"expires_ns": expires_ns} for token in tokens}, list(map(Token.encode, tokens))


def check_token(settings: Settings, secret: bytes, ticket: str, now_ns: int) -> int | None:
    """Return the id that the token has got for this ticket; None if it is unused. Raises OperationRefused."""
    if (entry := settings.entries.get(entry_name(secret))) is None:
        raise OperationRefused(f"the token has been used, or has expired; {GET_ANOTHER}")
    if entry.get("ticket", ticket) != ticket:
        raise OperationRefused(f"the token has been used, by the host with id {entry['node']}; {GET_ANOTHER}")
    if now_ns >= entry["expires_ns"]:
        raise OperationRefused(f"the token has expired; {GET_ANOTHER}")
    return entry.get("node")


def spend(settings: Settings, secret: bytes, ticket: str, now_ns: int, node_id: int) -> Changes:
    """The change that leaves a token to this ticket alone. Raises OperationRefused."""
    check_token(settings, secret, ticket, now_ns)
    return {entry_name(secret): {"expires_ns": now_ns + RESUME_NS, "ticket": ticket, "node": node_id}}


def prune(settings: Settings, now_ns: int, voters: Collection[int]) -> Changes:
    """The changes that delete expired tokens, and those whose hosts have become voters."""
    tokens = settings.section("token").items()
    return {f"token/{name}": None for name, it in tokens if now_ns >= it["expires_ns"] or it.get("node") in voters}
