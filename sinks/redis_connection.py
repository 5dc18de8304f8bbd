"""Connects to the Redis server that holds the sink's keys, and translates its errors.

All keys share one hash slot, so in a cluster a plain connection to that slot's primary is enough.
"""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any
from urllib.parse import SplitResult, urlsplit

from redis import Redis
from redis.backoff import NoBackoff
from redis.exceptions import (
    AskError,
    AuthenticationError,
    BusyLoadingError,
    ClusterDownError,
    MovedError,
    OutOfMemoryError,
    ReadOnlyError,
    RedisError,
    ResponseError,
    TryAgainError,
)
from redis.retry import Retry

from seriatim.errors import ConfigError
from seriatim.sinks.store import BatchRefused, StoreBusy, StoreUnavailable

CONNECT_TIMEOUT_S = 5.0
TIMEOUT_S = 30.0
BUSY_ERRORS = AskError, BusyLoadingError, ClusterDownError, ReadOnlyError, TryAgainError
BUSY_CODES = "BUSY ", "MISCONF ", "NOREPLICAS "
"""Transient errors without an exception class: a script is running, saving fails, or there are too few replicas."""
INVALID_ADDRESS = (
    "invalid Redis address; expected a URL such as redis://localhost:6379/0, with special characters percent-encoded"
)
"""The message quotes neither the address nor the parser's error, which may contain a password."""

Node = tuple[str, int]
"""Host and port."""


def location_of(address: str) -> str:
    """Return an address without its credentials and options. Raises ConfigError."""
    parts = _split(address)
    return parts.netloc.rpartition("@")[2] + parts.path


def connect(address: str, key: str, known_nodes: list[Node]) -> Any:
    """Connect to the server that holds `key`. Ask the `known_nodes` of a cluster first, then the one in `address`.

    Raises RedisError and ConfigError.
    """
    candidates: list[Node | None] = [*known_nodes, None]
    errors: dict[Node | None, RedisError] = {}
    while candidates:
        if (node := candidates.pop(0)) in errors:
            continue
        try:
            return _connect_to(address, node, key)
        except MovedError as error:
            # An empty host in the redirection means the responding node's host.
            host = error.host or (node[0] if node else _split(address).hostname) or "localhost"
            candidates.insert(0, (host, error.port))
            errors[node] = error
        except RedisError as error:
            errors[node] = error
    # A redirection is the least informative error.
    raise min(errors.values(), key=lambda error: isinstance(error, MovedError))


def cluster_nodes(client: Any) -> list[Node]:
    """Return the nodes of the server's cluster, the server itself last because it is the one that may have failed.

    The list is empty if the server is standalone or refuses CLUSTER NODES.
    """
    try:
        # CLUSTER SLOTS would omit a replica that has not replicated anything yet.
        lines = [line.split() for line in client.execute_command("CLUSTER", "NODES").splitlines()]
    except ResponseError:
        return []
    nodes: list[Node] = []
    for line in sorted(lines, key=lambda fields: "myself" in fields[2]):
        ports, hostname, *_ = f"{line[1]},".split(",")  # ip:port@bus-port[,hostname]
        ip, _, port = ports.partition("@")[0].rpartition(":")
        if hostname or ip:
            nodes.append((hostname or ip, int(port)))
    return nodes


@contextmanager
def translated_errors() -> Iterator[None]:
    """Raise the errors of Redis as StoreUnavailable."""
    try:
        yield
    except AuthenticationError as error:
        raise StoreUnavailable(f"Redis requires a valid password: set REDISCLI_AUTH ({error})") from error
    except OutOfMemoryError as error:
        raise BatchRefused("Redis is out of memory: raise its maxmemory, or use a smaller --keep") from error
    except RedisError as error:
        is_busy = isinstance(error, BUSY_ERRORS) or str(error).startswith(BUSY_CODES)
        raise (StoreBusy if is_busy else StoreUnavailable)(f"Redis: {error}") from error


def _split(address: str) -> SplitResult:
    try:
        parts = urlsplit(address)
        _ = parts.port
    except ValueError:
        raise ConfigError(INVALID_ADDRESS) from None
    # An unescaped "/", "?" or "#" in a password ends the host part early.
    if parts.scheme != "unix" and address.count("@") > parts.netloc.count("@"):
        raise ConfigError(INVALID_ADDRESS)
    return parts


def _connect_to(address: str, node: Node | None, key: str) -> Any:
    """Connect without automatic retries: after a failure the sink must read the checkpoint before it writes again."""
    if node is not None:
        parts, (host, port) = _split(address), node
        credentials = "".join(parts.netloc.rpartition("@")[:2])
        netloc = f"{credentials}[{host}]:{port}" if ":" in host else f"{credentials}{host}:{port}"
        scheme = "rediss" if parts.scheme == "rediss" else "redis"
        address = parts._replace(scheme=scheme, netloc=netloc, path="").geturl()
    try:
        client = Redis.from_url(
            address,
            decode_responses=True,
            password=os.environ.get("REDISCLI_AUTH"),
            retry=Retry(NoBackoff(), 0),
            socket_connect_timeout=CONNECT_TIMEOUT_S,
            socket_timeout=TIMEOUT_S,
        )
        try:
            client.exists(key)
        except BaseException:
            client.close()
            raise
    except (TypeError, ValueError):
        raise ConfigError(INVALID_ADDRESS) from None
    return client
