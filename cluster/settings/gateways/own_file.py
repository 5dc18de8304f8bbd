"""Reads a gateway's report of its own file as a proposal."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field

from seriatim.auth._credentials import client_fingerprint
from seriatim.cluster.settings.differences import LOCAL
from seriatim.cluster.settings.gateways.entries import entry_of, holders, value_of
from seriatim.cluster.settings.planner import REMOVAL, SECRETS, Baseline, Objection, Value, Version
from seriatim.cluster.settings.proposal import Outcome, Proposal
from seriatim.cluster.settings.table import Changes, Settings
from seriatim.errors import ConfigError

SHARED = Objection("conflict", "it is valid at every gateway, so this edit needs `seriatim admin settings apply`")
OUTDATED = {REMOVAL: -1}
"""Revisions that no entry has, so that only an edit's withdrawals apply."""


@dataclass(frozen=True, slots=True, repr=False)
class OwnFile:
    """The fingerprint of each name at the last report (or else at the first reading), and now. A gateway of release
    0.4.0 sends none of the fields that have defaults.
    """

    kind: str
    user: str
    """The gateway's own."""
    old: Mapping[str, str]
    new: Mapping[str, str]
    pins: Mapping[str, int]
    """Each `pinned_at` that the gateway knew."""
    restorable: Collection[str]
    """At a reload, the fingerprints that this file has had and lost."""
    waiting: Collection[str] = ()
    """The names in `old` whose edits were not applied."""
    tables: Mapping[str, Value] = field(default_factory=dict[str, Value])
    """The other fields of each name."""
    old_tables: Mapping[str, Value] = field(default_factory=dict[str, Value])
    """Those at the last report, if they were edited since."""
    place: str = "a gateway of release 0.4.0"
    is_start: bool = False

    def plan(self, settings: Settings) -> Outcome:
        """Raises ConfigError if the file seems to be an old copy, or drops what it may not revoke."""
        names = [f"{self.kind}/{name}" for name in {**self.old, **self.new}] if self.user else []
        held = (each for name in names for each in entry_of(settings, name).fingerprints)
        entries = holders(settings, [*self.old.values(), *self.new.values(), *held]) if self.user else {}
        shared = {entry.fingerprints[0]: name.partition("/")[2] for name, entry in entries.items() if entry.table}
        if not self.is_start and (dropped := (shared.keys() & self.old.values()) - {*self.new.values()}):
            raise ConfigError(
                f"the operator has added {shared[min(dropped)]!r} for all gateways; rotate or remove it with "
                f"`seriatim admin {self.kind}`, not in this file"
            )
        pinned = {each for name, each in self.new.items() if entry_of(settings, f"{self.kind}/{name}").pinned_at}
        own = Proposal(
            {f"{self.kind}/{name}": self._value(name, each) for name, each in self.new.items()},
            self.place,
            self._baseline(),
            is_start=self.is_start,
            restorable={f"revoked/{each}" for each in self.restorable if each not in pinned},
            gateway_user=self.user,
            protected=[f"revoked/{each}" for each in (*shared, *self._of_other_users(settings))],
        ).plan(settings)
        shared_changes, conflicts = self._plan_shared(settings.changed(own.changes))
        objections = dict.fromkeys(conflicts, SHARED) | own.objections
        return own._replace(changes=own.changes | shared_changes, objections=objections)

    def _plan_shared(self, settings: Settings) -> tuple[Changes, Collection[str]]:
        """The changes and conflicts for credentials that every gateway serves. Such a file grants nothing beyond its
        own gateway, and withdraws only with the operator's key. The gateway itself honours `disabled`.
        """
        file, baseline, conflicts = dict[str, Value](), Baseline(), list[str]()
        for own_name in sorted({*self.old_tables, *self.waiting} & self.tables.keys()):
            entry, table = entry_of(settings, name := f"{self.kind}/{own_name}"), self.tables[own_name]
            overridden = {each.replace("_", "-") for each in entry.table or ()} - {"disabled"}
            old, new, held = (
                {SECRETS: entry.fingerprints} | {it: each for it, each in value.items() if it in overridden}
                for value in (self.old_tables.get(own_name, table), table, value_of(entry) or {})
            )
            if old != new and not self.user:
                file[name], baseline.applied[name] = new, Version(old, OUTDATED)
            elif new != held and (old != new or own_name in self.waiting):
                conflicts.append(name)
        if not file:
            return {}, conflicts
        outcome = Proposal(file, self.place, baseline, is_start=True).plan(settings)
        return outcome.changes, [*conflicts, *outcome.objections]

    def _value(self, name: str, fingerprint: str) -> Value:
        return {**self.tables.get(name, {}), SECRETS: [fingerprint], LOCAL: True}

    def _baseline(self) -> Baseline:
        baseline, waiting = Baseline(), {*self.waiting}
        for name in {**self.old, **self.new}:
            value = self._value(name, self.old[name]) if name in self.old else None
            if value and name in waiting:
                baseline.waiting[f"{self.kind}/{name}"] = value
            else:
                baseline.applied[f"{self.kind}/{name}"] = Version(value, {SECRETS: self.pins.get(name, 0)})
        return baseline

    def _of_other_users(self, settings: Settings) -> set[str]:
        """Other users' clients without a password, which a gateway seems to drop when it gets another user."""
        names = [name for name, fingerprint in self.old.items() if self.new.get(name) != fingerprint]
        users = settings.section("user").keys() - {self.user} if self.kind == "fix-client" else ()
        return {client_fingerprint(name, b"", user) for name in names for user in users}
