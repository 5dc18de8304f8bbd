"""Replaces the API keys and the certificates of a running gateway."""

import asyncio
import ssl
import threading
from functools import partial

from seriatim.cluster.settings.gateways.view import GatewayView
from seriatim.gateways.credentials.follower import CredentialFollower
from seriatim.gateways.http.auth import Authenticator
from seriatim.gateways.http.cluster_keys import effective_keys, key_values
from seriatim.gateways.http.connection import Connections
from seriatim.gateways.http.market_data import MarketDataServer
from seriatim.gateways.http.settings import RELOADABLE, HttpConfig
from seriatim.gateways.http.venue_link import VenueLink
from seriatim.gateways.settings import check_gateway_reload
from seriatim.gateways.tls import LoadedTls, SwitchingContext

RELEASE_TIMEOUT_S = 1.5


class GatewayReload:
    """Applies reloaded settings. Raises ConfigError."""

    def __init__(
        self,
        config: HttpConfig,
        connections: Connections,
        auth: Authenticator,
        venue: VenueLink,
        market_data: MarketDataServer,
        *,
        follower: CredentialFollower,
    ) -> None:
        self._config, self._connections, self._auth = config, connections, auth
        self._venue, self._market_data = venue, market_data
        self.tls_context = SwitchingContext(ssl.PROTOCOL_TLS_SERVER)
        if config.tls is not None:
            self.tls_context.switch_to(LoadedTls(config.tls))
        self._follower, self._tasks = follower, set[asyncio.Task[None]]()
        self._keys = config.keys
        self._applied_view: GatewayView | None = None
        self._loop, self._loop_thread = asyncio.get_running_loop(), threading.current_thread()
        venue.customer_keys.subscribe(self._change_customer_keys)
        if follower.is_cluster:
            follower.on_change = partial(self._loop.call_soon_threadsafe, self._follow)
            self._follow()

    def apply(self, config: HttpConfig) -> None:
        """Apply these settings, from any thread. Nothing changes if it raises ConfigError. Raises NoAnswer."""
        check_gateway_reload(self._config, config, RELOADABLE)
        tls = None if config.tls is None else LoadedTls(config.tls, self.tls_context.current)
        self._follower.reload(config.venue, key_values(config.keys), partial(self._apply_in_loop, config, tls))
        if self._follower.is_cluster:  # a newer view may have overtaken the one that was applied
            self._loop.call_soon_threadsafe(self._follow)

    def _apply_in_loop(self, config: HttpConfig, tls: LoadedTls | None, view: GatewayView) -> None:
        async def apply_and_release() -> None:
            """A key must leave its user's logon before it is revoked, or the leader ends that for all its keys."""
            self._apply(config, tls, view)
            await asyncio.wait(self._tasks, timeout=RELEASE_TIMEOUT_S)
            await self._venue.wait_until_listed(RELEASE_TIMEOUT_S)

        if threading.current_thread() is self._loop_thread:
            self._apply(config, tls, view)
        else:
            asyncio.run_coroutine_threadsafe(apply_and_release(), self._loop).result()

    def _change_customer_keys(self, revoked: list[str], issued: list[str]) -> None:
        self._market_data.change_customer_keys(revoked, issued)
        for key_hash in revoked:
            self._auth.revoke_customer_key(key_hash)

    def _follow(self) -> None:
        if (view := self._follower.view) == self._applied_view:  # replacing many keys stalls the loop
            self._start_confirming()
        else:
            self._apply(self._config, None, view)

    def _start_confirming(self) -> None:
        self._tasks.add(task := asyncio.create_task(self._confirm()))
        task.add_done_callback(self._tasks.discard)

    async def _confirm(self) -> None:
        await self._venue.release_removed_keys()
        self._follower.applied.set()

    def _apply(self, config: HttpConfig, tls: LoadedTls | None, view: GatewayView) -> None:
        is_same = config.keys == self._config.keys and view == self._applied_view
        keys = self._keys if is_same else effective_keys(config, view, is_cluster=self._follower.is_cluster)
        self._market_data.reload(keys, tls)  # first, because no later step can fail
        self._config, self._keys = config, keys
        self._venue.reload(keys, config.venue)
        self._auth.replace_keys(self._venue.directory.keys)
        self._applied_view = view
        self._start_confirming()
        if tls is not None:
            self.tls_context.switch_to(tls)
            for connection in self._connections.open:
                connection.drop_if_untrusted(self.tls_context.refuses)
