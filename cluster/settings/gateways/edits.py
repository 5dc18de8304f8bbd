"""Turns the edits of a gateway's file into changes of the cluster's credentials, as `users.edits` does for a member's.

A file revokes only secrets that its gateway knows, and never gives a secret to another gateway.
"""

from dataclasses import dataclass

from seriatim.auth._credentials import client_fingerprint, issued_fingerprint
from seriatim.cluster.settings.gateways.entries import Entry, entries_of, is_refused, revoke
from seriatim.cluster.settings.table import Changes, Settings
from seriatim.cluster.settings.users.entries import OPERATOR
from seriatim.errors import ConfigError


@dataclass(frozen=True, slots=True, repr=False)
class FileEdit:
    """A gateway's file when it was last reported (or else first read), and now: the fingerprint of each name."""

    kind: str
    user: str
    """The gateway's own."""
    old: dict[str, str]
    new: dict[str, str]
    pins: dict[str, int]
    """Each `pinned_at` that the gateway knew. An edit yields to a command that it has missed."""
    restorable: list[str]
    """At a reload, the fingerprints that this file has had and lost."""

    def plan(self, settings: Settings) -> Changes:
        """The changes. Raises ConfigError if the file seems to be an old copy, or drops what it may not revoke."""
        entries = entries_of(settings, self.kind)
        changes = self._restored(settings, entries)
        revoked = (self._dropped(entries) | self._displaced(entries)) - self._of_other_users(settings)
        changes |= revoke(settings, self.kind, revoked, self._revoker)
        return settings.differing(changes | self._listed(settings.changed(changes)))

    @property
    def _revoker(self) -> str:
        return f"file {self.user}".rstrip()

    def _knows_pin(self, name: str, entry: Entry) -> bool:
        return self.pins.get(name, 0) == entry.pinned_at

    def _restored(self, settings: Settings, entries: dict[str, Entry]) -> Changes:
        """A revoked secret that reappears marks an old copy. Only a reload can undo that file's own revocation."""
        changes, known = Changes(), {*self.old.values()}
        for name, fingerprint in self.new.items():
            if fingerprint in known or not (revoker := settings.entries.get(f"revoked/{fingerprint}")):
                continue
            if revoker != self._revoker or fingerprint not in self.restorable or entries.get(name, Entry([])).pinned_at:
                raise ConfigError(
                    f"the cluster has revoked {name!r} as this file lists it, so the file seems to be an old copy; use "
                    f"a new secret, or restore that one with `seriatim admin {self.kind} add --cluster`"
                )
            changes[f"revoked/{fingerprint}"] = None
        return changes

    def _dropped(self, entries: dict[str, Entry]) -> set[str]:
        dropped, kept = set[str](), {*self.new.values()}
        for name, fingerprint in self.old.items():
            if fingerprint not in kept:
                dropped.add(fingerprint)
                if (entry := entries.get(name)) and entry.secret and entry.table is None:  # a command has rotated it
                    dropped |= {issued_fingerprint(self.kind, entry.secret)} - kept
        for name, entry in entries.items():
            if (issued := issued_fingerprint(self.kind, entry.secret)) not in dropped:
                continue
            if not self._knows_pin(name, entry):
                dropped.remove(issued)
            elif entry.table is not None and self.user != OPERATOR:
                raise ConfigError(
                    f"the operator has added {name!r} for all gateways; rotate or remove it with `seriatim admin "
                    f"{self.kind}`, not in this file"
                )
        return dropped

    def _of_other_users(self, settings: Settings) -> set[str]:
        """Other users' clients without a password, which a gateway seems to drop when it gets another user."""
        names = [name for name, fingerprint in self.old.items() if self.new.get(name) != fingerprint]
        users = settings.section("user").keys() - {self.user} if self.kind == "fix-client" else ()
        return {client_fingerprint(name, b"", user) for name in names for user in users}

    def _displaced(self, entries: dict[str, Entry]) -> set[str]:
        """The secrets that a command has revoked by name alone. They must not return under another name."""
        pinned = {name for name, entry in entries.items() if entry.pinned_at and entry.table is None}
        valid = {fingerprint for entry in entries.values() for fingerprint in entry.fingerprints}
        return {fingerprint for name, fingerprint in self.old.items() if name in pinned} - valid

    def _listed(self, settings: Settings) -> Changes:
        changes, entries = Changes(), entries_of(settings, self.kind)
        for name, fingerprint in self.new.items():
            entry, old = entries.get(name, Entry([])), self.old.get(name)
            overrides_pin = old != fingerprint and not entry.secret and (old is None or self._knows_pin(name, entry))
            if not is_refused(settings, None if overrides_pin else entry, fingerprint):
                fingerprints = sorted({*entry.fingerprints, fingerprint})
                changes[f"{self.kind}/{name}"] = entry._replace(fingerprints=fingerprints)._asdict()
        for name in self.old.keys() & entries.keys():
            entry = Entry(**changes.get(f"{self.kind}/{name}", entries[name]._asdict()))
            if self.new.get(name) != self.old[name] and not entry.pinned_at:  # a renamed key frees its former name
                fingerprints = [each for each in entry.fingerprints if each != self.old[name]]
                changes[f"{self.kind}/{name}"] = Entry(fingerprints)._asdict()
        return changes
