"""The recorders among which a remote follower fails over."""

import math
import threading
import time
from collections.abc import Sequence
from typing import Any, Protocol, runtime_checkable

from seriatim._transport.discovery import Discovery, addresses_of, await_addresses
from seriatim._transport.recorder_choice import RecorderChoice
from seriatim.config import ClientConfig
from seriatim.errors import NoRecorder

DISCOVERY_S = 3.0
"""Time for which a follower stays connected to the members. Each connection costs them shared memory."""
REFRESH_INTERVAL_S = 300.0


@runtime_checkable
class ClusterChannels(Protocol):
    """Recorder channels that come from a cluster file."""

    def client_config(self, **settings: Any) -> ClientConfig:
        """Return the settings of a client of that cluster."""
        ...


class RecorderList:
    """The given channels, and if they come from a cluster file, those that its members advertise. `settings` are fields
    of `ClientConfig`.
    """

    def __init__(self, channels: Sequence[str], **settings: Any) -> None:
        self._channels = channels
        self._discovery = (
            Discovery(channels.client_config(**settings)) if isinstance(channels, ClusterChannels) else None
        )
        self._timer: threading.Timer | None = None
        self._refresh_at = math.inf

    def current(self) -> list[str]:
        """The channels that are known now."""
        return list((self._discovery and self._discovery.addresses.recorders) or self._channels)

    def refresh(self) -> None:
        """Ask the members in the background."""
        if self._discovery is not None:
            if self._timer is not None:
                self._timer.cancel()
            self._discovery.start()
            self._refresh_at = time.monotonic() + REFRESH_INTERVAL_S
            self._timer = threading.Timer(DISCOVERY_S, self._discovery.stop)
            self._timer.daemon = True
            self._timer.start()

    def refresh_if_due(self, now: float) -> None:
        """Refresh periodically, because the recorder in use may be the last known one when it ends."""
        if now >= self._refresh_at:
            self.refresh()

    def close(self) -> None:
        """Disconnect from the members until the next refresh."""
        if self._discovery is not None and self._timer is not None:
            self._timer.cancel()
            self._discovery.stop()


class ClientRecorders(RecorderList):
    """The recorders of a client, beginning with the leader's if that is known. Raises NoRecorder."""

    def __init__(self, config: ClientConfig) -> None:
        discovery, channels = Discovery(config), addresses_of(config).recorders
        if not channels and discovery.learns_recorders:
            channels = await_addresses(config).recorders
        if not channels:
            raise NoRecorder(
                "messages are received from a recorder, but none is configured (ClientConfig.recorder, or `recorder` "
                "of each member in the cluster file), and no node names one to this user and key"
            )
        super().__init__(channels)
        self._discovery = discovery if discovery.learns_recorders else None
        self._preferred = RecorderChoice(discovery).channel

    def current(self) -> list[str]:
        return sorted(super().current(), key=lambda channel: channel != self._preferred)
