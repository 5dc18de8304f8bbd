"""Finds the API keys and FIX clients of a file on which a reading has no effect, so that it can leave them out."""

from seriatim.cluster.settings.differences import LOCAL
from seriatim.cluster.settings.gateways.entries import values_of
from seriatim.cluster.settings.held import GATEWAY_KINDS
from seriatim.cluster.settings.planner import ABSENT, SECRETS, Value, Version
from seriatim.cluster.settings.proposal import Proposal
from seriatim.cluster.settings.table import Settings


def settled_entries(proposal: Proposal, settings: Settings) -> dict[str, Version]:
    """The baseline's entries that are the same in the file and in the log, and share no secret with any other.

    `settings` may be outdated: an entry that the file has not edited yields to a later change anyway.
    """
    file, baseline, entries = proposal.entries, proposal.baseline, settings.entries
    if baseline is None or baseline.is_first:
        return {}
    held = {name: value for kind in GATEWAY_KINDS for name, value in values_of(settings, kind).items()}
    edited, same = {*baseline.waiting, *baseline.unconfirmed, *baseline.expected}, dict[str, Version]()
    for name, version in baseline.applied.items():
        value, logged = file.get(name), held.get(name)
        if not (value and logged) or value != version.value or name in edited:
            continue
        if LOCAL in logged:
            is_same = _has_place(settings, name, proposal.author, value)
        else:
            is_same = value == logged and version.revisions == entries.get(f"revision/{name}", ("", {}))[1]
        if is_same:
            same[name] = version
    secrets = {each.removeprefix("revoked/") for each in baseline.dropped}
    for name in {*file, *baseline.applied, *edited}.difference(same):
        values = file.get(name), held.get(name), baseline.applied.get(name, ABSENT).value, *baseline.listed(name)
        secrets.update(each for value in filter(None, values) for each in value.get(SECRETS, ()))
    return {name: version for name, version in same.items() if secrets.isdisjoint(file[name][SECRETS])}


def _has_place(settings: Settings, name: str, place: str, value: Value) -> bool:
    """True if a credential that was only ever local is recorded as this file has it."""
    entry, places = settings.entries[name], settings.entries.get(f"reach/{name}", {})
    return not entry["pinned_at"] and entry["fingerprints"] == value[SECRETS] and places.get(place) == value
