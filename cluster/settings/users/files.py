"""A member's own key file, users file and options, whose edits it proposes to the cluster."""

import threading
from collections.abc import Iterable, Mapping
from dataclasses import replace
from pathlib import Path

from seriatim._common.log import Log
from seriatim.cluster.settings.calls import commit
from seriatim.cluster.settings.differences import Difference, kind_of, report, summary, with_objections
from seriatim.cluster.settings.held import OPERATOR_ENTRY, differences, node_values
from seriatim.cluster.settings.keeper import SettingsKeeper
from seriatim.cluster.settings.options import option_values, options_of, with_options
from seriatim.cluster.settings.planner import ABSENT, Baseline, Objection, Value, Version
from seriatim.cluster.settings.proposal import Proposal
from seriatim.cluster.settings.reading import StoredBaseline
from seriatim.cluster.settings.store import SettingsStore, is_generated
from seriatim.cluster.settings.table import Changes, Settings
from seriatim.cluster.settings.users.entries import KEYS_UNKNOWN, value_of, with_users
from seriatim.config import NodeConfig

log = Log("seriatim.node")

NOTE, FORMER_NOTE = "member-files", "user-files"
PENDING_NOTE = "venue-pending"
"""The users and options of a venue file, as a proposal, from the start of `seriatim up` until it has committed them."""


class UserFiles:
    """The settings in a member's `config`, which is from `files`, if any. `seriatim up` proposes those that come from a
    venue file. Without a users file the member removes no user.
    """

    def __init__(self, keeper: SettingsKeeper, config: NodeConfig, files: Mapping[str, Path | None] | None) -> None:
        self._keeper, self._config, self._author = keeper, config, f"member {keeper.node_id}"
        users_file, cluster_file = files["users"] if files else None, keeper.cluster.file
        has_users = files is None or (users_file is not None and not is_generated(users_file))
        has_venue_file = is_generated(users_file) or (cluster_file and cluster_file.with_name("venue.toml").exists())
        self._kinds = ["user"] * has_users + ["option"] * (not has_venue_file)
        self._lock = threading.Lock()
        self._is_pending = True
        """True until the files that were read at the start are applied."""
        self._has_pending_note = False
        self._objections: dict[str, Objection] = {}
        self._compared: tuple[object, list[Difference]] = None, []
        self._baseline = self._load_baseline()
        name = str(users_file) if users_file and has_users else "its key file and options"
        keeper.service.file_reports.append(lambda: [report(name, self.differences())])
        keeper.add_duty("pass on the edits of this member's users and keys", self._commit_pending)

    def check(self, settings: Settings) -> None:
        """Raise ConfigError if a member could not run with these settings."""
        self._with_settings(settings)

    def effective(self, settings: Settings) -> NodeConfig:
        """The member's config with the users and options that apply under these settings."""
        if not settings.revision:
            return self._with_settings(self.first_settings(dict(settings.entries), ()))
        if self._is_pending:
            settings = settings.changed(self._proposal(self._config, is_start=True).plan(settings).changes)
        if note := self._keeper.store.load(PENDING_NOTE):
            settings = settings.changed(Proposal.from_json(note).plan(settings).changes)
        self._has_pending_note = bool(note)
        return self._with_settings(settings)

    @property
    def is_outdated(self) -> bool:
        """True if the last result of `effective` has edits of the venue file that are no longer pending."""
        return self._has_pending_note and not self._keeper.store.load(PENDING_NOTE)

    def first_settings(self, seed: Changes, removed_users: Iterable[str]) -> Settings:
        """The settings with which a log begins: the seed, and the names in the files that it has never had."""
        first = Settings(0, option_values(options_of(self._config)) | seed)
        proposal = Proposal(node_values(self._config), self._author, Baseline(is_first=True), is_start=True)
        first = first.changed(proposal.plan(first).changes)
        unknown = {*removed_users}.difference(first.section("user"), first.section("removed"))
        return first.changed({f"removed/{name}": KEYS_UNKNOWN for name in unknown})

    def reload(self, config: NodeConfig) -> None:
        """Commit the edits in `config`. Raises ConfigError, or NoAnswer if they are not confirmed."""
        is_edited = self._entries(config) != self._entries(self._config) or self._baseline.current.unconfirmed
        if is_edited or (self._has_leader and "user" in self._kinds):
            with self._lock:
                if self._keeper.current.revision:
                    self._commit(config, is_start=self._is_pending and not is_edited)
                self._config = config

    def differences(self) -> list[Difference]:
        """Those between the files as last read and the log."""
        settings, config, objections = self._keeper.current, self._config, self._objections
        if settings.revision and (inputs := (settings.revision, config, objections)) != self._compared[0]:
            entries = {name: value for name, value in self._entries(config).items() if value or "user" in self._kinds}
            found = differences(entries, settings, [kind for kind in self._kinds if kind == "user"])
            self._compared = inputs, with_objections(found, objections)
        return self._compared[1]

    @property
    def _has_leader(self) -> bool:
        return bool(self._keeper.service.status.get("leader"))

    def _with_settings(self, settings: Settings) -> NodeConfig:
        return with_options(with_users(self._config, settings.section("user")), settings)

    def _owns(self, name: str) -> bool:
        return name == OPERATOR_ENTRY or kind_of(name) in self._kinds

    def _entries(self, config: NodeConfig) -> dict[str, Value]:
        return {name: value for name, value in node_values(config).items() if self._owns(name)}

    def _proposal(self, config: NodeConfig, *, is_start: bool) -> Proposal:
        return self._baseline.proposal(self._entries(config), self._author, is_start=is_start)

    def _load_baseline(self) -> StoredBaseline:
        stored = StoredBaseline(store := self._keeper.store, NOTE)
        read = {name: Version(value) for name, value in self._entries(self._config).items()}
        if baseline := former_users(store, from_venue_file=False):
            known = read | stored.current.applied
            baseline.applied.update({name: each for name, each in known.items() if kind_of(name) == "option"})
            baseline = with_revisions(baseline, stored.current)
        stored.set(
            (baseline or (stored.current if stored.is_stored else Baseline(read, is_first=True))).only(self._owns)
        )
        if baseline and stored.is_stored:
            store.delete(FORMER_NOTE)
        return stored

    def _commit_pending(self, settings: Settings) -> None:
        with self._lock:
            if self._is_pending and settings.revision and self._has_leader:
                self._commit(self._config, is_start=True)

    def _commit(self, config: NodeConfig, *, is_start: bool) -> None:
        self._objections = self._baseline.commit(
            self._proposal(config, is_start=is_start),
            lambda proposal, is_trial: commit(self._keeper.update, proposal.plan, is_trial=is_trial),
        )
        self._config, self._is_pending = config, False
        if outdated := [each for each in self.differences() if each.state != "unlisted"]:
            log.warning("this member's files are outdated; the cluster's settings apply", differences=summary(outdated))


def former_users(store: SettingsStore, *, from_venue_file: bool) -> Baseline | None:
    """The baseline that a member of release 0.4.0 has left. Of another kind of file, it has only the operator."""
    if not (note := store.load(FORMER_NOTE)):
        return None
    applied = {f"user/{name}": Version(value_of(entry)) for name, entry in note["users"].items()}
    baseline = Baseline(applied, dropped=note["dropped"], is_first=not note["is_merged"])
    return baseline.only(lambda name: name == OPERATOR_ENTRY or note["is_generated"] == from_venue_file)


def with_revisions(former: Baseline, stored: Baseline) -> Baseline:
    """A baseline of release 0.4.0 with the revisions from before a rollback, so that no file conflicts with itself."""
    removed = {name: each for name, each in stored.applied.items() if each.value is None}
    applied = {it: stored.applied.get(it, ABSENT)._replace(value=each.value) for it, each in former.applied.items()}
    return replace(former, applied=removed | applied, dropped=sorted({*former.dropped, *stored.dropped}))
