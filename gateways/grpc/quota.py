"""Per-user connection quota, so that no user can take all of a gateway's connections."""

from seriatim.errors import SeriatimError
from seriatim.sequencer.service.admission import has_slot_for


class QuotaExceeded(SeriatimError):
    """The gateway's connection limit, or this user's share of it, has been reached."""


class ConnectionQuota:
    """The authenticated connections and their users, up to a limit."""

    def __init__(self, limit: int) -> None:
        self._limit = limit
        self._users: dict[object, str] = {}

    def check(self, connection: object, user: str) -> None:
        """Raise QuotaExceeded unless the user may have this connection in addition to the others."""
        other_users = [other for other_connection, other in self._users.items() if other_connection is not connection]
        if not has_slot_for(user, other_users, self._limit):
            raise QuotaExceeded(
                f"user {user!r} has reached its connection quota, with {other_users.count(user)} of "
                f"{self._limit}; the rest is reserved for other users. Close one, or ask for a higher connections-max"
            )

    def acquire(self, connection: object, user: str) -> None:
        """Register a connection that the venue has authenticated. Raises QuotaExceeded if the quota was used up
        meanwhile.
        """
        self.check(connection, user)
        self._users[connection] = user

    def release(self, connection: object) -> None:
        """Release a closed connection."""
        self._users.pop(connection, None)
