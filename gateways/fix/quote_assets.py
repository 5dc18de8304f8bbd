"""Looks up the quote assets of funded instruments, which reports name as the currency of a fee."""

from functools import lru_cache

from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim._transport.recorder_query import RecorderQuery
from seriatim.client._funds import SCHEMA_VERSION_MIN, query_funds, read_response
from seriatim.config import ClientConfig
from seriatim.engine import Funds
from seriatim.errors import FollowRefused
from seriatim.schemas import Boolean, FollowEnd, FollowEnded, FundsRequest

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
        self._user, self._payload = config.user, bytearray()
        self._query = RecorderQuery(
            config, "the assets", self._request, config.timeout_s, pool, schema_version_min=SCHEMA_VERSION_MIN
        )

    def poll(self) -> QuoteAssets | None:
        """Return the result once the response has ended."""
        try:
            for head, data in self._query.poll():
                if not isinstance(head, FollowEnded):
                    self._payload += data
                elif head.reason is FollowEnd.COMPLETE:
                    return _parse(bytes(self._payload))
                elif head.reason is not FollowEnd.STOPPING:
                    raise self._query.refusal_error(head.reason)
        except FollowRefused as error:
            return _none_if_too_old(error)
        return None

    def close(self) -> None:
        """Drop the query."""
        self._query.close()

    def _request(self, correlation_id: int, proof: bytes) -> FundsRequest:
        self._payload.clear()  # a new connection starts over
        return FundsRequest(
            correlation_id=correlation_id,
            session=0,
            proof=proof,
            user=self._user,
            on_behalf_of="",
            tenant=NO_WALLETS,
            all_owners=Boolean.FALSE,
        )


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
