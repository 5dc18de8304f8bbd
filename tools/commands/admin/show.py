"""`seriatim admin show`: show the venue's settings and limit usage."""

import json
from dataclasses import replace
from pathlib import Path

import click

from seriatim.auth.keys import read_key
from seriatim.dataset.times import Moment
from seriatim.engine import Funds
from seriatim.errors import ConfigError
from seriatim.journal import Meta
from seriatim.journal.storage.lock import is_locked
from seriatim.journal.storage.sync_marker import is_in_sync
from seriatim.sequencer.settings import VenueSettings, venue_settings
from seriatim.tools.commands.admin.accounts import ACCOUNT
from seriatim.tools.commands.admin.execution import plain
from seriatim.tools.commands.admin.funds_report import Report, funds_report, report_tables
from seriatim.tools.commands.admin.instrument_names import InstrumentName, resolve_history
from seriatim.tools.commands.admin.owner_names import OwnerNames
from seriatim.tools.commands.admin.param_types import ID
from seriatim.tools.commands.admin.selection import Selection, numbers_of, selected, unknown_id_errors
from seriatim.tools.commands.admin.settings_json import as_json_object
from seriatim.tools.commands.admin.settings_tables import settings_tables
from seriatim.tools.commands.admin.wallet_owners import exact_name
from seriatim.tools.commands.journal.inspect import journal_info
from seriatim.tools.commands.journal.options import FROM, JOURNAL, KEY_FILE
from seriatim.tools.commands.journal.state import replayed_journal, replica_at
from seriatim.tools.options.moments import at_option
from seriatim.tools.options.shared import option
from seriatim.tools.output import progress
from seriatim.tools.output.labels import utc
from seriatim.tools.output.tables import console, print_line


@click.command("show", short_help="Show the current or past settings, read from a journal.")
@JOURNAL
@option(
    "--instrument", "instruments", type=InstrumentName(), multiple=True, help="Show only this instrument. Repeatable."
)
@option("--session", "sessions", type=ID, multiple=True, help="Show only this session. Repeatable.")
@option("--account", "accounts", type=ACCOUNT, multiple=True, help="Show only this account. Repeatable.")
@KEY_FILE
@FROM
@at_option
@option("--json", "as_json", is_flag=True, help="Print JSON, with prices in ticks.")
def command(
    *,
    folder: Path,
    instruments: tuple[int, ...],
    sessions: tuple[int, ...],
    accounts: tuple[int | str, ...],
    key_file: Path | None,
    snapshot: Path | None,
    at: Moment | None,
    as_json: bool,
) -> None:
    """Show a venue's settings by replaying the journal in directory JOURNAL.

    Lists instruments with their phases, rules and schedules; limits and their usage; kill switches; positions; live
    orders; disabled and killed users; sessions; and funds. The node may be running but is not contacted. Prices are in
    the instrument's currency and quantities in lots.

    --instrument, --session and --account filter the output. --instrument also shows who has a position or orders in it.
    An unknown instrument, session or account is an error (exit code 1).

    \b
    Examples:
      seriatim admin show my-venue/journal
      seriatim admin show my-venue/journal --instrument OAK
      seriatim admin show my-venue/journal --session 7 --account 5
      seriatim admin show my-venue/journal --from my-snapshot --json
      seriatim admin show my-venue/journal --at 100
    """
    if at is None:
        settings = read_settings(folder, snapshot, read_key(key_file))
        _warn_if_stale(folder)
    else:
        with replica_at(folder, key_file, at, snapshot) as replica:
            settings = venue_settings(replica)
    instrument_ids = resolve_history(instruments, settings.engine.instrument_table())
    numbers = frozenset(number for account in accounts for number in numbers_of(account, settings))
    selection = Selection(instrument_ids, frozenset(sessions), numbers)
    filtered, names = selected(settings, selection), OwnerNames(settings)
    funds = _selected_funds(settings.funds, selection, names)
    if as_json:
        print(json.dumps(as_json_object(filtered, names) | ({"funds": plain(funds)} if settings.funds.assets else {})))
    else:
        print_line(f"{folder} after seq {settings.seq:,}" + (f", {utc(settings.time_ns)} UTC" if settings.seq else ""))
        terms = {instrument.terms.id: instrument.terms for instrument in settings.engine.instruments}
        for table in settings_tables(filtered, terms, names, everything=selection.everything):
            console.print(table)
        for table in report_tables(funds):
            console.print(table, crop=False)
    if missing := list(unknown_id_errors(settings, selection)):
        raise ConfigError("; ".join(missing))


def _selected_funds(funds: Funds, selection: Selection, names: OwnerNames) -> Report:
    def name_of(owner: str) -> str:
        label = names.of(owner).tenant
        return exact_name(owner) if label in ("", owner) else f"tenant:{label}"

    if not selection.everything:
        funds = Funds(
            instruments=tuple(each for each in funds.instruments if each.terms.id in selection.instruments),
            fees=tuple(each for each in funds.fees if each.instrument in selection.instruments),
            balances=tuple(each for each in funds.balances if each.account in selection.accounts),
            retired=funds.retired,
        )
    return funds_report(funds, name_of)


def _warn_if_stale(folder: Path) -> None:
    with Meta(folder) as meta:
        if meta.is_member and not (is_locked(folder) and is_in_sync(folder)):
            click.echo("Warning: this member is down or behind, so the cluster may have newer settings.", err=True)


def read_settings(folder: Path, snapshot: Path | None, key: bytes) -> VenueSettings:
    """Replay the journal, with a progress bar on a terminal. Raises the errors of `replayed_journal`."""
    with (
        progress("replaying", journal_info(folder).last_seq) as advance_to,
        replayed_journal(folder, lambda _, seq: advance_to(seq), key, snapshot) as (replica, _),
    ):
        settings = venue_settings(replica)
    return settings if is_locked(folder) else with_sessions_logged_off(settings)


def with_sessions_logged_off(settings: VenueSettings) -> VenueSettings:
    """Mark all sessions as logged off, for a stopped node. The journal records the logoffs only at the next start."""
    sessions = (replace(session, logged_on=False) if session.logged_on else session for session in settings.sessions)
    return replace(settings, sessions=tuple(sessions))
