"""The HTTP server around the application."""

import asyncio
import functools
import gc
import socket
from collections.abc import Awaitable, Callable
from pathlib import Path

import uvloop

from seriatim._common.log import Log
from seriatim._transport.discovery import await_addresses
from seriatim.errors import NoAnswer
from seriatim.gateways.async_waiting import run_until
from seriatim.gateways.credentials.follower import CredentialFollower
from seriatim.gateways.http.acceptor import Acceptor
from seriatim.gateways.http.app import make_app
from seriatim.gateways.http.auth import Authenticator
from seriatim.gateways.http.body import BodyReader
from seriatim.gateways.http.cluster_keys import effective_keys, key_values
from seriatim.gateways.http.connection import Connections
from seriatim.gateways.http.key_directory import KeyDirectory
from seriatim.gateways.http.market_data import MarketDataServer
from seriatim.gateways.http.metrics import RequestMetrics
from seriatim.gateways.http.reload import GatewayReload
from seriatim.gateways.http.session_reader import SessionReader
from seriatim.gateways.http.settings import HttpConfig
from seriatim.gateways.http.venue_link import VenueLink
from seriatim.gateways.settings import address_of, open_listening_socket
from seriatim.metrics.counters import Counts

log = Log("seriatim.http")

WARNED_DROPS = "silent", "slow_consumer", "too_many_"
"""The reasons for dropping a connection that can hit a proper client. Any scanner causes the others."""

OnReloadable = Callable[[Callable[[HttpConfig], None]], None]


def serve(
    config: HttpConfig,
    ended: Callable[[], bool],
    on_start: Callable[[dict[str, str]], None] = lambda _: None,
    *,
    on_reloadable: OnReloadable = lambda _: None,
    _file: Path | None = None,
    _on_keys: Callable[[KeyDirectory], None] = lambda _: None,
    _on_follower: Callable[[CredentialFollower], None] = lambda _: None,
) -> None:
    """Serve until `ended()` is true, and pass its addresses to `on_start`. Raises ConfigError if it cannot listen,
    SeriatimError if a single node is unreachable. It waits for a cluster's leader, and for a recorder.

    `on_reloadable` receives a function that applies new settings or raises ConfigError. Call that function only from
    within `ended`, which runs in another thread while its descriptor is readable.
    """
    with (
        open_listening_socket(config.listen) as listener,
        MarketDataServer(config) as market_data,
        asyncio.Runner(loop_factory=uvloop.new_event_loop) as runner,
        CredentialFollower("http", config.venue, key_values(config.keys), _file) as follower,
    ):
        _on_follower(follower)
        host, port = listener.getsockname()[:2]
        with Counts("http", f"{host}:{port}", config.venue.aeron_dir) as counts:
            runner.run(
                _serve(
                    config,
                    listener,
                    ended,
                    on_start,
                    on_reloadable,
                    market_data=market_data,
                    counts=counts,
                    follower=follower,
                    on_keys=_on_keys,
                )
            )


async def _run_startup_step(step: Callable[[], Awaitable[None]], ended: Callable[[], bool], *, retries: bool) -> bool:
    """Run a startup step; with `retries`, repeat it after each timeout. Return False if `ended()` comes first."""
    while not ended():
        try:
            await step()
            return True
        except NoAnswer as error:
            if not retries:
                raise
            log.warning("the gateway cannot start yet", error=str(error))
    return False


def _log_drops(port: str, drops: list[tuple[int, str, str]]) -> None:
    for count, reason, address in drops:
        write = log.warning if reason.startswith(WARNED_DROPS) else log.info
        write("connections dropped", port=port, why=reason, count=count, address=address)


async def _serve(
    config: HttpConfig,
    listener: socket.socket,
    ended: Callable[[], bool],
    on_start: Callable[[dict[str, str]], None],
    on_reloadable: OnReloadable,
    *,
    market_data: MarketDataServer,
    counts: Counts,
    follower: CredentialFollower,
    on_keys: Callable[[KeyDirectory], None],
) -> None:
    async def tick() -> None:
        _log_drops("main", venue.dispatcher.take_drops())
        _log_drops("market", market_data.take_drops())
        metrics.collect()
        bodies.cancel_timed_out()
        counts["subscribers"], counts["subscribers let go"] = market_data.subscriber_counts()
        counts["connected"] = not venue.is_unreachable
        counts.write()
        if market_data.has_unknown_keys and not lookups:
            lookups.add(lookup := asyncio.create_task(market_data.look_up_keys(venue.customer_keys.refresh)))
            lookup.add_done_callback(lookups.remove)
        elif venue.customer_keys.has_customers:
            venue.customer_keys.start_refresh()

    lookups = set[asyncio.Task[None]]()
    venue, bodies = VenueLink(config.venue, config.outage_timeout_s), BodyReader()
    if not await _run_startup_step(venue.start, ended, retries=bool(config.venue.members)):
        return
    reader = SessionReader(venue)
    try:
        await asyncio.to_thread(follower.sync, "{}:{}".format(*listener.getsockname()))
        venue.lister.identify(follower)
        keys = effective_keys(config, follower.view, is_cluster=follower.is_cluster)
        has_recorder = bool((await asyncio.to_thread(await_addresses, config.venue)).recorders)
        if not await _run_startup_step(functools.partial(venue.load, keys), ended, retries=has_recorder):
            return
        tls = config.tls
        auth = Authenticator(venue.directory.keys, venue.customer_keys, venue.dispatcher)
        app = make_app(config, venue, bodies, market_data, auth, reader=reader)
        metrics = RequestMetrics(app, counts, venue.dispatcher)
        venue.dispatcher.set_silence(config.silence_s)
        connections = Connections(metrics, venue.dispatcher, None if tls else market_data.address)
        on_keys(venue.directory)
        reload = GatewayReload(config, connections, auth, venue, market_data, follower=follower)
        on_reloadable(reload.apply)
        host, port = address_of(config.listen)[0], listener.getsockname()[1]  # a certificate may name no IP address
        address = f"{'http' if tls is None else 'https'}://{f'[{host}]' if ':' in host else host}:{port}"
        market = "nowhere" if market_data.address is None else "{}:{}".format(*market_data.address)
        log.info("gateway started", address=address, market_data=market, venue=" ".join(config.venue.ingress_channels))
        gc.freeze()  # scanning all imported objects would stall orders for 20 ms or more
        on_start({"address": address, "market_data": market})
        async with Acceptor(listener, connections, reload.tls_context if tls else None):
            await run_until(ended, tick, may_block=True)  # a reload waits for the cluster
    finally:
        follower.on_change = None
        await reader.close()
        await venue.stop()
