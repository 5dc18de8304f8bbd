"""Creates, opens and closes the native link of a `Client` or a `Link`."""

import threading
import weakref
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from typing import NamedTuple

from seriatim._core import client as core
from seriatim._transport.drivers import is_driver_running
from seriatim._transport.grpc_relay import Relay, load_grpc, open_channel
from seriatim._transport.recorder_choice import prefer_recorder_of
from seriatim._transport.recorder_connection import recorder_channel
from seriatim.aeron import AeronError
from seriatim.aeron.liveness import check_access
from seriatim.config import ClientConfig, Fallback, check_settings
from seriatim.errors import ConfigError

RELAY_CHECK_S = 0.05
MEMBERS_CHECK_S = 0.5


class LinkSettings(NamedTuple):
    """A `ClientConfig` as the native link takes it; see `client/src/config.rs`."""

    aeron_dir: str
    members: tuple[str, ...]
    recorders: tuple[str, ...]
    egress: str | None
    tls_ca: bytes | None
    is_cluster: bool
    uses_default_recorder: bool
    has_fallback: bool
    is_shared: bool
    user: str
    key: bytes
    timeout_s: float
    reconnect_s: float


def link_settings(config: ClientConfig, *, is_shared: bool) -> LinkSettings:
    """Convert a client's settings."""
    return LinkSettings(
        aeron_dir=config.aeron_dir,
        members=config.ingress_channels,
        recorders=config.recorders or tuple(filter(None, [recorder_channel(config)])),
        egress=config.egress or None,
        tls_ca=config.tls_ca,
        is_cluster=bool(config.members),
        uses_default_recorder=config.recorder is None and not config.recorders,
        has_fallback=config.fallback is not None,
        is_shared=is_shared,
        user=config.user,
        key=config.key,
        timeout_s=config.timeout_s,
        reconnect_s=config.reconnect_s,
    )


class NativeLink:
    """The native link, and the threads that provide its gRPC relay and add a cluster's new members."""

    def __init__(self, config: ClientConfig | None, *, is_shared: bool) -> None:
        config = ClientConfig() if config is None else config
        check_settings(config, ClientConfig)
        self.config = config = config.current()
        if config.fallback is not None:
            if is_shared:
                raise ConfigError("a link does not support a fallback; leave it out, or use a Client for each session")
            load_grpc()
        self.core = core.Link(link_settings(config, is_shared=is_shared))
        self._relay_thread: threading.Thread | None = None
        self._closed = threading.Event()

    def open(self) -> bool:
        """Begin to connect. Returns False if the link is open already."""
        fallback = self.config.fallback
        check_access(self.config.aeron_dir)
        if isinstance(fallback, Fallback) and fallback.authorities is not None:
            open_channel(fallback).close()  # reports unreadable certificates before they are needed
        if not self.core.open():
            return False
        self._closed = closed = threading.Event()
        if isinstance(fallback, Fallback):
            weakref.finalize(self, closed.set)
            self._relay_thread = _start("fallback", _provide_relay, self.core, fallback, self.config.aeron_dir, closed)
        if self.config.member_source is not None:
            _start("members", _add_members_until, weakref.ref(self), closed)
        return True

    def add_members(self) -> None:
        """Adopt the members and recorders that have joined."""
        if (config := self.config.current()) is not self.config:
            self.config = config  # first, because the link may change to a new member at once
            self.core.add_members(link_settings(config, is_shared=False))

    def set_credentials(self, key: bytes, tls_ca: bytes | None) -> None:
        """Adopt a new key and new certificate authorities. It may block, like `add_members`."""
        self.config = config = replace(self.config.current(), key=key, tls_ca=tls_ca)
        self.core.add_members(link_settings(config, is_shared=False))

    def close(self, *, waits: bool = True) -> None:
        """Close the connection without waiting for responses. If `waits`, let the relay forward the last messages."""
        self.core.close()
        self._closed.set()
        thread, self._relay_thread = self._relay_thread, None
        if thread is not None:
            thread.join(None if waits else 0)

    def recorder_config(self) -> ClientConfig:
        """Return the settings for recorder queries over the current transport, and prefer the leader's recorder."""
        # `config` is read last, so that it includes a member that another thread has just added.
        member, relay, config = self.core.member, self.core.relay, self.config
        if member is not None:
            prefer_recorder_of(config, config.ingress_channels[member])
        elif relay is not None:
            recorder = relay if config.recorder or config.recorders else config.recorder
            return replace(config, ingress=relay, egress=None, recorder=recorder, members=(), recorders=())
        return config


def _start(name: str, target: Callable[..., None], *arguments: object) -> threading.Thread:
    thread = threading.Thread(target=target, args=arguments, name=f"seriatim-{name}", daemon=True)
    thread.start()
    return thread


def _add_members_until(reference: weakref.ref[NativeLink], closed: threading.Event) -> None:
    """Poll for new members until the link closes. Even an idle client must reach a new leader, or its logon ends."""
    while not closed.is_set() and (link := reference()) is not None:
        link.add_members()
        del link  # a program may drop its client without closing it
        closed.wait(MEMBERS_CHECK_S)


def _provide_relay(link: core.Link, fallback: Fallback, aeron_dir: str, stopping: threading.Event) -> None:
    """Run a relay whenever the link has a connection over its fallback."""
    relay: Relay | None = None
    while not stopping.wait(RELAY_CHECK_S):
        is_needed, is_in_use = link.update_relay(None)
        if relay is not None and not is_in_use:
            relay.retire()
            relay = None
        if is_needed and relay is None:
            with suppress(AeronError, ConfigError):  # the link's timeout reports a fallback that does not connect
                if is_driver_running(aeron_dir):
                    relay = Relay(fallback, aeron_dir)
                    link.update_relay(relay.channel)
    if relay is not None:
        relay.close()
