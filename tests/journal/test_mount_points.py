"""A journal and its siblings on the roots of volumes, in a mount namespace of the test."""

import itertools
import json
import os
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from seriatim.cluster.admin.addresses import AddressPlan
from seriatim.cluster.admin.from_journal import init_from_journal
from seriatim.cluster.admin.init import create_journal
from seriatim.cluster.config import load_cluster
from seriatim.journal import Meta, NotAJournal, verify
from seriatim.journal.maintenance.staging import Staging
from seriatim.journal.storage.bounds import journal_end
from seriatim.tools.commands.journal.restore import restore
from tests.cluster.cluster_help import WAL_BYTES
from tests.cluster.conversion_crashes import CRASH_EXIT_CODE, crash_before, in_child
from tests.cluster.conversions import ROOT, run_node
from tests.command_line import error_of, output_of

pytestmark = pytest.mark.system

VOLUMES = "journal", "copy", "rest", "imported", "log", "public", "archive", "log-archive", "cluster", "learner"


def on_volumes(folder: Path, scenario: Callable[[], None]) -> None:
    """Run without privileges, so that `lost+found` is unreadable. `bound` is a bind mount of the parent's disk."""
    mounts = [f"mkdir {name} && mount -t tmpfs tmpfs {name} && mkdir -m 0 {name}/lost+found" for name in VOLUMES]
    script = " && ".join([*mounts, "mkdir bound", "mount --bind bound bound", 'exec setpriv --bounding-set=-all "$@"'])
    code = (
        f"import sys; sys.path += [{str(ROOT)!r}]; from tests.journal.test_mount_points import *; {scenario.__name__}()"
    )
    command = ["unshare", "--map-root-user", "--mount", "sh", "-c", script, "sh", sys.executable, "-c", code]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr


def use_every_volume() -> None:
    journal = Path("journal").absolute()
    assert not os.access(journal / "lost+found", os.R_OK)
    for first_id in range(1, 5_000, 1_000):
        run_node(journal, first_id)
        output_of(
            "recorder", journal, "log", "--once", "--snapshot-every", 100, "--keep", 0, "--archive", "log-archive"
        )
    output_of("journal", "truncate", journal, "--keep", 0, "--archive", "archive")
    output_of("marketdata", journal, "--log", "public", "--once")
    output_of("journal", "backup", journal, "copy")
    output_of("journal", "backup", journal, "rest", "--salvage")
    Path("OAK_2012-06-21_message_1.csv").write_text("34200,1,1,5,100,1\n")
    output_of("journal", "import", "OAK_2012-06-21_message_1.csv", "imported")
    assert "not empty" in error_of("journal", "import", "OAK_2012-06-21_message_1.csv", "imported")
    for name in ("journal", "copy", "rest", "imported", "archive"):
        assert "lost+found" not in output_of("journal", "verify", name) + output_of("journal", "info", name)

    run_node(journal, 6_000)
    end, untouched_ns = journal_end(journal), Path().stat().st_mtime_ns
    for target, replaced in (("bound", None), ("journal", f"{journal}/replaced-1")):
        result = json.loads(output_of("journal", "restore", "copy", target, "--halt", "--json"))
        assert (result["replaced"], result["seq"]) == (replaced, journal_end(Path("copy")))
    assert restore(journal / "replaced-1", journal).seq == end
    assert Path().stat().st_mtime_ns == untouched_ns

    cluster = load_cluster(file := init_from_journal("cluster", journal, AddressPlan(), wal_bytes=WAL_BYTES))
    shutil.rmtree((learner := cluster.members[1]).journal)
    learner.journal.symlink_to(Path("learner").absolute())
    create_journal(cluster, learner, [1], segment_bytes=2 << 20, wal_bytes=WAL_BYTES)
    assert "Opened generation" in output_of("cluster", "recover", file, "--from", 1)


def crash_in_each_step_of_an_exchange() -> None:
    journal, copy, install = Path("journal").absolute(), Path("copy"), Staging.install
    run_node(journal)
    output_of("journal", "backup", journal, copy)
    run_node(journal, 1_000)
    old_end, new_end, refusals = journal_end(journal), journal_end(copy), 0

    def crash() -> None:
        Staging.install = lambda staging: crash_before(step) or install(staging)
        restore(copy, journal)

    for step in itertools.count(1):  # noqa: B007 - `crash` reads it
        assert in_child(crash) == CRASH_EXIT_CODE
        try:
            Meta(journal).close()
        except NotAJournal:
            refusals += 1
            assert "was interrupted" in error_of("node", journal, "--aeron-dir", journal.with_name("aeron"))
        else:
            assert verify(journal).is_intact
            if journal_end(journal) == new_end:
                break
    assert refusals > 10
    restore(copy, journal)
    assert (journal_end(journal / "replaced-1"), verify(journal / "replaced-1").is_intact) == (old_end, True)
    assert {path.name for path in journal.iterdir() if path.is_dir()} == {"lost+found", "replaced-1", "replaced-2"}


def test_every_command_accepts_a_mount_point(tmp_path: Path):
    on_volumes(tmp_path, use_every_volume)


def test_a_killed_restore_onto_a_mount_point_mixes_no_files_and_loses_none(tmp_path: Path):
    on_volumes(tmp_path, crash_in_each_step_of_an_exchange)
