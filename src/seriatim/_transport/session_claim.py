"""The session claim of a logon."""

from dataclasses import dataclass

from seriatim.auth.users import check_user_name
from seriatim.errors import ConfigError
from seriatim.schemas import Boolean
from seriatim.schemas import Claim as Message

SESSION_NAME_BYTES_MAX = 64
"""The longest name of a session; the schema's SessionName."""
NO_TAG = bytes(16)
"""The schema's ClientTag that leaves a session's tag unchanged."""


@dataclass(frozen=True, slots=True)
class Claim:
    """The session that a client requests, and its owner. Raises ConfigError for an invalid name or tag."""

    instance: int
    """Random number that distinguishes this client from others."""
    session: int = 0
    """The session's id; 0 for a new session, or for the one called `name`."""
    resumes: bool = False
    """True if this instance held the session before. The logon is then refused after another client's takeover."""
    name: str = ""
    """The name by which the user finds the session again."""
    on_behalf_of: str = ""
    """The user who owns the session, if not the one who logs on."""
    yields: bool = False
    """If true, the logon is refused while another client is logged on to the session, instead of taking it over."""
    tenant: str = ""
    """The label of the session's tenant: a client of a gateway that has no user of its own."""
    client_tag: bytes = NO_TAG
    """16 bytes that the venue stores with the session."""

    def __post_init__(self) -> None:
        check_session_name(self.name)
        check_session_name(self.tenant, "tenant label")
        if not isinstance(self.client_tag, bytes) or len(self.client_tag) != len(NO_TAG):
            raise ConfigError(f"client_tag is {self.client_tag!r}; it must be {len(NO_TAG)} bytes")
        if self.on_behalf_of:
            check_user_name(self.on_behalf_of)

    def encode(self) -> bytes:
        """Encode the `Claim` message that follows the logon; empty if the logon needs none."""
        name = "" if self.session else self.name
        if not (name or self.on_behalf_of or self.yields or self.tenant or self.client_tag != NO_TAG):
            return b""
        yields = Boolean.TRUE if self.yields else Boolean.FALSE
        return Message(
            name=name, on_behalf_of=self.on_behalf_of, yields=yields, tenant=self.tenant, client_tag=self.client_tag
        ).encode()


def check_session_name(name: str, what: str = "session name") -> None:
    """Raise ConfigError unless `name` is a valid session name. An empty name stands for an unnamed session."""
    if not isinstance(name, str) or not (name.isprintable() and _fits_name_limit(name)):
        raise ConfigError(
            f"{name!r} is not a valid {what}: it must be one line of at most {SESSION_NAME_BYTES_MAX} bytes in UTF-8"
        )


def _fits_name_limit(name: str) -> bool:
    try:
        return len(name.encode()) <= SESSION_NAME_BYTES_MAX
    except UnicodeEncodeError:  # half of a surrogate pair
        return False
