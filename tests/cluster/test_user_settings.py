"""The rules by which commands and members' files change a cluster's users, and the encryption of the result."""

import hashlib
import json
from pathlib import Path

import pytest

from seriatim._reload.change import Change
from seriatim.auth.users import User
from seriatim.cluster.admin.init import init_cluster
from seriatim.cluster.settings.commands import plan_command
from seriatim.cluster.settings.held import node_values
from seriatim.cluster.settings.inherited import inherit
from seriatim.cluster.settings.planner import Baseline
from seriatim.cluster.settings.proposal import Proposal
from seriatim.cluster.settings.sealing import Cipher, SealedSettings, key_id
from seriatim.cluster.settings.store import SettingsStore
from seriatim.cluster.settings.table import Settings
from seriatim.cluster.settings.users.entries import KEYS_UNKNOWN, entries_of, recorder_users, with_users
from seriatim.config import NodeConfig, RecorderConfig
from seriatim.errors import ConfigError
from seriatim.journal.member import MEMBER_WAL_BYTES_MIN
from seriatim.schemas import Roles

KEY = "ab" * 32
NODE = NodeConfig(journal=Path("journal"), key=b"operator")


def users_of(roles: Roles = Roles.TRADE, **keys: str) -> tuple[User, ...]:
    """Each value is a key, and optionally a retiring one after a space."""
    pairs = {name: text.encode().partition(b" ") for name, text in keys.items()}
    return tuple(User(name, key, roles, retiring_key=old) for name, (key, _, old) in pairs.items())


class Cluster:
    """The settings, and the files of members 1 and 2, which both begin with `ann`."""

    def __init__(self) -> None:
        self.settings, self.baselines = Settings(1), {}
        self.read(1, ann="a1")
        self.read(2, ann="a1")

    def read(self, member: int, *, is_reload: bool = False, **keys) -> dict[str, str]:
        """Return the state of each edit that is left."""
        entries = node_values(NodeConfig(journal=NODE.journal, key=NODE.key, users=users_of(**keys)))
        baseline = self.baselines.get(member) or Baseline(is_first=True)
        proposal = Proposal(entries, f"member {member}", baseline, {}, not is_reload, baseline.dropped * is_reload)
        outcome = proposal.plan(self.settings)
        self.settings = self.settings.changed(outcome.changes)
        assert proposal.plan(self.settings).changes == {}  # as after a lost response
        self.baselines[member] = outcome.baseline
        return {name.removeprefix("user/"): each.state for name, each in outcome.objections.items()}

    def command(self, action: str, name: str, key: str = "", **fields) -> None:
        change = Change(action, "users", name, key, {"roles": ["trade"]}, **fields)
        self.settings = self.settings.changed(plan_command(change, self.settings))
        assert self.settings.differing(plan_command(change, self.settings)) == {}

    def check(self, **expected) -> None:
        assert entries_of(with_users(NODE, self.settings.section("user"))) == entries_of(
            NodeConfig(journal=NODE.journal, key=NODE.key, users=users_of(**expected))
        )


@pytest.fixture
def held() -> Cluster:
    return Cluster()


@pytest.mark.parametrize("member", [2, 3], ids=["a file that has missed them", "a file read for the first time"])
@pytest.mark.parametrize(("change", "ann"), [(("remove", "ann"), {}), (("rotate", "ann", "a2"), {"ann": "a2"})])
def test_an_outdated_file_adds_its_new_user_and_undoes_no_command(held: Cluster, member: int, change, ann):
    held.command(*change)
    held.command("add", "bob", "b1")
    held.read(member, ann="a1", cy="c1")
    held.check(**ann, bob="b1", cy="c1")


def test_a_first_read_brings_back_no_name_and_no_key_that_the_log_has_never_seen(held: Cluster):
    held.read(3, ann="a0")
    held.check(ann="a1")
    held.command("remove", "ann")
    held.read(4, ann="a0")
    held.check()


def test_edits_apply_from_one_file_or_from_all(held: Cluster):
    for keys in ({"ann": "a2 a1"}, {"ann": "a2"}, {"bob": "a2"}):
        for member in (1, 2):
            held.read(member, **keys)
            held.check(**keys)


def test_an_edit_of_an_outdated_entry_changes_only_what_was_edited(held: Cluster):
    held.read(1, ann="a2")
    assert held.read(2, ann="a1", roles=Roles.TRADE | Roles.OBSERVE) == {}
    held.check(ann="a2", roles=Roles.TRADE | Roles.OBSERVE)
    assert held.read(2, ann="a3 a1", roles=Roles.TRADE) == {"ann": "conflict"}
    held.check(ann="a2")


@pytest.mark.parametrize("has_restarted", [False, True])
def test_a_late_edit_gives_back_no_role_although_the_log_is_as_the_file_left_it(held: Cluster, has_restarted: bool):
    held.read(1, ann="a1", roles=Roles.TRADE | Roles.ADMINISTER)
    held.command("change", "ann")
    if has_restarted:
        held.read(2, ann="a1")
    for is_reload in (False, True):
        assert held.read(2, is_reload=is_reload, ann="a1", roles=Roles.TRADE | Roles.ADMINISTER) == {"ann": "conflict"}
        held.check(ann="a1")


@pytest.mark.parametrize(("key", "left"), [("b1", {}), ("b2", {"bob": "b1"})], ids=["the same user", "a namesake"])
def test_deleting_a_table_that_was_in_conflict_removes_only_the_user_that_it_meant(held: Cluster, key: str, left):
    held.command("remove", "ann")
    held.command("add", "bob", "b1")
    assert held.read(1, bob=key, roles=Roles.OBSERVE) == {"bob": "conflict"}
    held.read(1)
    held.check(**left)


def test_an_entry_with_a_revoked_key_gains_no_role_and_returns_with_the_current_file(held: Cluster):
    held.read(1, ann="a2", roles=Roles.OBSERVE)
    assert held.read(1, ann="a1") == {"ann": "invalid"}
    held.check()
    held.read(1, is_reload=True, ann="a2", roles=Roles.OBSERVE)
    held.check(ann="a2", roles=Roles.OBSERVE)


def test_a_start_with_the_files_from_before_an_overlap_keeps_the_new_key(held: Cluster):
    held.read(1, ann="a2 a1")
    assert held.read(1, ann="a1") == held.read(1, is_reload=True, ann="a1") == {"ann": "invalid"}
    held.check(ann="a2 a1")
    held.read(1, ann="a2 a1")
    held.read(1, is_reload=True, ann="a1")
    held.check(ann="a1")


def test_a_first_file_sets_an_option_only_if_nobody_has(held: Cluster):
    name, value = "option/listed-users-only", {"listed-users-only": True}
    first = Proposal({name: value}, "member 3", Baseline(is_first=True))
    assert first.plan(unset := held.settings.changed({name: {}})).changes[name] == value
    assert first.plan(unset.changed({f"revision/{name}": ["member 1", {"listed-users-only": 2}]})).changes == {}


def test_only_a_command_restores_what_a_command_has_revoked(held: Cluster):
    held.command("remove", "ann")
    held.read(1)
    with pytest.raises(ConfigError, match="old copy"):
        held.read(1, is_reload=True, ann="a1")
    assert held.read(1, ann="a1") == {"ann": "invalid"}
    held.check()
    held.command("add", "ann", "a1")
    held.check(ann="a1")


def test_a_files_revocation_is_undone_only_by_a_reload_of_that_file(held: Cluster):
    held.read(1, ann="a1", bob="b1")
    held.read(1, ann="a1")
    with pytest.raises(ConfigError, match="bob"):
        held.read(2, is_reload=True, ann="a1", bob="b1")
    held.read(1, is_reload=True, ann="a1", bob="b1")
    held.check(ann="a1", bob="b1")
    held.read(1, ann="a1")
    assert held.read(1, bob="b1") == held.read(1, is_reload=True, bob="b1") == {"bob": "invalid"}
    held.check()


def test_undoing_a_deletion_returns_no_role_that_a_command_had_withdrawn(held: Cluster):
    held.read(1, ann="a1", roles=Roles.TRADE | Roles.ADMINISTER)
    held.command("change", "ann")
    held.read(1)
    assert held.read(1, is_reload=True, ann="a1", roles=Roles.TRADE | Roles.ADMINISTER) == {"ann": "conflict"}
    held.check()
    held.read(1, is_reload=True, ann="a1")
    held.check(ann="a1")


def test_a_conflict_with_another_file_ends_when_the_file_is_corrected(held: Cluster):
    held.read(1, ann="a1", roles=Roles.TRADE | Roles.OBSERVE)
    held.read(1, ann="a1")
    assert held.read(2, ann="a1", roles=Roles.TRADE | Roles.OBSERVE) == {"ann": "conflict"}
    assert held.read(2, ann="a1") == held.read(2, ann="a1", roles=Roles.TRADE | Roles.PUBLISH) == {}


def test_an_invalid_entry_refuses_a_reload_but_blocks_nothing_once_a_start_has_left_it(held: Cluster):
    held.command("add", "bob", "b1")
    with pytest.raises(ConfigError, match="same key"):
        held.read(1, is_reload=True, ann="a1", twin="b1", cy="c1")
    assert held.read(1, ann="a1", twin="b1", cy="c1") == {"twin": "invalid"}
    assert held.read(1, is_reload=True, twin="b1", cy="c1") == {"twin": "invalid"}
    held.check(bob="b1", cy="c1")


@pytest.mark.parametrize("change", [("add", "ann", "a3"), ("rotate", "ann", "a3"), ("remove", "typo"), ("remove", "")])
def test_a_command_that_does_not_fit_is_refused(held: Cluster, change):
    held.command("rotate", "ann", "a2", keeps_old=True)
    with pytest.raises(ConfigError):
        held.command(*change, keeps_old=True)


def test_a_start_with_the_files_from_before_a_rotation_keeps_the_new_key(held: Cluster):
    held.read(1, ann="a2")
    assert held.read(1, ann="a1") == {"ann": "invalid"}
    held.check(ann="a2")


def test_giving_the_new_key_to_a_member_that_was_down_does_not_end_the_overlap(held: Cluster):
    held.command("rotate", "ann", "a2", keeps_old=True)
    held.read(2, ann="a2")
    held.check(ann="a2 a1")


def test_a_start_revives_no_user_and_no_key_from_before_the_upgrade(held: Cluster):
    held.settings = held.settings.changed({"removed/bob": KEYS_UNKNOWN})
    held.command("remove", "bob")
    held.read(3, ann="a0")
    held.read(3, ann="a1")
    for old_copy in ({"ann": "a0"}, {"ann": "a1", "bob": "b1"}):
        assert held.read(3, **old_copy)
        held.check(ann="a1")


def test_a_recorder_follows_the_cluster_and_keeps_its_own_users(held: Cluster):
    held.command("remove", "ann")
    held.command("add", "bob", "b2")
    own = RecorderConfig(
        journal=NODE.journal, log=Path("log"), key=NODE.key, users=users_of(ann="a1", bob="b1", cy="c")
    )
    assert {user.name: user.key for user in recorder_users(own, held.settings).users} == {"bob": b"b2", "cy": b"c"}


def test_a_survivor_without_the_newest_key_keeps_the_users_that_it_has_fetched(held: Cluster, tmp_path: Path):
    journal = init_cluster(tmp_path, wal_bytes=MEMBER_WAL_BYTES_MIN).parent / "member-1/journal"
    held.command("add", "bob", "b1")
    SettingsStore(journal).write(Settings(5, held.settings.entries, KEY))
    held.command("remove", "ann")
    rotated = Cipher("cd" * 32).seal_all(held.settings.entries, SealedSettings(5, {}, []))
    inherited = inherit(journal, SealedSettings(9, rotated, []), is_survivor=True)
    assert inherited.entries == held.settings.entries | {"sealing/former": [KEY]}
    assert "after seq 5" in inherited.warning


def test_sealed_entries_show_neither_a_secret_nor_its_hash_nor_its_length():
    digest = hashlib.sha256(b"hunter2").hexdigest()
    entries = {"user/ann": "hunter2", "user/bob": "hunter2" * 9, f"revoked/{digest}": "file", f"fix/{'é' * 99}": 1}
    sealed = Cipher(KEY).seal(entries)
    assert "hunter2" not in str(sealed)
    assert digest[:16] not in str(sealed)
    assert len({len(value) for name, value in sealed.items() if name.startswith(b"user/")}) == 1
    assert Cipher(KEY).open(SealedSettings(5, sealed, [])) == Settings(5, entries, KEY)
    swapped = dict(zip(sealed, reversed(sealed.values()), strict=True))
    for key, values in (("cd" * 32, sealed), (KEY, swapped)):
        with pytest.raises(ConfigError):
            Cipher(key).open(SealedSettings(5, values, []))


@pytest.mark.parametrize("damage", ["", "[]", '{"format": 1, "value": "00"}', '{"format": 1, "value": {"x": 1}}'])
def test_a_damaged_store_counts_as_empty_and_is_written_again(tmp_path: Path, damage: str):
    store, settings = SettingsStore(tmp_path / "journal"), Settings(5, {"a/b": 1}, KEY)
    store.write(settings)
    for file in store.folder.iterdir():
        assert file.stat().st_mode & 0o077 == 0
        file.write_text(damage)
    assert (store.read(), store.key(key_id(KEY))) == (Settings(), None)
    store.write(settings)
    assert (store.read(), store.key(key_id(KEY))) == (settings, KEY)
    (store.folder / "current.json").write_text(json.dumps({"format": 2}))
    with pytest.raises(ConfigError, match="later release"):
        store.read()
