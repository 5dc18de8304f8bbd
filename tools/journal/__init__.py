"""`seriatim journal`: inspect, replay and maintain a journal."""

import json
import sys
from pathlib import Path

import click

from seriatim._common.log import Log
from seriatim.auth.keys import read_key
from seriatim.journal import verify
from seriatim.sequencer.recovery.poison import skip_poison
from seriatim.tools.journal.dump import dump_command
from seriatim.tools.journal.inspect import journal_info, show_info
from seriatim.tools.journal.options import FROM, JOURNAL, KEY_FILE
from seriatim.tools.journal.restore import restore_command
from seriatim.tools.journal.retention import backup_command, truncate_command
from seriatim.tools.journal.snapshot import write_snapshot
from seriatim.tools.journal.state import journal_state
from seriatim.tools.options.param_types import Integer, NonEmptyPath
from seriatim.tools.options.shared import json_option, option
from seriatim.tools.output import emit, progress
from seriatim.tools.output.logs import set_up_logs
from seriatim.tools.output.tables import console


@click.group("journal")
def command() -> None:
    """Inspect, verify, back up, restore and truncate a journal.

    A journal can be read while a node is writing it. Reading stops at the commit position.

    \b
    Examples:
      seriatim journal info my-journal
      seriatim journal dump my-journal --count 5
      seriatim journal state my-journal --json
    """
    set_up_logs(as_json=False)


@command.command("state", short_help="Replay the journal and print its hashes.")
@JOURNAL
@KEY_FILE
@FROM
@option("--json", "as_json", is_flag=True, help="Print the state as JSON.")
def state_command(folder: Path, key_file: Path | None, snapshot: Path | None, as_json: bool) -> None:
    """Replay the journal in directory JOURNAL and print the final state.

    The replay checks every block's checksum and the chain of block headers. The outcome hash and the state hash equal
    those that the node printed when it stopped, on any machine. Commands skipped with `journal skip` stay skipped;
    --key-file authenticates those overrides.

    \b
    Examples:
      seriatim journal state my-journal
      seriatim journal state my-journal --json
      seriatim journal state my-journal --from my-snapshot
    """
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
      seriatim journal snapshot my-journal
      seriatim journal snapshot my-journal my-snapshot
      seriatim journal snapshot my-journal my-snapshot --at 1000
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

    Shows its identity, commit position, schema versions and segments.

    \b
    Examples:
      seriatim journal info my-journal
      seriatim journal info my-journal --json
    """
    info = journal_info(folder)
    if as_json:
        print(json.dumps(info.as_dict()))
    else:
        console.print(show_info(info))


@command.command("verify", short_help="Check the journal for corruption.")
@JOURNAL
@option("--json", "as_json", is_flag=True, help="Print the report as JSON.")
def verify_command(folder: Path, as_json: bool) -> None:
    """Check every page, block and frame of the journal in directory JOURNAL.

    The check runs in a child process. The exit code is 1 if it finds a problem. A node may be writing the journal; the
    newest blocks, which are still in the write-ahead log, are then not checked. A truncated journal must also have a
    snapshot that loads.

    \b
    Examples:
      seriatim journal verify my-journal
      seriatim journal verify my-journal --json
    """
    from seriatim.sequencer.recovery.snapshot_store import missing_snapshot  # noqa: PLC0415 - loads the engine

    report = verify(folder)
    if report.whole and (problem := missing_snapshot(folder, Log("seriatim.journal"))):
        report.problems.append(problem)
    result = {
        "whole": report.whole,
        "segments": len(report.segments),
        "blocks": report.blocks,
        "last_good_index": report.last_good_index,
        "problems": report.problems,
    }
    emit(result, as_json, f"{folder}")
    if not report.whole:
        sys.exit(1)


@command.command("skip", short_help="Skip a command that crashes the engine.")
@click.argument("seq", type=Integer(1))
@JOURNAL
@KEY_FILE
@json_option
def skip_command(seq: int, folder: Path, key_file: Path | None, as_json: bool) -> None:
    """Mark the command SEQ in JOURNAL to be rejected instead of executed.

    Use this when a node has stopped with PoisonMessage: the engine failed on SEQ and would fail again at every start.
    Report the bug before you skip the command.

    The journal is replayed first. Only a command that fails in the replay can be skipped, because clients may have seen
    the events of any other. The command's client receives a reject with the reason `skipped`. The override is
    authenticated with the operator's key, which the node and `journal state` check.

    \b
    Examples:
      seriatim journal skip 4711 my-journal
      seriatim journal skip 4711 my-journal --key-file venue.key
    """
    skip_poison(folder, seq, read_key(key_file))
    emit({"skipped": seq, "journal": str(folder)}, as_json, "seriatim journal skip")


command.add_command(dump_command)
command.add_command(backup_command)
command.add_command(restore_command)
command.add_command(truncate_command)
