"""The recorders among which a remote follower fails over."""

import math
import threading
import time
from collections.abc import Sequence
from typing import Any, Protocol, runtime_checkable

from seriatim._transport.discovery import Discovery
from seriatim.config import ClientConfig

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
