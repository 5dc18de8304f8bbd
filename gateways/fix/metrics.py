"""Metrics of a FIX gateway: clients by state, and the order latencies that the native loop measures."""

from seriatim._core.fix import Gateway
from seriatim.gateways.fix.status import DISCONNECTED, LOGGED_ON, REFUSED, Status
from seriatim.metrics.counters import Counts


class GatewayMetrics:
    """Copies the metrics to the counters that `seriatim top` and `seriatim metrics` read."""

    def __init__(self, gateway: Gateway, counts: Counts) -> None:
        self._gateway, self._counts = gateway, counts

    def write(self, status: Status) -> None:
        """Update the counters. Must be called once a second."""
        counts, states = self._counts, [client.state for client in status.clients.values()]
        counts["connected"] = status.is_connected
        for state in (LOGGED_ON, REFUSED, DISCONNECTED):
            counts[f"clients{{state={state}}}"] = states.count(state)
        for label, value in self._gateway.latencies():
            counts[label] = value
        counts.write()
