"""A cluster's users and revocations outlive it: in a recovered cluster, and on its backup."""

import json
import shutil
from collections.abc import Iterator
from contextlib import chdir, closing, contextmanager
from dataclasses import replace
from pathlib import Path

import pytest

from seriatim import Client, ClientConfig, administer, follow
from seriatim.auth.keys import read_key
from seriatim.auth.users import read_credentials
from seriatim.client import fetch_instruments
from seriatim.cluster.settings.store import SettingsStore
from seriatim.config import IPC, NodeConfig
from seriatim.engine import Asset
from seriatim.errors import ConfigError, FollowRefused, LogonRefused
from seriatim.journal.storage.bounds import journal_end
from seriatim.sequencer.node import Node
from seriatim.venue.supervisor.cluster import SupervisedCluster
from seriatim.venue.supervisor.driver import supervised_driver
from seriatim.venue.supervisor.process import SupervisedProcess
from tests.bus.bus_help import SMALL_SEGMENTS
from tests.cluster.cluster_help import standby_process, trade
from tests.cluster.conversions import crash_at_each_step
from tests.cluster.users_files import admin, running
from tests.command_line import output_of, run_main
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

FILE, STANDBY, JOURNAL = Path("cluster/cluster.toml"), Path("cluster/standby-101/journal"), Path("journal")
STALE_USERS = "--users", "stale/users.toml"
CURRENT = {"stayer.key", "joiner.key", "rotator.new", ".new"}
"""The valid key files at the cluster's end. Each name begins with its user's."""


@pytest.fixture(scope="module")
def original(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A stopped standby, its backup, and files from before all changes."""
    with chdir(folder := tmp_path_factory.mktemp("inherited")):
        with running("stayer", "leaver", "rotator") as cluster, standby_process(cluster) as standby:
            seq = trade(cluster, 1, 1)
            wait_for(lambda: journal_end(STANDBY) >= seq)
            output_of("journal", "backup", STANDBY, "early")
            shutil.copytree("machine-1", "stale")
            keys = {path: path.read_bytes() for path in (*Path().glob("*.key"), cluster.key_file)}
            for line in ("remove leaver", "add joiner joiner.key", "rotate rotator rotator.new"):
                admin(cluster, f"user {line}")
            admin(cluster, "operator-key rotate .new")
            seq = cluster.leader().counters()["executed seq"]
            wait_for(lambda: journal_end(STANDBY) >= seq and SettingsStore(STANDBY).read().revision)
            standby.stop()
        for path, key in (keys | {Path(".key"): keys[cluster.key_file]}).items():
            path.write_bytes(key)
        for member in cluster.members:
            shutil.rmtree(member.journal.parent)
        assert "journal-settings separately" in output_of("journal", "backup", STANDBY, "copy")
    return folder


@pytest.fixture(autouse=True)
def in_a_copy(original: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(shutil.copytree(original, tmp_path / "site"))


def log_on(config: ClientConfig) -> None:
    with Client(config):
        pass


def valid_keys(aeron_dir: str, attempt=log_on) -> set[str]:
    def works(name: str) -> bool:
        try:
            attempt(ClientConfig(aeron_dir=aeron_dir, user=name.partition(".")[0], key_file=name, timeout_s=TIMEOUT_S))
        except (LogonRefused, FollowRefused):
            return False
        return True

    return set(filter(works, CURRENT | {"leaver.key", "rotator.key", ".key"}))


def valid_in_cluster(file: Path, *options: str) -> set[str]:
    """The keys that a learner accepts once it has copied the first member's settings, and leads."""
    with closing(SupervisedCluster(file, (*SMALL_SEGMENTS, *options))) as cluster:
        first, learner, _ = cluster.members
        first.start(), learner.start()
        wait_for(lambda: learner.counters().get("is voter") and SettingsStore(learner.journal).read().revision)
        output_of("cluster", "transfer", file, "--to", learner.id, "--timeout", TIMEOUT_S)
        return valid_keys(learner.aeron_dir)


def restore(copy: str, *options: str, has_key: bool) -> None:
    if has_key:
        shutil.copytree(SettingsStore(STANDBY).folder, SettingsStore(JOURNAL).folder)
    output = output_of("journal", "restore", copy, JOURNAL, *options)
    assert f"revocations after seq {journal_end(Path(copy))} are lost" in output
    assert ("come from files" in output) != has_key


@contextmanager
def single_node(key_file: str = ".new") -> Iterator[Node]:
    credentials = read_credentials(Path(key_file), Path(STALE_USERS[1]))
    config = NodeConfig(journal=JOURNAL, aeron_dir=str(Path.cwd() / "aeron"), segment_bytes=2 << 20, **credentials)
    with Node(config) as node:
        yield node


def test_a_promoted_standby_has_all_users_without_a_file_even_after_a_second_recovery():
    dry_run = json.loads(output_of("cluster", "recover", FILE, "--dry-run", "--json"))
    assert f"revocations after seq {dry_run['last_seq']} are lost" in dry_run["warnings"][0]
    assert "operator.key is outdated" in output_of("cluster", "recover", FILE)
    assert read_key("cluster/operator.key") == read_key(".new")
    output_of("cluster", "recover", FILE, "--from", 4)
    assert valid_in_cluster(FILE) == CURRENT


def test_a_recovery_locks_no_user_of_a_venue_with_assets():
    output_of("cluster", "recover", FILE)
    with closing(SupervisedCluster(FILE, SMALL_SEGMENTS)) as cluster:
        (member := cluster.members[0]).start()
        wait_for(lambda: SettingsStore(member.journal).read().revision)
        with Client(ClientConfig(aeron_dir=member.aeron_dir, key_file=".new", timeout_s=TIMEOUT_S)) as operator:
            administer(operator, Asset("USD", 0))
    Path(f"{member.journal.resolve()}-holders.json").unlink()  # a standby has none
    output_of("cluster", "recover", FILE, "--from", member.id)
    assert valid_in_cluster(FILE) == CURRENT


def test_a_recorder_that_starts_before_its_promoted_member_overrules_stale_files():
    def follow_once(config: ClientConfig) -> None:
        follow(channel=IPC, aeron_dir=config.aeron_dir, key=config.key, user=config.user, timeout_s=TIMEOUT_S).close()

    output_of("cluster", "recover", FILE)
    with supervised_driver() as aeron_dir:
        options = "--aeron-dir", aeron_dir, "--key-file", ".key", *STALE_USERS
        with SupervisedProcess(("recorder", str(STANDBY), "log", *options)):
            assert valid_keys(aeron_dir, follow_once) == {".new"}  # no user may observe


def test_the_settings_survive_a_crash_at_any_step_of_a_promotion():
    assert crash_at_each_step("recover", FILE.parent.absolute(), every=19) >= 4


@pytest.mark.parametrize(
    ("copy", "has_key", "valid"), [("early", True, CURRENT), ("copy", False, {"stayer.key", "rotator.key", ".key"})]
)
def test_a_cluster_that_grows_from_a_backup_overrules_stale_files(copy: str, has_key: bool, valid: set[str]):
    restore(copy, "--halt", has_key=has_key)
    done = run_main("cluster", "init", "grown", "--from", JOURNAL, "--key-file", ".key")
    assert (done.returncode, "come from files" in done.stderr) == (0, not has_key)
    assert valid_in_cluster(Path("grown/cluster.toml"), *STALE_USERS) == valid


def test_a_single_node_and_its_recorder_revive_nothing_and_growth_brings_no_older_user_back():
    restore("copy", has_key=True)
    (SettingsStore(JOURNAL).folder / "current.json").unlink()
    with pytest.raises(ConfigError, match="revoked this operator's key"), single_node(".key"):
        pass
    with single_node() as node:
        config, valid = node.config, {"stayer.key", ".new"}
        node.reload(config)
        assert valid_keys(config.aeron_dir) == valid
        options = "--aeron-dir", config.aeron_dir, "--key-file", ".new", *STALE_USERS
        with SupervisedProcess(("recorder", "journal", "log", *options)) as recorder:
            assert valid_keys(config.aeron_dir, fetch_instruments) == valid
            assert "has revoked them" in "".join(recorder.log)
        node.reload(replace(config, users=config.users[:1]))
        with pytest.raises(ConfigError, match="revoked user 'leaver'"):
            node.reload(config)
    output_of("journal", "backup", JOURNAL, "later")
    output_of("journal", "restore", "later", JOURNAL)
    output_of("cluster", "init", "grown", "--from", JOURNAL, "--key-file", ".new")
    assert valid_in_cluster(Path("grown/cluster.toml"), *STALE_USERS) == valid


def test_without_the_key_a_removed_user_stays_removed_on_a_single_node_until_it_is_enabled():
    restore("copy", has_key=False)
    for run in range(3):
        with single_node() as node:
            assert ("leaver.key" in valid_keys(node.config.aeron_dir)) == (run == 2)
            if run == 1:
                output_of(
                    "admin", "user", "enable", "leaver", "--aeron-dir", node.config.aeron_dir, "--key-file", ".new"
                )
