"""Compares clients and stores with the journal, and finds ids that were issued twice."""

from collections import Counter, defaultdict
from collections.abc import Hashable, Mapping
from dataclasses import dataclass, field, fields
from typing import Any

EXAMPLES_MAX = 10
IdTable = dict[Hashable, Hashable]


@dataclass(slots=True)
class Holdings:
    """The trades, live orders and positions of a venue or of one client, in lots. A field is None if the reader
    cannot provide it.
    """

    trades: dict[int, int] | None = None
    """Quantity by trade id, less busts."""
    live_orders: dict[int, int] | None = None
    """Remaining quantity by order id."""
    positions: dict[int, int] | None = None
    """Net position by session."""
    levels: dict[int, int] | None = None
    """Resting quantity by price in ticks. Offer prices are negated."""


def difference(found: Holdings, expected: Holdings) -> str:
    """Describe the first difference; empty if there is none. An absent key counts as 0."""
    for name in (column.name for column in fields(Holdings)):
        values: Mapping[int, int] | None = getattr(found, name)
        wanted: Mapping[int, int] = getattr(expected, name)
        if values is None or values == wanted:
            continue
        if keys := sorted(key for key in {*values, *wanted} if values.get(key, 0) != wanted.get(key, 0)):
            first = f"{keys[0]} has {values.get(keys[0], 0)} instead of {wanted.get(keys[0], 0)}"
            return f"{len(keys)} {name.replace('_', ' ')} differ; {first}"
    return ""


@dataclass(slots=True)
class YearsChecker:
    """Counts comparisons and violations."""

    day: int = 0
    compared: Counter[str] = field(default_factory=Counter)
    violations: Counter[str] = field(default_factory=lambda: Counter(ids=0, clients=0, stores=0))
    examples: list[str] = field(default_factory=list)
    _ids: dict[str, IdTable] = field(default_factory=lambda: defaultdict(dict))

    def check_id(self, kind: str, issued: Hashable, meaning: Hashable) -> None:
        """Record what an id identifies. Reusing the id for anything else, even after a restore, is a violation."""
        known = self._ids[kind]
        self.compared["ids"] += issued not in known
        if known.setdefault(issued, meaning) != meaning:
            self.add_violation("ids", f"{kind} {issued} was {known[issued]}, and is now {meaning}")

    def check_holdings(self, group: str, name: str, found: Holdings, expected: Holdings) -> None:
        """Compare a client or a store with the journal. `group` is "clients" or "stores"."""
        self.compared[group] += 1
        if text := difference(found, expected):
            self.add_violation(group, f"{name}: {text}")

    def as_dict(self) -> dict[str, Any]:
        """The result as a dict for `emit`."""
        counts = {"compared": dict(self.compared), "violations": dict(self.violations)}
        return {**counts, "examples": list(self.examples), "passed": not self.examples}

    def add_violation(self, group: str, example: str) -> None:
        """Count a violation in `group`: "ids", "clients" or "stores"."""
        self.violations[group] += 1
        if len(self.examples) < EXAMPLES_MAX:
            self.examples.append(f"day {self.day}: {example}")
