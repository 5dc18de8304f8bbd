"""The oracle's rules for credentials that are valid only where a file lists them. It follows secrets, not names."""

from collections.abc import Sequence

from tests.cluster.settings_model.oracle import DONE, READINGS, REFUSED, Access, Violation, forbid
from tests.cluster.settings_model.scenario import (
    HOSTS,
    RIGHT,
    SECRET,
    Fact,
    Facts,
    Request,
    Scenario,
    names_in,
    secrets_in,
    select,
)


class LocalOracle:
    """It has the methods of `Oracle`."""

    def __init__(self, scenario: Scenario, access: Access) -> None:
        self._access, self._is_own_file, base = access, scenario.local == "own file", scenario.base
        self._versions, self._dropped = [[base] for _ in HOSTS], [set[str]() for _ in HOSTS]
        self._revoked: dict[str, bool] = {}
        """For each secret whose revocation was confirmed, whether an edit has revoked it."""
        self._confined = secrets_in(base)
        """The secrets that nobody has asked to share."""
        self._questioned = set[str]()
        """The secrets that any file has dropped, and the names and secrets that were ever set for all gateways."""
        self._spared = [set[Fact]() for _ in HOSTS]
        """The secrets that a file has replaced with doubtful ones. They may stay until it is corrected."""
        self._freed = set[Fact]()
        """The former names of renamed keys. An outdated file may serve them, but they no longer stand for the key."""
        forbid("shared unasked", access.shared)
        for facts in access.hosts.values():
            forbid("the first file is not in effect", facts ^ base)
        self._before = access

    def observe(self, access: Access, requests: Sequence[Request]) -> None:
        (request,), self._before, self._access = requests, self._access, access
        asked, names, gone = secrets_in(request.facts), set[str](), set[str]()
        if request.action in READINGS:
            removed = frozenset.union(*self._versions[request.host], self._spared[request.host]) - request.facts
            names, gone = names_in(removed) & self._questioned, secrets_in(removed)
            self._confined -= secrets_in(it for it in access.shared & request.facts if it.name in self._questioned)
            undone = self._dropped[request.host] if request.action == "reload" else ()
            restored = {each for each in asked if each in undone and self._revoked.get(each)}
            self._freed |= {each for each in removed if each.value in asked}
        else:
            names = {request.name} if request.name else names_in(request.facts if request.action == "apply" else ())
            restored = asked if request.name else set()
            self._confined -= asked
        self._questioned |= names | names_in(access.shared) | secrets_in(access.shared)
        self._revoked = {it: each for it, each in self._revoked.items() if it not in restored}
        unasked = access.shared - self._before.shared if self._is_own_file and request.action in READINGS else ()
        forbid("shared unasked", (it for it in access.shared if it.value in self._confined or it in unasked))
        gone |= secrets_in(it for file in self._versions for each in file for it in each if it.name in names)
        gone |= secrets_in(it for it in self._before.shared if it.name in names)
        gone |= secrets_in(it for it in self._freed if it.name == request.name)  # a name once shared keeps its keys
        self._questioned |= gone
        for host, facts in access.hosts.items():
            forbid(f"revoked, but valid on host {host}", (it for it in facts if it.value in self._revoked))
            kept = secrets_in(facts) | gone
            secrets = (each for each in self._before.hosts.get(host, facts) - self._freed if each.field == SECRET)
            forbid(
                f"lost unasked on host {host}", (it for it in secrets if it.value not in kept and it.name not in names)
            )

    def finish(self, request: Request, result: str, rival: Request | None) -> None:
        versions, file = self._versions[request.host], request.facts
        if result == REFUSED:
            if any(it != self._before.hosts.get(host, it) for host, it in self._access.hosts.items()):
                raise Violation("a refused request has changed the access")
        elif request.action in ("remove", "rotate"):
            served = frozenset.union(*self._before.hosts.values()) - self._freed
            self._revoked |= dict.fromkeys(secrets_in(select(served, request.name)) - secrets_in(file), False)
        elif request.action == "apply":
            forbid("apply has left", (it for it in file ^ self._access.shared if it.name in names_in(file)))
        elif request.action in READINGS:
            had, has = [*map(secrets_in, versions)], secrets_in(file)
            self._dropped[request.host] |= set.union(*had) - has
            if result == DONE:
                gone = set.intersection(*had) - has - secrets_in(rival.facts if rival else ())
                invalid = {it.name for it in file if it.value in self._questioned or it.value in self._revoked}
                spared = {it for each in versions for it in each if it.name in invalid and it.value not in has}
                self._spared[request.host].update(each for each in spared if each.field == SECRET)
                gone -= secrets_in(spared)
                self._revoked = dict.fromkeys(gone, True) | self._revoked
                contested = {it.name for it in file if not self._questioned.isdisjoint((it.name, it.value))}
                missing = file - self._access.hosts.get(request.host, file)
                forbid("an uncontested edit is left", (it for it in missing if it.name not in contested))
                versions.clear()
            versions.append(file)

    def check_host(self, host: int, file: Facts, reported: set[str]) -> None:
        served, versions = self._access.hosts[host], self._versions[host]
        listed, own = frozenset.union(*versions), served - self._access.shared
        forbid(f"revoked, but valid on host {host}", (it for it in served if it.value in self._revoked))
        foreign = (it for it in own - listed if it.field == RIGHT or it.name not in self._questioned & names_in(listed))
        forbid(f"valid on host {host}, whose file lacks it", foreign)
        if versions == [file]:
            forbid(f"host {host} does not report", (it for it in file ^ served if it.name in names_in(file) - reported))
