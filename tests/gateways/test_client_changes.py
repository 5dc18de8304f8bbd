"""A gateway's listing against the real engine, through restarts, outages, upgrades and restores."""

import random
import shutil
from pathlib import Path

import pytest

from seriatim.auth._holders import Holders, Secret
from seriatim.engine import Asset, Deposit, Engine, Rejected, tenant_owner
from seriatim.engine.reference import ReferenceEngine
from seriatim.engine.state.credentials import BindingStatus
from seriatim.gateways.credentials.client_changes import ClientChanges, ClientOwner

OWNER = tenant_owner("ACME")
GOLDEN = Path(__file__).parents[1] / "golden" / "fix.toml"


class Venue:
    """One gateway, whose file has the client ACME unless `secret` is empty."""

    def __init__(self, folder: Path, secret: str = "", logic_version: int = 9) -> None:
        self.file, self.secret, self.salt, self.is_reachable = folder / "fix.toml", secret, "", True
        self.record, self.reuses = folder / "fix.toml-holders.json", 0
        self.engine, self._generation = Engine(logic_version=logic_version), 0
        self.engine.apply(1, Asset("USD", 0))
        if logic_version < 9:
            self.deposit(OWNER)
        self.backup = self.engine.snapshot()
        self.engine.follow_logic(9)
        self.restart()

    @property
    def logged(self):
        return ReferenceEngine.load(self.engine.snapshot())._state.credentials

    @property
    def is_served(self) -> bool:
        return self.logged.status(OWNER) is BindingStatus.LISTED

    @property
    def has_funds(self) -> bool:
        return any(each.total for each in self.engine.funds().balances)

    def deposit(self, owner: str = "fix:ACME") -> bool:
        number = 1 + sum(each.last_number for each in self.engine.funds().sources)
        return not isinstance(self.engine.apply(1, Deposit("bank", number, owner, "USD", 1))[0], Rejected)

    def restart(self, secret: str | None = None) -> None:
        self.listing = ClientChanges("fix:", "", self.file, is_complete=True)
        self.reload(self.secret if secret is None else secret, compares=True)

    def reload(self, secret: str, *, compares: bool = False, proven: tuple = (), outdated: tuple = ()) -> None:
        self.secret, client = secret, ClientOwner("", "ACME", Secret(secret, self.salt, self.reuses))
        self.listing.update({"ACME": client} if secret else {}, proven)
        if self.is_reachable:
            logged = self.logged if compares or self.listing.needs_log else None
            for command in self.listing.commands(logged, outdated):
                assert not isinstance(self.engine.apply(1, command)[0], Rejected)
            self.listing.confirm(logged, outdated)

    def restore(self) -> None:
        self.engine, self._generation = Engine.load(self.backup), self._generation + 1
        self.engine.skip_ids(1_000 * self._generation)
        self.engine.follow_logic(9)
        self.restart()


@pytest.fixture
def venue(tmp_path: Path) -> Venue:
    """Its backup has ACME's funds."""
    venue = Venue(tmp_path, "old")
    assert venue.deposit()
    venue.backup = venue.engine.snapshot()
    return venue


@pytest.mark.parametrize("has_record", [True, False])
@pytest.mark.parametrize(("secret", "salt"), [("new", ""), ("old", "other"), ("new", "other")])
def test_after_a_restore_only_the_record_vouches_for_another_secret_or_salt(venue: Venue, secret, salt, has_record):
    venue.reload(secret)
    venue.salt = salt
    if not has_record:
        venue.record.unlink()
    venue.restore()
    assert venue.is_served == venue.deposit() == has_record


@pytest.mark.parametrize("restarts", [False, True])
@pytest.mark.parametrize("secret", ["old", "new"])
def test_only_the_same_secret_regains_a_name_that_was_removed_under_another_salt(venue: Venue, secret, restarts):
    venue.reload("")
    venue.salt, venue.reuses = "other", 1
    (venue.restart if restarts else venue.reload)(secret)
    assert venue.is_served == (secret == "old")


@pytest.mark.parametrize("is_stranger", [False, True])
def test_an_outdated_recorder_neither_hides_a_return_nor_admits_a_stranger(venue: Venue, is_stranger: bool):
    logged = venue.logged
    venue.reload("")
    if is_stranger:
        venue.reload("new")
        logged, venue.engine = venue.logged, Engine.load(venue.backup)  # copied back by hand
    else:
        venue.is_reachable = False
        venue.reload("old")
    for command in venue.listing.commands(logged):
        venue.engine.apply(1, command)
    assert venue.is_served != is_stranger


def test_an_old_copy_of_the_record_vouches_for_no_stranger(venue: Venue):
    copy = venue.record.read_bytes()
    venue.reload("")
    venue.reload("new")
    venue.record.write_bytes(copy)
    venue.restore()
    assert not venue.is_served


@pytest.mark.parametrize("logic_version", [8, 9])
def test_a_backup_without_the_first_holder_does_not_admit_the_second(tmp_path: Path, logic_version: int):
    venue = Venue(tmp_path, "old", logic_version)
    venue.restore()
    assert venue.is_served
    venue.reload("")
    venue.reload("new")
    venue.restore()
    assert (venue.is_served, venue.deposit()) == (False, False)
    venue.restart()
    assert not venue.is_served


@pytest.mark.parametrize("proven", [(), ("ACME",)])
def test_a_client_that_had_left_before_the_upgrade_returns_only_with_proof(tmp_path: Path, proven):
    venue = Venue(tmp_path, "", logic_version=8)
    venue.listing = ClientChanges("fix:", "", venue.file, is_complete=True)
    venue.reload("any", compares=True, proven=proven)
    assert venue.is_served == bool(proven)


def test_a_removal_reaches_the_log_although_the_host_has_a_new_name(venue: Venue, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr("socket.gethostname", lambda: "another")
    venue.restart("")
    assert not venue.deposit()


@pytest.mark.parametrize("text", ["", "[]", '{"format": 2}', '{"format": 1, "owners": {"a": [[["", 0, "00"]], 1, 0]}}'])
def test_an_unreadable_record_is_kept_and_the_log_decides(venue: Venue, text: str):
    venue.record.write_text(text)
    venue.restart("rotated")
    assert (venue.is_served, venue.record.read_text()) == (True, text)


def test_a_cluster_can_rotate_a_secret_in_one_gateways_file_after_another(venue: Venue, tmp_path: Path):
    """The cluster revokes the old secret at the second gateway before the first one has listed the new one."""
    (tmp_path / "other").mkdir()
    other = Venue(tmp_path / "other", "old")
    other.engine = venue.engine
    for secret, (first, second) in enumerate([(venue, other), (other, venue)] * 2):
        second.reload("", outdated=("ACME",))
        assert venue.is_served
        rotate = first.restart if secret else first.reload
        for step in rotate, second.restart, first.restart:
            step(str(secret))
            assert venue.is_served
    other.reload("", outdated=("ACME",))
    other.reload("")
    assert not venue.is_served


def test_another_owners_secret_is_no_rotation():
    holders = Holders(None)
    holders.update({"first": Secret("a"), "second": Secret("b")})
    holders.update({"first": Secret("b"), "second": Secret("c")})
    assert [holders.is_successor(each) for each in ("first", "second")] == [True, False]


def test_the_golden_record_has_a_rotation_and_a_successor(tmp_path: Path):
    shutil.copy(f"{GOLDEN}-holders.json", tmp_path)
    stored, fresh = Holders(tmp_path / GOLDEN.name), Holders(None)
    stored.update({"rotated": Secret("new"), "reused": Secret("new")})
    fresh.update({"rotated": Secret("old"), "reused": Secret("old")})
    assert stored.digest("rotated")[:8] == fresh.digest("rotated")[:8]
    assert (stored.digests_of_others("reused"), stored.gateway) == ([fresh.digest("reused")], 7)


@pytest.mark.parametrize("seed", range(60))
def test_whatever_happens_only_the_first_person_is_served(tmp_path: Path, seed: int, monkeypatch: pytest.MonkeyPatch):
    """A secret is its person's number and a serial number. The treasury repeats the first deposit after a restore."""
    monkeypatch.setattr("os.fsync", lambda _: None)
    rng, venue, person = random.Random(seed), Venue(tmp_path, "0-0", 8 + seed % 2), 0
    assert venue.deposit()
    for step in range(1, 30):
        match rng.choice(["rotate", "rotate", "restart", "backup", "restore", "outage", "salt", "leave"]):
            case "rotate" if venue.secret:
                venue.reload(f"{person}-{step}")
            case "leave" | "rotate":
                person += not venue.secret
                rng.choice([venue.reload, venue.restart])("" if venue.secret else f"{person}-{step}")
            case "backup" if venue.secret.startswith("0-") or venue.has_funds:
                venue.backup = venue.engine.snapshot()
            case "restore" if venue.is_reachable:
                venue.restore()
                venue.deposit()
            case "outage":
                venue.is_reachable ^= True
                venue.reload(venue.secret, compares=True)
            case action:
                venue.salt += "x" * (action == "salt")
                venue.restart()
        if venue.is_reachable and venue.has_funds:
            assert venue.is_served == venue.secret.startswith("0-"), step
