"""Chooses which of a client's recorders a query goes to."""

from seriatim._common.limits import RECORDER_LAG_S
from seriatim._transport.discovery import Addresses, Discovery
from seriatim._transport.recorder_connection import RecorderConnection
from seriatim.config import ClientConfig

CONNECT_TIMEOUT_S = 0.5
"""Time after which a recorder that has not accepted the request stream counts as gone."""
STEP_MAX_S = 0.05
"""Maximum time that one poll counts towards a timeout, because a connection advances only when it is polled."""
LISTS_MAX = 256
"""Maximum number of lists for which a choice is kept. Each change of the members makes a new list."""

_preferred: dict[tuple[str, ...], str] = {}
"""Maps each list of recorders to the recorder to ask first, so that queries do not keep waiting for a dead recorder."""
_leaders: dict[tuple[str, ...], str] = {}
"""Maps each list of members to the last known leader."""


def known_leader(config: ClientConfig) -> str | None:
    """The channel that was last passed to `prefer_recorder_of` for these members."""
    return _leaders.get(config.ingress_channels)


def prefer_recorder_of(config: ClientConfig, addresses: Addresses, leader_channel: str) -> None:
    """Ask the leader's recorder first from now on: it lags least, and the old leader's may be stuck."""
    _remember(_leaders, config.ingress_channels, leader_channel)
    configured = dict(zip(config.members, config.recorders, strict=False))
    if leader_channel == addresses.leader:
        recorder = addresses.leaders_recorder
    else:
        recorder = configured.get(leader_channel) if len(config.recorders) == len(config.members) else None
    if recorder is not None and recorder in addresses.recorders:
        _remember(_preferred, tuple(addresses.recorders), recorder)


def _remember(choices: dict[tuple[str, ...], str], channels: tuple[str, ...], choice: str) -> None:
    if len(choices) >= LISTS_MAX:
        choices.clear()
    choices[channels] = choice


class RecorderChoice:
    """Tries the recorders in turn. Its timeouts double with each round, so that slow ones have time to respond."""

    def __init__(self, discovery: Discovery) -> None:
        self._discovery, addresses = discovery, discovery.addresses
        self._channels = tuple(addresses.recorders) or ("",)
        self.channel = _preferred.get(self._channels, addresses.leaders_recorder or self._channels[0])
        """The recorder to ask; empty if the client has none."""
        self._timeouts = 0
        self._channels_without_data: set[str] = set()
        self._waited_s = self._polled_at = 0.0

    def is_overdue(self, now: float, connection: RecorderConnection) -> bool:
        """Call at each poll. Returns True if another recorder should be asked."""
        self._waited_s += min(now - self._polled_at, STEP_MAX_S)
        self._polled_at = now
        if self._waited_s > CONNECT_TIMEOUT_S and not connection.is_reached:
            self._discover()
        count = len(self._channels)
        timeout_s = (RECORDER_LAG_S if connection.is_reached else CONNECT_TIMEOUT_S) * 2 ** (self._timeouts // count)
        has_untried = self._timeouts < count - 1
        is_overdue = (count > 1 and self._waited_s > timeout_s) or (has_untried and connection.has_slow_lookup)
        self._timeouts += is_overdue
        return is_overdue

    def on_response(self, channel: str) -> None:
        """Record that the recorder on `channel` has sent a part of the response."""
        self._waited_s = 0.0
        if len(self._channels) > 1:
            _remember(_preferred, self._channels, channel)

    def should_ask_others(self, channel: str) -> bool:
        """Record that the recorder on `channel` lacks the data. Return False if all others have been tried."""
        is_new = channel not in self._channels_without_data
        self._channels_without_data.add(channel)
        return is_new and len(self._channels) > 1

    def return_to(self, channel: str) -> None:
        """Ask the recorder on `channel` again, out of turn."""
        self.channel, self._waited_s = channel, 0.0

    def on_failure(self, channel: str) -> None:
        """Choose the next recorder, because the connection on `channel` was lost or has timed out."""
        self._waited_s = 0.0
        self._discover()
        index = self._channels.index(channel) + 1 if channel in self._channels else 0
        self.channel = self._channels[index % len(self._channels)]

    def _discover(self) -> None:
        if self._discovery.learns_recorders:
            self._discovery.start()
            self._channels = tuple(self._discovery.addresses.recorders) or self._channels
