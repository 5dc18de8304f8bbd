"""Decides what a file or a command changes in the log. It is pure, and the same for every kind of entry.

It compares three values of each field: the file's, the one that this file last applied, and the log's.

    the file's field             the log's field    result
    unchanged                    any                nothing
    edited                       already equal      nothing
    edited                       unchanged since    the edit
    edited to withdraw access    changed since      the withdrawal
    edited otherwise             changed since      a conflict; of that entry, only withdrawals apply

A command is a file with one entry. Its baseline is the log itself, as is that of `settings apply`.
"""

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Literal, NamedTuple, Self

Value = dict[str, Any]
"""The fields of an entry, as JSON. A field that has its default is left out."""
Writes = dict[str, Value | None]
"""New values by entry name, such as `user/alice`. None removes an entry."""

SECRETS = "secrets"
"""The field that makes an entry a credential. Only a credential is removed when its table is deleted."""
REQUIRED_RIGHTS = SECRETS, "roles", "scopes"
RIGHTS = *REQUIRED_RIGHTS, "drop-copy-of", "publish-topics", "reply-topics", "read-topics"
"""Lists from which an edit withdraws access by removing an item."""
RESTRICTIONS = "disabled", "read-only", "listed-users-only"
"""Flags with which an edit withdraws access by setting them."""
REMOVAL = "removal"
"""Among an entry's revisions: that of its last removal, which counts for the fields that it has never had."""
COMMAND, APPLY = "a command", "settings apply"
"""The authors other than files."""


class Version(NamedTuple):
    """An entry at one revision."""

    value: Value | None
    """None if it was removed."""
    revisions: Mapping[str, int] = {}
    """The revision at which each field last changed. It shows a change that has restored an earlier value."""
    author: str = ""

    def state_of(self, name: str) -> tuple[Any, int]:
        """A field's value and revision."""
        return (self.value or {}).get(name), self.revisions.get(name) or self.revisions.get(REMOVAL, 0)


class Objection(NamedTuple):
    """The reason why an edit is not applied. A `pending` one is valid, but not possible now."""

    state: Literal["conflict", "pending", "invalid"]
    reason: str


Log = Mapping[str, Version]
"""The entries that the log has or has had."""
Check = Callable[[Writes], Mapping[str, Objection]]
"""Checks a whole change, and returns the entries to blame."""
ABSENT = Version(None)


@dataclass(frozen=True, slots=True, repr=False)
class Baseline:
    """The state of one file after its last reading."""

    applied: dict[str, Version] = field(default_factory=dict[str, Version])
    waiting: dict[str, Value] = field(default_factory=dict[str, Value])
    """The edited entries of which only the withdrawals were applied."""
    unconfirmed: dict[str, list[Value]] = field(default_factory=dict[str, list[Value]])
    """The values that were sent without a response. The log may have them, so a later edit must withdraw them too."""
    expected: dict[str, list[Version]] = field(default_factory=dict[str, list[Version]])
    """The entries of `applied` as each reading without a response would have left them."""
    dropped: list[str] = field(default_factory=list[str])
    """The secrets that the file has had and lost, by the names of their revocations."""
    is_first: bool = False
    """True until the file has been compared with the log. Its age is unknown, so it only adds new names."""

    @classmethod
    def of(cls, log: Log, names: Iterable[str]) -> Self:
        """The baseline with which these entries of a file override the log."""
        return cls({name: log[name] for name in names if name in log})

    @classmethod
    def from_json(cls, fields: Mapping[str, Any]) -> Self:
        """The inverse of `as_json`."""
        applied = {name: Version(*each) for name, each in fields["applied"].items()}
        expected = {name: [Version(*it) for it in each] for name, each in fields.get("expected", {}).items()}
        return cls(**{**fields, "applied": applied, "expected": expected})

    def as_json(self) -> dict[str, Any]:
        """The fields, for a note or a call."""
        return {name: getattr(self, name) for name in self.__slots__}

    @property
    def names(self) -> list[str]:
        """The entries that the file has or has had."""
        return [*{**self.applied, **self.waiting, **self.unconfirmed}]

    def listed(self, name: str) -> list[Value]:
        """The values of an entry from which the next edit withdraws."""
        last = self.waiting.get(name, self.applied.get(name, ABSENT).value)
        return [*([] if last is None else [last]), *self.unconfirmed.get(name, ())]

    def only(self, keeps: Callable[[str], bool]) -> Self:
        """This baseline without the other entries, which then do not count as deleted."""
        tables = {part: getattr(self, part).items() for part in ("applied", "waiting", "unconfirmed", "expected")}
        return replace(self, **{part: {it: each for it, each in rows if keeps(it)} for part, rows in tables.items()})

    def has_edits(self, file: Mapping[str, Value]) -> bool:
        """True if the file differs from its last reading."""
        deleted = (each for name in self.names if name not in file for each in self.listed(name) if SECRETS in each)
        edited = (self.listed(name) != [value] for name, value in file.items())
        return self.is_first or bool(self.unconfirmed or self.expected) or any(deleted) or any(edited)

    def expecting(self, result: Self) -> Self:
        """The baseline to store before a change is sent, given the one that is to follow its response."""
        expected = dict(self.expected)
        for name, version in result.applied.items():
            if version not in (self.applied.get(name), *expected.get(name, ())):
                expected[name] = [*expected.get(name, ()), version]
        return replace(self, expected=expected, dropped=sorted({*self.dropped, *result.dropped}))

    def confirmed(self, log: Log) -> Self:
        """This baseline with the expected changes that the log has, so that a file does not conflict with itself."""
        applied = dict(self.applied)
        for name in self.expected.keys() & log.keys():
            for version in self.expected[name]:
                base, held = applied.get(name, ABSENT), log[name]
                if base.value is not None and version.value is not None:
                    same = [it for it in version.revisions if version.state_of(it) == held.state_of(it)]
                    value = _with(base.value, {it: version.value.get(it) for it in same})
                    applied[name] = Version(value, {**base.revisions, **{it: version.revisions[it] for it in same}})
                elif version[:2] == held[:2]:
                    applied[name] = version
        return replace(self, applied=applied)


@dataclass(frozen=True, slots=True, repr=False)
class Plan:
    """The result of one reading of a file."""

    writes: Writes
    objections: dict[str, Objection]
    _baseline: Baseline
    _merges: "dict[str, _Merge]"

    @property
    def refusals(self) -> dict[str, Objection]:
        """The invalid edits for which a reload is refused. One that an earlier reading has left blocks nothing."""
        invalid = (name for name, each in self.objections.items() if each.state == "invalid")
        return {it: self.objections[it] for it in invalid if self._baseline.waiting.get(it) != self._merges[it].new}

    def baseline(self, log: Log) -> Baseline:
        """The next baseline, given the log after the writes."""
        applied, waiting = dict[str, Version](), dict[str, Value]()
        for name, merge in self._merges.items():
            if name in self.objections and merge.new is not None:
                waiting[name] = merge.new
            if version := merge.advanced(log.get(name, ABSENT), is_waiting=name in waiting):
                applied[name] = version
        return Baseline(applied, waiting, dropped=self._baseline.dropped)


def plan(file: Mapping[str, Value], baseline: Baseline, log: Log, check: Check = lambda _: {}) -> Plan:
    """Plan the edits of a file. An entry that `check` blames is reduced to its withdrawals."""
    baseline = baseline.confirmed(log) if baseline.expected else baseline
    merges = {
        name: _Merge(file.get(name), baseline.applied.get(name), log.get(name), baseline.listed(name))
        for name in (*file, *(name for name in baseline.names if name not in file))
    }
    candidates, objections = dict[str, list[Value | None]](), dict[str, Objection]()
    for name, merge in merges.items():
        candidates[name], is_conflict = merge.candidates(is_first=baseline.is_first)
        if is_conflict and not baseline.is_first:
            action = "removed" if log[name].value is None else "changed"
            reason = f"{log[name].author or 'a command or another file'} has {action} it since this file's last edit"
            objections[name] = Objection("conflict", reason)
    while True:
        writes = {name: each[0] for name, each in candidates.items() if each[0] != log.get(name, ABSENT).value}
        blamed = {name: each for name, each in (check(writes) if writes else {}).items() if candidates[name][1:]}
        if not blamed:
            for name in (name for name in objections.keys() & writes if writes[name] is None):
                state, reason = objections[name]
                objections[name] = Objection(
                    state, f"{reason}; the edit has withdrawn its last right, and so removed it"
                )
            return Plan(writes, objections, baseline, merges)
        objections = blamed | objections
        for name in blamed:
            del candidates[name][0]


def differing_fields(one: Value | None, other: Value | None) -> list[str]:
    """The fields in which two values differ."""
    one, other = one or {}, other or {}
    return [name for name in one | other if one.get(name) != other.get(name)]


def grants(name: str, value: Value, held: Value) -> bool:
    """True if a field of `value` may give access that `held` lacks."""
    if name in RIGHTS:
        return not {*value.get(name, ())} <= {*held.get(name, ())}
    if name in RESTRICTIONS:
        return name in held and name not in value
    return name in ("user", "accounts", "self-trade-groups") and value.get(name) != held.get(name)


def without_defaults(fields: Mapping[str, Any]) -> Value:
    """The value for fields whose defaults are empty, zero or false."""
    return {name: each for name, each in fields.items() if each or name == SECRETS}


class _Merge(NamedTuple):
    """One entry in the file, in its baseline and in the log."""

    new: Value | None
    base: Version | None
    held: Version | None
    listed: list[Value]

    def candidates(self, *, is_first: bool) -> tuple[list[Value | None], bool]:
        """The possible results, of which the last only withdraws; and whether there is a conflict."""
        new, old, held = self.new, (self.base or ABSENT).value, (self.held or ABSENT).value
        if new is None:
            return [None if any(SECRETS in each for each in self.listed) else held], False
        if held is None:
            return self._addition(is_first=is_first)
        if new == held:
            return [held], False
        edited = [name for name in differing_fields(old, new) if new.get(name) != held.get(name)]
        clean = [] if is_first and old is None else [name for name in edited if self._is_unchanged(name)]
        withdrawals = [self._withdrawal(new, held, swapped) for swapped in ([*clean, SECRETS], [])]
        if any(not _only_withdraws(name, new, old, withdrawals[0] or held) for name in edited if name not in clean):
            return withdrawals, True
        merged = None if withdrawals[0] is None else _with(withdrawals[0], {name: new.get(name) for name in clean})
        return [merged, *withdrawals], False

    def _addition(self, *, is_first: bool) -> tuple[list[Value | None], bool]:
        is_edited = self.new != (self.base or ABSENT).value
        if self.held is None:
            return ([self.new, None] if is_edited or is_first else [None]), False
        knows_removal = self.base is not None and self.base[:2] == self.held[:2]
        return ([self.new, None], False) if knows_removal else ([None], is_edited)

    def _is_unchanged(self, name: str) -> bool:
        """True if the log has a field as the file last applied it."""
        return (self.base or ABSENT).state_of(name) == (self.held or ABSENT).state_of(name)

    def _withdrawal(self, new: Value, held: Value, swapped: Collection[str]) -> Value | None:
        """The log's value without the access that the edit takes away. A list that would be empty gets the file's
        items if it may be `swapped`. Otherwise the current secret stays, and an entry without rights is removed.
        """
        changed: Value = {it: True for it in RESTRICTIONS if it in new and any(it not in old for old in self.listed)}
        for name in filter(held.__contains__, RIGHTS):
            had, has = {item for old in self.listed for item in old.get(name, ())}, new.get(name, [])
            if name == SECRETS and had != {*has}:  # also one that has stayed for want of a valid successor
                had.update((self.base or ABSENT).state_of(name)[0] or ())
            kept = [item for item in held[name] if item in has or item not in had]
            if name == SECRETS:
                joins_overlap = has == held[name][:1] and had.isdisjoint(has)  # which the old key is to outlast
                stays = joins_overlap or (name not in swapped and kept[:1] != held[name][:1])
                changed[name] = held[name] if stays else kept or has
            elif kept or name not in REQUIRED_RIGHTS:
                changed[name] = kept or None
            elif name in swapped:
                changed[name] = has
            else:
                return None
        return _with(held, changed)

    def advanced(self, after: Version, *, is_waiting: bool) -> Version | None:
        """The entry of the next baseline. A field's revision advances only with an edit that the log has, so that an
        edit which reaches this file late still meets the changes made in the meantime.
        """
        base = self.base or ABSENT
        if self.new is None:
            is_gone = after.value is None or any(SECRETS in each for each in self.listed)
            return Version(None, after.revisions) if self.listed and is_gone else self.base
        is_corrected = self.listed[:1] != [base.value] and after.author != COMMAND  # after a conflict with a file
        if after.value == self.new and (base.value is None or after.author == APPLY or is_corrected):
            return Version(self.new, after.revisions)
        if is_waiting and after.value is None and (removed := (self.held or ABSENT).value):
            return Version(None, after.revisions if all(map(self._is_unchanged, removed)) else base.revisions)
        if is_waiting and (base.value is None or after.value is None):
            return self.base
        now, written = after.value or {}, differing_fields((self.held or ABSENT).value, after.value)
        edited = differing_fields(base.value, self.new)
        settled = [name for name in (*edited, *written) if self.new.get(name) == now.get(name)]
        settled += filter(self._is_unchanged, written)
        value = _with(base.value or {}, {name: now.get(name) for name in settled}) if is_waiting else self.new
        return Version(value, {**base.revisions, **{name: after.state_of(name)[1] for name in settled}})


def _only_withdraws(name: str, new: Value, old: Value | None, result: Value) -> bool:
    """True if the edit of a field asks for nothing that its withdrawal does not give."""
    if old is None or name not in RIGHTS:
        return new.get(name) == result.get(name)
    return {*new.get(name, ())} <= {*old.get(name, ()), *result.get(name, ())}


def _with(value: Value, changed: Mapping[str, Any]) -> Value:
    return {name: each for name, each in {**value, **changed}.items() if each is not None}
