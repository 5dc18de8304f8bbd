"""Logon authentication: by the configuration, or by a callback that the application supplies."""

import hmac
import secrets
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import datetime

from seriatim._transport.session_claim import Claim
from seriatim.auth._credentials import client_fingerprint
from seriatim.errors import SeriatimError
from seriatim.gateways.fix.cluster_clients import IssuedClient, tenant_label
from seriatim.gateways.fix.settings import FixConfig

BEGIN_STRING, SENDER_COMP_ID, TARGET_COMP_ID = 8, 49, 56
SUB_IDS = 50, 57, 142, 143
"""`SenderSubID`, `TargetSubID` and their `LocationID`s. Each combination has its own session."""
RAW_DATA, USERNAME, PASSWORD = 96, 553, 554


class NotAdmitted(SeriatimError):
    """A logon is refused. The message gives the reason, which is logged but not sent to the client."""


@dataclass(frozen=True, slots=True)
class Logon:
    """A client's Logon (A) message and its origin."""

    fields: Mapping[int, str]
    """Field values by tag."""
    address: str
    """The client's address, as HOST:PORT."""
    wants_market_data: bool = False
    """True if the client connected to a market data port, and not to an order entry port."""

    @classmethod
    def read(cls, message: bytes, address: str, *, wants_market_data: bool = False) -> "Logon":
        """Parse a complete Logon message."""
        parts = (field.partition(b"=") for field in message.split(b"\x01") if field)
        fields = {int(tag): value.decode("latin-1") for tag, _, value in parts if tag.isdigit()}
        return cls(fields, address, wants_market_data)

    @property
    def version(self) -> str:
        """`BeginString` (8)."""
        return self.fields.get(BEGIN_STRING, "")

    @property
    def comp_id(self) -> str:
        """`SenderCompID` (49): the client."""
        return self.fields.get(SENDER_COMP_ID, "")

    @property
    def target(self) -> str:
        """`TargetCompID` (56): the venue."""
        return self.fields.get(TARGET_COMP_ID, "")

    @property
    def username(self) -> str:
        """`Username` (553)."""
        return self.fields.get(USERNAME, "")

    @property
    def password(self) -> str:
        """`Password` (554), or `RawData` (96) as in FIX 4.2."""
        return self.fields.get(PASSWORD, self.fields.get(RAW_DATA, ""))

    @property
    def name(self) -> str:
        """The session name, by which any gateway finds the client's session on the node."""
        sub_ids = ((tag, self.fields[tag].replace("/", "//")) for tag in SUB_IDS if self.fields.get(tag))
        return "/".join([f"{self.version}:{self.comp_id}->{self.target}", *(f"{tag}={name}" for tag, name in sub_ids)])

    @property
    def tenant(self) -> str:
        """The tenant label for a firm that has no venue user. Its sessions share accounts and self-trade groups."""
        return tenant_label(self.comp_id, self.target)


@dataclass
class AdmittedClient:
    """An admitted connection."""

    name: str
    logon: Logon
    user: str
    """The user that the settings name. The session may be a former user's."""
    is_drop_copy: bool
    day: datetime | None
    """Start of the trading day in which it was admitted; None without [hours]."""


def claim_of(logon: Logon, user: str) -> Claim:
    """Build the claim for a client's venue session. It does not take over a session in use. Raises ConfigError."""
    tenant = "" if user else logon.tenant
    return Claim(secrets.randbits(63) | 1, name=logon.name, on_behalf_of=user, yields=True, tenant=tenant)


Admit = Callable[[Logon], str]
"""Callback that returns the user who owns the session, or "" for a tenant of the gateway. Raises NotAdmitted."""


def admission(config: FixConfig) -> Admit:
    """Return a callback that admits the configured clients, or every client if none is configured."""
    counterparties = {counterparty.comp_id: counterparty for counterparty in config.counterparties}

    def admit(logon: Logon) -> str:
        if logon.target != config.comp_id:
            raise NotAdmitted(f"TargetCompID (56) is {logon.target!r}, expected {config.comp_id!r}")
        if not counterparties:
            return ""
        counterparty = counterparties.get(logon.comp_id)
        if counterparty is None:
            raise NotAdmitted(f"{logon.comp_id!r} is not a configured client")
        if counterparty.disabled:
            raise NotAdmitted(f"{logon.comp_id!r} is disabled{' or revoked' if config.venue.members else ''}")
        if counterparty.version not in ("", logon.version):
            raise NotAdmitted(f"BeginString (8) is {logon.version}, expected {counterparty.version}")
        expected, password = counterparty.password, logon.password.encode("latin-1")
        if isinstance(counterparty, IssuedClient):
            password = client_fingerprint(logon.comp_id, password).encode()
        if expected and not hmac.compare_digest(expected.encode(), password):
            raise NotAdmitted("the password is wrong")
        return counterparty.user

    return admit
