"""Members with their own users files agree on who may log on."""

import json
import re
import shutil
from contextlib import closing
from pathlib import Path

import pytest

from seriatim.auth.keys import read_key
from seriatim.cluster.settings.store import SettingsStore
from seriatim.schemas import Roles
from seriatim.tools.options.venue_file import command_named
from seriatim.venue.file import read_venue_file
from seriatim.venue.settings_files import settings_files
from tests.cluster.cluster_help import standby_process, wait_logged, wait_shown
from tests.cluster.users_files import admin, admitted, list_users, logs_on, running
from tests.command_line import output_of, run_main
from tests.waiting import wait_for

pytestmark = pytest.mark.system


@pytest.fixture(autouse=True)
def in_own_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.smoke
def test_a_member_that_was_down_leads_with_the_changes_that_it_has_missed():
    with running("leaver") as cluster:
        (absent := cluster.members[2]).stop()
        shutil.rmtree(SettingsStore(absent.journal).folder)
        for line in ("user remove leaver", "user add joiner joiner.key", "operator-key rotate new.secret"):
            admin(cluster, line)
        absent.start()
        assert admitted(cluster, absent) == {"joiner"}
        assert [logs_on(absent, "", file) for file in (cluster.key_file, Path("new.secret"))] == [False, True]
        wait_for(lambda: read_key("machine-3/operator.key") == read_key("new.secret"))
    stored = b"".join(file.read_bytes() for file in absent.journal.iterdir() if file.is_file())
    assert b"user/joiner" in stored
    for key in map(read_key, ("leaver.key", "joiner.key", "new.secret")):
        assert not any(form in stored for form in (key, key.hex().encode(), bytes.fromhex(key.decode())))


def test_an_edit_of_one_file_applies_everywhere_but_an_old_copy_or_a_missing_option_does_not():
    with running("ann", "bob") as cluster:
        first, second, third = cluster.members
        list_users(2, "bob", "cy")
        output_of("admin", "reload", "--aeron-dir", second.aeron_dir)
        assert admitted(cluster, first) == {"bob", "cy"}
        cluster.stop()
        del first.command[-2:]
        list_users(2, "ann", "bob", "cy")
        list_users(3, "ann", "bob", "dan")
        cluster.start()
        wait_logged(second, "old copy")
        wait_logged(third, "outdated")
        assert [admitted(cluster, member) for member in cluster.members] == [{"bob", "cy", "dan"}] * 3


def test_an_added_user_is_in_the_files_and_ends_with_an_edit_but_not_with_a_new_venue_file():
    with running("ann") as cluster:
        first, second, _ = cluster.members
        for name in ("bob", "cy"):
            admin(cluster, f"user add {name} {name}.key")
        assert read_key("machine-3/keys/cy.key") == read_key("cy.key")
        list_users(1, "ann", "bob")
        output_of("admin", "reload", "--aeron-dir", first.aeron_dir)
        second.stop()
        Path("machine-2/venue.toml").write_text("keep-days = 30")
        venue_file = read_venue_file(Path("machine-2"), command_named)
        files = settings_files(Path("machine-2"), venue_file, None, second.aeron_dir)
        files.write()
        second.command[-1] = str(files.paths["users"])
        second.start()
        assert admitted(cluster, second) == {"ann", "bob"}


def test_a_command_changes_only_the_given_settings_of_a_user():
    with running("ann") as cluster:
        store = SettingsStore(cluster.members[0].journal)
        expected = store.read().entries["user/ann"]
        for options, changed in (
            ("--role observe --account 1-9", {"roles": Roles.OBSERVE, "accounts": [[1, 9]]}),
            ("--self-trade-group 4", {"groups": [[4, 4]]}),
            ("--account none", {"accounts": []}),
        ):
            admin(cluster, f"user change ann {options}")
            expected = expected | changed
            wait_for(lambda entry=expected: store.read().entries["user/ann"] == entry)


def test_a_member_that_cannot_write_is_named_and_catches_up_once_it_can():
    with running() as cluster:
        store, lock = SettingsStore(cluster.members[2].journal), Path("machine-3/.seriatim-admin.lock")
        cluster.members[2].stop()
        shutil.rmtree(store.folder)
        store.folder.touch()
        cluster.members[2].start()
        lock.unlink(missing_ok=True)
        lock.mkdir()
        admin(cluster, "operator-key rotate new.secret")
        wait_shown(cluster, "Member 3: it cannot write")
        wait_logged(cluster.members[2], "cannot update the operator's key file")
        store.folder.unlink()
        lock.rmdir()
        wait_for(lambda: store.read().revision and read_key("machine-3/operator.key") == read_key("new.secret"))


def test_members_that_have_all_lost_their_key_wait_for_one_backup_of_it():
    with running("ann", "bob") as cluster:
        first, _, third = cluster.members
        shutil.copytree(SettingsStore(first.journal).folder, "backup")
        third.stop()
        admin(cluster, "user remove ann")
        cluster.stop()
        cluster.file.write_text(re.sub("(stall-timeout-ms =).*", r"\1 2000", cluster.file.read_text()))
        for member in cluster.members:
            shutil.rmtree(SettingsStore(member.journal).folder)
            member.start()
        wait_shown(cluster, "restore JOURNAL-settings")
        shutil.copytree("backup", SettingsStore(first.journal).folder, dirs_exist_ok=True)
        assert admitted(cluster, third) == {"bob"}


def test_a_change_without_a_majority_is_not_acknowledged():
    with running("ann") as cluster:
        for member in cluster.members[1:]:
            member.kill()
        result = run_main("admin", "user", "remove", "ann", "--cluster", cluster.file)
        assert (result.returncode, "not confirmed" in result.stderr) == (1, True)


def test_a_command_names_a_standby_until_it_has_the_change():
    with running("ann") as cluster, closing(standby_process(cluster)) as standby:
        wait_for(lambda: json.loads(admin(cluster, "user remove ann --json"))["standbys_lacking"] == [101])
        standby.start()
        wait_for(lambda: json.loads(admin(cluster, "user remove ann --json"))["standbys_lacking"] == [])
