"""Looks up the quote assets of funded instruments, which reports name as the currency of a fee."""

from functools import lru_cache

from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim._transport.recorder_query import RecorderQuery
from seriatim.client._funds import funds_form, query_funds, read_response
from seriatim.config import ClientConfig
from seriatim.engine import Funds
from seriatim.errors import FollowRefused
from seriatim.schemas import FollowEnd

NO_WALLETS = "instrument lookup"
"""The label of a tenant without wallets, so that the response has only assets and instruments."""

QuoteAssets = list[tuple[int, str]]
"""Instrument ids with their quote assets."""


def quote_assets(config: ClientConfig) -> QuoteAssets:
    """Block until a recorder responds. Raises NoAnswer and FollowRefused."""
    try:
        return _of(query_funds(config, tenant=NO_WALLETS, asks_node=False))
    except FollowRefused as error:
        return _none_if_too_old(error)


class QuoteAssetQuery:
    """The non-blocking form of `quote_assets`."""

    def __init__(self, config: ClientConfig, pool: RecorderConnectionPool) -> None:
        form = funds_form(config.user, tenant=NO_WALLETS)
        self._query = RecorderQuery(config, "the assets", [form], pool, is_current=False, outage_s=config.timeout_s)

    def poll(self) -> QuoteAssets | None:
        """Return the result once the response has ended."""
        try:
            return None if (response := self._query.poll()) is None else _parse(bytes(response.payload))
        except FollowRefused as error:
            return _none_if_too_old(error)

    def close(self) -> None:
        """Drop the query."""
        self._query.close()


@lru_cache(maxsize=1)
def _parse(payload: bytes) -> QuoteAssets:
    return _of(read_response(payload))


def _of(funds: Funds) -> QuoteAssets:
    return [(each.terms.id, each.quote) for each in funds.instruments]


def _none_if_too_old(error: FollowRefused) -> QuoteAssets:
    """A venue whose recorders predate funds has none."""
    if error.reason != FollowEnd.UNSUPPORTED_VERSION:
        raise error
    return []
