"""`seriatim service`: run a copy of a user's service, or compare a version of it with a journal."""

import json
import os
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, redirect_stdout
from pathlib import Path
from typing import Any

import click

from seriatim.auth.keys import read_key
from seriatim.errors import ConfigError, ServiceFailed
from seriatim.services._execution.executor import check_name
from seriatim.services._execution.snapshot_format import ServiceId
from seriatim.services._journal_check.journal_check import DIFFERENCES_SHOWN, JournalCheck
from seriatim.services._process.loading import load_class, print_user_traceback, resetting
from seriatim.services._process.process import run_copy
from seriatim.services._process.service_copy import CopySettings
from seriatim.tools.options.connection import connection_config, connection_options
from seriatim.tools.options.param_types import NonEmptyPath, Number
from seriatim.tools.options.service import service
from seriatim.tools.options.shared import is_given, option
from seriatim.venue.runtime.parent import add_service_path
from seriatim.venue.runtime.readiness import notify_ready, notify_serving
from seriatim.venue.runtime.signals import stop_signals
from seriatim.venue.service_tables import SNAPSHOTS

LIVE_OPTIONS = "aeron_dir", "ingress", "cluster", "tls_ca_file", "timeout_s", "log", "interval_s"
"""The parameters that have no meaning with --against."""


class _ServiceName(click.ParamType):
    name = "name"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> str:
        try:
            check_name(value)
        except ConfigError as error:
            self.fail(str(error), param, ctx)
        return value


@click.command("service")
@click.argument("target", metavar="MODULE:CLASS")
@option("--name", type=_ServiceName(), help="Name that the service's copies share. [default: the class's name]")
@option(
    "--snapshots",
    type=NonEmptyPath(file_okay=False),
    default=SNAPSHOTS,
    help="Directory for snapshots, which copies and services may share. If the default has none of this service, "
    "--against looks beside the journal.",
)
@option(
    "--snapshot-interval",
    "interval_s",
    type=Number(0.1, 86_400),
    default=60.0,
    metavar="SECONDS",
    help="Longest time between snapshots.",
)
@option(
    "--log",
    type=NonEmptyPath(file_okay=False),
    help="Read this local event log. [default: follow a recorder]",
)
@option(
    "--against",
    type=NonEmptyPath(exists=True, file_okay=False),
    metavar="JOURNAL",
    help="Only list where the outputs differ from those in this journal, and exit with 1 if any does.",
)
@option(
    "--from-snapshot",
    type=NonEmptyPath(exists=True, dir_okay=False),
    help="Start from this snapshot instead of the newest. With --against, compare only the later outputs.",
)
@connection_options
@service()
def command(
    *,
    target: str,
    name: str | None,
    snapshots: Path,
    interval_s: float,
    log: Path | None,
    against: Path | None,
    from_snapshot: Path | None,
    parent_exited: Callable[[], bool],
    **connection: Any,
) -> None:
    """Run a copy of a subclass of seriatim.Service until Ctrl-C. MODULE may also be a .py file.

    Copies with the same name and user are one service: one sends its outputs, and the others stand by. A --user needs
    the role publish, without --log also observe, or else rights per topic, and the roles for the commands that the
    service submits.

    \b
    Examples:
      seriatim service risk.py:LossLimit
      seriatim service risk:LossLimit --cluster cluster.toml \\
          --user risk --key-file risk.key
      seriatim service risk.py:LossLimit --against my-venue/journal
    """
    given = click.get_current_context().params
    if against and (unused := [each for each in command.params if each.name in LIVE_OPTIONS and is_given(each.name)]):
        raise click.UsageError(f"--against reads only the journal; omit {unused[0].opts[0]}.")
    if from_snapshot and against and is_given("snapshots"):
        raise click.UsageError("With --against, --from-snapshot replaces --snapshots.")
    if given["with_parent"] and not against:  # a supervisor reads only the log, so the service's prints would block
        os.dup2(sys.stderr.fileno(), sys.stdout.fileno())
        sys.stdout = sys.stderr
    with _user_traceback():
        add_service_path()
        service_class = load_class(target)
        service_id = ServiceId(name or service_class.__name__, connection["user"])
        if against is not None:
            roots = [snapshots] if is_given("snapshots") else [snapshots, against.absolute().parent / SNAPSHOTS]
            with redirect_stdout(sys.stderr):
                check = JournalCheck(
                    resetting(service_class), service_id, roots, against, read_key(connection["key_file"])
                )
                differences = check.from_start() if from_snapshot is None else check.from_file(from_snapshot)
            _print_differences(*differences, as_json=given["as_json"])
            return
        with connection_config(**connection) as config, stop_signals() as stopped:
            notify_ready()
            settings = CopySettings(
                resetting(service_class), service_id, snapshots, config, log, interval_s, from_snapshot
            )
            run_copy(settings, lambda seconds: stopped.wait(seconds) or parent_exited(), notify_serving)


@contextmanager
def _user_traceback() -> Iterator[None]:
    """Print the cause of a failure, from the user's first frame on."""
    try:
        yield
    except ServiceFailed as failure:
        if (cause := failure.__cause__) is not None:
            print_user_traceback(cause)
        raise


def _print_differences(from_seq: int, differences: list[str], *, as_json: bool) -> None:
    shown, has_more = differences[:DIFFERENCES_SHOWN], len(differences) > DIFFERENCES_SHOWN
    if as_json:
        click.echo(json.dumps({"from_seq": from_seq, "differences": shown, "has_more": has_more}))
    else:
        count = f"more than {len(shown)}" if has_more else len(shown) or "none"
        click.echo("\n".join((*shown, f"Differences from seq {from_seq} on: {count}")))
    if differences:
        sys.exit(1)
