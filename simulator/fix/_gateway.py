"""A FIX gateway of a simulated venue, as a test controls it."""

import errno
import math
from random import Random
from typing import TYPE_CHECKING, Any

from seriatim.errors import ConfigError
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.fix.native_gateway import read_dictionaries
from seriatim.gateways.fix.settings import FixConfig
from seriatim.gateways.settings import address_of
from seriatim.simulator.fix._client import SimulatedFixClient
from seriatim.simulator.fix._conductor import Conductor
from seriatim.simulator.fix._socket import SimulatedSocket

if TYPE_CHECKING:
    from seriatim.simulator.fix._scheduler import GatewayScheduler

UNSUPPORTED = {
    "venue": "it connects to the simulated venue",
    **dict.fromkeys(("market_data", "market_channel", "publishers"), "use venue.receiver(), or the `cluster` fixture"),
    "tls": "its connections are not encrypted",
    "hours": "it is always open",
    "messages": "venue.timeline() has the messages",
}
"""The settings of a `FixConfig` that must have their defaults, each with advice."""


class SimulatedFixGateway:
    """The production FIX gateway for order entry and drop copies, as returned by `SimulatedVenue.fix_gateway`."""

    def __init__(self, scheduler: "GatewayScheduler", index: int, config: FixConfig) -> None:
        _check_supported(config)
        self.config = config
        """Its settings."""
        self._scheduler, self._venue, self._native = scheduler, scheduler.venue, scheduler.native
        self._index, self._label = index, f"gateway {index + 1}"
        self._random = Random(f"{self._venue.seed} {self._label}")
        self._dictionaries = read_dictionaries(config)
        self._conductor: Conductor | None = None
        self._restart_at = math.inf
        self._start()

    @property
    def address(self) -> tuple[str, int]:
        """The host and port at which `asyncio.open_connection` reaches it on the venue's loop. No real port is open."""
        return address_of(self.config.listen[0])

    def connect(self) -> SimulatedSocket:
        """Return a connected blocking socket. Raises ConnectionRefusedError while the gateway is dead."""
        try:
            return SimulatedSocket(self, self._open())
        except ConnectionRefusedError:
            self._venue.advance(self._round_trip_s())  # so that a loop of retries reaches the restart
            raise

    def client(self, *, sender: str, **options: Any) -> FixClient:
        """Return a `FixClient` in virtual time, with these of its arguments. `with` or `log_on()` connects it."""
        return SimulatedFixClient(self, sender=sender, **{"target": self.config.comp_id} | options)

    def kill(self) -> None:
        """Kill the gateway, until `start()` or the venue's `heal()`. The bytes in flight are lost."""
        self._venue._timeline.note("the test", f"kills {self._label}")
        self._kill(math.inf)

    def start(self) -> None:
        """Start the gateway, unless it is running. It remembers nothing of its last run."""
        self._start()
        self._scheduler.poll()

    def cut(self) -> None:
        """Reset the connections of all its clients. The bytes in flight are lost."""
        self._venue._timeline.note("the test", f"cuts the connections of {self._label}")
        self._native.cut(self._index, 0, 0)

    def _open(self) -> int:
        if (descriptor := self._native.connect(self._index)) is None:
            raise ConnectionRefusedError(errno.ECONNREFUSED, f"Connection refused: simulated {self._label} is dead")
        return descriptor

    def _round_trip_s(self) -> float:
        return self._random.uniform(0.000_1, 0.001)

    def _start(self) -> None:
        self._restart_at = math.inf
        if self._conductor is None:
            texts, seed = list(self._dictionaries.values()), self._random.getrandbits(64)
            self._native.start(self._index, texts, self.config.venue.timeout_s, seed)
            self._conductor = Conductor(self, self._scheduler.now)
            self._note("starts")

    def _kill(self, restart_at: float) -> None:
        if self._conductor is None:
            self._restart_at = max(self._restart_at, restart_at)
            return
        self._conductor.poll(self._scheduler.now)  # completes the timeline
        self._native.kill(self._index)
        self._conductor, self._restart_at = None, restart_at

    def _poll(self, now: float) -> float:
        """Do the work that is due, and return the time of the next timer."""
        if now >= self._restart_at:
            self._start()
        return self._restart_at if self._conductor is None else self._conductor.poll(now)

    def _note(self, text: str) -> None:
        self._venue._timeline.note(self._label, text)


def _check_supported(config: FixConfig) -> None:
    defaults = FixConfig()
    for name, advice in UNSUPPORTED.items():
        if getattr(config, name) not in (getattr(defaults, name), ()):
            raise ConfigError(f"a simulated FIX gateway does not support `{name}`; leave it out: {advice}")
    for party in config.counterparties:
        if party.user:
            raise ConfigError(f"a simulated venue has no users; leave out the `user` of client {party.comp_id!r}")
