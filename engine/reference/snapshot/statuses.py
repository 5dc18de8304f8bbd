"""The `TENA` and `STAT` sections: the user of each tenant, and the statuses of users and tenants."""

from dataclasses import astuple

from seriatim.engine.reference.snapshot.packing import SectionReader, pack
from seriatim.engine.reference.snapshot.users import NAME, read_name
from seriatim.engine.state.engine_state import EngineState, UserStatus
from seriatim.engine.state.validation import OPERATOR, is_user_name

FLAGS = "????"
"""`struct` layout of a `UserStatus`: listed, removed, disabled and killed."""


def write_tenants(state: EngineState) -> bytes:
    """Serialise the tenants, sorted by name."""
    return b"".join(_name(tenant) + _name(user) for tenant, user in sorted(state.tenants.items()))


def read_tenants(reader: SectionReader, state: EngineState) -> None:
    """Read the tenants. Each tenant must own a session. Unlike a user name, a tenant name contains a space."""
    owners = set(state.users.values())
    while reader.has_remaining:
        tenant = read_name(reader)
        reader.check(" " in tenant and tenant in owners, "an unknown tenant")
        user = reader.take(NAME)[0].rstrip(b"\0").decode("latin-1")
        reader.check(user == OPERATOR or is_user_name(user), "a tenant with an invalid user")
        state.tenants[tenant] = user


def write_statuses(state: EngineState) -> bytes:
    """Serialise the statuses, sorted by name."""
    return b"".join(_name(user) + pack(FLAGS, *astuple(status)) for user, status in sorted(state.statuses.items()))


def read_statuses(reader: SectionReader, state: EngineState) -> None:
    """Read the statuses."""
    owners = {*state.users.values(), *state.credentials.bindings, *(assigned.user for assigned in state.assigned)}
    while reader.has_remaining:
        user = read_name(reader)
        reader.check(is_user_name(user) or user in owners, "the status of an unknown tenant")
        state.statuses[user] = status = UserStatus(*reader.take(FLAGS))
        reader.check(status != UserStatus(), "an empty status")
        reader.check(not (status.listed and status.removed), "a user who is both listed and removed")


def _name(name: str) -> bytes:
    return pack(NAME, name.encode("latin-1"))
