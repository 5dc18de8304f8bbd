"""Gives the conductors of a venue's gateways their turns, injects the seed's faults, and resolves addresses."""

import asyncio
import math
from collections.abc import Callable
from dataclasses import replace
from itertools import count
from typing import TYPE_CHECKING

from seriatim._common.virtual import not_simulated
from seriatim._core import simulator as core
from seriatim.config import check_settings
from seriatim.errors import ConfigError
from seriatim.gateways.fix.settings import LISTEN, FixConfig
from seriatim.gateways.settings import address_of
from seriatim.simulator.fix._faults import FaultInjector
from seriatim.simulator.fix._gateway import SimulatedFixGateway
from seriatim.simulator.fix._transport import StreamTransport

if TYPE_CHECKING:
    from seriatim.simulator.venue import SimulatedVenue

LOOPBACK, FIRST_PORT = address_of(LISTEN)
ANY_HOST = "0.0.0.0", "::"


class GatewayScheduler:
    """Whatever advances virtual time stops at the native alarm, and calls `poll`."""

    def __init__(self, venue: "SimulatedVenue", faults: list[str]) -> None:
        if venue.simulation.durability == "relaxed":
            raise ConfigError("a FIX gateway refuses a node whose durability is `relaxed`; leave durability out")
        self.venue, self.native = venue, core.FixGateways(venue.native)
        self.gateways: list[SimulatedFixGateway] = []
        self.faults, self._start_ns = FaultInjector(venue, faults, self.gateways), venue.now_ns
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
        self.faults.poll(self.native.take_faults(), now)
        wake_at = min([*(gateway._poll(now) for gateway in self.gateways), self.faults.due_at])
        at_ns = None if wake_at == math.inf else self._start_ns + math.ceil(wake_at * 1e9) + 1
        self.native.set_alarm(at_ns, any(it._conductor and it._conductor.queries for it in self.gateways))

    def heal(self) -> None:
        """Start the dead gateways."""
        self.native.take_faults()
        self.faults.cancel()
        for gateway in self.gateways:
            gateway.start()

    async def connect(
        self,
        loop: asyncio.AbstractEventLoop,
        protocol_factory: Callable[[], asyncio.BaseProtocol],
        host: str,
        port: int,
    ) -> tuple[asyncio.Transport, asyncio.BaseProtocol]:
        """Serve the loop's `create_connection`."""
        if (gateway := self._find(host, int(port))) is None:
            known = ", ".join(text for gateway in self.gateways for text in gateway.config.listen)
            advice = f"only FIX order entry is simulated, on {known}; use that, or set `listen` in the FixConfig"
            raise not_simulated(f"connect to {host}:{port}", advice)
        await asyncio.sleep(gateway._round_trip_s())
        transport = StreamTransport(loop, gateway, protocol_factory)
        return transport, transport.get_protocol()

    def _find(self, host: str, port: int) -> SimulatedFixGateway | None:
        return next(filter(None, (self._listeners.get((name, port)) for name in (_resolve(host), *ANY_HOST))), None)


def _resolve(host: str) -> str:
    return LOOPBACK if host == "localhost" else host
