"""The differences between a file and the log, as an operator sees them. No secret passes through here."""

import json
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Literal, NamedTuple, get_args

from seriatim.cluster.settings.planner import ABSENT, SECRETS, Log, Objection, Value, differing_fields
from seriatim.errors import OperationIncomplete

State = Literal["invalid", "conflict", "pending", "differs", "local", "unlisted"]
STATES: tuple[State, ...] = get_args(State)
UNAPPLIED = STATES[:3]
"""The states of an edit that a reload or start has left."""
LOCAL = "local"
"""The field of a value that is valid only where a file lists it."""
REPORTED_MAX, TEXT_MAX = 20, 400
"""Differences and characters in a status, which must fit into one control message. `settings diff` has them all."""


class Difference(NamedTuple):
    """One entry that is not in effect as a file has it."""

    name: str
    state: State
    detail: str

    def __str__(self) -> str:
        return f"{title(self.name)}: {self.state}: {self.detail}"


def compare(file: Mapping[str, Value], log: Log, kinds: Sequence[str] = ()) -> list[Difference]:
    """All differences. The log's other entries of these `kinds` are `unlisted`."""
    found: list[Difference] = []
    for name, value in file.items():
        held = log.get(name, ABSENT).value
        if not (fields := differing_fields(value, held)):
            continue
        if held is None:
            found.append(Difference(name, "differs", f"the log {'has removed' if name in log else 'lacks'} it"))
        elif fields == [LOCAL] and LOCAL in held:
            found.append(Difference(name, "local", "it applies only where a file has it"))
        else:
            details = (_detail(each, value.get(each), held.get(each)) for each in fields if each != LOCAL)
            found.append(Difference(name, "differs", "; ".join(details)))
    others = (name for name, each in log.items() if each.value and name not in file and kind_of(name) in kinds)
    return found + [Difference(name, "unlisted", "only the log has it") for name in others]


def with_objections(differences: Iterable[Difference], objections: Mapping[str, Objection]) -> list[Difference]:
    """The differences, the most urgent first, each with the reason why its edit was not applied."""
    explained = (
        Difference(each.name, why.state, f"{why.reason} ({each.detail})")
        if (why := objections.get(each.name))
        else each
        for each in differences
    )
    return sorted(explained, key=lambda each: (STATES.index(each.state), each.name))


def report(file: str, differences: Sequence[Difference], *, is_current: bool = True) -> dict[str, Any]:
    """The part of a status about one file."""
    first = [each._replace(detail=each.detail[:TEXT_MAX])._asdict() for each in differences[:REPORTED_MAX]]
    counts = dict(Counter(each.state for each in differences))
    return {"file": file, "is_current": is_current, "counts": counts, "differences": first}


def check_applied(differences: Iterable[Difference]) -> None:
    """Raise OperationIncomplete for the edits that a reload has left."""
    if left := [each for each in differences if each.state in UNAPPLIED]:
        raise OperationIncomplete(summary(left))


def summary(differences: Sequence[Difference]) -> str:
    """The first differences, on one line."""
    more = len(differences) - REPORTED_MAX
    return "; ".join(str(each)[: 2 * TEXT_MAX] for each in differences[:REPORTED_MAX]) + f"; and {more:,} more" * (
        more > 0
    )


def reasons(objections: Mapping[str, Objection]) -> str:
    """The text of a refusal."""
    return "; ".join([f"{title(name)}: {each.reason}" for name, each in objections.items()][:REPORTED_MAX])


def kind_of(name: str) -> str:
    """The part of an entry's name before the slash."""
    return name.partition("/")[0]


def title(name: str) -> str:
    """An entry's name in a message."""
    return "the operator" if name == "user/" else " ".join(map(text_of, name.split("/", 1)))


def public(value: Value) -> Value:
    """A value without its secrets."""
    overlap = {"retiring-key": True} if value.get(SECRETS, ())[1:] and LOCAL not in value else {}
    return {name: each for name, each in value.items() if name not in (SECRETS, LOCAL)} | overlap


def text_of(setting: Any) -> str:
    """A name or a field as text, with control characters escaped."""
    if isinstance(setting, list):
        return ",".join(map(text_of, setting))
    return (
        "unset"
        if setting is None
        else setting
        if isinstance(setting, str) and setting.isprintable()
        else json.dumps(setting)
    )


def _detail(name: str, own: Any, held: Any) -> str:
    if name == SECRETS:
        return "the secrets are not the same"
    return f"{name} is {text_of(own)} in the file, and {text_of(held)} in the log"
