"""Settings common to all gateways: listen addresses, TLS and the connection to the venue."""

import re
import socket
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from ipaddress import ip_address
from pathlib import Path
from typing import Annotated, Any

from seriatim._common.validation import Range, check_keys, check_reloadable, check_types, from_table, path_in
from seriatim._transport.discovery import addresses_of
from seriatim.auth.keys import check_channel
from seriatim.cluster.clients import venue_config, watch_of
from seriatim.config import IPC, ClientConfig
from seriatim.errors import ConfigError
from seriatim.marketdata.settings import PublisherChannels, check_fixed_port_channel, publishers_of

VENUE_FIELDS = {"user", "aeron-dir", "ingress", "egress", "recorder", "members", "recorders"}
BACKLOG = 1_024
CLUSTER_OUTAGE_TIMEOUT_S = 10
"""Default time without a leader after which a gateway disconnects its clients. It spans several elections, so by then a
partitioned gateway is more likely than a failed cluster.
"""

OutageTimeout = Annotated[int, Range(1, 86_400)] | None


@dataclass(frozen=True, slots=True, kw_only=True)
class Tls:
    """The PEM files that authenticate the gateway and, optionally, its clients.

    certificate: The gateway's certificate, followed by its chain.
    key: The certificate's private key.
    authorities: If set, each client needs a certificate signed by one of these.
    """

    certificate: Path
    key: Path
    authorities: Path | None = None

    def __post_init__(self) -> None:
        check_types(self, "[tls]")


def certificate_files(tls: Tls | None) -> list[Path]:
    """Return the files whose certificates can expire."""
    return [] if tls is None else [file for file in (tls.certificate, tls.authorities) if file is not None]


def address_of(text: str) -> tuple[str, int]:
    """Parse HOST:PORT. Raises ConfigError."""
    host, _, port = text.rpartition(":") if isinstance(text, str) else ("", "", "")
    if not re.fullmatch(r"[^\s/,\0]+", host) or not port.isdecimal() or int(port) > 65_535:
        raise ConfigError(f"{text!r} is not a valid listen address; use HOST:PORT, such as 127.0.0.1:9000")
    return host.removeprefix("[").removesuffix("]"), int(port)


def is_loopback(host: str) -> bool:
    """Return True if only this machine can reach the host."""
    try:
        return ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


def is_beyond_loopback(text: str, is_allowed: bool) -> bool:
    """Return True if other machines can reach an address. Raises ConfigError if that is not allowed, or if the address
    is invalid.
    """
    host, port = address_of(text)
    if is_loopback(host):
        return False
    if not is_allowed:
        raise ConfigError(f"{host}:{port} can be reached from other machines; allow it with listen-beyond-loopback")
    return True


def check_user(venue: ClientConfig, user: str, subject: str) -> None:
    """Raise ConfigError if a user is named for a venue without keys: no user can authenticate there, and a recorder
    serves no user's history.
    """
    if user and not venue.key:
        raise ConfigError(
            f"{subject} names user {user!r}, but [venue] has no key-file, which users require. Remove the user, "
            "or add the table [user] to venue.toml, as docs/operations/security.md describes"
        )


def outage_timeout(setting_s: int | None, venue: ClientConfig) -> int | None:
    """Return the `outage-timeout-s` that applies. A single node has no default."""
    return CLUSTER_OUTAGE_TIMEOUT_S if setting_s is None and addresses_of(venue).is_cluster else setting_s


def open_listening_socket(text: str) -> socket.socket:
    """Open a listening socket. Raises ConfigError."""
    host, port = address_of(text)
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    try:
        return socket.create_server((host, port), family=family, backlog=BACKLOG)
    except OSError as error:
        raise ConfigError(f"cannot listen on {text}: {error.strerror}; use another address") from error


def read_venue(path: Path, settings: Mapping[str, Any], aeron_dir: str) -> ClientConfig:
    """Parse the table [venue] of the file at `path`, with `aeron_dir` as the default. Raises ConfigError."""
    table = settings.get("venue", {})
    check_keys(table, VENUE_FIELDS | {"key-file", "tls-ca-file", "cluster"}, "[venue]")
    overrides = {name.replace("-", "_"): table[name] for name in table.keys() & VENUE_FIELDS}
    key_file = path_in(path.parent, "[venue]: key-file", table["key-file"]) if "key-file" in table else None
    if "tls-ca-file" in table:
        overrides["tls_ca_file"] = path_in(path.parent, "[venue]: tls-ca-file", table["tls-ca-file"])
    try:
        if "cluster" in table and table.keys() & {"ingress", "members"}:
            raise ConfigError("the cluster file lists the members; remove `ingress` and `members`")
        cluster_file = _read_cluster_file(path, settings)
        venue = venue_config(cluster_file, key_file=key_file, **{"aeron_dir": aeron_dir, **overrides})
        check_channel("ingress", venue.ingress)
        for name, channel in (("egress", venue.egress), ("recorder", venue.recorder)):
            if channel:
                check_channel(name, channel)
        return venue
    except ConfigError as error:
        raise ConfigError(f"[venue]: {error}") from None


def _read_cluster_file(path: Path, settings: Mapping[str, Any]) -> Path | None:
    """Return the path of the cluster file that [venue] names, if any."""
    table = settings.get("venue", {})
    return path_in(path.parent, "cluster", table["cluster"]) if "cluster" in table else None


def read_publishers(path: Path, settings: Mapping[str, Any]) -> tuple[PublisherChannels, ...]:
    """Return the publishers of the cluster that [venue] names, unless the file has a `market-channel`. Call it after
    `read_venue`. Raises ConfigError.
    """
    file = _read_cluster_file(path, settings)
    return () if file is None or "market-channel" in settings else publishers_of(file)


def check_market_source(channel: str, publishers: tuple[PublisherChannels, ...]) -> None:
    """Raise ConfigError if both `channel` and `publishers` are set, or if a channel is invalid."""
    if publishers and channel != IPC:
        raise ConfigError("both market_channel and publishers are set; list every channel under `publishers`")
    for each in publishers or (PublisherChannels(channel),):
        check_fixed_port_channel("market-channel", each.channel)


def read_tls(path: Path, settings: Mapping[str, Any]) -> Tls | None:
    """Parse the table [tls] of the file at `path`, if it has one. Raises ConfigError."""
    return from_table(Tls, settings["tls"], "[tls]", path.parent) if "tls" in settings else None


def check_distinct(*addresses: str | None) -> None:
    """Raise ConfigError if two listeners share an address. Port 0 means any free port."""
    seen = set()
    for text in filter(None, addresses):
        host, port = address_of(text)
        if port and (host, port) in seen:
            raise ConfigError(f"{text} is named twice; orders and market data each need a port of their own")
        seen.add((host, port))


def cluster_file_of(venue: ClientConfig) -> Path | None:
    """Return the cluster file that `venue` follows, if any."""
    watch = watch_of(venue)
    return None if watch is None else watch.cluster.file


def check_gateway_reload(old: Any, new: Any, reloadable: Collection[str]) -> None:
    """Raise ConfigError if a gateway's settings differ in more than `reloadable`, the venue's key and its CA."""
    file = cluster_file_of(old.venue)
    watched = {"members", "recorders", "publishers"} if file and file == cluster_file_of(new.venue) else set[str]()
    check_reloadable(old, new, {"venue", *watched, *reloadable})
    check_reloadable(old.venue, new.venue, {"key", "tls_ca", *watched})
    if (old.venue.tls_ca is None) != (new.venue.tls_ca is None):
        raise ConfigError("adding or removing tls-ca-file needs a restart")
    if (old.tls is None) != (new.tls is None):
        raise ConfigError("adding or removing [tls] needs a restart")
