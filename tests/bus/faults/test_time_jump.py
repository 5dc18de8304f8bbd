"""A start with a wrong wall clock: the limit, the warnings, and the restore that undoes a jump."""

import json
import re
import shutil
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch

import pytest

from seriatim import Node
from seriatim._common.log import Log
from seriatim.errors import NodeFailed, TimeJump
from seriatim.journal.format.layout import WAL_INDEX_NAME
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.storage.bounds import journal_end
from seriatim.sequencer.recovery.clock_check import iso_time
from seriatim.sequencer.replica import State
from seriatim.tools.commands.journal.restore import restore
from tests.bus.bus_help import replayed, small_config, small_node
from tests.clock_that_steps import needs_libfaketime, shifted
from tests.cluster.cluster_help import new_cluster, trade, wait_executed
from tests.command_line import output_of, run_process
from tests.golden.journals import unpacked
from tests.waiting import wait_for

DAY_S = 86_400
DAY_NS = DAY_S * 10**9


def run_node(journal: Path, aeron_dir: str, limit_ns: int | None = None) -> State:
    node = Node(small_config(journal, aeron_dir, time_jump_max_ns=limit_ns))
    node.start()
    return node.stop()


def run_shifted(journal: Path, days: int) -> int:
    """Run a node whose clock is ahead, and return its first seq."""
    seq, node = journal_end(journal) + 1, small_node(journal)
    node.command = shifted(node.command, days * DAY_S)
    with node:
        node.stop()
    return seq


@contextmanager
def clock_at(time_ns: int) -> Iterator[list[str]]:
    """Set the clock that the start-up checks read, and collect the warnings."""
    warnings: list[str] = []
    with (
        patch("time.time_ns", return_value=time_ns),
        patch.object(Log, "warning", lambda _, event, **details: warnings.append(f"{event} {details}")),
    ):
        yield warnings


def contents(journal: Path) -> dict[str, bytes]:
    return {path.name: path.read_bytes() for path in journal.iterdir() if not path.name.endswith("-lock")}


def test_a_start_beyond_the_limit_names_both_times_and_changes_no_file(journal: Path, aeron_dir: str):
    last_ns = run_node(journal, aeron_dir, DAY_NS).time_ns  # a new journal has no time to compare
    before, now_ns = contents(journal), last_ns + DAY_NS + 1
    with clock_at(now_ns):
        with pytest.raises(TimeJump) as refusal:
            run_node(journal, aeron_dir, DAY_NS)
        assert all(iso_time(time_ns) in str(refusal.value) for time_ns in (last_ns, now_ns))
        assert contents(journal) == before
        (suggested_s,) = re.findall(r"--max-time-jump (\d+)", str(refusal.value))
        run_node(journal, aeron_dir, int(suggested_s) * 10**9)


def test_the_limit_counts_from_blocks_that_a_power_cut_has_left_unpublished(journal: Path, aeron_dir: str):
    seq, crashed = run_node(journal, aeron_dir).seq, journal.with_name("crashed")
    with Node(small_config(journal, aeron_dir, tick_interval_ns=DAY_NS)):
        wait_for(lambda: journal_end(journal) > seq)
        shutil.copytree(journal, crashed, ignore=shutil.ignore_patterns(WAL_INDEX_NAME, "*spare*", "*.new"))
    assert journal_end(crashed) == seq
    with clock_at(replayed(crashed).time_ns + DAY_NS):
        run_node(crashed, aeron_dir, DAY_NS)


def test_without_a_limit_a_distant_clock_is_logged_with_the_last_seq(journal: Path, aeron_dir: str):
    state = run_node(journal, aeron_dir)
    for days, text in ((30, "ahead"), (-30, "restore --before"), (0, "")):
        with clock_at(state.time_ns + days * DAY_NS) as warnings:
            seq, state = state.seq, run_node(journal, aeron_dir)
        assert [text in line and f"'last_seq': {seq}" in line for line in warnings] == [True] * bool(days)


def test_no_generation_is_opened_by_a_clock_that_was_never_set(journal: Path, aeron_dir: str):
    run_node(journal, aeron_dir)
    backup(journal, copy := journal.with_name("copy"))
    with clock_at(10**9), pytest.raises(TimeJump, match="1970"):
        run_node(copy, aeron_dir)
    assert run_node(copy, aeron_dir).generation > 1


@pytest.mark.system
@needs_libfaketime
def test_info_lists_each_jump_and_a_restore_skips_a_generation_of_the_wrong_clock(journal: Path, aeron_dir: str):
    run_node(journal, aeron_dir)
    backup(journal, copy := journal.with_name("copy"))
    first, _, second = (run_shifted(copy, days) for days in (30, 0, 31))
    jumps = json.loads(output_of("journal", "info", copy, "--json"))["time_jumps"]
    days = {jump["seq"]: round((jump["to_ns"] - jump["from_ns"]) / DAY_NS) for jump in jumps}
    assert days == {first: 30, second: 1}
    discarded = replayed(copy)
    restore(copy, copy, before_seq=first)
    state = run_node(copy, aeron_dir)
    assert state.generation > discarded.epoch
    assert state.time_ns < time.time_ns() + DAY_NS


@pytest.mark.system
def test_up_honours_the_limit_in_its_venue_file(tmp_path: Path):
    unpacked("numbered", tmp_path).rename(tmp_path / "journal")
    (tmp_path / "venue.toml").write_text("[node]\nmax-time-jump = 60\n")
    result = run_process("up", tmp_path, "--aeron-dir", tmp_path / "aeron")
    assert result.returncode == 1
    assert re.search(r"`max-time-jump = \d+` under \[node\]", result.stderr)


@pytest.mark.system
@needs_libfaketime
def test_a_member_honours_the_limit_and_joins_with_a_clock_that_was_never_set(tmp_path: Path):
    with new_cluster(tmp_path, options=("--max-time-jump", str(DAY_S))) as cluster:
        member = cluster.members[-1]
        wait_executed(member, trade(cluster, 1, 10))
        member.kill()
        command, before = member.command, contents(member.journal)
        member.command = shifted(command, 30 * DAY_S)
        with pytest.raises(NodeFailed, match="--max-time-jump"):
            member.start()
        assert contents(member.journal) == before
        shutil.rmtree(member.aeron_dir)  # as at a reboot
        seq = trade(cluster, 100, 10)
        member.command = shifted(command, 30 - int(time.time()))
        member.start()
        wait_for(lambda: journal_end(member.journal) >= seq)
