"""Decides when a logon is admitted, and when an outage of the venue has timed out. The caller supplies the time."""

import math
from collections.abc import Callable, Iterator, Mapping

from seriatim.gateways.fix.admission import AdmittedClient, Logon

RECONNECT_WAIT_S = 2.0
"""Time that a logon waits for the same client's previous connection to be detected as closed."""
TAKEOVER_WAIT_NS = 8_000_000_000
"""Time that a logon waits for the venue to notice that the session's previous gateway is dead, which takes five to six
seconds. FIX engines give up on a logon after ten seconds.
"""
OUTAGE = "the venue has been unreachable for outage-timeout-s; the client should try another gateway"


class LogonQueue:
    """The order entry logons that are not admitted yet. A gateway starts in an outage."""

    def __init__(self, now: float) -> None:
        self.pending: dict[int, tuple[float, Logon]] = {}
        """By client: the time at which its wait began, and its logon."""
        self.outage_timeout_s = math.inf
        self.is_refusing = False
        """True once the current outage has timed out."""
        self._lost_at: float | None = now

    @property
    def outage_deadline(self) -> float:
        """The time at which `times_out` becomes true."""
        return math.inf if self._lost_at is None or self.is_refusing else self._lost_at + self.outage_timeout_s

    def on_venue_lost(self, now: float) -> None:
        """Begin an outage."""
        self._lost_at = now

    def on_venue_connected(self, now: float) -> None:
        """End the outage, and restart the waits."""
        self._lost_at, self.is_refusing = None, False
        self.pending = {client: (now, logon) for client, (_, logon) in self.pending.items()}

    def times_out(self, now: float) -> bool:
        """True once per outage. The caller then closes the order entry connections: otherwise keep-alives would stop
        clients from failing over, although another gateway may reach the venue.
        """
        is_due = now >= self.outage_deadline
        self.is_refusing |= is_due
        return is_due

    def take_due(
        self, now: float, clients: Mapping[int, AdmittedClient], is_held: Callable[[Logon, float], bool]
    ) -> Iterator[tuple[int, Logon, int]]:
        """Yield the client, logon and takeover wait of each logon whose previous connection has closed, or whose wait
        is over. The caller adds those that it admits to `clients`. `is_held` gets a logon and the start of its wait.

        No wait ends during an outage: the previous connection may have commands to complete, and a new leader would
        accept either.
        """
        connected = {admitted.name for admitted in clients.values()}
        for client, (since, logon) in list(self.pending.items()):
            if is_held(logon, since):
                continue
            is_duplicate = logon.name in connected
            if not is_duplicate or self.is_refusing or (self._lost_at is None and now >= since + RECONNECT_WAIT_S):
                del self.pending[client]
                yield client, logon, 0 if is_duplicate else TAKEOVER_WAIT_NS
                if client in clients:
                    connected.add(logon.name)
