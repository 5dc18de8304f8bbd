"""Converts a client's settings to those of the native link."""

from typing import NamedTuple

from seriatim._transport.sandbox import refuse_live_venue
from seriatim.config import IPC, ClientConfig


class LinkSettings(NamedTuple):
    """A `ClientConfig` as the native link takes it; see `client/src/config.rs`."""

    aeron_dir: str
    members: tuple[str, ...]
    recorders: tuple[str, ...]
    egress: str | None
    tls_ca: bytes | None
    is_cluster: bool
    uses_default_recorder: bool
    learns_recorders: bool
    has_fallback: bool
    is_shared: bool
    user: str
    key: bytes
    timeout_s: float
    reconnect_s: float
    connects_on_demand: bool = False


def link_settings(config: ClientConfig, *, is_shared: bool) -> LinkSettings:
    """Convert a client's settings. Raises NotSimulated for a live venue within a test of a simulated one."""
    refuse_live_venue(config)
    return LinkSettings(
        aeron_dir=config.aeron_dir,
        members=config.ingress_channels,
        recorders=config.recorders or tuple(filter(None, [recorder_channel(config)])),
        egress=config.egress or None,
        tls_ca=config.tls_ca,
        is_cluster=bool(config.members),
        uses_default_recorder=config.recorder is None and not config.recorders,
        learns_recorders=learns_recorders(config),
        has_fallback=config.fallback is not None,
        is_shared=is_shared,
        user=config.user,
        key=config.key,
        timeout_s=config.timeout_s,
        reconnect_s=config.reconnect_s,
    )


def reader_settings(config: ClientConfig) -> LinkSettings:
    """The settings of a link without sessions, which connects to the members only while a read needs them."""
    return link_settings(config, is_shared=True)._replace(has_fallback=False, connects_on_demand=True)


def recorder_channel(config: ClientConfig) -> str:
    """The recorder channel of a client without `recorders`: the configured one, or else a local single node's ingress.
    Empty if there is none.
    """
    if config.recorder is not None:
        return config.recorder
    return config.ingress if config.ingress.startswith(IPC) and not config.members else ""


def learns_recorders(config: ClientConfig) -> bool:
    """True unless the program has named its recorders itself."""
    source = config.member_source
    return config.recorder is None and (not config.recorders if source is None else source.supplies_recorders(config))
