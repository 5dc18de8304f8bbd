"""A member's own key and users files, whose edits it proposes to the cluster."""

import threading
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import asdict
from functools import partial
from pathlib import Path

from seriatim._common.log import Log
from seriatim.cluster.settings.keeper import SettingsKeeper
from seriatim.cluster.settings.table import Changes, Settings
from seriatim.cluster.settings.users.edits import Baseline, overruled, plan_edits
from seriatim.cluster.settings.users.entries import KEYS_UNKNOWN, entries_of, with_users
from seriatim.config import NodeConfig
from seriatim.errors import ConfigError

log = Log("seriatim.node")

GENERATED_USERS_FILE = ".venue.users.toml"
"""`seriatim up` writes it for any venue file, even one without users."""


class UserFiles:
    """The users in a member's `config`, which is from `files`, if any. Without a users file it removes none."""

    def __init__(self, keeper: SettingsKeeper, config: NodeConfig, files: Mapping[str, Path | None] | None) -> None:
        users_file = files["users"] if files else None
        is_generated = users_file is not None and users_file.name == GENERATED_USERS_FILE
        self._keeper, self._config, self._has_users_file = keeper, config, files is None or users_file is not None
        self._lock = threading.Lock()
        self._is_pending = True
        """True until the files that were read at the start are merged."""
        if stored := keeper.store.load("user-files"):
            self._baseline = Baseline(**stored)
        else:
            self._set_baseline(Baseline(entries_of(config), is_generated=is_generated))
        if users_file and is_generated != self._baseline.is_generated:
            if left := sorted(self._baseline.users.keys() - entries_of(config)):
                log.warning("the users of this member's former file stay in the cluster", users=", ".join(left))
            self._set_baseline(self._baseline.moved(entries_of(config)))
        keeper.add_duty("pass on the edits of this member's users and keys", self._merge_pending)

    def check(self, settings: Settings) -> None:
        """Raise ConfigError if a member could not run with these users."""
        with_users(self._config, settings.section("user"))

    def effective(self, settings: Settings) -> NodeConfig:
        """The member's config with the users that it accepts under these settings."""
        if not settings.revision:
            settings = self.first_settings(dict(settings.entries), ())
        elif self._is_pending:
            with suppress(ConfigError):
                settings = settings.changed(self._plan(self._config, settings, is_reload=False))
        return with_users(self._config, settings.section("user"))

    def first_settings(self, seed: Changes, removed_users: Iterable[str]) -> Settings:
        """The settings with which a log begins: the seed, and the names in the files that it has never had."""
        users, first = entries_of(self._config), Settings(0, seed)
        with suppress(ConfigError):
            self.check(merged := first.changed(plan_edits(Baseline(users), users, first, is_reload=False)))
            first = merged
        unknown = {*removed_users}.difference(first.section("user"), first.section("removed"))
        return first.changed({f"removed/{name}": KEYS_UNKNOWN for name in unknown})

    def reload(self, config: NodeConfig) -> None:
        """Commit the edits in `config`. Raises ConfigError, or NoAnswer if they are not confirmed."""
        if entries_of(config) != entries_of(self._config):
            with self._lock:
                if self._keeper.current.revision:
                    self._merge(config, is_reload=True)
                self._config = config

    def _merge_pending(self, settings: Settings) -> None:
        with self._lock:
            if not (self._is_pending and settings.revision and self._keeper.service.status.get("leader")):
                return
            try:
                self._merge(self._config, is_reload=False)
            except ConfigError as error:
                log.error("the edits of this member's users and keys are ignored", error=str(error))
                self._advance(self._config)

    def _merge(self, config: NodeConfig, *, is_reload: bool) -> None:
        settings = self._keeper.update(partial(self._plan, config, is_reload=is_reload))
        self._advance(config)
        if names := overruled(entries_of(config), settings):
            log.warning("this member's files are outdated; the cluster's settings apply", outdated=", ".join(names))

    def _plan(self, config: NodeConfig, settings: Settings, *, is_reload: bool) -> Changes:
        changes = plan_edits(self._baseline, self._users(config), settings, is_reload=is_reload)
        self.check(settings.changed(changes))
        return changes

    def _users(self, config: NodeConfig) -> Changes:
        return ({} if self._has_users_file else self._baseline.users) | entries_of(config)

    def _advance(self, config: NodeConfig) -> None:
        if (baseline := self._baseline.advanced(self._users(config))) != self._baseline:
            self._set_baseline(baseline)
        self._is_pending = False

    def _set_baseline(self, baseline: Baseline) -> None:
        self._baseline = baseline
        try:
            self._keeper.store.save("user-files", asdict(baseline))
        except OSError as error:
            log.warning("edits of users and keys will need a reload, not a restart", error=str(error))
