"""Gives the conductors of a venue's gateways their turns, injects the seed's faults, and resolves addresses."""

import asyncio
import math
from collections.abc import Callable
from dataclasses import replace
from itertools import count
from random import Random
from typing import TYPE_CHECKING

from seriatim._core import simulator as core
from seriatim.config import check_settings
from seriatim.errors import ConfigError
from seriatim.gateways.fix.settings import LISTEN, FixConfig
from seriatim.gateways.settings import address_of
from seriatim.simulator.fix._gateway import SimulatedFixGateway
from seriatim.simulator.fix._transport import StreamTransport

if TYPE_CHECKING:
    from seriatim.simulator.venue import SimulatedVenue

FAST_FAULT_S, PRODUCTION_FAULT_S = (0.001, 0.03), (0.05, 2.0)
"""Range of the time for which a gateway is dead, or for which one side does not notice a cut."""
LOOPBACK, FIRST_PORT = address_of(LISTEN)
ANY_HOST = "0.0.0.0", "::"


class GatewayScheduler:
    """Whatever advances virtual time stops at the native alarm, and calls `poll`."""

    def __init__(self, venue: "SimulatedVenue", faults: list[str]) -> None:
        if venue.simulation.durability == "relaxed":
            raise ConfigError("a FIX gateway refuses a node whose durability is `relaxed`; leave durability out")
        self.venue, self.native = venue, core.FixGateways(venue.native)
        self.gateways: list[SimulatedFixGateway] = []
        self.injected: dict[int, str] = {}
        self._faults, self._start_ns = faults, venue.now_ns
        self._listeners: dict[tuple[str, int], SimulatedFixGateway] = {}

    @property
    def now(self) -> float:
        """Virtual seconds since the first gateway was added. A float cannot hold the Unix time in nanoseconds."""
        return (self.venue.now_ns - self._start_ns) / 1e9

    def add(self, config: FixConfig | None) -> SimulatedFixGateway:
        """Start a gateway. Port 0 stands for the first free one from 9878."""
        config = FixConfig(listen=(f"{LOOPBACK}:0",)) if config is None else config
        check_settings(config, FixConfig)
        used = {port for _, port in [*self._listeners, *map(address_of, config.listen)]}
        free = (port for port in count(FIRST_PORT) if port not in used)
        listen = [text if address_of(text)[1] else f"{text.rpartition(':')[0]}:{next(free)}" for text in config.listen]
        if taken := [text for text in listen if self._find(*address_of(text))]:
            raise ConfigError(f"a simulated FIX gateway already listens on {taken[0]}; use another port, or port 0")
        gateway = SimulatedFixGateway(self, len(self.gateways), replace(config, listen=tuple(listen)))
        self.gateways.append(gateway)
        self._listeners |= {(_resolve(host), port): gateway for host, port in map(address_of, listen)}
        self.poll()
        return gateway

    def poll(self) -> None:
        """Inject the faults that are due, give each conductor a turn, and set the alarm."""
        now = self.now
        for number, seed in self.native.take_faults():
            if self._faults and self.gateways:
                self._inject(number, Random(seed), now)
        wake_at = min([gateway._poll(now) for gateway in self.gateways], default=math.inf)
        at_ns = None if wake_at == math.inf else self._start_ns + math.ceil(wake_at * 1e9) + 1
        self.native.set_alarm(at_ns, any(it._conductor and it._conductor.queries for it in self.gateways))

    async def connect(
        self, loop: asyncio.AbstractEventLoop, protocol_factory: Callable[[], asyncio.BaseProtocol], host: str, port: int
    ) -> tuple[asyncio.Transport, asyncio.BaseProtocol]:
        """Serve the loop's `create_connection`."""
        if (gateway := self._find(host, int(port))) is None:
            known = ", ".join(text for gateway in self.gateways for text in gateway.config.listen)
            raise ConfigError(
                f"nothing listens on {host}:{port} in the simulation, which has only FIX order entry, on {known}. "
                "Connect to gateway.address, or set `listen` in the gateway's FixConfig"
            )
        await asyncio.sleep(gateway._round_trip_s())
        transport = StreamTransport(loop, gateway, protocol_factory)
        return transport, transport.get_protocol()

    def _find(self, host: str, port: int) -> SimulatedFixGateway | None:
        return next(filter(None, (self._listeners.get((name, port)) for name in (_resolve(host), *ANY_HOST))), None)

    def _inject(self, number: int, random: Random, now: float) -> None:
        name, gateway = random.choice(self._faults), random.choice(self.gateways)
        duration_s = random.uniform(*PRODUCTION_FAULT_S if self.venue._timing.is_production else FAST_FAULT_S)
        self.injected[number] = name
        self.venue._timeline.note(f"fault {number}", f"{name}, {gateway._label}")
        if name == "fix-kill":
            gateway._kill(now + duration_s)
        else:
            gateway_delay_ns, client_delay_ns = random.choices((0, round(duration_s * 1e9)), k=2)
            self.native.cut(gateway._index, gateway_delay_ns, client_delay_ns)


def _resolve(host: str) -> str:
    return LOOPBACK if host == "localhost" else host
