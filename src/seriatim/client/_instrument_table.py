"""Fetches a venue's instruments as objects."""

from seriatim.client._instruments import query_instruments
from seriatim.config import ClientConfig
from seriatim.engine import InstrumentTable


def fetch_instruments(config: ClientConfig) -> InstrumentTable:
    """Return the currently defined instruments. This queries a recorder, and blocks until it responds. In a
    cluster the leader first confirms what is current.

    Raises NoRecorder, NoAnswer or FollowRefused.
    """
    return InstrumentTable.from_listings(query_instruments(config))
