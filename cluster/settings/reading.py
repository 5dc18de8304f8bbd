"""The steps of one reading of a file, in an order that is safe at every crash."""

from collections.abc import Callable, Mapping
from dataclasses import replace

from seriatim._common.log import Log
from seriatim.cluster.settings.planner import Baseline, Objection, Value
from seriatim.cluster.settings.proposal import Outcome, Proposal
from seriatim.cluster.settings.store import SettingsStore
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

    def commit(self, proposal: Proposal, propose: Propose) -> dict[str, Objection]:
        """Apply a file, and return the edits that were left. Raises the errors of `propose`."""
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
        self.set(outcome.baseline)
        return outcome.objections
