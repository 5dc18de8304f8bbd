"""The settings of sessions, from a replica and from its snapshot."""

from collections.abc import Iterator

import pytest

from seriatim.engine import LOGIC_VERSION, SnapshotError
from seriatim.engine.reference.snapshot.packing import crc32c, pack
from seriatim.engine.sections import Sections
from seriatim.schemas import OutcomeKind, Roles
from seriatim.sequencer.recovery.snapshot_file import MAGIC
from seriatim.sequencer.replica import Replica
from seriatim.sequencer.settings import SessionSettings, session_settings, venue_settings
from seriatim.tools.commands.journal.state import replayed_journal
from tests.engine.differential import sections_of
from tests.tools.written_journal import Written

CLUSTER, NO_REASON = bytes(range(16)), 255
SESSION, NUMBERS, SINCE = "I16sBIQ??Q", "QQQ", "q"
"""`struct` formats of the parts of a session's entry in a snapshot."""
OUTCOME = pack("QqQQIIBB", 1, 1, 0, 0, 0, 0, OutcomeKind.NOT_EXECUTED, NO_REASON)
"""The outcome of a closed command number."""


@pytest.fixture
def saved(written: Written) -> Iterator[bytes]:
    """A replica's snapshot."""
    with replayed_journal(written.folder) as (replica, _):
        yield replica.save(CLUSTER)


def with_sessions(saved: bytes, sessions: bytes, copies: bytes) -> bytes:
    """The snapshot with its sessions replaced, and session 8 expired."""
    old = sections_of(saved)
    sections = {"PLAC": old["PLAC"], "SESS": pack("I", 1) + sessions, "EXPI": pack("III", 1, 8, 8), "COPY": copies}
    sections |= {name: payload for name, payload in old.items() if name not in sections}
    packed = b"".join(
        pack("4sIQ", name.encode(), crc32c(payload), len(payload)) + payload for name, payload in sections.items()
    )
    return saved[:16] + pack("Q", 24 + len(packed)) + packed


def session(
    number: int, user: bytes, roles: int, state: str, *, kept: int = 0, closed: int = 0, name: bytes = b""
) -> bytes:
    """Encode a session with `kept` stored outcomes and `closed` command numbers that were closed before their use.
    `state` is "on" (logged on) or "off".
    """
    head = pack(SESSION, number, user, roles, 1, 9, state == "on", False, kept + 2)
    head += pack(NUMBERS + "B", number, 1, 1, len(name)) + name
    head += pack("B16sQ", 0, b"", 0) + pack(SINCE, 5 * (state == "off"))  # no tenant, tag or position
    ahead = b"".join(pack("Q", kept + 4 + index) + OUTCOME for index in range(closed))
    return head + pack("I", kept) + OUTCOME * kept + pack("I", closed) + ahead


def test_reading_sessions_skips_their_outcomes_and_closed_numbers(saved: bytes):
    sessions = (
        session(3, b"", 1, "on", kept=2, closed=3),
        session(5, b"", 255, "off", kept=1, name="Zürich".encode()),
        session(9, b"", 1, "off", closed=1),
    )
    forged = with_sessions(saved, b"".join(sessions), pack("IIII", 5, 3, 5, 9))
    with Replica.load(forged, CLUSTER) as replica:  # loading validates the forged snapshot
        assert venue_settings(replica).sessions == (
            SessionSettings(3, "", Roles.TRADE, logged_on=True, over=False, copies_of=(), last_event=3),
            SessionSettings(5, "", Roles(255), False, False, (3, 9), last_event=5, name="Zürich"),
            SessionSettings(8, "", Roles(0), logged_on=False, over=True, copies_of=()),
            SessionSettings(9, "", Roles.TRADE, logged_on=False, over=False, copies_of=(), last_event=9),
        )
        assert session_settings(forged, replica.state.logic_version) == venue_settings(replica).sessions
        assert session_settings(Sections(memoryview(forged), MAGIC), 8) == venue_settings(replica).sessions
    with pytest.raises(SnapshotError, match="truncated"):
        session_settings(forged[:-1], LOGIC_VERSION)
