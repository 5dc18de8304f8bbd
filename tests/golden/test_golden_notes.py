"""The notes in which releases 0.4.0 and 0.5.0 keep settings and baselines stay readable. See `settings_notes`."""

import json
from pathlib import Path
from typing import Any

import pytest

from seriatim.cluster.config import load_cluster
from seriatim.cluster.hosts.probation import Probation
from seriatim.cluster.removal import find_removal
from seriatim.cluster.settings.gateways.entries import entry_of, places_of
from seriatim.cluster.settings.held import held_entry
from seriatim.cluster.settings.listing import Listed
from seriatim.cluster.settings.options import options_of, with_options
from seriatim.cluster.settings.planner import COMMAND, SECRETS
from seriatim.cluster.settings.proposal import Outcome
from seriatim.cluster.settings.reading import StoredBaseline
from seriatim.cluster.settings.store import SettingsStore, venue_store
from seriatim.cluster.settings.users.files import FORMER_NOTE, NOTE, former_users
from seriatim.config import ClientConfig, NodeConfig
from seriatim.errors import ConfigError
from seriatim.gateways.credentials.notes import Notes
from seriatim.tools.options.venue_file import command_named
from seriatim.venue.settings.declared import read_declared
from seriatim.venue.settings.former import LISTING_NOTE, former_listing, migrate_access
from seriatim.venue.settings.halts import HaltNote
from seriatim.venue.settings.listing_plan import HeldListing, ListingOutcome
from seriatim.venue.settings.single_node import NodeLog
from tests.cluster.hosts import Hosts
from tests.golden.settings_notes import DROPPED, LATER, NOTES, example_key, write_venue

AUTHOR = "member 1"
Edits = dict[str, Any]


def unpack(folder: Path, *names: str) -> Listed:
    notes = {it: each for name in names for it, each in json.loads((NOTES / f"{name}.json").read_text()).items()}
    listed = Listed(**{"stopped": {}} | notes.pop("listing"))
    for path, content in notes.items():
        (folder / path).parent.mkdir(exist_ok=True)
        (folder / path).write_text(json.dumps(content))
    return listed


class Start:
    """Plans a host's start from golden notes and an edited venue file."""

    def __init__(self, folder: Path, release: str, edits: Edits) -> None:
        self.folder, self.listed = folder, unpack(folder, f"host-{release}")
        self.store, self.file = (
            SettingsStore(folder / "journal"),
            read_declared(write_venue(folder, edits), command_named),
        )
        self.settings = self.store.read()

    def access(self) -> Outcome:
        migrate_access(stored := StoredBaseline(self.store, "venue-access"), self.file.access, self.folder, self.store)
        return stored.proposal(self.file.access, AUTHOR, self.file.secrets, is_start=True).plan(self.settings)

    def listing(self) -> ListingOutcome:
        held, baseline = HeldListing(self.listed, self.settings), StoredBaseline(self.store, "venue-listing").current
        if (digests := self.store.load(LISTING_NOTE)) is not None:
            baseline = former_listing(digests, self.file.listing, held, baseline)
        return held.plan(self.file.listing, baseline, AUTHOR)


def test_an_unedited_file_of_0_4_0_only_records_where_its_credentials_are_valid(tmp_path: Path):
    start = Start(tmp_path, "0.4.0", {})
    access, listing = start.access(), start.listing()
    assert access.changes.keys() == {"reach/api-key/bot", "reach/fix-client/FIRM", "reach/fix-client/OPEN"}
    assert (access.objections, listing.objections, listing.commands) == ({}, {}, {})
    assert {name: each.value for name, each in listing.baseline.applied.items()} == start.file.listing
    assert [start.settings.entries[each] for each in access.baseline.dropped] == ["file", "file"]


@pytest.mark.parametrize(
    ("edits", "written"),
    [
        ({"user.alice.roles": ["trade", "observe"]}, ["user/alice"]),
        ({"user.eve": None}, ["user/eve"]),
        ({"http.key.bot": None}, ["api-key/bot"]),
        ({"http.key.bot.hash": "5" * 64}, ["api-key/bot"]),
        ({"fix.client.FIRM": None, "fix.client.OPEN": None}, ["fix-client/FIRM", "fix-client/OPEN"]),
        ({"user.eve.roles": ["trade", "administer", "observe"]}, []),
        (DROPPED, []),
    ],
)
def test_an_edit_of_access_during_the_upgrade_follows_the_rule(tmp_path: Path, edits: Edits, written: list[str]):
    assert sorted(Start(tmp_path, "0.4.0", edits).access().written) == written


def test_a_key_that_a_gateway_of_0_4_0_could_not_report_stays_local(tmp_path: Path):
    start = Start(tmp_path, "0.4.0", {"http.key.unreported": {"hash": "5" * 64}})
    assert [*places_of(start.settings.changed(start.access().changes), "api-key/unreported")] == [AUTHOR]


@pytest.mark.parametrize("left", [(), ("http",), ("fix",), ("http", "fix")])
def test_a_migration_that_is_repeated_after_a_crash_keeps_the_edits(tmp_path: Path, left: tuple[str, ...]):
    start = Start(tmp_path, "0.4.0", {"user.eve": None, "http.key.bot": None, "fix.client.FIRM": None})
    notes = {(path := tmp_path / f".venue.{name}.toml-settings/gateway.json"): path.read_text() for name in left}
    changes = start.access().changes
    for path, text in notes.items():
        path.write_text(text)
    assert start.access().changes == changes
    start.store.delete(FORMER_NOTE)
    assert start.access().changes == changes


@pytest.mark.parametrize(
    ("edits", "changed"),
    [
        ({"instrument.OAK.tick-size": 0.05}, ["instrument/OAK"]),
        ({"instrument.OAK.calendar": None}, ["instrument/OAK"]),
        ({"instrument.BTC.maker-fee": "0.1%"}, ["instrument/BTC"]),
        ({"instrument.BTC.fee-cap": "2%"}, ["instrument/BTC"]),
        ({"instrument.XBT.fee-cap": "2%"}, ["instrument/XBT"]),
        ({"user.alice.taker-fee": "4bp"}, ["fees/alice"]),
        ({"user.alice.maker-fee": None, "user.alice.taker-fee": None}, ["fees/alice"]),
        ({"user.eve.maker-fee": "1bp", "user.eve.taker-fee": "1bp"}, ["fees/eve"]),
        ({"calendar.equities.holidays": []}, ["calendar/equities"]),
        ({"instrument.XBT": {"tick-size": 1, "lot-size": 1}}, []),
        ({"instrument.OAK": None}, []),
    ],
)
def test_an_edit_of_the_listing_during_the_upgrade_applies(tmp_path: Path, edits: Edits, changed: list[str]):
    outcome = Start(tmp_path, "0.4.0", edits).listing()
    assert ([*outcome.commands], outcome.objections) == (changed, {})


@pytest.mark.parametrize("is_edited", [False, True])
def test_the_upgrade_undoes_no_newer_change_of_the_listing(tmp_path: Path, *, is_edited: bool):
    edits = {
        "instrument.OAK.tick-size": 0.05,
        "user.alice.taker-fee": "4bp",
        "calendar.equities.weekdays": ["mon", "tue", "wed", "thu", "fri", "sat"],
    }
    values = (start := Start(tmp_path, "0.4.0", edits if is_edited else {})).listed.values
    values["instrument/OAK"]["tick-size"], values["fees/alice"]["taker-fee"] = "0.1", "0.03%"
    del values["calendar/equities"]["2030-12-25"]
    assert not (outcome := start.listing()).commands
    assert [each.state for each in outcome.objections.values()] == ["conflict"] * 3 * is_edited


def test_a_member_takes_only_the_operator_from_the_note_of_a_venue_file(tmp_path: Path):
    former = former_users(Start(tmp_path, "0.4.0", {}).store, from_venue_file=False)
    unpack(tmp_path, "host-0.5.0")
    for baseline in former, StoredBaseline(SettingsStore(tmp_path / "journal"), NOTE).current:
        assert baseline is not None
        assert (baseline.names, baseline.listed("user/")) == (["user/"], [{SECRETS: [example_key("operator").hex()]}])


@pytest.mark.parametrize("release", ["0.4.0", "0.5.0"])
def test_a_gateway_knows_its_revoked_keys_from_its_note(tmp_path: Path, release: str):
    unpack(tmp_path, f"host-{release}")
    notes = Notes(tmp_path / ".venue.http.toml", "api-key", {}, {})
    assert [name for name, each in notes.baseline.items() if notes.view.refuses(name, each)] == ["cut"]


def test_the_entries_of_0_5_0_keep_their_meaning(tmp_path: Path):
    settings = (start := Start(tmp_path, "0.5.0", LATER)).settings
    assert (start.access().changes, start.listing().commands) == ({}, {})
    assert places_of(settings, "api-key/bot") == {AUTHOR: start.file.access["api-key/bot"]}
    assert entry_of(settings, "api-key/shared").secret == "4" * 64
    assert held_entry(settings, "api-key/shared")[1:] == ({SECRETS: 1, "scopes": 1}, AUTHOR)
    assert HeldListing(start.listed, settings).log()["instrument/OAK"][1:] == ({"tick-size": 1}, AUTHOR)
    assert options_of(with_options(NodeConfig(journal=tmp_path), settings))["session-expiry"] == 3_600


@pytest.mark.parametrize("was_rolled_back", [False, True])
def test_the_baselines_of_0_5_0_keep_their_revisions(tmp_path: Path, *, was_rolled_back: bool):
    start = Start(tmp_path, "0.5.0", LATER | {"node.session-expiry": 60, "http.key.shared.scopes": ["administer"]})
    if was_rolled_back:  # release 0.4.0 writes its note without this field
        note = (store := SettingsStore(tmp_path / ".venue.http.toml")).load("gateway")
        store.save("gateway", {name: each for name, each in note.items() if name != "waiting"})
    assert sorted(start.access().written) == ["api-key/shared", "option/session-expiry"]
    assert [*Start(tmp_path, "0.5.0", {}).listing().commands] == ["instrument/OAK"]


def test_the_notes_of_incidents_keep_their_meaning(tmp_path: Path):
    with Hosts(tmp_path) as hosts:
        cluster = load_cluster((host := hosts.create(start=False)).file)
        listed = unpack(host.folder, "host-0.5.0", "incidents-0.5.0")
    with pytest.raises(ConfigError, match="another cluster calls"):
        Probation(cluster, 1).check_start()
    assert "replaced" in find_removal(cluster, 1)
    halts, halted = HaltNote(SettingsStore(host.folder / "journal")), listed._replace(halted=[*listed.ids.values()])
    assert [each.name for each in halts.differences(lambda: halted)] == ["instrument/OAK"]
    tables = {"bot": {"scopes": ["read"]}}
    assert Notes(host.folder / "http.toml", "api-key", {}, tables).edited(tables) == {
        "bot": {"scopes": ["read", "trade"]}
    }


def test_a_single_node_of_0_5_0_keeps_what_commands_have_changed(tmp_path: Path):
    unpack(tmp_path, "node-0.5.0")
    node = NodeLog(ClientConfig, tmp_path / "journal", store := venue_store(tmp_path))
    assert {it: each["roles"] for it, each in node.generated("users", {}).items()} == {
        "alice": ["trade"],
        "eve": ["trade"],
    }
    assert {it: each["hash"] for it, each in node.generated("http", {})["key"].items()} == {
        "bot": "1" * 64,
        "shared": "4" * 64,
    }
    assert node.generated("fix", {})["client"] == {"FIRM": {"password": "an example password"}, "OPEN": {}}
    assert held_entry(node.stored(), "user/eve").author == COMMAND
    file = read_declared(write_venue(tmp_path, LATER), command_named).for_single_node()
    assert not StoredBaseline(store, "venue-access").current.has_edits(
        file.only(["user", "api-key", "fix-client"]).access
    )
    assert not StoredBaseline(store, "venue-listing").current.has_edits(file.listing)
