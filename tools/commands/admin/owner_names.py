"""Display names of users and tenants. The engine stores only a digest of a tenant's label."""

from typing import NamedTuple

from seriatim.auth.users import user_label
from seriatim.sequencer.settings import VenueSettings


class OwnerName(NamedTuple):
    """A user, or a tenant of that user."""

    user: str
    """Empty for the operator."""
    tenant: str = ""
    """The label assigned by its gateway."""

    def __str__(self) -> str:
        if not self.tenant:
            return user_label(self.user)
        return f"{self.tenant} ({self.user})" if self.user else self.tenant


class OwnerNames:
    """The names of all owners of a venue."""

    def __init__(self, settings: VenueSettings) -> None:
        self._by_session = {entry.id: OwnerName(entry.user, entry.tenant) for entry in settings.sessions}
        self._tenants: dict[str, OwnerName] = {}
        for entry in settings.engine.users:
            if entry.tenant_of is not None:
                labels = (self._by_session[session].tenant for session in entry.sessions)
                # An expired session no longer has its label.
                self._tenants[entry.name] = OwnerName(entry.tenant_of, next(filter(None, labels), entry.name))

    def of_session(self, session: int) -> OwnerName:
        """The owner of an opened session."""
        return self._by_session[session]

    def of(self, name: str) -> OwnerName:
        """The owner with this name in the engine."""
        return self._tenants.get(name, OwnerName(name))
