"""Generates the requests of one seed. Files and observed access are both sets of facts."""

from collections.abc import Iterable
from itertools import count
from random import Random
from typing import NamedTuple

HOSTS = range(3)
SECRET, RIGHT = "secret", "right"
CREDENTIALS, LISTING = ("user", "api-key", "fix-client"), ("instrument", "fees")
RIGHTS = {
    "user": ("trade", "observe", "trade observe", "trade administer", "trade observe administer"),
    "api-key": ("read", "read trade", "operate", "read trade operate"),
    "fix-client": ("enabled", "enabled", ""),
    "option/listed-users-only": ("admits-unlisted", ""),
}
VALUES = {
    "instrument": {"tick-size": ("1", "2", "5"), "taker-fee": ("0.1%", "0.2%", "0.3%"), "fee-cap": ("0.5%", "0.6%")},
    "fees": {"taker-fee": ("0.1%", "0.2%", "0.3%")},
    "option/session-expiry": {"session-expiry": ("604800", "3600", "7200")},
}
INVALID_TICK = "0.000001"
"""The quote asset has too few decimals for it."""
LISTING_SHARE, LOCAL_SHARE = 0.04, 0.2


class Fact(NamedTuple):
    """An entry's secret, one of its rights, or the value of another field."""

    name: str
    field: str
    value: str


Facts = frozenset[Fact]


class Request(NamedTuple):
    """With a `name` it is a command about that entry. Otherwise `facts` become the host's file first."""

    action: str
    host: int
    facts: Facts = frozenset()
    name: str = ""

    def __str__(self) -> str:
        return f"{self.action} {self.name or f'on host {self.host}'}: {text_of(self.facts)}"


class Step(NamedTuple):
    """Points count the moments before and after each save, call and send of the request."""

    request: Request
    fault: str = ""
    fault_point: int = 0
    rival: Request | None = None
    rival_point: int = 0
    is_repeated: bool = False

    def __str__(self) -> str:
        fault = f"\n    {self.fault} at point {self.fault_point}" if self.fault else ""
        return f"{self.request}{fault}" + (f"\n    at point {self.rival_point}, {self.rival}" if self.rival else "")


def kind_of(name: str) -> str:
    return name if name.startswith("option") else name.partition("/")[0]


def names_in(facts: Iterable[Fact]) -> set[str]:
    return {each.name for each in facts}


def select(facts: Iterable[Fact], name: str, field: str = "") -> Facts:
    return frozenset([each for each in facts if each.name == name and field in ("", each.field)])


def values(facts: Iterable[Fact], name: str, field: str) -> list[str]:
    return sorted([each.value for each in facts if each.name == name and each.field == field])


def secrets_in(facts: Iterable[Fact]) -> set[str]:
    return {each.value for each in facts if each.field == SECRET}


def text_of(facts: Iterable[Fact]) -> str:
    rows = sorted(facts)
    return "; ".join(f"{it} {','.join(row.value for row in rows if row.name == it)}" for it in sorted(names_in(rows)))


class Scenario:
    """All hosts begin with the file `base`, except that a `newcomer` has never run. Few names make for many conflicts.

    `local` is the origin of credentials that are valid only where a file lists them. A scenario for real processes has
    all kinds, names of its own and one restart.
    """

    def __init__(self, seed: int, *, is_real: bool = False) -> None:
        self._random = random = Random(seed)
        self.is_real, self._tag, self._numbers = is_real, str(seed) * is_real, count()
        self.local, self.secrets = "", dict[str, list[str]]()
        self.names = self._choose_names()
        listed = [it for it in self.names if kind_of(it) not in CREDENTIALS or random.random() < 0.7]
        self.base = frozenset[Fact]().union(*map(self._table, listed))
        self.newcomer = 2 if not (is_real or self.local) and random.random() < 0.15 else None
        self._files, self._copies, self._down = [self.base for _ in HOSTS], [self.base], self.newcomer
        self.steps = [Step(Request("order", 0, name=it)) for it in self.names if kind_of(it) == "instrument"]
        for number in range(length := random.randint(3, 7) + is_real):
            self._add_step(crashes=number == length // 2 if is_real else random.random() < 0.15)
        self._restart()

    def _choose_names(self) -> list[str]:
        random, share = self._random, self._random.random()
        kinds = [random.choice(("user", "api-key", *CREDENTIALS))]
        options = ["option/listed-users-only", "option/session-expiry"]
        if self.is_real:
            kinds = [*CREDENTIALS, *LISTING]
        elif share < LISTING_SHARE:
            kinds, options = [*kinds, *LISTING], []
        elif share > 1 - LOCAL_SHARE:
            kinds, options = [random.choice(CREDENTIALS[1:])], []
            self.local = random.choice(("release 0.4.0", "own file"))
        else:
            options = random.sample(options, random.random() < 0.25)
        pairs = "api-key", *(kinds[:1] if random.random() < 0.4 else ())
        return [f"{it}/{it[:2].upper()}{self._tag}{end}" for it in kinds for end in "AB"[: 1 + (it in pairs)]] + options

    def _add_step(self, *, crashes: bool) -> None:
        random = self._random
        if crashes:
            self._restart()
        host = random.choice(HOSTS)
        if not crashes and random.random() < 0.25:
            self.steps.append(Step(self._command(), is_repeated=random.random() < 0.2))
            return
        action = random.choices(("reload", "start", "apply", "edit"), (12, 0 if self.is_real else 3, 2, 1))[0]
        if host == self._down or (crashes and action != "start"):
            action = "start" if host == self._down else "reload"
        request, rival, fault = Request(action, host, self._edit(host)), None, "crash" * crashes
        if action in ("reload", "start"):
            if random.random() < 0.25:
                other = random.choice([it for it in HOSTS if it not in (host, self._down)])
                rival = self._command(host) if random.random() < 0.4 else Request("reload", other, self._edit(other))
            if not (crashes or self.is_real) and action == "reload" and random.random() < 0.12:
                fault = "timeout"
        self._down = host if crashes else None if host == self._down else self._down
        points = range(34 if any(kind_of(it) in LISTING for it in self.names) else 8)
        is_repeated = action != "edit" and not (fault or rival) and random.random() < 0.2
        self.steps.append(Step(request, fault, random.choice(points), rival, random.choice(points), is_repeated))

    def _restart(self) -> None:
        if (host := self._down) is not None:
            self.steps.append(Step(Request("start", host, self._edit(host))))
            self._down = None

    def _edit(self, host: int) -> Facts:
        """Keep the file, deliver the newest one, put back an old copy, or edit it."""
        random, file, choice = self._random, self._files[host], self._random.random()
        if choice < 0.35:
            file = self._copies[-1] if choice < 0.18 else random.choice(self._copies)
        elif choice < 0.9:
            file -= (invalid := {each for each in file if each.value == INVALID_TICK})
            file |= {each._replace(value="1") for each in invalid}
            for _ in range(random.randint(1, 2 + len(self.names) // 3)):
                file = self._edited(file, random.choice(self.names))
            self._copies.append(file)
        self._files[host] = file
        return file

    def _edited(self, file: Facts, name: str) -> Facts:
        kind, table, choice = kind_of(name), select(file, name), self._random.random()
        free = [it for it in self.names if kind_of(it) == kind == "api-key" and not select(file, it)]
        if kind in CREDENTIALS and not table:
            return file | self._table(name)
        if kind in CREDENTIALS and choice < 0.2:
            return file - table
        if free and choice > 0.75:
            return file - table | {each._replace(name=free[0]) for each in table}
        if kind == "instrument" and choice < 0.08 and not self.is_real:
            return file - select(file, name, "tick-size") | {Fact(name, "tick-size", INVALID_TICK)}
        field = SECRET if kind in CREDENTIALS and choice < 0.4 else self._random.choice([*VALUES.get(kind, [RIGHT])])
        return file - select(file, name, field) | self._field(name, field)

    def _command(self, busy: int | None = None) -> Request:
        random = self._random
        host = next(it for it in HOSTS if it not in (busy, self._down))
        kind = kind_of(name := random.choice([it for it in self.names if not it.startswith("option")]))
        if kind in LISTING:
            field = random.choice([it for it in VALUES[kind] if it != "fee-cap"])
            return Request("set", host, self._field(name, field), name)
        more = ("change", "change", "overlap", "revoke-old") if kind == "user" else ()
        action, facts = random.choice(("add", "remove", "rotate", *more)), frozenset[Fact]()
        if action == "rotate" and not (kind == "user" or self.local or select(self.base, name)):
            action = "add"  # the rotation of an unknown name makes a local credential
        if action in ("add", "rotate", "overlap"):
            known = self.secrets.get(name) if random.random() < 0.4 else None
            facts |= {Fact(name, SECRET, random.choice(known))} if known else self._field(name, SECRET)
        if action in ("add", "change"):
            facts |= {Fact(name, RIGHT, "enabled")} if kind == "fix-client" else self._field(name, RIGHT)
        return Request(action, host, facts, name)

    def _table(self, name: str) -> Facts:
        fields = (SECRET, RIGHT) if kind_of(name) in CREDENTIALS else VALUES.get(kind_of(name), [RIGHT])
        return frozenset[Fact]().union(*(self._field(name, field) for field in fields))

    def _field(self, name: str, field: str) -> Facts:
        if field == SECRET:
            self.secrets.setdefault(name, []).append(secret := f"s{self._tag}-{next(self._numbers)}")
            return frozenset({Fact(name, SECRET, secret)})
        text = self._random.choice(RIGHTS[kind_of(name)] if field == RIGHT else VALUES[kind_of(name)][field])
        return frozenset(Fact(name, field, each) for each in text.split())
