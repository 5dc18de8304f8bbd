"""`seriatim journal`: inspect, replay and maintain a journal."""

import json
from pathlib import Path

import click

from seriatim.auth.keys import read_key
from seriatim.dataset.times import Moment
from seriatim.sequencer.recovery.poison import skip_poison
from seriatim.tools.commands.journal.backtest import backtest_command
from seriatim.tools.commands.journal.diff import diff_command
from seriatim.tools.commands.journal.dump import dump_command
from seriatim.tools.commands.journal.import_file import import_command
from seriatim.tools.commands.journal.inspect import journal_info, recent_jumps, show_info
from seriatim.tools.commands.journal.options import FROM, JOURNAL, KEY_FILE
from seriatim.tools.commands.journal.order import order_command
from seriatim.tools.commands.journal.play import play_command
from seriatim.tools.commands.journal.plot import plot_command
from seriatim.tools.commands.journal.report import report_command
from seriatim.tools.commands.journal.restore import restore_command
from seriatim.tools.commands.journal.retention import backup_command, truncate_command
from seriatim.tools.commands.journal.seal import seal_command
from seriatim.tools.commands.journal.snapshot import write_snapshot
from seriatim.tools.commands.journal.sql import sql_command
from seriatim.tools.commands.journal.state import journal_state, state_at
from seriatim.tools.commands.journal.verify import verify_command
from seriatim.tools.groups import TaskGroup
from seriatim.tools.options.moments import at_option
from seriatim.tools.options.param_types import Integer, NonEmptyPath
from seriatim.tools.options.shared import json_option, option
from seriatim.tools.output import emit, progress
from seriatim.tools.output.logs import set_up_logs
from seriatim.tools.output.tables import console

TASKS = {
    "Ask about a trading day": ("sql", "report", "order", "plot", "diff", "dump"),
    "Trade against a recorded day": ("import", "backtest", "play"),
    "Check": ("info", "verify", "state", "seal"),
    "Maintain": ("backup", "restore", "truncate", "snapshot", "skip"),
}


@click.group("journal", cls=TaskGroup, tasks=TASKS)
def command() -> None:
    """Inspect, verify, back up, restore and truncate a journal.

    A journal can be read while a node is writing it. Reading stops at the commit position.

    \b
    Examples:
      seriatim journal info my-venue/journal
      seriatim journal dump my-venue/journal --count 5
      seriatim journal state my-venue/journal --json
    """
    set_up_logs(as_json=False)  # for callers that bypass the entry point or redirect its streams, as the damage drill


@command.command("state", short_help="Replay the journal and print its hashes.")
@JOURNAL
@KEY_FILE
@FROM
@at_option
@option("--json", "as_json", is_flag=True, help="Print the state as JSON.")
def state_command(folder: Path, key_file: Path | None, snapshot: Path | None, at: Moment | None, as_json: bool) -> None:
    """Replay the journal in directory JOURNAL and print the final state.

    The replay checks every block's checksum and the chain of block headers. The outcome hash and the state hash equal
    those that the node printed when it stopped, on any machine. Commands skipped with `journal skip` stay skipped;
    --key-file authenticates those overrides.

    --at prints the state after an earlier command. It starts from the nearest snapshot, unless --from names one.

    \b
    Examples:
      seriatim journal state my-venue/journal
      seriatim journal state my-venue/journal --json
      seriatim journal state my-venue/journal --from my-snapshot
      seriatim journal state my-venue/journal --at 100
    """
    if at is not None:
        emit(state_at(folder, key_file, at, snapshot), as_json, f"{folder} at {at}")
        return
    key = read_key(key_file)
    info = journal_info(folder)
    with progress("replaying", info.last_seq) as advance_to:
        state = journal_state(folder, lambda _, seq: advance_to(seq), key, snapshot)
    emit(state, as_json, f"{folder}, replayed" if snapshot is None else f"{folder}, replayed from {snapshot}")


@command.command("snapshot", short_help="Write a snapshot of the journal's state.")
@JOURNAL
@click.argument("path", metavar="[FILE]", type=NonEmptyPath(dir_okay=False), required=False)
@option("--at", "at_seq", type=Integer(1), help="Stop after the block that contains this seq. [default: the end]")
@KEY_FILE
@json_option
def snapshot_command(folder: Path, path: Path | None, at_seq: int | None, key_file: Path | None, as_json: bool) -> None:
    """Replay the journal in directory JOURNAL and write a snapshot of its state to FILE.

    The snapshot holds sessions, books, limits and all other state, and is valid only for this journal. `journal state
    --from FILE` continues from it and reaches the same hashes. FILE is written atomically and replaces an existing
    snapshot.

    Without FILE, the snapshot is stored in JOURNAL and the node's next start uses it. A running recorder does this
    automatically.

    \b
    Examples:
      seriatim journal snapshot my-venue/journal
      seriatim journal snapshot my-venue/journal my-snapshot
      seriatim journal snapshot my-venue/journal my-snapshot --at 1000
    """
    if path is None and at_seq is not None:
        raise click.UsageError("--at requires FILE: a snapshot stored in the journal must be the newest")
    key = read_key(key_file)
    with progress("replaying", at_seq or journal_info(folder).last_seq) as advance_to:
        written = write_snapshot(folder, path, at_seq, key, lambda _, seq: advance_to(seq))
    emit(written, as_json, f"{written['snapshot']}, a snapshot of {folder}")


@command.command("info", short_help="Summarise the journal without reading messages.")
@JOURNAL
@option("--json", "as_json", is_flag=True, help="Print the summary as JSON.")
def info_command(folder: Path, as_json: bool) -> None:
    """Summarise the journal in directory JOURNAL without reading its messages.

    Shows its identity, commit position, schema versions and segments, and the last jumps of the log's time.

    \b
    Examples:
      seriatim journal info my-venue/journal
      seriatim journal info my-venue/journal --json
    """
    info, jumps = journal_info(folder), recent_jumps(folder)
    if as_json:
        print(json.dumps(info.as_dict() | {"time_jumps": [jump._asdict() for jump in jumps]}))
    else:
        console.print(show_info(info, jumps))


@command.command("skip", short_help="Skip a command that crashes the engine.")
@click.argument("seq", type=Integer(1))
@JOURNAL
@KEY_FILE
@option(
    "--old-key-file",
    type=NonEmptyPath(exists=True, dir_okay=False),
    help="After a key change: the key with which SEQ was skipped. Signs that skip again, without a replay.",
)
@json_option
def skip_command(seq: int, folder: Path, key_file: Path | None, old_key_file: Path | None, as_json: bool) -> None:
    """Mark the command SEQ in JOURNAL to be rejected instead of executed.

    Use this when a node has stopped with PoisonMessage: the engine failed on SEQ and would fail again at every start.
    Report the bug before you skip the command. In a cluster, run it for one member; the others copy the skip.

    The journal is replayed first. Only a command that fails in the replay can be skipped, because clients may have seen
    the events of any other. The command's client receives a reject with the reason `skipped`. The override is
    authenticated with the operator's key, which the node and `journal state` check.

    \b
    Examples:
      seriatim journal skip 4711 my-venue/journal
      seriatim journal skip 4711 my-venue/journal --key-file operator.key
    """
    skip_poison(folder, seq, read_key(key_file), read_key(old_key_file) if old_key_file else None)
    emit({"skipped": seq, "journal": str(folder)}, as_json, "seriatim journal skip")


command.add_command(diff_command)
command.add_command(dump_command)
command.add_command(sql_command)
command.add_command(report_command)
command.add_command(order_command)
command.add_command(plot_command)
command.add_command(import_command)
command.add_command(play_command)
command.add_command(backtest_command)
command.add_command(verify_command)
command.add_command(seal_command)
command.add_command(backup_command)
command.add_command(restore_command)
command.add_command(truncate_command)
