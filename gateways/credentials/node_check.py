"""Asks the leader about credentials over the order path, which works without the peer service."""

from collections.abc import Iterable, Sequence
from typing import Any

from seriatim.auth._credentials import CREDENTIALS_MAX
from seriatim.client import Client, Link, LinkSession
from seriatim.errors import LogonRefused
from seriatim.schemas import RefusalReason

CHECK_SESSION = 2**32 - 3
"""The session id of a logon that only checks its credentials."""


def name_credentials(client: Client, credentials: Iterable[bytes]) -> None:
    """Set the credentials of a client's later logons, including those after a failover. Empty ones are left out."""
    client._session.set_credentials(list(filter(None, credentials)))


def log_on(link: Link, credentials: Iterable[bytes], **claim: Any) -> LinkSession:
    """Like `Link.session`, for these credentials."""
    name_credentials(session := LinkSession(link, **claim), credentials)
    session.connect()
    return session


def are_valid(link: Link, credentials: Iterable[bytes], logon: LinkSession | None = None) -> bool:
    """True if none is revoked. They then replace the credentials of `logon` at the leader. Raises SeriatimError."""
    try:
        log_on(link, credentials, session=CHECK_SESSION, instance=None if logon is None else logon.instance).close()
    except LogonRefused as refusal:
        if refusal.reason == RefusalReason.CREDENTIAL_REVOKED:
            return False
        if refusal.reason != RefusalReason.UNKNOWN_SESSION:
            raise
    return True


def revoked_among(link: Link, credentials: Sequence[bytes]) -> list[bytes]:
    """Find the revoked credentials by bisection. Raises SeriatimError."""
    if len(credentials) <= CREDENTIALS_MAX and are_valid(link, credentials):
        return []
    if not (half := len(credentials) // 2):
        return list(credentials)
    return revoked_among(link, credentials[:half]) + revoked_among(link, credentials[half:])
