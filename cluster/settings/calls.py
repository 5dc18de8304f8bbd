"""The calls with which `seriatim up` and `seriatim admin settings` read and change the settings.

A member serves them over its peer port. For a single node they run in the caller.
"""

from collections.abc import Callable
from typing import Any

from seriatim.cluster.settings.held import ACCESS_KINDS, differences, held_entries, rows
from seriatim.cluster.settings.proposal import Outcome, Proposal
from seriatim.cluster.settings.table import Changes, Plan, Settings

POSITIONS = "listing seq", "executed seq"
"""The leader's counters that tell how far a journal must be read."""
ACCESS_REVISIONS = tuple(f"{part}/{kind}/" for part in ("revision", "listing") for kind in ACCESS_KINDS)

Update = Callable[[Plan], Settings]
"""Commits a plan atomically, and returns the newest settings."""


def commit(update: Update, plan: Callable[[Settings], Outcome], *, is_trial: bool) -> Outcome:
    """Commit a proposal unless it is a trial."""
    outcomes: list[Outcome] = []

    def changes(settings: Settings) -> Changes:
        outcomes.append(plan(settings))
        return {} if is_trial else outcomes[-1].changes

    update(changes)
    return outcomes[-1]


def _propose(update: Update, *, proposal: dict[str, Any], is_trial: bool) -> dict[str, Any]:
    outcome = commit(update, Proposal.from_json(proposal).plan, is_trial=is_trial)
    return {"baseline": outcome.baseline.as_json(), "written": outcome.written, "objections": outcome.objections}


def _compare(update: Update, *, entries: dict[str, Any], kinds: list[str], omitted: list[str]) -> dict[str, Any]:
    return {"differences": differences(entries, update(lambda _: {}), kinds, omitted)}


def _show(update: Update) -> dict[str, Any]:
    settings = update(lambda _: {})
    return {"rows": rows(held_entries(settings), settings)}


def _listing_revisions(update: Update, *, changes: Changes) -> dict[str, Any]:
    def of_listing(entries: Any) -> Changes:
        revisions = (name for name in entries if name.startswith(("revision/", "listing/")))
        return {name: entries[name] for name in revisions if not name.startswith(ACCESS_REVISIONS)}

    return {"entries": of_listing(update(lambda _: of_listing(changes)).entries)}


CALLS: dict[str, Callable[..., dict[str, Any]]] = {
    "propose settings": _propose,
    "compare settings": _compare,
    "show settings": _show,
    "listing revisions": _listing_revisions,
}
"""Each takes an `Update` and the call's fields."""
