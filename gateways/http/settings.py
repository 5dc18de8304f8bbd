"""Settings of the HTTP gateway."""

import re
from dataclasses import dataclass, field
from pathlib import Path
from typing import Annotated, Any

from seriatim._common.validation import Range, check_types, from_table, read_toml
from seriatim.auth._api_keys import ApiKey, read_api_keys
from seriatim.config import IPC, ClientConfig, check_settings
from seriatim.errors import ConfigError
from seriatim.gateways.settings import (
    OutageTimeout,
    Tls,
    check_distinct,
    check_market_source,
    check_user,
    is_beyond_loopback,
    read_publishers,
    read_tls,
    read_venue,
)
from seriatim.marketdata.settings import PublisherChannels

LISTEN, MARKET_LISTEN = "127.0.0.1:8080", "127.0.0.1:8081"
PER_SECOND, PER_SECOND_MAX = 10, 50
RELOADABLE = {"keys", "tls"}
SILENCE_S = 75
"""Default idle timeout. It is longer than a typical proxy's: a request may be lost if the gateway closes first."""
ORIGIN = re.compile(r"[a-z][a-z0-9+.-]*://([a-z0-9_.-]+|\[[0-9a-f:]+\])(:[1-9][0-9]{0,4})?")
WEBSOCKET_URL = re.compile(r"wss?://([A-Za-z0-9_.-]+|\[[0-9A-Fa-f:]+\])(:[1-9][0-9]{0,4})?(/[A-Za-z0-9._~%/-]*)?")
DEFAULT_PORT = re.compile(r"http://.*:80|https://.*:443")


@dataclass(frozen=True, slots=True, kw_only=True)
class PublicAccess:
    """The limits for clients that read market data without an API key.

    requests_per_second: Requests of all such clients together; also the burst size.
    requests_per_second_per_address: The same for one IPv4 address or IPv6 /64 network.
    connections: Subscribers of the market data WebSocket.
    connections_per_address: The same for one address.
    """

    requests_per_second: Annotated[int, Range(1, 10_000)] = 100
    requests_per_second_per_address: Annotated[int, Range(1, 10_000)] = 10
    connections: Annotated[int, Range(1, 100_000)] = 200
    connections_per_address: Annotated[int, Range(1, 100_000)] = 10

    def __post_init__(self) -> None:
        check_types(self, "[public]")


@dataclass(frozen=True, slots=True, kw_only=True)
class HttpConfig:
    """Settings of one HTTP gateway.

    venue: The connection to the node and a recorder. If keys have their own users, the gateway's user needs the role
        `gateway`.
    listen: The address to listen on, as HOST:PORT.
    keys: The accepted API keys.
    market_listen: The address of the market data WebSocket, as HOST:PORT. None for the default: loopback port 8081 if
        that is free and `listen` has its default too, otherwise no WebSocket.
    market_url: The WebSocket's public URL, if a proxy gives it a different one.
    market_channel: The Aeron channel of the market data feed, as for `seriatim.marketdata.Receiver`.
    publishers: In place of `market_channel`: a cluster's publishers, any one of which is enough. A settings file takes
        them from its cluster file.
    market_per_second: The default conflation rate: maximum messages per second for each instrument.
    listen_beyond_loopback: Allow addresses other than loopback. Requires `tls`.
    silence_s: A connection is closed if it is idle for this long, takes this long to send a request, or reads none of
        its responses for this long.
    tls: Certificate and key. Without them the gateway uses plain HTTP.
    origins: The origins, such as `https://app.example`, whose web pages may use the gateway (CORS).
    outage_timeout_s: How long requests wait for an unreachable venue. Then they are refused and order streams are
        closed, so that clients try another gateway. By default 10 for a cluster; with a single node, requests are
        refused at once and streams stay open.
    public: Serve market data without a key, within these limits. By default every client needs a key.
    """

    venue: ClientConfig = field(default_factory=ClientConfig)
    listen: str = LISTEN
    keys: tuple[ApiKey, ...] = ()
    market_listen: str | None = None
    market_url: str | None = None
    market_channel: str = IPC
    publishers: tuple[PublisherChannels, ...] = ()
    market_per_second: Annotated[int, Range(1, PER_SECOND_MAX)] = PER_SECOND
    silence_s: Annotated[int, Range(1, 86_400)] = SILENCE_S
    listen_beyond_loopback: bool = False
    tls: Tls | None = None
    origins: tuple[str, ...] = ()
    outage_timeout_s: OutageTimeout = None
    public: PublicAccess | None = None

    def __post_init__(self) -> None:
        check_settings(self.venue, ClientConfig)
        check_types(self, "")
        _check_unique(self.keys)
        for origin in self.origins:
            _check_origin(origin)
        if key := next((each for each in self.keys if each.user), None):
            check_user(self.venue, key.user, f"[key.{key.name}]")
        for listen in (self.listen, self.market_listen):
            if listen is not None and is_beyond_loopback(listen, self.listen_beyond_loopback) and self.tls is None:
                raise ConfigError(
                    f"{listen} is reachable from other machines, so API keys must be encrypted in transit: add [tls]"
                )
        check_distinct(self.listen, self.market_listen)
        if self.market_url is not None and not WEBSOCKET_URL.fullmatch(self.market_url):
            raise ConfigError(
                f'market-url is {self.market_url!r}; write it as "wss://prices.example/", without a query'
            )
        check_market_source(self.market_channel, self.publishers)


def _check_unique(keys: tuple[ApiKey, ...]) -> None:
    if len({key.name for key in keys}) == len({key.hash for key in keys}) == len(keys):
        return
    names: set[str] = set()
    name_by_hash: dict[str, str] = {}
    for key in keys:
        if key.name in names:
            raise ConfigError(f"two keys have the name {key.name!r}; rename one")
        names.add(key.name)
        if (other := name_by_hash.setdefault(key.hash, key.name)) != key.name:
            raise ConfigError(
                f"[key.{other}] and [key.{key.name}] have the same hash, so only one of them could apply; "
                "create another with `seriatim gateway key`"
            )


def _check_origin(origin: str) -> None:
    """Raise ConfigError unless the origin is spelled as browsers send it, because origins are compared as text."""
    if origin not in ("*", "null") and (not ORIGIN.fullmatch(origin) or DEFAULT_PORT.fullmatch(origin)):
        raise ConfigError(
            f'origins has {origin!r}, which no browser sends; write each as "https://desk.example" or '
            '"http://localhost:3000": in lower case, without a path, a final slash, a wildcard or the default port'
        )


def read_config(path: Path, aeron_dir: str) -> HttpConfig:
    """Load the settings from a TOML file. `aeron_dir` is the default media driver directory. Raises ConfigError, which
    names the file.
    """

    def read(table: dict[str, Any]) -> HttpConfig:
        return from_table(
            HttpConfig,
            table,
            "the file",
            path.parent,
            tables=("venue", "key", "tls", "public"),
            public=from_table(PublicAccess, table["public"], "[public]", path.parent) if "public" in table else None,
            venue=read_venue(path, table, aeron_dir),
            publishers=read_publishers(path, table),
            tls=read_tls(path, table),
            keys=read_api_keys(table),
        )

    return read_toml(path, read)
