"""`FixClient` on a simulated gateway."""

import socket
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, cast

from seriatim.errors import ConfigError
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.fix.message import format_value

if TYPE_CHECKING:
    from seriatim.simulator.fix._gateway import SimulatedFixGateway


class SimulatedFixClient(FixClient):
    """Its timeouts, heartbeats and `SendingTime` (52) follow virtual time. `log_on` connects to `gateway`."""

    def __init__(self, gateway: "SimulatedFixGateway", **options: Any) -> None:
        if options.get("tls"):
            raise ConfigError("simulated connections are not encrypted; leave out tls")
        super().__init__(*gateway.address, **options)
        self.gateway = gateway

    def _monotonic(self) -> float:
        return self.gateway._scheduler.now

    def _now(self) -> str:
        return format_value(datetime.fromtimestamp(self.gateway._venue.now_ns / 1e9, UTC))

    def _open_socket(self) -> socket.socket:
        self._address = self.gateway.address
        return cast("socket.socket", self.gateway.connect())
