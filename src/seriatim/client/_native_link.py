"""Creates, opens and closes the native link of a `Client` or a `Link`."""

import threading
import weakref
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import partial

from seriatim._common.virtual import require_real_time
from seriatim._core import client as core
from seriatim._transport.discovery import SharedAddresses, read_addresses
from seriatim._transport.drivers import is_driver_running
from seriatim._transport.grpc_relay import Relay, load_grpc, open_channel
from seriatim._transport.link_settings import link_settings
from seriatim._transport.sandbox import refuse_live_venue
from seriatim.aeron import AeronError
from seriatim.aeron.liveness import check_access
from seriatim.config import ClientConfig, Fallback, check_settings
from seriatim.errors import ConfigError

RELAY_CHECK_S = 0.05
MEMBERS_CHECK_S = 0.5
OPEN_LINKS: "weakref.WeakSet[NativeLink]" = weakref.WeakSet()


class NativeLink:
    """The native link, and the threads that provide its gRPC relay and follow its cluster file."""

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
        self._shared: SharedAddresses | None = None

    def open(self) -> bool:
        """Begin to connect. Returns False if the link is open already."""
        require_real_time(
            "use a Link, or a client that is older than the program", "create an AsyncClient inside the coroutine"
        )
        refuse_live_venue(self.config, connects=True)
        fallback = self.config.fallback
        check_access(self.config.aeron_dir)
        if isinstance(fallback, Fallback) and fallback.authorities is not None:
            open_channel(fallback).close()  # reports unreadable certificates before they are needed
        if not self.core.open():
            return False
        OPEN_LINKS.add(self)
        self._closed = closed = threading.Event()
        self._share()
        if isinstance(fallback, Fallback):
            weakref.finalize(self, closed.set)
            self._relay_thread = _start("fallback", _provide_relay, self.core, fallback, self.config.aeron_dir, closed)
        if self.config.member_source is not None:
            _start("members", _follow_file_until, weakref.ref(self), closed)
        return True

    def follow_file(self) -> None:
        """Adopt the changes to the cluster file."""
        if (config := self.config.current()) is not self.config:
            self._reconfigure(config)

    def set_credentials(self, key: bytes, tls_ca: bytes | None) -> None:
        """Adopt a new key and new certificate authorities."""
        self._reconfigure(replace(self.config.current(), key=key, tls_ca=tls_ca))

    def _reconfigure(self, config: ClientConfig) -> None:
        self.config = config
        self.core.reconfigure(link_settings(config, is_shared=False))
        if self._shared is not None:
            self._share()

    def _share(self) -> None:
        self._shared = SharedAddresses(self.config, partial(read_addresses, self.core))

    def close(self, *, waits: bool = True) -> None:
        """Close the connection without waiting for responses. If `waits`, let the relay forward the last messages."""
        self.core.close()
        OPEN_LINKS.discard(self)
        self._closed.set()
        self._shared = None
        thread, self._relay_thread = self._relay_thread, None
        if thread is not None:
            thread.join(None if waits else 0)

    def link_for(self, config: ClientConfig) -> core.Link | None:
        """Return this link for a query, unless it is closed."""
        del config
        return self.core if self._shared is not None and not self.core.is_forked else None


def _start(name: str, target: Callable[..., None], *arguments: object) -> threading.Thread:
    thread = threading.Thread(target=target, args=arguments, name=f"seriatim-{name}", daemon=True)
    thread.start()
    return thread


def _follow_file_until(reference: weakref.ref[NativeLink], closed: threading.Event) -> None:
    """Poll the cluster file. It is the only source if the members are of an older release, or have all moved."""
    while not closed.is_set() and (link := reference()) is not None:
        link.follow_file()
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
