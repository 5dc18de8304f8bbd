"""The files that a start generates from a venue file and the stored settings."""

import tomllib
from dataclasses import replace
from pathlib import Path

import pytest
from structlog.testing import capture_logs

from seriatim._reload.change import Change
from seriatim.auth.users import read_users
from seriatim.cluster.settings.commands import plan_command
from seriatim.cluster.settings.planner import Baseline, Version
from seriatim.cluster.settings.store import SettingsStore
from seriatim.errors import ConfigError
from seriatim.gateways.http.keys import hash_of
from seriatim.schemas import Roles
from seriatim.tools.commands.up import compose
from seriatim.venue.running import RunningVenue

KEY = b"a binary key \xff\r"
FILE = f"""
user.ann = {{ key-file = "ann.key", roles = ["trade"], accounts = [1, 7] }}
http.key.bot = {{ hash = "{hash_of("old")}", user = "ann" }}
"""


@pytest.fixture(autouse=True)
def in_venue(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(tmp_path)
    Path("ann.key").touch(0o600)
    Path("ann.key").write_bytes(KEY)
    Path("venue.toml").write_text(FILE)


def start(*commands: Change) -> RunningVenue:
    venue = compose(Path.cwd(), str(Path.cwd() / "driver"), (None, None), (None, None))
    for change in commands:
        venue.sync.log.update(lambda settings, change=change: plan_command(change, settings))
    return venue


def test_a_start_takes_back_what_a_command_has_granted_and_returns_nothing():
    start(
        Change("change", "users", "ann", table={"roles": ["trade", "administer"], "accounts": [1]}),
        Change("remove", "http", "bot"),
        Change("add", "http", "bot", hash_of("new"), {"user": "bob"}),
    )
    paths = start().files.paths
    (ann,), bot = read_users(paths["users"]), tomllib.loads(paths["http"].read_text())["key"]["bot"]
    assert (ann.roles, list(ann.accounts), bot["hash"], bot["user"]) == (Roles.TRADE, [1], hash_of("new"), "bob")


def test_a_start_has_the_topics_of_the_file_but_none_that_a_command_has_withdrawn():
    Path("venue.toml").write_text(
        FILE.replace('["trade"]', '["topics"], read-topics = ["a", "b"], reply-topics = ["c*"]')
    )
    start(Change("change", "users", "ann", table={"read-topics": ["a"], "publish-topics": ["d"]}))
    (ann,) = read_users(start().files.paths["users"])
    assert (ann.read_topics, ann.reply_topics, ann.publish_topics) == (("a",), ("c*",), ())


@pytest.mark.parametrize("name", ["current.json", "venue-access.json", "*.key"])
def test_a_damaged_file_is_named_or_repaired_and_locks_nobody_out(name: str):
    (file,) = start().sync.store.folder.glob(name)
    file.write_bytes(file.read_bytes()[:9])
    if file.suffix == ".json":
        with pytest.raises(ConfigError, match=name):
            start()
        file.unlink()
    assert [user.key for user in read_users(start().files.paths["users"])] == [KEY]


def test_a_start_takes_a_user_back_as_its_file_says_if_no_command_has_changed_it():
    for text in (FILE, "[user]", FILE.replace("trade", "observe")):
        Path("venue.toml").write_text(text)
        paths = start().files.paths
    assert [user.roles for user in read_users(paths["users"])] == [Roles.OBSERVE]


def test_keys_move_to_a_file_of_their_own_only_if_that_undoes_no_command():
    start(Change("remove", "http", "bot"))
    Path("venue.toml").write_text(FILE.partition("http")[0])
    Path("http.toml").write_text(own := 'venue.key-file = "operator.key"')
    with pytest.raises(ConfigError, match="api-key bot"):
        start()
    Path("http.toml").unlink()
    start()
    Path("http.toml").write_text(own)
    assert not start().sync.log.stored().section("api-key")


def test_a_clusters_gateway_gets_no_edit_that_was_left():
    sync, table = start().sync, {"password": "p", "drop-copy-of": ["BIG"]}
    applied = {"fix-client/OLD": Version({"secrets": ["1"], "user": "ann"})}
    sync.access.set(Baseline(applied, {"fix-client/OLD": {}, "fix-client/NEW": {}}))
    clients = sync.generated("fix", {"client": dict.fromkeys(("OLD", "NEW", "FINE"), table)})["client"]
    assert clients == {"OLD": {"password": "p", "user": "ann"}, "NEW": {"disabled": True}, "FINE": table}


def test_a_comparison_that_lacks_the_listing_is_not_current():
    (watch := start().watch).start()
    try:
        assert not watch.refresh(60)
    finally:
        watch.stop(60)


def test_a_start_warns_if_its_member_cannot_get_the_edits_of_users():
    sync = start().sync
    sync.accepted = replace(sync.accepted, access={})
    with capture_logs() as logs:
        sync.announce([member := SettingsStore(Path("missing/journal"))])
    assert [(each["log_level"], each["folder"]) for each in logs] == [("warning", str(member.folder))]
