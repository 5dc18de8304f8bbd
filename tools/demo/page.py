"""The demo's trading page: a recorder, a publisher and an HTTP gateway, run as in `seriatim up`."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from seriatim.tools.demo.venues import ClusterVenue, NodeVenue
from seriatim.tools.output.tables import print_line
from seriatim.venue.components import stop_component
from seriatim.venue.plan import plan_components
from seriatim.venue.settings_files import api_key

PAGE_COMPONENTS = {"recorder", "market data", "http"}
"""The components to start. A cluster's recorders are already running, and their names do not match these."""
ANY_PORTS = "127.0.0.1:0", "127.0.0.1:0"
"""Ephemeral ports, because another venue may be running."""


@contextmanager
def serve_page(folder: Path, venue: NodeVenue | ClusterVenue) -> Iterator[None]:
    """Serve the page for the running venue whose files are in `folder`, and print its URL."""
    cluster = venue.cluster if isinstance(venue, ClusterVenue) else None
    secret = api_key(folder)
    planned = plan_components(folder, ANY_PORTS, ANY_PORTS, venue.aeron_dir, cluster, published=venue.journal)
    with ExitStack() as stack:
        components = [component for component in planned if component.name in PAGE_COMPONENTS]
        for component in components:
            stack.callback(stop_component, component)
            component.supervised.start()
        print_line(f"Trading page: {components[-1].page}, API key {secret}")
        yield
