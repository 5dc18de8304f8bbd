"""Settings of the gRPC gateway."""

from dataclasses import dataclass, field
from pathlib import Path
from typing import Annotated, Any

from seriatim._common.validation import Range, check_types, from_table, read_toml
from seriatim.config import ClientConfig, check_settings
from seriatim.errors import ConfigError
from seriatim.gateways.settings import Tls, is_beyond_loopback, read_tls, read_venue

LISTEN = "127.0.0.1:9321"
CONNECTIONS_MAX = 64
RELOADABLE = {"tls"}


@dataclass(frozen=True, slots=True, kw_only=True)
class GrpcConfig:
    """Settings of one gRPC gateway.

    venue: The node or cluster, and its recorders. It needs no key, because clients authenticate themselves.
    listen: The address to listen on, as HOST:PORT.
    listen_beyond_loopback: Allow an address other than loopback. Requires `tls`.
    tls: Certificate and key. With `authorities`, clients need certificates too.
    connections_max: Maximum number of connections. Each takes 6 MiB in the media driver's directory.
    """

    venue: ClientConfig = field(default_factory=ClientConfig)
    listen: str = LISTEN
    listen_beyond_loopback: bool = False
    tls: Tls | None = None
    connections_max: Annotated[int, Range(1)] = CONNECTIONS_MAX

    def __post_init__(self) -> None:
        check_settings(self.venue, ClientConfig)
        check_types(self, "")
        if is_beyond_loopback(self.listen, self.listen_beyond_loopback) and self.tls is None:
            raise ConfigError(
                f"{self.listen} is reachable from other machines, so orders must be encrypted in transit: add [tls]"
            )


def read_config(path: Path, aeron_dir: str) -> GrpcConfig:
    """Load the settings from a TOML file. `aeron_dir` is the default media driver directory. Raises ConfigError, which
    names the file.
    """

    def read(table: dict[str, Any]) -> GrpcConfig:
        venue, tls = read_venue(path, table, aeron_dir), read_tls(path, table)
        return from_table(GrpcConfig, table, "the file", path.parent, tables=("venue", "tls"), venue=venue, tls=tls)

    return read_toml(path, read)
