"""The Python client: `Client` and `AsyncClient` run one session, and `Link` runs many over one connection."""

from seriatim.client._admin import administer
from seriatim.client._async import AsyncClient
from seriatim.client._blocking import Client
from seriatim.client._commands import AnyCommand
from seriatim.client._instrument_table import fetch_instruments
from seriatim.client._link import Link, LinkSession

__all__ = ["AnyCommand", "AsyncClient", "Client", "Link", "LinkSession", "administer", "fetch_instruments"]
