"""Relays messages between gRPC clients and the venue.

Nothing is buffered here, so back pressure propagates. While a client does not read, neither does its connection to the
node, which then disconnects it like any slow consumer. While the node does not read, nothing is read from the client.
"""

import asyncio
import time
from collections.abc import Callable
from contextlib import closing, nullcontext, suppress
from typing import Any

import grpc

from seriatim._common.limits import DRIVER_TIMEOUT_MS
from seriatim._common.log import Log
from seriatim._common.throttled_log import ThrottledLog
from seriatim._transport.drivers import is_driver_running
from seriatim._transport.grpc_framing import CARRIED_BYTES_MAX, METHOD, pack, unpack
from seriatim.aeron import Aeron, AeronError
from seriatim.aeron._waiter import attach_waiter
from seriatim.errors import ConfigError, SeriatimError
from seriatim.gateways.async_waiting import run_until
from seriatim.gateways.grpc.connection import VenueConnection, is_heartbeat, read_connect
from seriatim.gateways.grpc.credentials import CertificateRevoked, ServerCredentials
from seriatim.gateways.grpc.quota import ConnectionQuota, QuotaExceeded
from seriatim.gateways.grpc.response_watch import LEADER_CHECK_S, ResponseWatch
from seriatim.gateways.grpc.routes import VenueRoutes
from seriatim.gateways.grpc.settings import RELOADABLE, GrpcConfig
from seriatim.gateways.settings import address_of, check_gateway_reload
from seriatim.gateways.sockets import raise_open_file_limit
from seriatim.metrics.counters import Counts

log, throttled_log = Log("seriatim.grpc"), ThrottledLog("seriatim.grpc")

CONNECT_TIMEOUT_S = 1.0
"""How long to wait for a node or recorder to subscribe to a new connection."""
LEADER_TIMEOUT_S = 5.0
"""Time for which a new call waits for a cluster to have a leader."""
LOGON_TIMEOUT_S = 10.0
"""A client that has not logged on within this time is disconnected, to free its slot."""
PARK_S = 0.001
"""Pause while a stream connects or is back-pressured. Aeron has no wake-up for the end of either."""
CONNECTION_CHECK_S = 0.1
"""Interval at which a silent call checks its connection and its deadlines."""
KEEPALIVE_MS = 5_000
"""A client is pinged after this much silence, and must respond within the same time."""
SHUTDOWN_TIMEOUT_S = 1.0
DRAIN_TIMEOUT_S = 10.0
"""A half-closed call fails if the venue owes it responses and sends only heartbeats for this long."""


def server_options() -> list[tuple[str, int]]:
    """Return the options of the gRPC server."""
    return [
        ("grpc.max_receive_message_length", CARRIED_BYTES_MAX),
        ("grpc.so_reuseport", 0),  # a second gateway on the same port would take half of the clients
        ("grpc.server_handshake_timeout_ms", round(LOGON_TIMEOUT_S * 1_000)),  # two minutes by default
        ("grpc.keepalive_time_ms", KEEPALIVE_MS),
        ("grpc.keepalive_timeout_ms", KEEPALIVE_MS),
        ("grpc.http2.ping_timeout_ms", KEEPALIVE_MS),  # newer releases of gRPC use this instead; a minute by default
        ("grpc.http2.max_pings_without_data", 0),
        ("grpc.max_connection_idle_ms", 60_000),  # closes connections without a call
    ]


OnReloadable = Callable[[Callable[[GrpcConfig], None]], None]


def serve(
    config: GrpcConfig,
    ended: Callable[[], bool],
    on_start: Callable[[dict[str, str]], None] = lambda _: None,
    *,
    on_reloadable: OnReloadable = lambda _: None,
) -> None:
    """Serve until `ended()` is true, and pass the address to `on_start`. Raises ConfigError if it cannot listen.

    `on_reloadable` receives a function that applies new settings or raises ConfigError. Call that function only from
    within `ended`.
    """
    raise_open_file_limit()
    asyncio.run(_serve(config, ended, on_start, on_reloadable))


async def _serve(
    config: GrpcConfig,
    ended: Callable[[], bool],
    on_start: Callable[[dict[str, str]], None],
    on_reloadable: OnReloadable,
) -> None:
    def reload(new: GrpcConfig) -> None:
        check_gateway_reload(config, new, RELOADABLE)
        if credentials is not None and new.tls is not None:
            credentials.reload(new.tls)
        routes.set_credentials(new.venue.key, new.venue.tls_ca)

    async def tick() -> None:
        counts.write()

    credentials = None if config.tls is None else ServerCredentials(config.tls)
    server = grpc.aio.server(options=server_options())
    address = listen(server, config, credentials)
    with Counts("grpc", address, config.venue.aeron_dir) as counts, closing(VenueRoutes(config.venue)) as routes:
        on_reloadable(reload)
        relay = RelayService(config, routes, counts, credentials)
        service, method = METHOD.removeprefix("/").split("/")
        handlers = {method: grpc.stream_stream_rpc_method_handler(relay.carry)}
        server.add_generic_rpc_handlers((grpc.method_handlers_generic_handler(service, handlers),))
        try:
            await server.start()
            log.info("gateway started", address=address, venue=" ".join(config.venue.ingress_channels))
            on_start({"address": address})
            await run_until(ended, tick)
        finally:
            await server.stop(SHUTDOWN_TIMEOUT_S)
            relay.close()


def listen(server: Any, config: GrpcConfig, credentials: ServerCredentials | None) -> str:
    """Bind the server and return its address. Raises ConfigError."""
    host, _ = address_of(config.listen)
    try:
        if credentials is None:
            port = server.add_insecure_port(config.listen)
        else:
            port = server.add_secure_port(config.listen, credentials.for_port())
    except RuntimeError as error:
        raise ConfigError(f"cannot listen on {config.listen}: {error}; use another address") from error
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


class VenueUnavailable(SeriatimError):
    """The venue is not connected."""


class DrainTimeout(SeriatimError):
    """The last responses to a half-closed call did not arrive."""


class RelayService:
    """The handler of the `Carry` call."""

    def __init__(
        self, config: GrpcConfig, routes: VenueRoutes, counts: Counts, credentials: ServerCredentials | None
    ) -> None:
        self._credentials = credentials
        self._config, self._routes, self._counts = config, routes, counts
        self._aeron: Aeron | None = None
        self._watch = ResponseWatch(routes)
        self._quota = ConnectionQuota(config.connections_max)
        counts.update({"connections": 0, "refused": 0, "messages in": 0, "messages out": 0})

    def _connect(self) -> Aeron:
        """Return the Aeron client, reconnecting if the media driver has restarted. Raises VenueUnavailable,
        AeronError.
        """
        if self._aeron is None or self._aeron.closed:
            directory = self._config.venue.aeron_dir
            if not is_driver_running(directory):  # Aeron would block until there is one, and stall all clients
                raise VenueUnavailable("the gateway's media driver is not running")
            self._disconnect()
            self._aeron = Aeron(directory, name="seriatim-grpc", driver_timeout_ms=DRIVER_TIMEOUT_MS)
            attach_waiter(self._aeron, self._watch.waiter)
        return self._aeron

    def close(self) -> None:
        """Close the Aeron client, and with it all connections."""
        self._watch.close()
        self._disconnect()

    def _disconnect(self) -> None:
        if self._aeron is not None:
            with suppress(AeronError):
                self._aeron.close()

    async def carry(self, requests: Any, context: Any) -> None:
        """Relay one connection until either side ends it."""
        self._counts["connections"] += 1
        try:
            async with nullcontext() if self._credentials is None else self._credentials.while_trusted(context):
                await self._carry(requests, context)
        except CertificateRevoked as error:
            await context.abort(grpc.StatusCode.UNAUTHENTICATED, str(error))
        except QuotaExceeded as error:
            self._counts["refused"] += 1
            throttled_log.warning("a client was refused", why=str(error))
            await context.abort(grpc.StatusCode.RESOURCE_EXHAUSTED, str(error))
        except VenueUnavailable as error:
            throttled_log.warning("cannot relay a client to the venue", why=str(error))
            await context.abort(grpc.StatusCode.UNAVAILABLE, str(error))
        except AeronError as error:
            throttled_log.warning("a connection to the venue has failed", why=str(error))
            await context.abort(grpc.StatusCode.UNAVAILABLE, "the venue cannot be reached; see the gateway's log")
        except ValueError as error:
            await context.abort(grpc.StatusCode.INVALID_ARGUMENT, str(error))
        except TimeoutError:
            await context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "no logon within the timeout")
        except DrainTimeout:
            await context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "responses may be missing; log on again and resend")
        finally:
            self._counts["connections"] -= 1

    async def _carry(self, requests: Any, context: Any) -> None:
        if self._counts["connections"] > self._config.connections_max:
            raise QuotaExceeded("the gateway has reached its connection limit")
        async with asyncio.timeout(LOGON_TIMEOUT_S):
            data = await anext(requests, None)
        if data is None:
            return
        messages = unpack(data)
        connect = read_connect(messages[0] if messages else b"")
        await wait_for_leader(self._routes)
        connection = VenueConnection(self._connect(), self._routes, connect, self._counts, self._quota)
        try:
            await wait_connected(connection, self._routes)
            await send_headers(context)
            await exchange(connection, self._watch, requests, context, messages)
        finally:
            with suppress(AeronError):
                connection.close()


async def wait_for_leader(routes: VenueRoutes) -> None:
    """Wait until the cluster has a leader. Raises VenueUnavailable."""
    deadline = time.monotonic() + LEADER_TIMEOUT_S
    while routes.leader() is None:
        if time.monotonic() > deadline:
            raise VenueUnavailable("the gateway found no leader; a majority of the members must be running")
        await asyncio.sleep(LEADER_CHECK_S)


def check_leader(connection: VenueConnection) -> None:
    """Raise VenueUnavailable after a change of leader, so that the client calls again."""
    if connection.is_superseded:
        raise VenueUnavailable("the cluster has a new leader; call again")


async def wait_connected(connection: VenueConnection, routes: VenueRoutes) -> None:
    """Wait until the venue has subscribed. Raises VenueUnavailable."""
    deadline = time.monotonic() + CONNECT_TIMEOUT_S
    while not connection.try_connect():
        check_leader(connection)
        if time.monotonic() > deadline:
            if connection.is_to_recorder:
                routes.skip_recorder(connection.channel)
            raise VenueUnavailable(f"the gateway cannot reach a {'recorder' if connection.is_to_recorder else 'node'}")
        await asyncio.sleep(PARK_S)


async def send_headers(context: Any) -> None:
    """Send the response's headers, even if this task is cancelled meanwhile. gRPC notes them as sent only when the
    operation returns. After a cancelled first write, `abort` would repeat them and fail, and the call would never end.
    """
    sending = asyncio.ensure_future(context.send_initial_metadata(()))
    try:
        await asyncio.shield(sending)
    finally:
        await sending


async def exchange(
    connection: VenueConnection, watch: ResponseWatch, requests: Any, context: Any, messages: list[bytes]
) -> None:
    """Relay in both directions until the client has ended its stream and has its responses. `messages` are those
    already received.
    """
    woken, half_closed = asyncio.Event(), asyncio.Event()
    try:
        async with asyncio.TaskGroup() as group:
            group.create_task(forward_responses(connection, watch, context, woken, half_closed))
            await forward_requests(connection, messages)
            async for data in requests:
                await forward_requests(connection, unpack(data))
            half_closed.set()
            woken.set()
    except ExceptionGroup as group:
        raise group.exceptions[0] from None


async def forward_requests(connection: VenueConnection, messages: list[bytes]) -> None:
    """Send the client's messages to the venue, waiting under back pressure."""
    for message in messages:
        while not connection.offer(message):
            if not connection.is_connected:
                raise VenueUnavailable("the connection to the venue was lost")
            await asyncio.sleep(PARK_S)


async def forward_responses(
    connection: VenueConnection, watch: ResponseWatch, context: Any, woken: asyncio.Event, half_closed: asyncio.Event
) -> None:
    """Send the venue's responses to the client. Once the call is half-closed, end its logons, and return after the last
    response.
    """
    progress_at = time.monotonic()
    logon_deadline = progress_at + LOGON_TIMEOUT_S
    while True:
        if not half_closed.is_set():
            progress_at = time.monotonic()
        elif connection.has_pending_responses:
            await forward_requests(connection, connection.logons.disconnect_all())
        else:
            return
        if responses := connection.responses():
            await context.write(pack(responses))
            if half_closed.is_set() and not all(map(is_heartbeat, responses)):
                progress_at = time.monotonic()
            if connection.logons.is_locked_out:
                raise VenueUnavailable("the venue has ended this client's logons; call again, and log on")
        elif time.monotonic() - progress_at > DRAIN_TIMEOUT_S and half_closed.is_set():
            raise DrainTimeout
        elif not connection.is_connected:
            raise VenueUnavailable("the connection to the venue was lost")
        elif not connection.is_logged_on and time.monotonic() > logon_deadline:
            raise TimeoutError
        else:
            check_leader(connection)
            await watch.wait(connection, woken, CONNECTION_CHECK_S)
