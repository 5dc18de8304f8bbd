"""Connects a client to a single node, or to the member that leads a cluster."""

import math
import time
from collections import Counter

from seriatim._common.limits import MEMBER_SILENCE_S, NODE_SILENCE_S
from seriatim._transport.connection import Connection, NotLeader
from seriatim._transport.recorder_choice import prefer_recorder_of
from seriatim.config import ClientConfig
from seriatim.errors import Disconnected, NoAnswer, SeriatimError

ATTEMPTS_S = 0.5, 0.5, 1.0, 2.0
"""Time that one of several members has to respond. It grows with each timeout, so that a slow one is reached too."""
PAUSE_MIN_S, PAUSE_MAX_S = 0.05, 1.0
"""Backoff while no leader is known. The log buffers of each attempt linger in both media drivers for seconds."""


def silence_s(config: ClientConfig) -> float:
    """Silence after which a client gives up its connection."""
    return MEMBER_SILENCE_S if config.members else NODE_SILENCE_S


class Connector:
    """Makes successive connections to the leader. It tries the members in turn, and follows their redirects.

    A member refuses a connection unless it leads, and closes it when it steps down. So only connections are redirected.
    """

    def __init__(self, config: ClientConfig) -> None:
        self._config = config
        self._channels = config.ingress_channels
        self._next = 0
        self._timeouts: Counter[str] = Counter()
        """By channel, since the last connection."""

    def connect(self, deadline: float = math.inf) -> Connection:
        """Return a connection, within `timeout_s` and before `deadline`. Raises what a Connection raises."""
        deadline = min(deadline, time.monotonic() + self._config.timeout_s)
        failures: dict[str, SeriatimError] = {}
        pause_s, is_redirected = PAUSE_MIN_S, False
        while True:
            channel = self._channels[self._next]
            # Also after a success: the next connection is needed when this member has failed.
            self._next = (self._next + 1) % len(self._channels)
            try:
                return self._attempt(channel, deadline)
            except NotLeader as refusal:
                failures[channel] = refusal
                # Two members with outdated views can name each other, so a second redirect in a row is not followed.
                is_redirected = not is_redirected and self._redirect(channel, refusal.leader)
                if not is_redirected:
                    time.sleep(max(0.0, min(pause_s, deadline - time.monotonic())))
                    pause_s = min(2 * pause_s, PAUSE_MAX_S)
            except NoAnswer as error:
                if not self._config.members and not failures:
                    raise
                self._timeouts[channel] += 1
                if time.monotonic() < deadline or channel not in failures:  # the deadline may have cut it short
                    failures[channel] = error
            except Disconnected as error:  # no driver, or one member's host name does not resolve
                if len(self._channels) == 1 or time.monotonic() >= deadline:
                    raise
                failures[channel] = error
                time.sleep(PAUSE_MIN_S)
            if time.monotonic() >= deadline:
                raise self._no_leader(failures)

    def _attempt(self, channel: str, deadline: float) -> Connection:
        attempt_s = ATTEMPTS_S[min(self._timeouts[channel], len(ATTEMPTS_S) - 1)]
        connection = Connection(self._config, deadline, channel, attempt_s if len(self._channels) > 1 else math.inf)
        self._timeouts.clear()
        prefer_recorder_of(self._config, channel)
        return connection

    def _redirect(self, channel: str, leader: int) -> bool:
        """Try member `leader` next, if it is listed. With ids other than 1, 2, … a wrong guess costs one attempt."""
        is_listed = 1 <= leader <= len(self._channels) and self._channels[leader - 1] != channel
        if is_listed:
            self._next = leader - 1
        return is_listed

    def _no_leader(self, failures: dict[str, SeriatimError]) -> NoAnswer:
        if len(self._channels) > 1:
            advice = "A majority of the members must run; see `seriatim cluster status`"
        else:
            advice = "Name all members: --cluster FILE, or in Python ClientConfig(members=…)"
        return NoAnswer(f"no leader was found: {'; '.join(map(str, failures.values()))}. {advice}")
