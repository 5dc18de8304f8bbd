"""Plans a file's assets, fees, calendars and instruments against a venue's. It is pure.

The engine has their values. The entry `revision/NAME` also has the value that a host last set or saw, so any other
value is a command's.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from typing import NamedTuple

from seriatim.cluster.settings.differences import Difference, compare, kind_of
from seriatim.cluster.settings.listing import LISTING_KINDS, Listed, rates_value, sizes_value
from seriatim.cluster.settings.planner import ABSENT, COMMAND, Baseline, Objection, Value, Version, Writes, plan
from seriatim.cluster.settings.revisions import revised
from seriatim.cluster.settings.table import Changes, Settings
from seriatim.engine import Command, FundedInstrument
from seriatim.venue.listing import FIRST_INSTRUMENT
from seriatim.venue.settings.listing_steps import ListingSteps

SIZES, CAP = ("tick-size", "lot-size"), "fee-cap"
FUNDING = "base", "quote", "maker-fee", "taker-fee", CAP
REVERTED = Objection("pending", "it had these sizes before, so the file may be an old copy; a reload applies them")


class ListingOutcome(NamedTuple):
    """The commands to send, and the revisions and the baseline to store afterwards."""

    commands: dict[str, list[Command]]
    changes: Changes
    baseline: Baseline
    objections: dict[str, Objection]
    refusals: dict[str, Objection]


@dataclass(frozen=True, slots=True)
class HeldListing:
    """A venue's listing, and the settings that have its revisions."""

    listed: Listed
    settings: Settings = field(default_factory=Settings)

    def log(self) -> dict[str, Version]:
        """All entries, including the removed ones."""
        records = {it: each for it, each in self.settings.section("revision").items() if kind_of(it) in LISTING_KINDS}
        log: dict[str, Version] = {}
        for name in {**self.listed.values, **self.listed.retired, **records}:
            value = self.listed.values.get(name, {} if kind_of(name) == "fees" else None)
            author, revisions, last = records.get(name, ("", {}, value))
            version = Version(last, revisions, author)
            log[name] = version if value == last else revised(version, value, COMMAND)
        return log

    def differences(self, file: Mapping[str, Value]) -> list[Difference]:
        """Compare it with a venue file."""
        return compare(file, self._seen_by(file, None), LISTING_KINDS)

    def plan(
        self, file: Mapping[str, Value], baseline: Baseline | None, author: str, *, is_start: bool = False
    ) -> ListingOutcome:
        """Without a baseline the file overrides the log."""
        log, held = self._seen_by(file, baseline), self.log()
        baseline = self._with_default(baseline) if baseline else Baseline.of(log, file)
        planned = plan(file, baseline, log, partial(self._check, is_start=is_start))
        commands = ListingSteps(self.listed, planned.writes).commands if planned.writes else {}
        # Recording a command's value keeps its revision if another command restores the one before.
        changes = self.settings.differing({f"revision/{it}": _record(held[it]) for it in held.keys() & file.keys()})
        for name, value in planned.writes.items():
            old = held.get(name, ABSENT).value or {}
            funding = next((rates_value(it) for it in commands[name] if isinstance(it, FundedInstrument)), old)
            new, cap = revised(log.get(name, ABSENT), value, author), {CAP: funding[CAP]} if CAP in funding else {}
            log[name], changes[f"revision/{name}"] = new, _record(new._replace(value=(value or {}) | cap))
        return ListingOutcome(commands, changes, planned.baseline(log), planned.objections, planned.refusals)

    def start_baseline(self, file: Mapping[str, Value]) -> Baseline:
        """The baseline with which a venue's only file sets what it says. It leaves the fees that it does not mention,
        and does not return to retired sizes, because an outdated table would cancel orders at each start.
        """
        applied = self._seen_by(file, None)
        for name in applied.keys() & file.keys():
            value, held = file[name], applied[name].value
            if held and "maker-fee" not in value:
                held = {it: each for it, each in held.items() if it not in FUNDING}
            if (sizes := _sizes(value)) in self.listed.retired.get(name, ()):
                held = held | sizes if held else value
            applied[name] = applied[name]._replace(value=held)
        return Baseline(applied)

    def _check(self, writes: Writes, *, is_start: bool) -> dict[str, Objection]:
        def is_reverted(name: str) -> bool:
            sizes = _sizes(writes[name] or {})
            return sizes in self.listed.retired.get(name, ()) and sizes != _sizes(self.listed.values.get(name, {}))

        reverted = dict.fromkeys(filter(is_reverted, writes), REVERTED) if is_start else {}
        return reverted or ListingSteps(self.listed, writes).objections

    def _seen_by(self, file: Mapping[str, Value], baseline: Baseline | None) -> dict[str, Version]:
        """A cap that the file omits follows the rates, so only its revision shows that somebody has set it."""
        log = {name: Version({}) for name, value in file.items() if not value} | self.log()
        for name in log.keys() & file.keys():
            held, base = log[name].value, baseline.applied.get(name) if baseline else None
            is_omitted = CAP not in file[name] or (base is not None and CAP not in (base.value or {}))
            if held and is_omitted and held.get(CAP) != file[name].get(CAP):
                log[name] = log[name]._replace(value={it: each for it, each in held.items() if it != CAP})
        return log

    def _with_default(self, baseline: Baseline) -> Baseline:
        """The instrument that a venue gets for want of a file counts as that file's."""
        name = f"instrument/{FIRST_INSTRUMENT.symbol}"
        if baseline.is_first or self.listed.ids.get(name) != FIRST_INSTRUMENT.id:
            return baseline
        return replace(baseline, applied={name: Version(sizes_value(FIRST_INSTRUMENT))} | baseline.applied)


def _sizes(value: Value) -> Value:
    return {each: value.get(each) for each in SIZES}


def _record(version: Version) -> list[object]:
    return [version.author, version.revisions, version.value]
