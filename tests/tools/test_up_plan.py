"""The processes that `seriatim up` plans, and its live view of them."""

import shlex
import shutil
from io import StringIO
from pathlib import Path

import pytest
from rich.console import Console
from rich.live import Live

from seriatim.errors import ConfigError
from seriatim.metrics._activity import Activity
from seriatim.tools.commands.up import compose
from seriatim.tools.commands.up_status import LiveView
from seriatim.venue.plan import _is_new_venue
from seriatim.venue.running import RunningVenue


def plan(folder: Path, venue_file: str) -> RunningVenue:
    (folder / "venue.toml").write_text(venue_file)
    return compose(folder, str(folder / "driver"), (None, None), (None, None))


def test_recorder_and_publisher_share_a_process_and_keep_their_own_settings(tmp_path: Path):
    tables = "[recorder]\nsnapshot-every = 5\n[marketdata]\nsnapshot-every = 7\n"
    venue = plan(tmp_path, f'keep-days = 2\narchive = "Ann\'s files"\n{tables}')
    assert list(venue.supervised.processes) == ["driver", "node", "recorder", "http", "fix"]
    assert venue.locations["market data"] == str(tmp_path / "journal-public")
    options = dict(word.split("=", 1) for word in venue.supervised.processes["recorder"].command if "=" in word)
    assert (options["--snapshot-every"], options["--archive"]) == ("5", f"{tmp_path}/Ann's files/log")
    publisher = "--keep-days=2.0", f"--archive={tmp_path}/Ann's files/public", "--snapshot-every=7"
    assert shlex.split(options["--marketdata"]) == [*publisher]


def test_the_recorders_table_cannot_replace_the_publishers_options(tmp_path: Path):
    with pytest.raises(ConfigError, match="marketdata"):
        plan(tmp_path, '[recorder]\nmarketdata = "--low-latency"')


def test_the_live_view_is_drawn_only_when_it_changes(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("TERM", "xterm")
    components, screen = plan(tmp_path, "nodes = 1").components, StringIO()
    with Live(console=Console(file=screen, force_terminal=True, width=200), auto_refresh=False) as live:
        view = LiveView(live, Activity(str(tmp_path / "driver")))
        for restarts in (0, 0, 0, 1, 1):
            components[0].restarts = restarts
            view.update(components)
        assert screen.getvalue().count("journal-public") == 2


@pytest.mark.parametrize(
    ("golden", "setting", "expected"),
    [
        (None, "nodes = 1", True),
        (None, "nodes = 3", True),
        (None, "back-pressure = false", False),
        ("customers", "nodes = 1", True),
        ("schema7", "nodes = 1", False),
        ("schema7", "back-pressure = true", True),
    ],
)
def test_back_pressure_is_on_unless_an_older_release_has_created_the_venue(
    tmp_path: Path, golden: str | None, setting: str, expected: bool
):
    if golden:
        shutil.unpack_archive(Path(__file__).parents[1] / "golden" / f"{golden}.tar.xz", tmp_path / "journal")
    processes = plan(tmp_path, setting).supervised.processes.values()
    assert {"--back-pressure" in each.command for each in processes if each.subcommand == "recorder"} == {expected}


def test_a_journal_that_cannot_be_read_is_not_taken_for_a_new_venue(tmp_path: Path):
    (tmp_path / "meta.lmdb").write_bytes(b"damaged" * 4096)
    assert not _is_new_venue(tmp_path)
