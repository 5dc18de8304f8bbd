"""The `USER` section: each user's sessions, and the accounts and self-trade groups assigned to it."""

from itertools import pairwise

from seriatim.engine.reference.snapshot.packing import SectionReader, pack
from seriatim.engine.state.engine_state import Assignment, EngineState
from seriatim.schemas import AssignedKind

# `struct` layouts.
NAME = "16s"
RANGE = "II"


def write(state: EngineState) -> bytes:
    """Serialise the users, sorted by name."""
    names = {*state.users.values(), *(assigned.user for assigned in state.assigned)}
    return b"".join(_user(state, name) for name in sorted(names))


def _user(state: EngineState, name: str) -> bytes:
    sessions = sorted(session for session, user in state.users.items() if user == name)
    out = pack(NAME, name.encode("latin-1")) + pack(f"I{len(sessions)}I", len(sessions), *sessions)
    for kind in AssignedKind:
        ranges = sorted(
            (entry.first, entry.last) for entry in state.assigned if (entry.kind, entry.user) == (kind, name)
        )
        out += pack("I", len(ranges)) + b"".join(pack(RANGE, *entry) for entry in ranges)
    return out


def read(reader: SectionReader, state: EngineState) -> None:
    """Read the users. No session, account or group may belong to two of them."""
    while reader.has_remaining:
        name = read_name(reader)
        (count,) = reader.take("I")
        for session in reader.take(f"{count}I"):
            reader.check(session not in state.users, "a session of two users")
            state.users[session] = name
        for kind in AssignedKind:
            (count,) = reader.take("I")
            for _ in range(count):
                first, last = reader.take(RANGE)
                reader.check(1 <= first <= last, "an invalid range of accounts or groups")
                state.assigned.append(Assignment(kind, first, last, name))
    ordered = sorted(state.assigned, key=lambda assignment: (assignment.kind, assignment.first))
    disjoint = all(left.kind != right.kind or left.last < right.first for left, right in pairwise(ordered))
    reader.check(disjoint, "overlapping assignments")


def read_name(reader: SectionReader) -> str:
    """Read the name of a user other than the operator."""
    (name,) = reader.take(NAME)
    reader.check(any(name), "an empty user name")
    return name.rstrip(b"\0").decode("latin-1")
