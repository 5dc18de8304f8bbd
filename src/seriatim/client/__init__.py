"""The Python client: `Client` and `AsyncClient` run one session, and `Link` runs many over one connection."""

from importlib import import_module
from typing import TYPE_CHECKING

from seriatim.client._admin import administer, administer_async, administer_many
from seriatim.client._blocking import Client
from seriatim.client._commands import AnyCommand
from seriatim.client._instrument_table import fetch_instruments
from seriatim.client._link import Link, LinkSession

if TYPE_CHECKING:
    from seriatim.client._async import AsyncClient
else:

    def __getattr__(name: str) -> type:
        """Import `AsyncClient` on first use, because asyncio would delay the start of every other program."""
        if name != "AsyncClient":
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return import_module("seriatim.client._async").AsyncClient


__all__ = [
    "AnyCommand",
    "AsyncClient",
    "Client",
    "Link",
    "LinkSession",
    "administer",
    "administer_async",
    "administer_many",
    "fetch_instruments",
]
