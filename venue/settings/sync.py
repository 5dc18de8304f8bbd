"""Applies a venue file to the log: first the access in one atomic change, and then the listing."""

import threading
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any

from seriatim._common.log import Log
from seriatim._reload.change import GATEWAY_TABLES, REMOVED_CLIENT
from seriatim.auth._credentials import KINDS
from seriatim.cluster.settings.differences import kind_of, public, reasons, title
from seriatim.cluster.settings.gateways.entries import NOT_SHARED
from seriatim.cluster.settings.planner import ABSENT, COMMAND, Baseline, Objection, Version
from seriatim.cluster.settings.proposal import Proposal
from seriatim.cluster.settings.reading import StoredBaseline
from seriatim.cluster.settings.store import SettingsStore
from seriatim.cluster.settings.table import Settings, SettingsNotHeld
from seriatim.cluster.settings.users.files import PENDING_NOTE
from seriatim.errors import ConfigError, NoAnswer, SeriatimError
from seriatim.venue.settings.declared import Declared
from seriatim.venue.settings.former import LISTING_NOTE, former_listing
from seriatim.venue.settings.halts import HaltNote
from seriatim.venue.settings.listing_plan import HeldListing, ListingOutcome
from seriatim.venue.settings.listing_steps import calendar_of
from seriatim.venue.settings.single_node import NodeLog, as_toml, start_baseline
from seriatim.venue.settings.venue_log import VenueLog

log = Log("seriatim.up")


class FileSync:
    """The venue file of one `seriatim up`, with its baselines in `store`. `local` returns this machine's copy of
    the settings. Thread-safe.
    """

    def __init__(
        self,
        venue_log: VenueLog,
        store: SettingsStore,
        author: str,
        accepted: Declared,
        local: Callable[[], Settings] = Settings,
    ) -> None:
        self._local = local
        self.log, self.store, self._author, self.accepted = venue_log, store, author, accepted
        self.access, self._listing = StoredBaseline(store, "venue-access"), StoredBaseline(store, "venue-listing")
        if not self.access.is_stored:
            store.check_intact("venue-access", "deleted tables then revoke nothing, so check `admin settings diff`")
        self._access_objections: dict[str, Objection] = {}
        self._listing_objections: dict[str, Objection] = {}
        self.is_held = True
        """False if the log's logic version had no settings, so that each process went by its file."""
        self.is_read = False
        """True once the log has the access of the accepted file."""
        self.halts, self._members = HaltNote(store), list[SettingsStore]()
        self._access_lock, self._listing_lock = threading.RLock(), threading.Lock()

    @property
    def objections(self) -> dict[str, Objection]:
        """The edits that the last reading has left."""
        return self._access_objections | self._listing_objections

    @property
    def has_edits(self) -> bool:
        """True if the accepted file is not the one that was last applied."""
        file = self.accepted
        has_listing = bool(file.listing) and self._listing.current.has_edits(file.listing)
        return has_listing or (bool(file.kinds) and self.access.current.has_edits(file.access))

    def has_edited(self, kinds: Collection[str]) -> bool:
        """True if the accepted file has changed or deleted an entry of these kinds since it was last applied."""
        baseline = self._baseline_of(file := self.accepted.only(kinds))
        known = {name: value for name, value in file.access.items() if baseline.listed(name)}
        return not baseline.is_first and baseline.has_edits(known)

    def announce(self, members: Sequence[SettingsStore]) -> None:
        """Pass the edits of users and options to this machine's members before they start. Otherwise one that is
        elected would admit a deleted user until the commit.
        """
        self._members, file = [*members], self.accepted.only(("user", "option"))
        pending = Proposal(file.access, self._author, self._baseline_of(file), is_start=True)
        for store in members:
            try:
                store.delete(PENDING_NOTE)
                if self.has_edited(file.kinds):
                    store.save(PENDING_NOTE, pending.as_json())
            except OSError as error:  # a member also starts on a full disk
                log.warning(
                    "edits of users and options apply only once the cluster has committed them",
                    folder=str(store.folder),
                    error=str(error),
                )

    def _baseline_of(self, file: Declared) -> Baseline:
        """The baseline without the kinds that the file does not have, which then do not count as deleted."""
        prefixes = tuple(f"{kind}/" for kind in file.kinds)
        return self.access.current.only(lambda name: name.startswith(prefixes))

    def reload(self, file: Declared) -> None:
        """Check a whole file, and apply its access. Raises ConfigError, and then has written nothing; or NoAnswer."""
        refusals: dict[str, Objection] = {}
        if file.listing != self.accepted.listing:
            with suppress(SeriatimError, OSError):  # the listing then stays pending, which blocks no revocation
                refusals = self._plan(file, self.log.listing()).refusals
        if refusals:
            raise ConfigError(reasons(refusals))
        with self._access_lock:
            try:
                self.apply_access(file, is_start=False)
            except NoAnswer:
                if self.access.current.has_edits(file.access):  # sinks and certificates need no leader
                    raise
            self.accepted = file

    def start_access(self) -> None:
        """Apply the access of the file with which the venue has started, or of a later one."""
        with self._access_lock:
            self.apply_access(self.accepted, is_start=True)

    def apply_access(self, file: Declared, *, is_start: bool) -> None:
        """Commit the users, API keys, FIX clients and options. Raises the errors of `Propose`."""
        if not file.kinds:
            return
        if isinstance(node := self.log, NodeLog):
            self.access.set(node.prepare(file, self.access.current))
        self.access.set(self._baseline_of(file))
        proposal = self.access.proposal(file.access, self._author, file.secrets, is_start=is_start)
        if isinstance(node, NodeLog) and is_start:
            baseline = start_baseline(file.access, self.access.current, node.stored())
            proposal = replace(proposal, baseline=baseline, restorable=baseline.dropped)
        try:
            self._access_objections, self.is_held = self._commit(proposal), True
        except SettingsNotHeld:
            self.access.set(Baseline({name: Version(value) for name, value in file.access.items()}, is_first=True))
            self.is_held = False
        self.is_read = True
        for store in self._members:
            with suppress(OSError):
                store.delete(PENDING_NOTE)

    def _commit(self, proposal: Proposal) -> dict[str, Objection]:
        """Additions that do not fit into the settings block no start, and then no later reload either."""
        known, baseline = None if proposal.is_start else self._local(), self.access.current
        try:
            return self.access.commit(proposal, self.log.propose, known)
        except ConfigError as error:
            added = {name: value for name, value in proposal.entries.items() if name not in baseline.applied}
            if not (proposal.is_start or (added and added.items() <= baseline.waiting.items())):
                raise
            return self.access.commit(replace(proposal, refusal=str(error)), self.log.propose, known)

    def apply_listing(self, *, is_start: bool = False) -> None:
        """Send the accepted file's edits of the listing. After an error they are pending."""
        with self._listing_lock:
            self._apply_listing(self.accepted, is_start=is_start)

    def _apply_listing(self, file: Declared, *, is_start: bool) -> None:
        applied = self._listing.current.applied
        if not (file.listing or ("instrument" in file.kinds and self._listing.current.names)):
            self._listing_objections = {}
            if not isinstance(self.log, NodeLog):  # so that the tables of a later file are edits
                self._listing.set(replace(self._listing.current, is_first=False))
            return
        try:
            self._change_listing(file, partial(self._plan_to_send, file, is_start=is_start))
        except (SeriatimError, OSError) as error:
            edited = (name for name, value in file.listing.items() if (applied.get(name, ABSENT).value or {}) != value)
            self._listing_objections = dict.fromkeys(edited, Objection("pending", str(error)))
            raise

    def set_listing(self) -> None:
        """Set what the file says, as a venue does that has no other host. Only a cap may wait. Raises ConfigError."""
        file, replaced = self.accepted.listing, set[str]()

        def plan(held: HeldListing) -> ListingOutcome:
            outcome, values = held.plan(file, held.start_baseline(file), self._author), held.listed.values
            left = outcome.objections.items()
            if faults := {it: why for it, why in left if why.state != "pending" or "base" not in values.get(it, {})}:
                raise ConfigError(reasons(faults))
            replaced.update(it for it, each in held.log().items() if it in outcome.commands and each.author == COMMAND)
            # The rules of a time zone may have changed.
            calendars = {it: [*calendar_of(it, each).commands()] for it, each in file.items() if "timezone" in each}
            return outcome._replace(commands=calendars | outcome.commands)

        if self.accepted.kinds:
            self._change_listing(self.accepted, plan)
        for name in sorted(replaced):
            log.warning("the venue file replaces what a command has set", entry=title(name))

    def generated(self, purpose: str, table: Mapping[str, Any]) -> Mapping[str, Any]:
        """A generated file's table without the edits that the cluster has not applied, which a gateway would serve."""
        if purpose not in KINDS:
            return table
        baseline, parent = self.access.current, GATEWAY_TABLES[purpose][0]
        tables = dict(table.get(parent, {}))
        for name in [each for each in tables if f"{KINDS[purpose]}/{each}" in baseline.waiting]:
            given, applied = tables.pop(name), baseline.applied.get(f"{KINDS[purpose]}/{name}", ABSENT).value
            if applied:
                own = {it: each for it, each in given.items() if it.replace("-", "_") in NOT_SHARED}
                tables[name] = own | as_toml(public(applied))
            elif purpose == "fix":
                tables[name] = REMOVED_CLIENT
        return {**table, parent: tables}

    def _plan(self, file: Declared, held: HeldListing, *, is_start: bool = False) -> ListingOutcome:
        if (digests := self.store.load(LISTING_NOTE)) is not None:
            self._listing.set(former_listing(digests, file.listing, held, self._listing.current))
            if self._listing.is_stored:
                self.store.delete(LISTING_NOTE)
        return held.plan(file.listing, self._listing.current, self._author, is_start=is_start)

    def _plan_to_send(self, file: Declared, held: HeldListing, *, is_start: bool) -> ListingOutcome:
        if (outcome := self._plan(file, held, is_start=is_start)).commands:
            self._listing.set(self._listing.current.expecting(outcome.baseline))
        return outcome

    def _change_listing(self, file: Declared, plan: Callable[[HeldListing], ListingOutcome]) -> None:
        outcome = self.log.change_listing(plan, self.halts.sending)
        self._listing.set(outcome.baseline)
        self._listing_objections = outcome.objections
        has_assets = any(kind_of(name) == "asset" for name in file.listing)
        for name in (name for name in outcome.commands if kind_of(name) == "instrument"):
            if has_assets and "base" not in file.listing[name]:
                log.warning("an instrument has no base and quote, and so no funds check", entry=title(name))
