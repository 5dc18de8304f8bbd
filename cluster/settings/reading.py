"""The steps of one reading of a file, in an order that is safe at every crash."""

from collections.abc import Callable, Container, Mapping
from dataclasses import replace

from seriatim._common.log import Log
from seriatim.cluster.settings.planner import SECRETS, Baseline, Objection, Value
from seriatim.cluster.settings.proposal import Outcome, Proposal
from seriatim.cluster.settings.settled import settled_entries
from seriatim.cluster.settings.store import SettingsStore
from seriatim.cluster.settings.table import Settings
from seriatim.errors import ConfigError

log = Log("seriatim.settings")

Propose = Callable[[Proposal, bool], Outcome]
"""Plans a proposal against the newest settings, and commits it unless it is a trial. It raises ConfigError if nothing
was written. After any other error the outcome is unknown.
"""


class StoredBaseline:
    """A file's baseline, in the note `name`."""

    def __init__(self, store: SettingsStore, name: str) -> None:
        self._store, self._name, stored = store, name, store.load(name)
        self.current = Baseline.from_json(stored) if stored else Baseline(is_first=True)
        self.is_stored = bool(stored)

    def set(self, baseline: Baseline) -> None:
        """Replace it. A full disk must not block a revocation, so then it is only in memory."""
        if baseline == self.current and self.is_stored:
            return
        self.current, self.is_stored = baseline, False
        try:
            self._store.save(self._name, baseline.as_json())
            self.is_stored = True
        except OSError as error:
            log.warning("edits of the settings will need a reload, not a restart", error=str(error))

    def proposal(
        self, entries: Mapping[str, Value], author: str, secrets: Mapping[str, str] | None = None, *, is_start: bool
    ) -> Proposal:
        """The proposal of a file. Only a reload undoes the file's own revocations."""
        return Proposal(
            entries, author, self.current, secrets or {}, is_start, [] if is_start else self.current.dropped
        )

    def commit(self, proposal: Proposal, propose: Propose, known: Settings | None = None) -> dict[str, Objection]:
        """Apply a file, and return the edits that were left. Entries that are settled in the `known` settings are not
        sent. Raises the errors of `propose`.
        """
        if settled := settled_entries(proposal, known) if known else {}:
            proposal = _without(proposal, settled)
        trial = propose(proposal, True)
        before, unconfirmed = self.current, dict(self.current.unconfirmed)
        for name, value in proposal.entries.items():
            if value not in before.listed(name):
                unconfirmed[name] = [*unconfirmed.get(name, ()), value]
        self.set(replace(before.expecting(trial.baseline), unconfirmed=unconfirmed))
        try:
            outcome = propose(proposal, False)
        except ConfigError:
            self.set(before)
            raise
        self.set(replace(outcome.baseline, applied=settled | outcome.baseline.applied))
        return outcome.objections


def _without(proposal: Proposal, names: Container[str]) -> Proposal:
    entries = {name: value for name, value in proposal.entries.items() if name not in names}
    used = {each for value in entries.values() for each in value.get(SECRETS, ())}
    secrets = {each: proposal.secrets[each] for each in used if each in proposal.secrets}
    baseline = proposal.baseline and proposal.baseline.only(lambda name: name not in names)
    return replace(proposal, entries=entries, baseline=baseline, secrets=secrets)
