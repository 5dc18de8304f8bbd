"""The credentials that are valid only at the gateways whose files list them.

The log has their fingerprints, so that a revocation holds everywhere. Two files may give one name different secrets, so
each file sees only its own.
"""

from collections.abc import Iterator, Mapping

from seriatim.cluster.settings.differences import LOCAL, kind_of
from seriatim.cluster.settings.gateways.entries import Entry, entry_of, holders, with_fingerprints
from seriatim.cluster.settings.held import GATEWAY_KINDS
from seriatim.cluster.settings.planner import ABSENT, COMMAND, SECRETS, Baseline, Log, Value, Version
from seriatim.cluster.settings.revisions import version_of
from seriatim.cluster.settings.table import Settings


class LocalCredentials:
    """Those of one file: the ones that it marks, and the ones that were local before. A change without a baseline has
    none, and so shares them.
    """

    def __init__(
        self, file: Mapping[str, Value], baseline: Baseline | None, settings: Settings, *, is_own_file: bool
    ) -> None:
        self._file, self._baseline, self._is_own_file = file, baseline or Baseline(), is_own_file
        names = [name for name in {*file, *baseline.names} if kind_of(name) in GATEWAY_KINDS] if baseline else []
        applied = (self._baseline.applied.get(name, ABSENT).value for name in names)
        values = (*filter(None, applied), *(value for name in names for value in self._values(name)))
        entries = holders(settings, (each for value in values for each in value[SECRETS])).values()
        self._is_local = {each: entry.table is None for entry in entries for each in entry.fingerprints}
        """By valid fingerprint, for those of the file."""
        waiting = (f"revoked/{each}" for value in self._baseline.waiting.values() for each in value.get(SECRETS, ()))
        self._former = {*self._baseline.dropped, *waiting}
        self.names = {name for name in names if self._stays_local(settings, name)}

    def seen_in(self, log: Log, settings: Settings) -> dict[str, Version]:
        """The log as this file sees it. A name that was only ever local is free again after its removal."""
        removed = (name for name, each in log.items() if each.value is None and kind_of(name) in GATEWAY_KINDS)
        freed = dict.fromkeys(name for name in removed if not entry_of(settings, name).pinned_at)
        seen = {**log, **freed, **{name: self._version(settings, name) for name in self.names}}
        return {name: version for name, version in seen.items() if version is not None}

    def written(self, settings: Settings, name: str, value: Value | None) -> Entry:
        """The entry after this file has changed its value. A renamed key frees its former name."""
        entry = entry_of(settings, name)
        freed = () if entry.pinned_at else [each[SECRETS][0] for each in self._baseline.listed(name)]
        added = value[SECRETS] if value and not entry.secret else ()
        return with_fingerprints(kind_of(name), entry, {*entry.fingerprints}.difference(freed).union(added))

    def displaced(self, settings: Settings) -> Iterator[str]:
        """The revocations for secrets that a command has revoked by name alone, so that no other name revives them."""
        for name in self.names & self._baseline.applied.keys():
            entry, value = entry_of(settings, name), self._baseline.applied[name].value
            is_commanded = entry.pinned_at and version_of(settings, name, None).author in ("", COMMAND)
            if is_commanded and entry.table is None and value and value[SECRETS][0] not in self._is_local:
                yield f"revoked/{value[SECRETS][0]}"

    def _values(self, name: str) -> list[Value]:
        return [*self._baseline.listed(name), *([self._file[name]] if name in self._file else ())]

    def _stays_local(self, settings: Settings, name: str) -> bool:
        entry, values = entry_of(settings, name), self._values(name)
        if not values or LOCAL in values[-1] or entry.table is not None:
            return bool(values) and LOCAL in values[-1]
        baseline, secret = self._baseline, values[-1][SECRETS][0]
        is_old = baseline.is_first or (f"revoked/{secret}" in self._former and secret not in self._is_local)
        was_read = baseline.applied.get(name, ABSENT).value or (is_old and name in settings.entries)
        return bool(entry.fingerprints or self._is_local.get(secret) or (was_read and not entry.pinned_at))

    def _version(self, settings: Settings, name: str) -> Version | None:
        entry, values = entry_of(settings, name), self._values(name)
        version = version_of(settings, name, None)
        if self._is_own_file:
            version = version._replace(revisions={SECRETS: entry.pinned_at})
        applied = self._baseline.applied.get(name, ABSENT).value
        valid = [each for each in (applied, *values) if each and each[SECRETS][0] in entry.fingerprints]
        if valid or (entry.secret and entry.table is None):  # the file alone decides the other fields
            secrets = valid[0][SECRETS] if valid else entry.fingerprints
            return version._replace(value=values[-1] | {SECRETS: secrets})
        if entry.table is not None:  # the file only adds settings to a shared one
            return version._replace(value=self._file.get(name))
        keeps_revoked = applied and applied[SECRETS] == values[-1][SECRETS]
        return (
            version
            if entry.pinned_at or (keeps_revoked and f"revoked/{values[-1][SECRETS][0]}" in settings.entries)
            else None
        )
