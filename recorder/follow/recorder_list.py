"""The recorders among which a remote follower fails over."""

import time
from collections.abc import Callable, Sequence
from typing import Any, Protocol, Self, runtime_checkable

from seriatim._core import client as core
from seriatim._transport.discovery import addresses_of, open_reader_link, with_learned_members
from seriatim._transport.link_settings import LinkSettings, reader_settings
from seriatim.config import ClientConfig, default_aeron_dir, driver_folder

SETTINGS_CHECK_S = 0.5
"""Interval at which a follower looks for changes to its cluster file."""


@runtime_checkable
class ClusterChannels(Protocol):
    """Recorder channels that come from a cluster file."""

    def client_config(self, **settings: Any) -> ClientConfig:
        """Return the settings of a client of that cluster."""
        ...


class RecorderList:
    """A link to the recorders in the `settings`, which may change, and to those that a cluster's members advertise. It
    keeps what it has learned from one stream to the next.
    """

    def __init__(self, settings: Callable[[], LinkSettings], preferred: str | None = None) -> None:
        self._current_settings, self._preferred = settings, preferred
        self._settings, self._check_at = settings(), 0.0
        self._link: core.Link | None = None

    @classmethod
    def of_channels(cls, channels: Sequence[str], reconnect_s: float, **settings: Any) -> Self:
        """The given recorders. `settings` are `aeron_dir`, `egress`, `tls_ca`, `user` and `key`."""
        settings["aeron_dir"] = driver_folder(settings["aeron_dir"] or default_aeron_dir())
        if isinstance(channels, ClusterChannels):
            config = channels.client_config(reconnect_s=reconnect_s, **settings)
            return cls(lambda: reader_settings(config.current()))
        fixed = reader_settings(ClientConfig())._replace(
            members=(), uses_default_recorder=False, learns_recorders=False, reconnect_s=reconnect_s, **settings
        )
        return cls(lambda: fixed._replace(recorders=tuple(channels)))

    @classmethod
    def of_client(cls, config: ClientConfig) -> Self:
        """The recorders of a client, beginning with the leader's if that is known."""
        learned = with_learned_members(config)
        return cls(lambda: reader_settings(learned.current()), addresses_of(config).leaders_recorder)

    @property
    def link(self) -> core.Link:
        """The open link. A forked child gets its own."""
        if self._link is None or self._link.is_forked:
            self._link = open_reader_link(self._settings)
            self._link.prefer_recorder(self._preferred or "")
        return self._link

    def follow_settings(self) -> None:
        """Adopt the changes to the settings, at intervals."""
        if (now := time.monotonic()) >= self._check_at:
            self._check_at = now + SETTINGS_CHECK_S
            if (settings := self._current_settings()) != self._settings:
                self._settings = settings
                self.link.reconfigure(settings)

    def close(self) -> None:
        """Close the link, and with it the streams."""
        link, self._link = self._link, None
        if link is not None and not link.is_forked:
            link.close()
