"""The demo's trading page: a recorder, a publisher and an HTTP gateway, run as in `seriatim up`."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from seriatim.tools.demo.venues import ClusterVenue, NodeVenue
from seriatim.tools.output.tables import print_line
from seriatim.venue.settings_files import CONFIG_FILE, api_key
from seriatim.venue.supervisor.venue import SupervisedVenue

ANY_PORTS = "--listen", "127.0.0.1:0", "--market-data", "127.0.0.1:0"
"""Ephemeral ports, because another venue may be running."""


@contextmanager
def serve_page(folder: Path, venue: NodeVenue | ClusterVenue) -> Iterator[None]:
    """Serve the page for the running venue whose files are in `folder`, and print its URL."""
    secret = api_key(folder)
    with SupervisedVenue(folder, venue.aeron_dir) as page:
        page.journal = venue.journal
        if isinstance(venue, ClusterVenue):
            page.add_publishers("--key-file", str(venue.cluster.key_file))
        else:
            page.add_recorders()
            page.add_publishers()
        http = page.add_gateway("http", "--config", str(folder / CONFIG_FILE), *ANY_PORTS, host=None)
        page.start()
        print_line(f"Trading page: {http.ready_fields['address']}, API key {secret}")
        yield
        page.stop()
