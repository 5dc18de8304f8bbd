"""`seriatim admin settings`: show a venue's settings, compare them with a file, and apply one."""

import json
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

import click

from seriatim._reload.apply import Outcome, reload_process, venue_processes
from seriatim._transport.control import local_processes
from seriatim.cluster.access import open_cluster
from seriatim.cluster.settings.differences import LOCAL, Difference, reasons, text_of, title, with_objections
from seriatim.cluster.settings.held import ACCESS_KINDS, rows
from seriatim.cluster.settings.options import DEFAULTS
from seriatim.cluster.settings.planner import APPLY
from seriatim.cluster.settings.proposal import Proposal
from seriatim.cluster.settings.reports import venue_file_report
from seriatim.cluster.settings.table import Settings
from seriatim.config import IPC, ClientConfig
from seriatim.engine import Command
from seriatim.errors import ConfigError, OperationIncomplete, SeriatimError
from seriatim.tools.commands.admin.local_node import LocalNode
from seriatim.tools.commands.admin.reload import change_options
from seriatim.tools.options.cluster_access import local_cluster
from seriatim.tools.options.connection import connection_config
from seriatim.tools.options.shared import FILE, option, tls_ca_option
from seriatim.tools.options.venue_file import command_named
from seriatim.venue.settings.declared import Declared, read_declared
from seriatim.venue.settings.halts import HALTED, halted_by
from seriatim.venue.settings.venue_log import ClusterLog, VenueLog

DIFFERENCE_EXIT_CODE = 3
TIMEOUT_S = 30.0

file_argument = click.argument("path", metavar="FILE", type=FILE)


class Target(NamedTuple):
    """A running venue. `node` is set for a single node."""

    log: VenueLog
    node: LocalNode | None = None

    def read(self, path: Path) -> Declared:
        """The entries of a file. Raises ConfigError."""
        file = read_declared(path, command_named)
        return file.for_single_node() if self.node else file

    def differences(self, file: Declared) -> list[Difference]:
        """Compare a file with the venue's settings."""
        kinds = [kind for kind in file.kinds if kind in ACCESS_KINDS]
        result = self.log.call("compare settings", entries=file.access, kinds=kinds, omitted=file.omitted)
        listing = self.log.listing().differences(file.listing) if "instrument" in file.kinds else []
        return with_objections([*(Difference(*each) for each in result["differences"]), *listing], {})


@contextmanager
def reach(
    cluster: str | None, key_file: Path | None, aeron_dir: str, tls_ca_file: Path | None = None
) -> Iterator[Target]:
    """Yield the named cluster, or else the venue on this machine."""
    if (cluster := cluster or local_cluster(aeron_dir)) is None:
        node = LocalNode(venue_processes(aeron_dir), aeron_dir, key_file)
        node.read_own_entries()
        yield Target(node.log, node)
        return
    with ExitStack() as stack:

        @cache
        def operator() -> ClientConfig:
            settings = {"aeron_dir": aeron_dir, "ingress": IPC, "user": "", "tls_ca_file": tls_ca_file}
            timeouts = {"timeout_s": TIMEOUT_S, "reconnect_s": TIMEOUT_S}
            return stack.enter_context(connection_config(cluster=cluster, key_file=key_file, **settings, **timeouts))

        access = open_cluster(cluster, key_file)
        yield Target(ClusterLog(operator, lambda: None, lambda: access))


@click.group("settings", short_help="Show the settings, compare them with a file, or apply one.")
def command() -> None:
    """Show and change the users, API keys, FIX clients, instruments, fees, calendars and options of a running venue.

    No output has a secret. Without --cluster, run these as the venue's system account.
    """


@command.command("show", short_help="List who may trade, and what is listed.")
@change_options
def show(*, as_json: bool, **options: Any) -> None:
    """List every entry, with its revision and the author of its last change.

    \b
    Examples:
      seriatim admin settings show
      seriatim admin settings show --cluster 10.0.0.1 --key-file operator.key
    """
    with reach(**options) as venue:
        entries, held = venue.log.call("show settings")["rows"], venue.log.listing("executed seq")
    for row in entries:
        if row["kind"] == "option":
            row["settings"].setdefault(row["name"], DEFAULTS[row["name"]])
        row["settings"] |= held.listed.stopped.get(
            row["name"] if row["kind"] == "user" else row["settings"].get("user"), {}
        )
    entries += rows({name: each for name, each in held.log().items() if each.value}, Settings())
    if as_json:
        return click.echo(json.dumps({"entries": entries}))
    for row in entries:
        notes = [f"revision {row['revision']}, by {row['author']}"] if row["revision"] else []
        notes += [f"only at {text_of(row['only_at'])}"] if row["only_at"] else []
        click.echo(title(f"{row['kind']}/{row['name']}") + (f" ({'; '.join(notes)})" if notes else ""))
        for name, setting in row["settings"].items():
            click.echo(f"  {name}: {text_of(setting)}")
    return None


@command.command("diff", short_help="Compare a file with the settings.")
@file_argument
@option("--exit-code", is_flag=True, help="Exit with 3 if the file has an entry that is not in effect as written.")
@change_options
def diff(*, path: Path, exit_code: bool, as_json: bool, **options: Any) -> None:
    """List the differences between FILE and the settings. It changes nothing.

    FILE is a venue file, a users file, or a gateway's own file.

    \b
    Example:
      seriatim admin settings diff my-venue/venue.toml
    """
    with reach(**options) as venue:
        found = _explained(venue.differences(venue.read(path)), path)
    _print(found, as_json=as_json)
    if exit_code and any(each.state != "unlisted" for each in found):
        sys.exit(DIFFERENCE_EXIT_CODE)


@command.command("apply", short_help="Make the settings agree with a file.")
@file_argument
@tls_ca_option
@change_options
def apply(*, path: Path, as_json: bool, **options: Any) -> None:
    """Set each entry of FILE as it is written, also over a newer change, and for every gateway.

    It restores no revoked secret, and if an entry is invalid, nothing changes. Entries that FILE lacks stay. But a
    process on this machine that reads FILE then reloads it, which revokes the credentials that you have deleted there.

    A new tick or lot size cancels the instrument's orders, so run `diff` first.

    \b
    Example:
      seriatim admin settings apply my-venue/venue.toml
    """
    with reach(**options) as venue:
        file = venue.read(path)
        if file.listing and (refusals := venue.log.listing().plan(file.listing, None, APPLY).refusals):
            raise ConfigError(reasons(refusals))
        applied, outcomes = _apply_access(venue, file, path)
        objections = {}
        try:
            if file.listing:
                outcome = venue.log.change_listing(lambda held: held.plan(file.listing, None, APPLY), _naming_halts)
                applied, objections = [*applied, *outcome.commands], outcome.objections
        except SeriatimError as error:
            raise OperationIncomplete(f"the credentials are applied, but not the whole listing: {error}") from error
        readers = [each for each in local_processes() if each.reads(path)]
        before = venue.differences(file) if readers else []
        outcomes += map(reload_process, readers)
        if venue.node:
            venue.node.read_own_entries()
        found = with_objections(venue.differences(file), objections)
    removed = sorted({each.name for each in before if each.state == "unlisted"} - {each.name for each in found})
    _print(found, as_json=as_json, applied=applied, removed=removed)
    left = [title(each.name) for each in found if each.state != "unlisted"]
    if left := left or [f"{each.subject}: {each.reason}" for each in outcomes if each.result == "failed"]:
        raise OperationIncomplete(f"the file is applied, except for: {'; '.join(left)}")


@contextmanager
def _naming_halts(commands: Mapping[str, Sequence[Command]]) -> Iterator[None]:
    try:
        yield
    except (SeriatimError, KeyboardInterrupt):
        for name in sorted(halted_by(commands)):
            click.echo(f"The {title(name)} may be left halted; repeat this command, and then resume it.", err=True)
        raise


def _explained(differences: list[Difference], path: Path) -> list[Difference]:
    """The differences, with the causes that only the `seriatim up` which reads the file knows."""
    reports = (venue_file_report(each) for each in local_processes() if each.kind == "up" and each.reads(path))
    known = {each["name"]: Difference(**each) for report in reports for each in report["differences"]}
    halts = {each for each in known.values() if each.detail == HALTED}
    return with_objections(halts.union(known.get(each.name, each) for each in differences), {})


def _apply_access(venue: Target, file: Declared, path: Path) -> tuple[list[str], list[Outcome]]:
    entries = {name: value for name, value in file.access.items() if LOCAL not in value and name not in file.omitted}
    proposal, node = Proposal(entries, APPLY, secrets=file.secrets), venue.node
    written = venue.log.propose(proposal, is_trial=node is not None).written
    if node is None:
        return written, []
    node.check_editable(written, file)
    if stored := {name: value for name, value in entries.items() if node.stores(name)}:
        node.log.add_passwords(file.passwords)
        node.log.propose(replace(proposal, entries=stored), is_trial=False)
    is_own_file = any(each.reads(path) for each in local_processes())
    edited = [] if is_own_file else [name for name in written if name not in stored]
    return written, [*node.follow(), *(outcome for name in edited for outcome in node.edit_own_file(name, file))]


def _print(differences: list[Difference], *, as_json: bool, **more: list[str]) -> None:
    if as_json:
        return click.echo(json.dumps({**more, "differences": [each._asdict() for each in differences]}))
    applied = (f"{title(name)}: {result}" for result, names in more.items() for name in names)
    return click.echo("\n".join([*applied, *map(str, differences or ["The file and the log agree."])]))
