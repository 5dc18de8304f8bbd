"""Chooses which of a client's recorders a query goes to."""

from seriatim._common.limits import RECORDER_LAG_S
from seriatim._transport.recorder_connection import RecorderConnection, recorder_channel
from seriatim.config import ClientConfig

CONNECT_TIMEOUT_S = 0.5
"""Time after which a recorder that has not accepted the request stream counts as gone."""
STEP_MAX_S = 0.05
"""Maximum time that one poll counts towards a timeout, because a connection advances only when it is polled."""

_preferred: dict[tuple[str, ...], str] = {}
"""Maps each list of recorders to the recorder to ask first, so that queries do not keep waiting for a dead recorder."""
_leaders: dict[tuple[str, ...], str] = {}
"""Maps each list of members to the last known leader."""


def known_leader(config: ClientConfig) -> str | None:
    """The channel that was last passed to `prefer_recorder_of` for these members."""
    return _leaders.get(config.members)


def prefer_recorder_of(config: ClientConfig, leader_channel: str) -> None:
    """Ask the leader's recorder first from now on: it lags least, and the old leader's may be stuck."""
    _leaders[config.members] = leader_channel
    if config.members and len(config.recorders) == len(config.members):
        _preferred[config.recorders] = config.recorders[config.members.index(leader_channel)]


class RecorderChoice:
    """Tries the recorders in turn. Its timeouts double with each round, so that slow ones have time to respond."""

    def __init__(self, config: ClientConfig) -> None:
        self._channels = config.current().recorders or (recorder_channel(config),)
        self.channel = _preferred.get(self._channels, self._channels[0])
        """The recorder to ask; empty if the client has none."""
        self._timeouts = 0
        self._channels_without_data: set[str] = set()
        self._waited_s = self._polled_at = 0.0

    def is_overdue(self, now: float, connection: RecorderConnection) -> bool:
        """Call at each poll. Returns True if another recorder should be asked."""
        self._waited_s += min(now - self._polled_at, STEP_MAX_S)
        self._polled_at = now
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
            _preferred[self._channels] = channel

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
        if channel in self._channels:
            self.channel = self._channels[(self._channels.index(channel) + 1) % len(self._channels)]
