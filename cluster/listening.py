"""The setting `listen`, which maps the addresses that a node advertises to those that it binds."""

import ipaddress
import re
from collections.abc import Collection, Sequence

from seriatim.config import PORT_MAX
from seriatim.errors import ConfigError

HOST = r"\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9_.-]+"
FORWARDING = re.compile(rf"(?P<advertised>[0-9]{{1,5}})=(?P<local>(?:{HOST}):(?P<port>[0-9]{{1,5}}))")


def check_listen(listen: Sequence[str], advertised: Collection[str], table: str) -> None:
    """Raise ConfigError unless each entry applies to one of the node's `advertised` addresses."""
    unused: set[int | None] = {None, *map(_port, advertised)}
    for entry in listen:
        forwarding = FORWARDING.fullmatch(entry)
        if not (0 < int(forwarding["port"]) <= PORT_MAX if forwarding else re.fullmatch(HOST, entry)):
            raise ConfigError(
                f"{table}: listen has {entry!r}; give a host, such as 0.0.0.0 or [::], or an advertised port with its "
                "local address, such as 19401=0.0.0.0:9401"
            )
        port = int(forwarding["advertised"]) if forwarding else None
        if port not in unused:
            raise ConfigError(f"{table}: listen has {entry!r}; name one host, and each port of this table at most once")
        unused.remove(port)
    if len({local_address(listen, address) for address in advertised}) < len(set(advertised)):
        raise ConfigError(f"{table}: listen maps two addresses to the same one; give each its own port")


def local_address(listen: Sequence[str], advertised: str) -> str:
    """The HOST:PORT to bind for an advertised one."""
    for forwarding in filter(None, map(FORWARDING.fullmatch, listen)):
        if int(forwarding["advertised"]) == _port(advertised):
            return forwarding["local"]
    return next((f"{host}:{_port(advertised)}" for host in listen if "=" not in host), advertised)


def local_channel(listen: Sequence[str], channel: str, parameter: str = "endpoint") -> str:
    """The channel to open for an advertised one, whose address is in `parameter`."""
    if (address := bound_address(channel, parameter)) is None:
        return channel
    return channel.replace(f"{parameter}={address}", f"{parameter}={local_address(listen, address)}")


def bound_address(channel: str, parameter: str) -> str | None:
    """The HOST:PORT in a channel's `parameter`; None if it has none, or a multicast group."""
    if not (match := re.search(rf"[?|]{parameter}=(([^|]+):[0-9]+)", channel)):
        return None
    try:
        return None if ipaddress.ip_address(match[2].strip("[]")).is_multicast else match[1]
    except ValueError:
        return match[1]


def _port(address: str) -> int:
    return int(address.rpartition(":")[2])
