"""Chooses the node and the recorder that a new call is relayed to."""

from dataclasses import replace

from seriatim._transport.recorder_connection import recorder_channel
from seriatim.client._native_link import NativeLink
from seriatim.config import ClientConfig


class VenueRoutes:
    """The channels of a venue. A cluster's leader is tracked over a link that opens no session and so needs no key."""

    def __init__(self, venue: ClientConfig) -> None:
        self._venue = venue
        self._recorder_index = 0
        self.last_leader = venue.ingress_channels[0]
        """The last known leader's ingress channel."""
        self._link = NativeLink(venue, is_shared=True) if venue.members else None
        if self._link is not None:
            self._link.open()

    @property
    def venue(self) -> ClientConfig:
        """The venue's settings, including any members that have joined since startup."""
        return self._venue if self._link is None else self._link.config

    @property
    def _recorders(self) -> tuple[str, ...]:
        return self.venue.recorders or (recorder_channel(self.venue),)

    def leader(self) -> str | None:
        """Return the ingress channel of the leader or the single node; None while there is no leader."""
        if self._link is None:
            return self.venue.ingress
        if not self._link.core.is_connected or (index := self._link.core.member) is None:
            return None
        leader = self.venue.members[index]
        if leader != self.last_leader and len(self._recorders) == len(self.venue.members):
            self._recorder_index = index  # the leader's recorder lags least, and the old leader's may be stuck
        self.last_leader = leader
        return leader

    @property
    def recorder(self) -> str:
        """The channel of the recorder to use; empty if there is none."""
        return self._recorders[self._recorder_index]

    def skip_recorder(self, channel: str) -> None:
        """Use the next recorder from now on, because this one is unreachable."""
        if channel == self.recorder:
            self._recorder_index = (self._recorder_index + 1) % len(self._recorders)

    def set_tls_ca(self, tls_ca: bytes | None) -> None:
        """Trust these certificate authorities on new connections."""
        self._venue = replace(self._venue, tls_ca=tls_ca)
        if self._link is not None and tls_ca != self._link.config.tls_ca:
            self._link.set_credentials(self._venue.key, tls_ca)

    def close(self) -> None:
        """Disconnect from the cluster."""
        if self._link is not None:
            self._link.close()
