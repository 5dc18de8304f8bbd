"""Gives queries, followers and gateways the addresses that a native link learns from a cluster's members."""

import os
import time
import weakref
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from seriatim._common.virtual import require_real_time
from seriatim._core import client as core
from seriatim._transport.link_settings import LinkSettings, link_settings, reader_settings
from seriatim.config import IPC, ClientConfig

ADDRESSES_POLL_S = 0.005


class Addresses(NamedTuple):
    """A venue's configured and learned channels; see `client/src/directory.rs`."""

    members: Sequence[str]
    recorders: Sequence[str]
    publishers: Sequence[tuple[int, str, str, bool]] = ()
    """Each member's id and its publisher's two channels, with True if a configured channel leads to that member."""
    leader: str | None = None
    leaders_recorder: str | None = None
    is_cluster: bool = False
    is_pending: bool = False


class SharedAddresses:
    """While it exists, `read` supplies the addresses for all settings in this process with the channels of `config`."""

    def __init__(self, config: ClientConfig, read: Callable[[], Addresses]) -> None:
        self.key, self.read = _key(config), read
        if _can_learn(config):
            _shared[id(self)] = self


_shared = weakref.WeakValueDictionary[int, SharedAddresses]()
os.register_at_fork(after_in_child=_shared.clear)


def addresses_of(config: ClientConfig) -> Addresses:
    """The addresses that an open link with these settings knows, or else the configured ones."""
    config = config.current()
    if (shared := _find_shared(config)) is not None:
        return shared.read()
    settings = link_settings(config, is_shared=True)
    return Addresses(
        settings.members, settings.recorders, is_cluster=settings.is_cluster, is_pending=_can_learn(config)
    )


def with_learned_members(config: ClientConfig) -> ClientConfig:
    """The settings for a further link of this process, whose configured members may all have left the cluster."""
    config, known = config.current(), addresses_of(config)
    if not known.is_cluster or {*known.members} <= {*config.ingress_channels}:
        return config
    return replace(config, ingress=IPC, members=tuple(known.members))


def await_addresses(config: ClientConfig) -> Addresses:
    """Block until a node has responded with its list, or that it has none, for at most `config.timeout_s`."""
    deadline, addresses = time.monotonic() + config.timeout_s, addresses_of(config)
    with ExitStack() as stack:
        read = partial(addresses_of, config)
        if addresses.is_pending and _find_shared(config := config.current()) is None:
            link = open_reader_link(reader_settings(config)._replace(connects_on_demand=False))
            stack.callback(link.close)
            read = partial(read_addresses, link)
        while (addresses := read()).is_pending and time.monotonic() < deadline:
            time.sleep(ADDRESSES_POLL_S)
    return addresses


def open_reader_link(settings: LinkSettings) -> core.Link:
    """Open a link without sessions."""
    require_real_time("query a real venue", "use AsyncClient, AsyncReceiver, follow_async or subscribe_async")
    link = core.Link(settings)
    link.open()
    return link


def read_addresses(link: core.Link) -> Addresses:
    """The addresses that `link` knows."""
    return Addresses(*link.addresses())


def _can_learn(config: ClientConfig) -> bool:
    return bool(config.key) and not all(channel.startswith(IPC) for channel in config.ingress_channels)


def _key(config: ClientConfig) -> tuple[object, ...]:
    return config.aeron_dir, config.ingress_channels, config.recorder, config.recorders


def _find_shared(config: ClientConfig) -> SharedAddresses | None:
    key, references = _key(config), _shared.valuerefs()  # a copy, because other threads open links
    return next((shared for reference in references if (shared := reference()) and shared.key == key), None)
