"""Checks a history of requests and observed access against docs/operations/settings.md.

It imports nothing of the product, and predicts no state. Each observed change needs a request that asks for it, and
each finished request owes some changes. Where edits collide, all that lies between the two is allowed.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from tests.cluster.settings_model.scenario import (
    CREDENTIALS,
    HOSTS,
    INVALID_TICK,
    LISTING,
    RIGHT,
    SECRET,
    VALUES,
    Fact,
    Facts,
    Request,
    Scenario,
    kind_of,
    names_in,
    secrets_in,
    select,
    text_of,
)

READINGS = "reload", "start"
DONE, REFUSED, UNKNOWN = "done", "refused", "unknown"


class Violation(AssertionError):
    """The venue has broken a rule."""


class Access(NamedTuple):
    """The facts in effect: apart from any file, and on each running host."""

    shared: Facts
    hosts: dict[int, Facts]


def forbid(rule: str, facts: Iterable[Fact]) -> None:
    if facts := [*facts]:
        raise Violation(f"{rule}: {text_of(facts)}")


@dataclass
class FileHistory:
    """The readings of one host's file."""

    versions: list[Facts]
    """The last one that was read to its end, and the interrupted ones since."""
    owned: Facts
    """The facts whose deletion is certainly an edit."""
    had: Facts
    is_first: bool
    last_edited: set[str] = field(default_factory=set[str])
    open: Facts = frozenset()
    """The edits that have not taken effect."""
    spared: Facts = frozenset()
    """The secrets that an edit has replaced, but that are still valid."""
    replacing: Facts = frozenset()
    """The secrets that the open edits replace. If one is restored meanwhile, the next edit replaces it again."""
    withdrawing: Facts = frozenset()
    """The facts that an interrupted reading was to end. It makes no difference who ends them first."""
    overruled: set[Fact] = field(default_factory=set[Fact])
    """The facts that were withdrawn or replaced since the file was last read without them."""
    contested: set[tuple[str, str]] = field(default_factory=set[tuple[str, str]])
    """The fields that others have changed since an edit last brought this file level with the log."""
    dropped: set[str] = field(default_factory=set[str])
    """The secrets that the file has had and lost."""
    renamed: set[str] = field(default_factory=set[str])
    """The new names of API keys that others had changed, since the last finished reading."""
    strangers: set[str] = field(default_factory=set[str])
    """The tables that were added, or whose entries this file has removed, and that have not been in effect since."""

    def added(self, file: Facts) -> Facts:
        return file - frozenset.intersection(*self.versions) | (self.open & file)

    def removed(self, file: Facts) -> Facts:
        return frozenset.union(self.spared, *self.versions) - file


class Oracle:
    """Call `observe` with the requests that have run since the last call, and `finish` once for each request."""

    def __init__(self, scenario: Scenario, access: Access) -> None:
        self._scenario, self._access, base = scenario, access, scenario.base
        firsts = [frozenset[Fact]() if host == scenario.newcomer else base for host in HOSTS]
        self._files = [FileHistory([it], it, it, host == scenario.newcomer) for host, it in enumerate(firsts)]
        self._known, self._with_orders = names_in(base), set[str]()
        self._revoked: dict[str, bool] = {}
        """For each revoked secret, whether an edit has revoked it."""
        self._changed: dict[Request, set[Fact]] = {}
        self._ever = base
        self._edited_options = set[str]()
        self._overlapping = set[Fact]()
        """The keys that `rotate --keep-old` has added."""
        self._unrecorded = set[Fact]()
        """The values of the listing that a command or an interrupted reading has set. They have no revision."""
        for history in self._files if scenario.is_real else ():  # earlier seeds have changed the options
            history.contested |= {("option/listed-users-only", RIGHT), ("option/session-expiry", "session-expiry")}
        for facts in access.hosts.values():
            forbid("the first file is not in effect", facts ^ base)

    def observe(self, access: Access, requests: Sequence[Request]) -> None:
        before, after = self._access.shared, access.shared
        gained, lost = after - before, before - after
        forbid("granted unasked", (it for it in gained if not any(self._may_grant(by, it) for by in requests)))
        forbid("lost unasked", (it for it in lost if not self._may_lose(requests, it, after)))
        for request in (each for each in requests if each.action in READINGS):
            history = self._files[request.host]
            contested = {name for name, _ in history.contested}
            renamed = {name for name in names_in(request.facts) if self._former_name(request, name) in contested}
            history.renamed |= renamed
            for each in self._files:
                self._contest(each, (), renamed)
        self._access = access
        self._known |= names_in(gained)
        self._ever |= gained
        self._edited_options |= {name for name in names_in(gained | lost) if name.startswith("option")}
        self._with_orders -= {each.name for each in gained if each.field == "tick-size"}
        for request in (each for each in requests if each.action in READINGS):
            history = self._files[request.host]
            history.dropped |= secrets_in(history.removed(request.facts)) - secrets_in(request.facts)
        is_edit = any(each.action in READINGS for each in requests)
        kept = secrets_in(it for each in requests for it in each.facts)
        self._revoked |= dict.fromkeys(secrets_in(lost) - kept, is_edit)
        for secret in secrets_in(after):
            self._revoked.pop(secret, None)
        if len(requests) == 1:
            self._changed.setdefault(requests[0], set()).update(gained, lost)
        else:
            self._note_race(requests)
        for host, history in enumerate(self._files):
            history.overruled |= lost - self._unrecorded - history.withdrawing
            history.withdrawing -= lost
            if any(each.host != host or each.action not in READINGS for each in requests):
                self._contest(history, gained | lost, names_in(before) ^ names_in(after))

    def finish(self, request: Request, result: str, rival: Request | None) -> None:
        changed, state = self._changed.pop(request, set()), self._access.shared
        self._unrecorded -= changed
        if request.name or result == UNKNOWN:
            self._unrecorded |= {each for each in changed & state if kind_of(each.name) in LISTING}
        if result == REFUSED:
            forbid("a refused request has changed", changed)
            if not (request.name or self._may_refuse(request)):
                raise Violation("a valid file was refused")
        elif request.name:
            self._finish_command(request, changed, self._touched(rival))
        elif request.action == "apply":
            waiting = {each.name for each in request.facts - state if self._must_wait(each)}
            names = self._tables(request.facts) - waiting
            forbid("apply has left", (each for each in request.facts ^ state if each.name in names))
        elif request.action in READINGS:
            if result == DONE:
                self._check_reading(request, rival)
            self._note_reading(request, result, changed, rival)

    def check_host(self, host: int, file: Facts, reported: set[str]) -> None:
        """Check the access on a host, and the entries that it reports for the `file` on its disk."""
        shared, served, read = self._access.shared, self._access.hosts[host], self._files[host].versions
        enabled = (each for each in shared if each.value == "enabled")
        disabled = {it for it in enabled if any(select(each, it.name) and it not in each for each in read)}
        forbid(f"host {host} differs from the others", (served ^ shared) - disabled)
        if (differing := names_in(file ^ shared)) != reported:
            raise Violation(f"host {host} reports {sorted(reported)}, but differs in {sorted(differing)}")

    def _tables(self, file: Facts) -> set[str]:
        return names_in(file) | {name for name in self._scenario.names if name.startswith("option")}

    def _former_name(self, request: Request, name: str) -> str:
        """The name of the API key that a reading renames to `name`, if any. The key keeps its scopes."""
        if kind_of(name) != "api-key" or request.action not in READINGS:
            return ""
        own = secrets_in(select(request.facts, name))
        return next((each.name for each in self._access.shared if each.value in own and each.name != name), "")

    def _may_grant(self, request: Request, fact: Fact) -> bool:
        history, is_revoked = self._files[request.host], fact.value in self._revoked
        if fact.field == RIGHT and (former := self._former_name(request, fact.name)):
            old = fact._replace(name=former)
            is_added = fact in request.facts and (old in history.open or not all(old in it for it in history.versions))
            return old in self._access.shared or is_added
        if fact not in request.facts or request.action not in READINGS:
            return fact in request.facts and request.action != "edit" and (bool(request.name) or not is_revoked)
        if history.is_first and len(history.versions) == 1:
            return not is_revoked and (fact.name not in self._known or fact.name.startswith("option"))
        if is_revoked and not (
            request.action == "reload" and self._revoked[fact.value] and fact.value in history.dropped
        ):
            return False
        if fact.field not in (SECRET, RIGHT) and not history.is_first:
            replaced = select(self._access.shared, fact.name, fact.field)
            if fact[:2] in history.contested and replaced.isdisjoint(history.had):
                return False
        return fact in history.added(request.facts) and fact not in history.overruled

    def _may_lose(self, requests: Sequence[Request], fact: Fact, after: Facts) -> bool:
        if fact.field not in (SECRET, RIGHT):
            return bool(select(after, fact.name, fact.field))  # the new value needs a request
        withdrawn = frozenset[Fact]().union(*(self._withdrawn(each, fact.name) for each in requests))
        if fact in withdrawn or select(after, fact.name):
            return fact in withdrawn
        if len(requests) == 1 and self._is_uncontested(requests[0], fact.name):
            return False
        needed = (SECRET,) if kind_of(fact.name) == "fix-client" else (SECRET, RIGHT)
        parts = (select(self._access.shared, fact.name, each) for each in needed)
        return any(part and part <= withdrawn for part in parts)

    def _withdrawn(self, request: Request, name: str) -> Facts:
        """The facts of an entry whose end a request asks for."""
        held, history = select(self._access.shared, name), self._files[request.host]
        if request.action in READINGS:
            removed = history.removed(request.facts)
            if name in names_in(removed) - self._tables(request.facts) or self._former_name(request, name):
                return held
            if history.is_first and name.startswith("option") and name not in self._edited_options:
                return held - request.facts
            gone = secrets_in(removed) - secrets_in(request.facts)
            is_new = name in names_in(request.facts) and not all(select(it, name) for it in history.versions)
            disabled = {Fact(name, RIGHT, "enabled")} - request.facts if is_new and not history.is_first else ()
            removed |= history.replacing - request.facts if select(removed, name, SECRET) else set()
            return removed.union(disabled, (each for each in held if each.value in gone))
        if request.action == "apply" and name in self._tables(request.facts):
            return held - request.facts
        fields = {"remove": "", "change": RIGHT, "rotate": SECRET, "revoke-old": SECRET}
        is_named = request.name == name and request.action in fields
        return select(held, name, fields[request.action]) - request.facts if is_named else frozenset()

    def _is_suspect(self, fact: Fact, request: Request) -> bool:
        """True for an invalid size, a revoked secret, and a secret that another entry has."""
        if fact.field != SECRET:
            return fact.value == INVALID_TICK
        if holders := {each for each in self._access.shared if each.value == fact.value}:
            return not holders <= request.facts | self._renamable(request)
        return fact.value in self._revoked or any(fact.value in each.dropped for each in self._files)

    def _renamable(self, request: Request) -> Facts:
        """The facts of the tables that a reading deletes."""
        owned = self._files[request.host].owned if request.action in READINGS else ()
        return frozenset(each for each in owned if not select(request.facts, each.name))

    def _may_refuse(self, request: Request) -> bool:
        edits = request.facts if request.action == "apply" else self._files[request.host].added(request.facts)
        return request.action != "start" and any(self._is_suspect(each, request) for each in edits)

    def _must_wait(self, fact: Fact) -> bool:
        return fact.field == "fee-cap" and fact.name in self._with_orders

    def _touched(self, request: Request | None) -> set[str]:
        if request is None or request.name:
            return {request.name} if request else set()
        history = self._files[request.host]
        return names_in(history.added(request.facts) | history.removed(request.facts)) | history.last_edited

    def _is_uncontested(self, request: Request, name: str) -> bool:
        history, file = self._files[request.host], request.facts
        if request.action not in READINGS or name not in self._tables(file) or history.is_first:
            return False
        if any(self._is_suspect(it, request) or self._must_wait(it) for it in select(file - self._access.shared, name)):
            return False
        if request.action == "start" and select(file - self._access.shared, name, "tick-size") & self._ever:
            return False
        edits = select(history.added(file) | history.removed(file), name)
        return bool(edits) and history.contested.isdisjoint(each[:2] for each in edits)

    def _finish_command(self, request: Request, changed: set[Fact], raced: set[str]) -> None:
        name, state = request.name, self._access.shared
        if request.action == "order":
            self._with_orders.add(name)
        elif request.action == "revoke-old":
            forbid("the old key is left", sorted(select(state, name, SECRET))[1:])
        elif name not in raced:
            owed = request.facts if changed else request.facts - {Fact(name, RIGHT, "enabled")}  # it is a repeat
            forbid("a command has not applied", owed - state | self._withdrawn(request, name))
        if request.action == "overlap":
            self._overlapping |= request.facts
        if request.action == "remove":  # also of a name that was absent
            for history in self._files:
                history.contested |= {(name, SECRET), (name, RIGHT)}

    def _check_reading(self, request: Request, rival: Request | None) -> None:
        history, file, state = self._files[request.host], request.facts, self._access.shared
        removed, regranted = history.owned - file, rival.facts if rival else frozenset[Fact]()
        deleted = {it for it in names_in(removed) - names_in(file) if kind_of(it) in CREDENTIALS}
        namesakes = {name for name in deleted if self._is_namesake(history, name)}
        removed, deleted = frozenset(it for it in removed if it.name not in namesakes), deleted - namesakes
        # A secret stays if its successor is invalid, or if a command has asked for both.
        spared = {it.name for it in file - state if it.field == SECRET and self._is_suspect(it, request)}
        spared |= names_in(self._overlapping & history.added(file) & state)
        removed -= {it for it in removed if it.field == RIGHT and it.name in history.renamed - deleted}
        if request.action == "start" or history.spared:  # the key file may be from before an overlap
            spared |= {it.name for it in file & state if it.field == SECRET and len(select(state, it.name, SECRET)) > 1}
        removed -= {it for it in removed if it.field == SECRET and it.name in spared}
        removed -= {it._replace(value="read") for it in state if it.value == "trade"}  # which implies it
        gone = secrets_in(removed) - secrets_in(file)
        rights = (each for each in state - regranted if each.field in (SECRET, RIGHT))
        forbid("not withdrawn", (it for it in rights if it in removed or it.name in deleted or it.value in gone))
        missing = (it for it in history.added(file) - state if it.name not in self._touched(rival))
        forbid("an uncontested edit is left", (it for it in missing if self._is_uncontested(request, it.name)))

    def _is_namesake(self, history: FileHistory, name: str) -> bool:
        """True for a table whose secret has not taken effect since it was added, and is not that of the log's entry."""
        own = secrets_in(select(history.owned, name))
        return name in history.strangers and own.isdisjoint(
            [
                *secrets_in(select(self._access.shared, name)),
                *secrets_in(select(self._ever, name)) & self._revoked.keys(),
            ]
        )

    def _note_reading(self, request: Request, result: str, changed: set[Fact], rival: Request | None) -> None:
        history, file, state = self._files[request.host], request.facts, self._access.shared
        added, removed = history.added(file), history.removed(file)
        gone = secrets_in(removed) - secrets_in(file)
        history.overruled &= file
        history.had |= file
        history.strangers |= names_in(file) - names_in(frozenset.intersection(*history.versions))
        history.strangers |= names_in(changed) - names_in(state)
        if result == DONE:
            history.strangers &= names_in(file ^ state)
        raced, history.last_edited = self._touched(rival), names_in(added | removed)
        # A withdrawal that removes a whole entry is a change that this file has not made.
        self._contest(history, (), (names_in(changed) & names_in(file)) - names_in(state))
        if result == UNKNOWN:
            commanded = {name for name, _ in history.contested if kind_of(name) in LISTING}
            self._contest(history, (), (raced | commanded) & history.last_edited)
            history.withdrawing |= {each for each in state - file if each.name in history.last_edited}
            history.versions.append(file)
            history.owned = history.owned & (file | state - (rival.facts if rival else set())) | (
                changed & file & state
            )
            return
        self._revoked = dict.fromkeys(gone & secrets_in(history.owned) - secrets_in(state), True) | self._revoked
        if history.is_first:
            self._contest(history, (), names_in(file ^ state))
        elif len(history.versions) == 1:
            unsettled = names_in(file ^ state) | raced | names_in(history.open)
            history.contested -= {each[:2] for each in added | removed if each.name not in unsettled}
        history.spared = frozenset(each for each in removed & state if each.field == SECRET)
        waiting, history.renamed = names_in(added - state), set()
        history.replacing = frozenset(
            it for it in removed | history.replacing if it.field == SECRET and it.name in waiting | raced
        )
        history.open = frozenset(each for each in added if each.name in waiting)
        history.versions, history.owned, history.withdrawing, history.is_first = [file], file, frozenset(), False

    def _note_race(self, requests: Sequence[Request]) -> None:
        """Between simultaneous requests, an entry may have changed and changed back unobserved."""
        names = set.intersection(*map(self._touched, requests))
        for history in self._files:
            self._contest(history, (), names)

    def _contest(self, history: FileHistory, changed: Iterable[Fact], whole: set[str]) -> None:
        history.contested.update(each[:2] for each in changed)
        if len(history.versions) > 1:  # it can no longer tell whether its interrupted reading has committed
            whole = whole | names_in(changed)
        history.contested.update((it, each) for it in whole for each in (SECRET, RIGHT, *VALUES.get(kind_of(it), ())))
