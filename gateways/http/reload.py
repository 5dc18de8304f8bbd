"""Replaces the API keys and the certificates of a running gateway."""

import ssl

import uvicorn

from seriatim.gateways.http.auth import Authenticator
from seriatim.gateways.http.market_data import MarketDataServer
from seriatim.gateways.http.settings import RELOADABLE, HttpConfig
from seriatim.gateways.http.venue_link import VenueLink
from seriatim.gateways.settings import check_gateway_reload
from seriatim.gateways.tls import LoadedTls, SwitchingContext


class GatewayReload:
    """Applies reloaded settings. Create it before the server starts, because it installs the server's TLS context.
    Raises ConfigError.
    """

    def __init__(
        self,
        config: HttpConfig,
        server: uvicorn.Server,
        auth: Authenticator,
        venue: VenueLink,
        market_data: MarketDataServer,
    ) -> None:
        self._config, self._server, self._auth = config, server, auth
        self._venue, self._market_data = venue, market_data
        self._context = SwitchingContext(ssl.PROTOCOL_TLS_SERVER)
        if config.tls is not None:
            self._context.switch_to(LoadedTls(config.tls))
            server.config.load()  # otherwise uvicorn loads it at startup, which overwrites `ssl`
            server.config.ssl = self._context

    def apply(self, config: HttpConfig) -> None:
        """Apply these settings, in the event loop. Nothing changes if it raises ConfigError."""
        check_gateway_reload(self._config, config, RELOADABLE)
        tls = None if config.tls is None else LoadedTls(config.tls, self._context.current)
        self._market_data.reload(config, tls)  # first, because no later step can fail
        self._venue.reload(config.keys, config.venue)
        self._auth.replace_keys(self._venue.directory.keys)
        if tls is not None:
            self._context.switch_to(tls)
            for transport in [connection.transport for connection in self._server.server_state.connections]:
                if not transport.is_closing() and self._context.is_revoked(transport.get_extra_info("ssl_object")):
                    transport.abort()
