"""Turns the plan for users, API keys, FIX clients and options into one change of the settings. It is pure."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple, Self

from seriatim.cluster.settings.differences import LOCAL, kind_of, public, reasons, title
from seriatim.cluster.settings.gateways import entries as gateways
from seriatim.cluster.settings.gateways.local import LocalCredentials
from seriatim.cluster.settings.held import GATEWAY_KINDS, OPERATOR_ENTRY, held_among, held_entry
from seriatim.cluster.settings.planner import (
    ABSENT,
    APPLY,
    COMMAND,
    SECRETS,
    Baseline,
    Log,
    Objection,
    Value,
    Version,
    Writes,
    grants,
    plan,
)
from seriatim.cluster.settings.revisions import last_settings, revised
from seriatim.cluster.settings.table import Changes, Settings
from seriatim.cluster.settings.users import entries as users
from seriatim.config import NodeConfig
from seriatim.errors import ConfigError

NAMESAKE = "namesake"
"""Marks the revocation of a secret that a file gave to a name which had another."""
REVOKED = Objection(
    "invalid",
    "its secret was revoked, so the file seems to be an old copy; use a new secret, delete the table, or restore that "
    "secret with the `add` or `rotate` of `seriatim admin`",
)
RETIRING = Objection("invalid", "its key is retiring, so the key file seems to be an old copy; give it the new key")
WIDENED = Objection("conflict", "it had other rights when it was removed; give its table those, and reload")


class Outcome(NamedTuple):
    """The result of a proposal, once its `changes` are committed."""

    changes: Changes
    baseline: Baseline
    written: list[str]
    objections: dict[str, Objection]


@dataclass(frozen=True, slots=True, repr=False)
class Proposal:
    """The entries of a file or command. Without a `baseline` they override the log."""

    entries: Mapping[str, Value]
    author: str
    baseline: Baseline | None = None
    secrets: Mapping[str, str] = field(default_factory=dict[str, str])
    """The `secret` of each gateway credential, by fingerprint."""
    is_start: bool = False
    """A start cannot be refused, so it leaves the invalid entries out."""
    restorable: Collection[str] = ()
    """The revocations that this file may undo if a file has made them."""
    gateway_user: str | None = None
    """Set for a gateway's own file."""
    protected: Collection[str] = ()
    """The revocations that this file may not make."""
    refusal: str = ""
    """The reason for which the leader has refused the whole change. The file's new names then wait."""

    @classmethod
    def from_json(cls, fields: Mapping[str, Any]) -> Self:
        """The inverse of `as_json`."""
        return replace(cls(**fields), baseline=fields["baseline"] and Baseline.from_json(fields["baseline"]))

    def as_json(self) -> dict[str, Any]:
        """The fields, for a call."""
        fields = {name: getattr(self, name) for name in self.__slots__}
        return fields | {"baseline": self.baseline and self.baseline.as_json()}

    def plan(self, settings: Settings, held: Log | None = None) -> Outcome:
        """Plan against the settings, or against a command's view of them. Raises ConfigError to refuse."""
        local = LocalCredentials(self.entries, self.baseline, settings, is_own_file=self.gateway_user is not None)
        log = self._log(settings, local) if held is None else held
        own = self._baseline(settings, log) or Baseline.of(log, self.entries if held is None else held)
        had, has = _listed_secrets(self.baseline or own), _revocations(self.entries.items())
        unknown = local.names.intersection(self.entries).difference(log)  # their gateway serves them, so add them
        baseline = replace(own, applied={it: each for it, each in own.applied.items() if it not in unknown})
        planned = plan(self.entries, baseline, log, partial(self._check, settings, local.names))
        if not self.is_start:
            regained = (name for it, name in has.items() if it not in had and self._is_revoked(settings, it, name))
            if refusals := planned.refusals | dict.fromkeys(() if baseline.is_first else regained, REVOKED):
                raise ConfigError(reasons(refusals))
        writes = planned.writes | _renamed(planned.writes, baseline, log, local.names)
        replaced = _revocations((name, log.get(name, ABSENT).value) for name in writes)
        kept = _revocations((name, writes.get(name, log.get(name, ABSENT).value)) for name in self.entries)
        lost = {it for it, name in (*had.items(), *replaced.items()) if it not in has and kept.get(it) != name}
        revoked = lost.union(local.displaced(settings)).difference(self.protected)
        writes = writes | {kept[it]: None for it in lost & revoked if kept.get(it) in writes}  # it was renamed
        unused = had.keys() - _listed_secrets(own)
        revokers = {each: settings.entries.get(each, NAMESAKE if each in unused else self._revoker) for each in revoked}
        changes = self._changes(settings, writes, revokers, local)
        next_baseline = planned.baseline(self._log(settings.changed(changes), local))
        listed = (it for it, name in has.items() if planned.objections.get(name) != WIDENED)
        dropped = sorted({*baseline.dropped, *had}.difference(listed))
        return Outcome(changes, replace(next_baseline, dropped=dropped), list(writes), planned.objections)

    @property
    def _revoker(self) -> str:
        return "command" if self.author in (COMMAND, APPLY) else f"file {self.gateway_user or ''}".rstrip()

    def _log(self, settings: Settings, local: LocalCredentials) -> Log:
        names = *self.entries, *(self.baseline.names if self.baseline else ())
        log = local.seen_in(held_among(settings, dict.fromkeys(names)), settings)
        for name, value in self.entries.items():
            if self.baseline and kind_of(name) == "option" and name not in log:  # only an edit puts it into the log
                log[name] = self.baseline.applied.get(name) or Version(value if self.baseline.is_first else {})
        return log

    def _baseline(self, settings: Settings, log: Log) -> Baseline | None:
        if (baseline := self.baseline) is None:
            return None

        def is_namesake(name: str) -> bool:
            """True if the file never had the log's entry of this name, so deleting its table withdraws nothing."""
            own = _revocations((name, each) for each in baseline.listed(name))
            held = _revocations([(name, log.get(name, ABSENT).value)])
            is_known = any(each in held or settings.entries.get(each, NAMESAKE) != NAMESAKE for each in own)
            return bool(held) and not is_known and baseline.applied.get(name, ABSENT).value is None

        namesakes = {*filter(is_namesake, baseline.waiting.keys() - self.entries.keys())}
        unset = (name for name in self.entries if baseline.is_first and held_entry(settings, name) == Version({}))
        applied = dict.fromkeys(unset, Version({})) | baseline.applied  # a first file may set an option that none has
        return replace(baseline, applied=applied).only(lambda name: name not in namesakes)

    def _undoes_rotation(self, settings: Settings, name: str, value: Value | None) -> bool:
        """True for a key file from before an overlap. Only a reload takes that for an edit."""
        retiring = settings.entries.get(name, {}).get("keys", ())[1:]
        if not (self.baseline and value and retiring and value[SECRETS] == retiring):
            return False
        return self.is_start or self.baseline.waiting.get(name, {}).get(SECRETS) == retiring

    def _is_revoked(self, settings: Settings, revocation: str, name: str) -> bool:
        if self.author == COMMAND or not (revoker := settings.entries.get(revocation)):
            return False
        is_own = revoker == self._revoker and revocation in self.restorable
        is_renamed = kind_of(name) == "api-key" and name not in settings.entries
        return is_renamed or not is_own or held_entry(settings, name).author == COMMAND

    def _check(self, settings: Settings, local: Collection[str], writes: Writes) -> dict[str, Objection]:
        wanted = _revocations(writes.items())
        if revived := [name for each, name in wanted.items() if self._is_revoked(settings, each, name)]:
            return dict.fromkeys(revived, REVOKED)
        restored = (name for each, name in wanted.items() if self.baseline and each in settings.entries)
        if widened := [
            name for name in restored if _widens(writes[name] or {}, last_settings(settings, name, self.author))
        ]:
            return dict.fromkeys(widened, WIDENED)
        if undone := [name for name, value in writes.items() if self._undoes_rotation(settings, name, value)]:
            return dict.fromkeys(undone, RETIRING)
        if self.refusal and (
            added := [it for it, each in writes.items() if each is not None and it not in settings.entries]
        ):
            return dict.fromkeys(added, Objection("pending", self.refusal))
        shared = {name: value for name, value in writes.items() if name not in local}
        errors = *_user_errors(settings, writes), *_duplicate_keys(settings, shared, writes)
        return {name: Objection("invalid", reason) for name, reason in errors}

    def _changes(self, before: Settings, writes: Writes, revoked: Changes, local: LocalCredentials) -> Changes:
        changes = revoked | gateways.revoke(before, {each.removeprefix("revoked/") for each in revoked})
        settings = before.changed(changes)
        changes |= dict.fromkeys(_revocations(writes.items()))
        for name, value in writes.items():
            if name in local.names:
                changes[name] = local.written(settings, name, value)._asdict()
            elif kind_of(name) in GATEWAY_KINDS:
                old = gateways.entry_of(before, name)
                changes[name] = gateways.pinned(old, value, self.secrets, before.revision)._asdict()
                if value and name in before.entries and not before.entries[name]["fingerprints"]:
                    changes[f"reuses/{name}"] = before.entries.get(f"reuses/{name}", 0) + 1
            else:
                changes |= _set_user(name, value) if kind_of(name) == "user" else {name: value}
        after = before.changed(changes)
        for name in {*writes, *local.names, *(name for name in changes if kind_of(name) in GATEWAY_KINDS)}:
            if kind_of(name) in GATEWAY_KINDS:
                own = self.entries.get(name) if name in local.names else None
                changes |= gateways.set_place(after, name, self.author, own)
            old, new = held_entry(before, name), held_entry(after, name).value
            was_shared = old.value is not None and LOCAL not in old.value and old.value != new
            if was_shared or (name in writes and name not in local.names):
                was_as_listed = self.baseline is not None and self.baseline.listed(name) == [old.value]
                last = (
                    [public(old.value), was_as_listed] if new is None and old.value and LOCAL not in old.value else []
                )
                changes[f"revision/{name}"] = [self.author, revised(old, new, self.author).revisions, *last]
        return before.differing(changes)


def revocation(name: str, secret: str) -> str:
    """The name of the entry that marks a credential's secret as revoked."""
    return users.revocation(name.removeprefix("user/"), secret) if kind_of(name) == "user" else f"revoked/{secret}"


def _revocations(values: Iterable[tuple[str, Value | None]]) -> dict[str, str]:
    """The entry name for each secret in these values, by the name of that secret's revocation."""
    return {revocation(name, each): name for name, value in values for each in (value or {}).get(SECRETS, ())}


def _listed_secrets(baseline: Baseline) -> dict[str, str]:
    return _revocations((name, each) for name in baseline.names for each in baseline.listed(name))


def _widens(value: Value, last: Value | None) -> bool:
    return last is not None and any(grants(name, value, last) for name in public(value | last))


def _renamed(writes: Writes, baseline: Baseline, log: Log, local: Collection[str]) -> Writes:
    """Plan each renamed API key under its former name, so that the new name undoes no change of its settings."""
    keys = {name: value for name, value in writes.items() if kind_of(name) == "api-key" and name not in local}
    former, renamed = _revocations((name, log.get(name, ABSENT).value) for name in keys), Writes()
    for secret, name in _revocations(keys.items()).items():
        if (old := former.get(secret, name)) != name and (value := keys[name]):
            renamed[name] = plan({old: value}, baseline.only(old.__eq__), log).writes.get(old, log[old].value)
    return renamed


def _set_user(name: str, value: Value | None) -> Changes:
    return users.set_user(name.removeprefix("user/"), value)


def _user_errors(settings: Settings, writes: Writes) -> Iterator[tuple[str, str]]:
    """Users must not share a key or an account. The error names them, unless the whole list is at fault."""
    changed = {name: _set_user(name, value)[name] for name, value in writes.items() if kind_of(name) == "user"}
    try:
        if changed:
            users.with_users(NodeConfig(journal=Path()), settings.changed(changed).section("user"))
    except ConfigError as error:
        named = [name for name in changed if name != OPERATOR_ENTRY and repr(name.partition("/")[2]) in str(error)]
        yield from ((name, str(error)) for name in named or changed)


def _duplicate_keys(settings: Settings, shared: Writes, writes: Writes) -> Iterator[tuple[str, str]]:
    wanted = {value[SECRETS][0]: name for name, value in shared.items() if value and kind_of(name) == "api-key"}
    keys = {name: each.fingerprints for name, each in gateways.holders(settings, wanted).items()}
    keys |= {name: value[SECRETS] if value else [] for name, value in writes.items() if kind_of(name) == "api-key"}
    for other, fingerprints in keys.items():
        for name in {wanted.get(each, other) for each in fingerprints} - {other}:
            for blamed, twin in ((name, other), (other, name)):
                if blamed in shared:
                    yield blamed, f"{title(twin)} has the same secret; create another"
