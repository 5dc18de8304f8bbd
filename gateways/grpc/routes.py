"""Chooses the node and the recorder that a new call is relayed to."""

from dataclasses import replace

from seriatim._transport.discovery import addresses_of, read_addresses
from seriatim.client._native_link import NativeLink
from seriatim.config import ClientConfig


class VenueRoutes:
    """The channels of a venue. A cluster's leader is tracked over a link that opens no session. That needs a key only
    to learn the members' addresses.
    """

    def __init__(self, venue: ClientConfig) -> None:
        self.venue = venue
        self._addresses, self._address_changes = addresses_of(venue), 0
        self.recorder = next(iter(self._addresses.recorders), "")
        """The channel of the recorder to use; empty if there is none."""
        self.last_leader = venue.ingress_channels[0]
        """The last known leader's ingress channel."""
        self._link = NativeLink(venue, is_shared=True) if venue.members else None
        if self._link is not None:
            self._link.open()

    def leader(self) -> str | None:
        """Return the ingress channel of the leader or the single node; None while there is no leader."""
        if self._link is None:
            return self.venue.ingress
        is_connected = self._link.core.is_connected
        if (changes := self._link.core.address_changes) != self._address_changes:
            self._address_changes, self._addresses = changes, read_addresses(self._link.core)
            leader, recorders = self._addresses.leader or self.last_leader, self._addresses.recorders
            if leader != self.last_leader or self.recorder not in recorders:
                # The leader's recorder lags least, and the old leader's may be stuck.
                self.recorder = self._addresses.leaders_recorder or next(iter(recorders), "")
            self.last_leader = leader
        return self.last_leader if is_connected else None

    def skip_recorder(self, channel: str) -> None:
        """Use the next recorder from now on, because this one is unreachable."""
        if channel == self.recorder and channel in (recorders := self._addresses.recorders):
            self.recorder = recorders[(recorders.index(channel) + 1) % len(recorders)]

    def set_credentials(self, key: bytes, tls_ca: bytes | None) -> None:
        """Use this key, and trust these certificate authorities on new connections."""
        self.venue = replace(self.venue, key=key, tls_ca=tls_ca)
        if self._link is not None:
            self._link.set_credentials(key, tls_ca)

    def close(self) -> None:
        """Disconnect from the cluster."""
        if self._link is not None:
            self._link.close()
