"""The venue's machine and a trading desk's, on a network with faults."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

import pytest

from seriatim.errors import ConfigError
from seriatim.tools.network.namespaces import CLIENTS, Network
from seriatim.tools.network.switch import PacketFault

VENUE_HOST, DESK_HOST = 1, CLIENTS
VENUE, DESK = Network.address(VENUE_HOST), Network.address(DESK_HOST)
"""Addresses that exist only inside the namespaces."""


@contextmanager
def machines() -> Iterator[Network]:
    """Create the machines, or skip the test if network namespaces are unavailable."""
    with ExitStack() as stack:
        try:
            network = Network(stack, [VENUE_HOST], PacketFault())
            with network.inside(VENUE_HOST):
                pass
        except ConfigError as error:
            pytest.skip(f"needs network namespaces, and root to make them: {error}")
        yield network
