"""Journals written by earlier releases: the current code must reproduce their results."""

import lzma
import time
from decimal import Decimal
from itertools import islice
from pathlib import Path

import numpy as np
import pytest

import seriatim
from seriatim import subscribe
from seriatim.client import Client
from seriatim.cluster.settings.sealing import Cipher, SealedSettings
from seriatim.cluster.settings.store import SettingsStore
from seriatim.cluster.settings.users.entries import with_users
from seriatim.config import NodeConfig
from seriatim.engine import (
    Administered,
    Balance,
    Cancelled,
    CancelReason,
    Engine,
    EventKind,
    NewOrder,
    PhaseChanged,
    Rejected,
    RejectReason,
    Side,
    TradingPhase,
)
from seriatim.engine.reference import ReferenceEngine
from seriatim.engine.settings import settings_of
from seriatim.errors import OverrideRefused
from seriatim.journal import JournalDamaged, JournalReader, Meta, verify
from seriatim.recorder.event_log import EventLog
from seriatim.schemas import SCHEMA, Command
from seriatim.schemas.dynamic import bundled_ir
from seriatim.schemas.ir import is_same_schema
from seriatim.sequencer.settings import venue_settings
from seriatim.tools.commands.journal.inspect import journal_info
from seriatim.tools.commands.journal.snapshot import write_snapshot
from seriatim.tools.commands.journal.state import journal_state, replayed_journal
from seriatim.tools.drill.coverage import packed_blocks
from seriatim.venue.supervisor.node import SupervisedNode
from tests.engine.differential import sections_of
from tests.golden.journals import HERE, KEY, NAMES, recorded_results, unpack, unpacked
from tests.golden.reference_replica import ReferenceReplica
from tests.recorder.recorder_help import record_once
from tests.waiting import TIMEOUT_S

SCHEMA_VERSIONS = {
    "day": 2,
    "halts": 3,
    "owned": 4,
    "numbered": 5,
    "packed": 5,
    "tight": 5,
    "addressed": 6,
    "wal": 6,
    "schema7": 7,
    "settings": 7,
    "messages": 7,
    "funds": 7,
    "customers": 8,
    "keys": 8,
}
"""Schema version with which each journal was written, if not 0."""
FORMAT_4 = "wal", "schema7", "settings", "messages", "funds", "customers", "keys"
BYTES_MAX = 1 << 20


@pytest.fixture(scope="module", params=NAMES)
def name(request: pytest.FixtureRequest) -> str:
    """The name of each golden journal."""
    return request.param


@pytest.fixture
def journal(name: str, tmp_path: Path) -> Path:
    """The unpacked golden journal."""
    return unpacked(name, tmp_path)


def test_a_replay_reproduces_the_recorded_results(name: str, journal: Path):
    state = journal_state(journal, key=KEY)
    assert {field: str(state[field]) for field in recorded_results(name)} == recorded_results(name)
    assert verify(journal).is_intact


def test_only_journals_of_format_2_or_later_hold_packed_blocks(name: str, journal: Path):
    actual = journal_info(journal).format_version, packed_blocks(journal) > 0
    version = 4 if name in FORMAT_4 else {"packed": 2, "tight": 3}.get(name, 1)
    assert actual == (version, version > 1)


def test_the_newest_blocks_of_the_wal_journal_are_only_in_its_write_ahead_log(tmp_path: Path):
    assert verify(unpacked("wal", tmp_path)).unfiled_blocks > 2


def test_the_checksum_of_meta_is_reproduced_and_checked(tmp_path: Path):
    journal = unpacked("wal", tmp_path)
    stored = (journal / "meta.lmdb").read_bytes()
    with Meta(journal) as meta:
        entries = meta.entries()
        meta.set_vote(meta.vote)
        assert meta.entries()[b"checksum"] == entries[b"checksum"]
    (journal / "meta.lmdb").write_bytes(stored.replace(entries[b"cluster"], bytes(16)))
    with pytest.raises(JournalDamaged, match="checksum"):
        Meta(journal)


def test_meta_has_a_checksum_only_in_format_4(name: str, journal: Path):
    """Older releases would not update the checksum."""
    with Meta(journal) as meta:
        meta.set_vote(meta.vote)
        assert (b"checksum" in meta.entries()) == (name in FORMAT_4)


def frames(journal: Path):
    with JournalReader(journal) as reader:
        for block in reader:
            yield from block.frames()


@pytest.fixture(scope="module")
def reference(name: str, tmp_path_factory: pytest.TempPathFactory) -> ReferenceReplica:
    """A reference replica that has replayed the whole journal, each epoch under its own logic version."""
    journal = unpacked(name, tmp_path_factory.mktemp(name))
    replica = ReferenceReplica(set(journal_info(journal).skipped))
    for frame in frames(journal):
        replica.apply(frame)
    return replica


@pytest.mark.system
def test_the_reference_engine_reproduces_the_outcome_hash(name: str, reference: ReferenceReplica):
    assert f"{reference.engine.outcome_hash:016x}" == recorded_results(name)["outcome_hash"]


def test_the_final_settings_match_those_of_the_reference_engine(journal: Path, reference: ReferenceReplica):
    with replayed_journal(journal, key=KEY) as (replica, _):
        settings, open_sessions = venue_settings(replica), replica.state.sessions
    assert settings.engine == settings_of(reference.engine.snapshot())
    assert sum(not session.over for session in settings.sessions) == open_sessions
    assert {session.id for session in settings.sessions if session.logged_on} == reference.logged_on
    assert {
        session.id: session.last_event for session in settings.sessions if session.last_event
    } == reference.last_events


def test_the_day_journal_covers_every_command_and_event_of_version_3(tmp_path: Path):
    reference, commands, kinds = ReferenceReplica(set()), set(), set()
    for frame in frames(unpacked("day", tmp_path)):
        events = reference.apply(frame)
        kinds |= {type(event).__name__.upper() for event in events}
        if frame.body and not any(isinstance(event, Rejected) for event in events):
            data = bytes(frame.body)
            header = Command.wrap(data)
            commands.add(int.from_bytes(data[header.encoded_length + 2 :][:2], "little"))
    assert kinds == {kind.name.replace("_", "") for kind in EventKind} - {"OUTCOME", "SESSIONCLOSED", "EVENTSMISSED"}
    assert {*range(10, 18), *range(60, 69)} <= commands


class Version3Engine(ReferenceEngine):
    """A reference engine that stays at logic version 3 or below."""

    def follow_logic(self, version: int) -> list:
        return super().follow_logic(min(version, 3))


def test_the_halts_journal_differs_under_version_3(tmp_path: Path):
    reference, older = ReferenceReplica(set()), ReferenceReplica(set())
    older.engine = Version3Engine()
    for frame in frames(unpacked("halts", tmp_path)):
        reference.apply(frame)
        older.apply(frame)
    assert reference.engine.outcome_hash != older.engine.outcome_hash


def test_the_owned_journal_rejects_other_users_accounts_and_closes_the_market_after_downtime(tmp_path: Path):
    reference, events = ReferenceReplica(set()), []
    for frame in frames(unpacked("owned", tmp_path)):
        events += reference.apply(frame)
    refused = {(event.session, event.reason) for event in events if isinstance(event, Rejected)}
    assert {(1, RejectReason.ANOTHER_USERS), (3, RejectReason.ANOTHER_USERS)} <= refused
    assert (2, RejectReason.ANOTHER_USERS) not in refused
    phases = [(event.instrument, event.phase) for event in events if isinstance(event, PhaseChanged)]
    assert phases[:3] == [(1, TradingPhase.CLOSED), (2, TradingPhase.CLOSED), (2, TradingPhase.PRE_OPEN)]


def test_the_addressed_journal_covers_every_rule_of_version_7(tmp_path: Path):
    journal, reference = unpacked("addressed", tmp_path), ReferenceReplica(set())
    reasons = {
        event.reason for frame in frames(journal) for event in reference.apply(frame) if isinstance(event, Rejected)
    }
    mismatches = {reason for reason in RejectReason if reason.name.endswith("MISMATCH")}
    assert {*mismatches, RejectReason.DUPLICATE_SYMBOL, RejectReason.KILLED, RejectReason.INVALID_USER} <= reasons
    assert {RejectReason.INSTRUMENT_AMENDED, RejectReason.INSTRUMENT_DELISTED} <= reasons
    with replayed_journal(journal, key=KEY) as (replica, _):
        settings = venue_settings(replica)
    assert [session.over for session in settings.sessions if not session.name] == [False, False, False, True]
    assert [session.tenant for session in settings.sessions if session.tenant] == ["anna", "bert"]
    users = {user.name: (user.removed, user.disabled) for user in settings.engine.users if user.tenant_of is None}
    assert users == {"desk": (False, True), "other": (True, False)}


def test_the_customers_journal_covers_uncovered_orders_minimums_and_each_section_of_version_9(tmp_path: Path):
    reference = ReferenceReplica(set())
    events = [event for frame in frames(unpacked("customers", tmp_path)) for event in reference.apply(frame)]
    reasons = [event.reason.name for event in events if isinstance(event, Cancelled)]
    assert reasons[:3] == ["INSUFFICIENT_FUNDS", "INSUFFICIENT_FUNDS", "KILL_SWITCH"]
    rejects = {event.reason.name for event in events if isinstance(event, Rejected)}
    assert rejects >= {"CUSTOMER_FROZEN", "NAME_IN_USE", "INVALID_KEY", "QUANTITY_BELOW_MINIMUM", "VALUE_BELOW_MINIMUM"}
    (stored,) = HERE.glob("customers-*.snapshot.xz")
    sections = sections_of(sections_of(lzma.decompress(stored.read_bytes()))["ENGN"])
    assert sections.keys() >= {"CUST", "CRED", "ACCT", "BUST"}


def test_the_keys_journal_covers_both_tables_of_keys_limited_messages_and_released_sessions(tmp_path: Path):
    reference = ReferenceReplica(set())
    events = [event for frame in frames(unpacked("keys", tmp_path)) for event in reference.apply(frame)]
    assert {event.reason.name for event in events if isinstance(event, Rejected)} >= {
        "KEY_REUSED",
        "KILLED",
        "RATE_EXCEEDED",
    }
    (stored,) = HERE.glob("keys-*.snapshot.xz")
    sections = sections_of(lzma.decompress(stored.read_bytes()))
    assert all(sections[name] for name in ("KEYS", "KEYP", "EXPI", "SERV", "TOPC"))


def test_the_funds_journal_covers_deficits_retries_and_an_order_whose_session_changed_owner(tmp_path: Path):
    reference = ReferenceReplica(set())
    events = [event for frame in frames(unpacked("funds", tmp_path)) for event in reference.apply(frame)]
    assert RejectReason.OWNER_IN_DEFICIT in {event.reason for event in events if isinstance(event, Rejected)}
    assert CancelReason.INSUFFICIENT_FUNDS in {event.reason for event in events if isinstance(event, Cancelled)}
    assert Administered(163, 1, 1) in events
    (stored,) = HERE.glob("funds-*.snapshot.xz")
    balances = Engine.load(sections_of(lzma.decompress(stored.read_bytes()))["ENGN"]).funds().balances
    assert Balance("", 0, "DAI", Decimal("46.03208"), Decimal("5.95188")) in balances  # bought 4 of 10 at 0.99


@pytest.mark.parametrize("released_snapshot", sorted(HERE.glob("*.snapshot.xz")), ids=lambda path: path.name)
def test_a_released_snapshot_is_reproduced_byte_for_byte_and_replays_to_the_same_hashes(
    released_snapshot: Path, tmp_path: Path
):
    name, at_seq = released_snapshot.name.removesuffix(".snapshot.xz").split("-")
    journal, snapshot = unpacked(name, tmp_path), tmp_path / "snapshot"
    snapshot.write_bytes(lzma.decompress(released_snapshot.read_bytes()))
    state = journal_state(journal, key=KEY, snapshot=snapshot)
    assert {field: str(state[field]) for field in recorded_results(name)} == recorded_results(name)
    write_snapshot(journal, tmp_path / "again", int(at_seq), KEY)
    assert (tmp_path / "again").read_bytes() == snapshot.read_bytes()


@pytest.mark.system
@pytest.mark.parametrize("released_snapshot", sorted(HERE.glob("*.snapshot.xz")), ids=lambda path: path.name)
def test_the_reference_engine_reproduces_a_released_snapshot_and_continues_from_it(
    released_snapshot: Path, tmp_path: Path
):
    name, at_seq = released_snapshot.name.removesuffix(".snapshot.xz").split("-")
    engine_section = sections_of(lzma.decompress(released_snapshot.read_bytes()))["ENGN"]
    reference, seq = ReferenceReplica(set()), 0
    with JournalReader(unpacked(name, tmp_path)) as reader:
        for block in reader:
            before = seq
            for frame in block.frames():
                reference.apply(frame)
                seq = frame.seq
            if before < int(at_seq) <= seq:
                assert reference.engine.snapshot() == engine_section
                reference.engine = ReferenceEngine.load(engine_section)
    assert f"{reference.engine.outcome_hash:016x}" == recorded_results(name)["outcome_hash"]


def test_a_clusters_settings_are_decrypted_with_the_key_in_its_store(tmp_path: Path):
    store = SettingsStore(journal := unpacked("settings", tmp_path))
    unpack(HERE / "settings-store.txz", store.folder)
    with replayed_journal(journal, key=KEY) as (replica, _):
        sealed = SealedSettings(*replica.release().settings())
    assert Cipher(store.key(sealed.key_id)).open(sealed) == store.read()
    config = with_users(NodeConfig(journal=journal), store.read().section("user"))
    assert (config.key, [(user.name, user.key) for user in config.users]) == (KEY, [("desk", b"desk" * 4)])


def test_the_logic_version_of_a_journal_affects_its_outcome(tmp_path: Path):
    """The tests above can detect a wrong logic version only if some command's result depends on the version."""
    journal = unpacked("fsync", tmp_path)
    oldest, newest = ReferenceEngine(logic_version=1), ReferenceEngine()
    for frame in frames(journal):
        data = bytes(frame.body)
        header = Command.wrap(data)
        if header.session:
            for engine in (oldest, newest):
                engine.execute_bytes(header.session, data[header.encoded_length :])
    assert oldest.outcome_hash != newest.outcome_hash
    with pytest.raises(OverrideRefused):
        journal_state(journal, key=b"another")


@pytest.mark.system
def test_a_recorder_and_a_follower_produce_the_same_events(name: str, journal: Path, tmp_path: Path):
    key_file, log = tmp_path / "venue.key", tmp_path / "log"
    key_file.write_bytes(KEY)
    result, _ = record_once(journal, log, "--key-file", key_file)
    assert result["state_hash"] == recorded_results(name)["state_hash"]
    last_seq = int(recorded_results(name)["seq"])
    with EventLog(log) as events, seriatim.follow(1, "events", journal=journal, key=KEY) as follower:
        recorded = np.concatenate([batch.rows.copy() for batch in events.range(1, last_seq + 1)])
        received = []
        deadline_s = time.monotonic() + TIMEOUT_S
        while sum(map(len, received)) < len(recorded) and time.monotonic() < deadline_s:
            if (batch := follower.poll()) is not None:
                received.append(batch.rows.copy())
        assert follower.poll() is None
    assert np.array_equal(np.concatenate(received), recorded)
    if journal_info(journal).skipped:
        with pytest.raises(OverrideRefused):
            seriatim.follow(1, "events", journal=journal, key=b"another")


@pytest.mark.parametrize("newest", [name for name, version in SCHEMA_VERSIONS.items() if version == SCHEMA.version])
def test_a_journal_of_the_newest_schema_version_has_the_current_schema(newest: str, tmp_path: Path):
    with Meta(unpacked(newest, tmp_path)) as meta:
        is_current = is_same_schema(meta.schemas()[SCHEMA.version], bundled_ir())
    assert is_current, "write this journal again, or raise the schema's version if it is released"


@pytest.mark.system
def test_a_current_node_continues_the_journal(name: str, journal: Path, tmp_path: Path):
    (tmp_path / "venue.key").write_bytes(KEY)
    options = ("--segment-mib", "2", "--key-file", str(tmp_path / "venue.key"))
    with (
        SupervisedNode(journal, options=options) as venue,
        Client(venue.client_config(key=KEY, timeout_s=TIMEOUT_S)) as client,
    ):
        client.call(NewOrder(1, 1, Side.BUY, 10, 100, post_only=True))  # post-only needs logic version 3
        stopped = venue.stop()
    state = journal_state(journal, key=KEY)
    for field in ("seq", "outcome_hash", "state_hash"):
        assert state[field] == stopped[field]
    written_with = SCHEMA_VERSIONS.get(name, 0)
    assert journal_info(journal).schema_versions == tuple(sorted({written_with, SCHEMA.version}))
    assert verify(journal).is_intact


def test_there_is_a_golden_journal_of_each_durability_and_they_are_small():
    assert {"fsync", "relaxed", "day", "halts", "owned", "numbered", "packed", "tight", "addressed", "wal"} <= set(
        NAMES
    )
    assert sum(path.stat().st_size for path in HERE.iterdir() if path.is_file()) < BYTES_MAX


def test_a_subscriber_gets_the_acknowledged_messages(tmp_path: Path):
    with subscribe(start=1, journal=unpacked("messages", tmp_path)) as messages:
        keyed, request, reply, largest = islice(messages, 4)
    assert (keyed.topic, keyed.payload, keyed.user) == ("keyed", b"first", "operator")
    assert (request.topic, request.payload) == ("Zürich", bytes(range(256)))
    assert (reply.reply_to, reply.payload) == (request.seq, b"reply")
    assert (len(largest.topic), largest.payload) == (64, bytes(16_000))
