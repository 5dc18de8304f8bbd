"""FIX gateways in a simulated venue, and their clients' connections. `src/` runs the production order entry loop."""

from seriatim.simulator.fix._gateway import SimulatedFixGateway
from seriatim.simulator.fix._socket import SimulatedSocket

__all__ = ["SimulatedFixGateway", "SimulatedSocket"]
