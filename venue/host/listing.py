"""Sends the edits of a host's instruments and calendars to its cluster."""

import threading
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from seriatim._common.log import Log
from seriatim._common.throttled_log import ThrottledLog
from seriatim.client import fetch_instruments
from seriatim.cluster.config import ClusterConfig, MemberConfig
from seriatim.cluster.hosts.directory import NEW_VENUE_NOTE
from seriatim.cluster.peer_service.source import Source
from seriatim.cluster.settings.store import SettingsStore
from seriatim.cluster.status import local_tls
from seriatim.config import ClientConfig
from seriatim.errors import ConfigError, NoAnswer, SeriatimError
from seriatim.journal.storage.sync_marker import is_in_sync
from seriatim.venue.file import VenueFile
from seriatim.venue.host.edits import (
    Digests,
    additions,
    digests_of,
    instrument_fees,
    merge_edits,
    never_applied,
    plan_edits,
    user_fees,
)
from seriatim.venue.listing import FIRST_INSTRUMENT, Listing, Step, funds_planner, send_steps

log = Log("seriatim.up")

BASELINE_NOTE = "venue-file"
POLL_S, RETRY_S = 0.1, 1.0
CALL_TIMEOUT_S = 20.0
REJECTIONS_MAX = 5
"""A rejected command is planned again, because hosts that start together compete for the ids of new instruments."""


class HostListing:
    """`operator` returns the settings of a client with the current key and authority."""

    def __init__(self, cluster: ClusterConfig, member: MemberConfig, operator: Callable[[], ClientConfig]) -> None:
        self._cluster, self._member, self._operator = cluster, member, operator
        self._store = SettingsStore(member.journal)
        self._baseline: Digests | None = self._store.load(BASELINE_NOTE)
        """Each part as this host last read it; None before its first start."""
        self.has_deferred_fees = False
        """True if the start has left an edit to a reload."""
        self._log = ThrottledLog("seriatim.up")

    def start(self, venue: VenueFile, stopped: threading.Event) -> None:
        """Apply what was edited while the host was down. If there is any, wait until it has caught up with a leader."""
        rejections = 0
        while not stopped.is_set():
            is_new = self._store.load(NEW_VENUE_NOTE)
            if (is_new or self._edits(venue.listing)) and not is_in_sync(self._member.journal):
                stopped.wait(POLL_S)
                continue
            try:
                if is_new:
                    if not venue.exists and not len(fetch_instruments(self._operator())):
                        send_steps(self._operator(), [(FIRST_INSTRUMENT.symbol, FIRST_INSTRUMENT)])
                    self._store.save(NEW_VENUE_NOTE, False)
                return self.prepare(venue.listing, is_reload=False)()
            except (SeriatimError, OSError) as error:
                rejections += isinstance(error, ConfigError)
                if rejections == REJECTIONS_MAX:
                    return log.error("instruments and calendars not applied; edit them and reload", error=str(error))
                self._log.warning("instruments and calendars not applied yet", error=str(error))
            stopped.wait(RETRY_S)
        return None

    def prepare(self, listing: Listing, *, is_reload: bool) -> Callable[[], None]:
        """Check the edits, and return the function that applies them. Both raise ConfigError or a client's error."""
        if not (edits := self._edits(listing)):
            return partial(self._apply, [], {}, {})
        if not is_in_sync(self._member.journal):
            raise NoAnswer("instruments and calendars need a member that has caught up with a leader; try again")
        versions, table = self._record({}), fetch_instruments(self._operator())
        listing = self._with_removals(listing)
        planner = funds_planner(listing, self._operator(), self._member.journal)
        if self._baseline is None:
            chosen = additions(listing, table, planner, versions)
        else:
            chosen = set(edits) if is_reload else never_applied(edits, versions)
        if outdated := [name for name in edits if name not in chosen and versions.get(name, [])[-1:] != [edits[name]]]:
            log.warning("the venue file may be outdated; the cluster's settings stay", ignored=", ".join(outdated))
        before = {name: digest for name, digest in (self._baseline or {}).items() if name in chosen}
        steps = plan_edits(merge_edits(listing, before, table, planner), chosen, table, planner, is_reload=is_reload)
        self.has_deferred_fees |= bool(planner.deferred)
        done = {name: edits[name] for name in edits.keys() - map(instrument_fees, planner.deferred)}
        return partial(self._apply, steps, {name: done[name] for name in chosen if name in done}, done)

    def _with_removals(self, listing: Listing) -> Listing:
        baseline = self._baseline or {}
        return listing.clearing({user for user in listing.users_without_rates if user_fees(user) in baseline})

    def _edits(self, listing: Listing) -> Digests:
        baseline, digests = self._baseline or {}, digests_of(self._with_removals(listing))
        return {name: digest for name, digest in digests.items() if baseline.get(name) != digest}

    def _apply(self, steps: list[Step], applied: Digests, edits: Digests) -> None:
        if steps:
            send_steps(self._operator(), steps)
        if applied:
            self._record(applied)
        if edits or self._baseline is None:
            self._baseline = (self._baseline or {}) | edits
            with suppress(OSError):  # the cluster's record keeps the next start from repeating them
                self._store.save(BASELINE_NOTE, self._baseline)

    def _record(self, applied: Digests) -> dict[str, list[str]]:
        tls = local_tls(self._cluster, [self._member])
        with Source(self._cluster, self._member.id, tls, CALL_TIMEOUT_S, threading.Event()) as source:
            return source.call("record listing", applied=applied)["versions"]
