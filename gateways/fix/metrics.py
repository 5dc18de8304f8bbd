"""Metrics of a FIX gateway: clients by state, and the order latencies that the native loop measures."""

from typing import Any

from seriatim._native import ffi, lib
from seriatim.gateways.fix.status import DISCONNECTED, LOGGED_ON, REFUSED, Status
from seriatim.metrics.counters import Counts


class GatewayMetrics:
    """Copies the metrics to the counters that `seriatim top` and `seriatim metrics` read."""

    def __init__(self, gateway: Any, counts: Counts) -> None:
        self._gateway, self._counts = gateway, counts
        self._labels: list[str] = []
        """Labels of the native metrics, which the C ABI calls figures."""
        while label := lib.seriatim_fix_figure_label(len(self._labels)):
            self._labels.append(ffi.string(label).decode())

    def write(self, status: Status) -> None:
        """Update the counters. Must be called once a second."""
        counts, states = self._counts, [client.state for client in status.clients.values()]
        counts["connected"] = status.is_connected
        for state in (LOGGED_ON, REFUSED, DISCONNECTED):
            counts[f"clients{{state={state}}}"] = states.count(state)
        for index, label in enumerate(self._labels):
            counts[label] = lib.seriatim_fix_figure(self._gateway, index)
        counts.write()
