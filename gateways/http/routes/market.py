"""Market data routes: those under /instruments, and the address of the WebSocket."""

from functools import partial
from typing import Annotated

from fastapi import APIRouter, Query, Request, Response

from seriatim.engine import Funds
from seriatim.engine.amounts import EXACT
from seriatim.gateways.http import schema
from seriatim.gateways.http.addresses import is_proxied, websocket_base
from seriatim.gateways.http.auth import Authenticator
from seriatim.gateways.http.funds_reader import FundsReader
from seriatim.gateways.http.instrument_directory import ListedInstrument
from seriatim.gateways.http.keys import Scope
from seriatim.gateways.http.market_data import MarketDataServer, MarketQuery
from seriatim.gateways.http.public import PublicRequests
from seriatim.gateways.http.relay import RELAY_PATH
from seriatim.gateways.http.responses import JSON, JsonResponse, documented
from seriatim.gateways.http.settings import HttpConfig
from seriatim.gateways.http.venue_link import VenueLink

WILDCARD_HOSTS = {"0.0.0.0", "::"}
Depth = Annotated[int, Query(ge=1, le=schema.DEPTH_MAX, description="price levels per side")]
After = Annotated[int, Query(ge=0, lt=1 << 63, description="number of the last trade that the client has")]
Interval = Annotated[schema.Interval, Query(description="bar length, in seconds")]


class MarketRoutes:
    """The market data request handlers."""

    def __init__(
        self,
        auth: Authenticator,
        market_data: MarketDataServer,
        config: HttpConfig,
        venue: VenueLink,
        funds: FundsReader,
    ) -> None:
        self._auth, self._market_data, self._config, self._funds = auth, market_data, config, funds
        self.router = router = APIRouter(tags=["market data"])
        self._venue, self._public = venue, config.public and PublicRequests(config.public)
        problems, options = (404,), partial(documented, is_public=config.public is not None)
        router.get("/instruments", **options(list[schema.Instrument]))(self.instruments)
        router.get("/tickers", **options(list[schema.Ticker]))(self.tickers)
        router.get("/market", **options(schema.Market))(self.market)
        instrument_path = "/instruments/{symbol:path}"
        router.get(f"{instrument_path}/book", **options(schema.Book, problems=problems))(self.book)
        router.get(f"{instrument_path}/trades", **options(list[schema.Trade], problems=problems))(self.trades)
        router.get(f"{instrument_path}/bars", **options(schema.Bars, problems=problems))(self.bars)
        router.get(f"{instrument_path}/statistics", **options(schema.Statistics, problems=problems))(self.statistics)

    async def instruments(self, request: Request) -> Response:
        """List the venue's instruments."""
        self._authorize(request, Scope.READ)
        listed = await self._venue.instruments.listed()
        funding = _funding_fields(await self._funds.read() or Funds())
        return JsonResponse(
            [
                {"symbol": it.symbol, "tick_size": f"{it.tick_size:f}", "lot_size": f"{it.lot_size:f}"}
                | _minimum_fields(it)
                | funding.get(it.id, {})
                for it in listed
            ]
        )

    async def tickers(self, request: Request) -> Response:
        """List the phase, the best prices and the day's statistics of every instrument."""
        self._authorize(request, None)
        return JsonResponse(await self._market_data.query("", lambda gateway, _: gateway.tickers()))

    async def market(self, request: Request) -> schema.Market:
        """Get the address of the WebSocket that streams books, trades and statistics."""
        self._authorize(request, Scope.READ)
        return schema.Market(stream=self.address(request))

    def address(self, request: Request) -> str | None:
        """Return the WebSocket's address for this client, or None if there is no WebSocket."""
        if self._market_data.address is None:
            return None
        if self._config.market_url is not None:
            return self._config.market_url
        has_tls = self._config.tls is not None
        if not has_tls and is_proxied(request):
            return websocket_base(request) + RELAY_PATH
        listen_host, port = self._market_data.address
        host = (request.url.hostname or "localhost") if listen_host in WILDCARD_HOSTS else listen_host
        return f"{'wss' if has_tls else 'ws'}://{f'[{host}]' if ':' in host else host}:{port}/"

    async def book(self, request: Request, symbol: str, depth: Depth = schema.DEPTH) -> Response:
        """Get the best price levels of an instrument."""
        return await self._respond(request, symbol, lambda gateway, name: gateway.book(name, depth))

    async def trades(self, request: Request, symbol: str, after: After = 0) -> Response:
        """Get an instrument's trades after number `after`. The gateway keeps the last 1,000 that it has received."""
        return await self._respond(request, symbol, lambda gateway, name: gateway.trades(name, after))

    async def bars(
        self, request: Request, symbol: str, interval: Interval = schema.Interval.MINUTE, after: After = 0
    ) -> Response:
        """Get up to 512 OHLC bars, without busted trades. With `after`, they begin with the oldest that has changed
        after that number.
        """
        return await self._respond(
            request, symbol, lambda gateway, name: gateway.bars(name, interval, after), needs_history=True
        )

    async def statistics(self, request: Request, symbol: str) -> Response:
        """Get an instrument's statistics for the current day."""
        return await self._respond(request, symbol, lambda gateway, name: gateway.statistics(name))

    async def _respond(
        self, request: Request, symbol: str, query: MarketQuery, *, needs_history: bool = False
    ) -> Response:
        self._authorize(request, Scope.READ)
        return Response(await self._market_data.query(symbol, query, needs_history=needs_history), media_type=JSON)

    def _authorize(self, request: Request, scope: Scope | None) -> None:
        if self._public is None or "authorization" in request.headers:
            self._auth.authorize(request, scope)
        else:
            self._public.take(request)


def _minimum_fields(terms: ListedInstrument) -> dict[str, str]:
    """Return the fields of `schema.Instrument` for the minimums that are set."""
    amounts = {
        "min_quantity": EXACT.multiply(terms.lot_size, terms.quantity_min),
        "min_value": EXACT.multiply(EXACT.multiply(terms.tick_size, terms.lot_size), terms.value_min),
    }
    return {name: f"{EXACT.normalize(amount):f}" for name, amount in amounts.items() if amount}


def _funding_fields(funds: Funds) -> dict[int, dict[str, str | int]]:
    """Return the fields of `schema.Instrument` that only funded instruments have, by id."""
    decimals = {asset.name: asset.decimals for asset in funds.assets}
    return {
        it.terms.id: {
            "base": it.base,
            "quote": it.quote,
            "quote_decimals": decimals[it.quote],
            "fee_cap": f"{it.fee_cap:f}",
        }
        for it in funds.instruments
    }
