"""The Aeron resources of a node or a cluster member: media driver, client, subscriptions and counters."""

import os
from collections.abc import Callable
from contextlib import ExitStack, suppress
from typing import Any

from seriatim._common.log import Log
from seriatim._core.node import counter_labels
from seriatim._core.tls import ServerCertificate
from seriatim._native import ffi
from seriatim._transport.driver_warnings import DriverWarnings
from seriatim._transport.drivers import (
    add_asleep_counter,
    check_running,
    check_startable,
    needs_hot_driver,
    start_driver,
)
from seriatim.aeron import (
    Aeron,
    ClientTimeoutError,
    ConductorServiceTimeoutError,
    DriverActiveError,
    DriverTimeoutError,
)
from seriatim.auth._holders import Holders, Secret
from seriatim.auth.users import accepted_keys
from seriatim.config import DURABILITIES, NodeConfig
from seriatim.metrics.counters import NODE, NODE_PARTS
from seriatim.schemas import AssignedKind, TopicRight
from seriatim.sequencer.node.ingress import open_ingress
from seriatim.sequencer.node.retention import Retention
from seriatim.sequencer.node.watchdog import Watchdog, WatchedJournal
from seriatim.sequencer.replica import native_name
from seriatim.sequencer.service.channel_lock import INGRESS, check_no_running_node, lock_channels

log = Log("seriatim.node")

COUNTER_TYPE_ID = NODE
"""Type id of a node's Aeron counters. The label names the counter, and the key is the journal's cluster id."""

WALL_AHEAD = "wall clock ahead ns"


def check_driver(stack: ExitStack, config: NodeConfig) -> None:
    """Check the driver and the channels early, before a new journal of hundreds of MiB is created in vain."""
    if config.own_driver:
        try:
            check_startable(config.aeron_dir)
        except DriverActiveError:
            check_no_running_node(config.aeron_dir)
            raise
    else:
        check_running(config.aeron_dir)
        lock_channels(stack, INGRESS, config.aeron_dir, config.ingress)


def start_embedded_driver(stack: ExitStack, config: NodeConfig) -> None:
    """Run the node's embedded media driver, if it has one, until `stack` closes."""
    if config.own_driver:
        stack.enter_context(start_driver(config.aeron_dir, config.low_latency and needs_hot_driver(config.ingress)))
        # Not earlier: a starting driver empties its directory.
        lock_channels(stack, INGRESS, config.aeron_dir, config.ingress)


class NodeResources:
    """An Aeron client with a node's subscriptions and counters, open until `stack` closes. Keep a reference to it while
    the native node lives, because garbage collection closes the subscriptions and counters.
    """

    def __init__(
        self, stack: ExitStack, config: NodeConfig, journal_id: bytes, certificate: ServerCertificate | None = None
    ) -> None:
        self._config, self._journal_id, self._certificate = config, journal_id, certificate
        self.aeron = aeron = stack.enter_context(Aeron(config.aeron_dir, name="seriatim-node"))
        self._warnings = stack.enter_context(DriverWarnings(aeron.dir, "seriatim.node"))
        self._subscriptions = [open_ingress(aeron, channel) for channel in config.ingress]
        labels = counter_labels()
        plain_labels = [label for label in labels if "{" not in label]
        self._counters = aeron.add_counters(COUNTER_TYPE_ID, plain_labels, journal_id)
        self._counters += aeron.add_counters(NODE_PARTS, labels[len(plain_labels) :], journal_id)
        self._wall_ahead = ffi.cast("int64_t *", self._counters[labels.index(WALL_AHEAD)].address)
        self._free_bytes = aeron.add_counter(COUNTER_TYPE_ID, "disk free bytes", journal_id)
        self._asleep = add_asleep_counter(aeron)
        self.native_config = self._native_config()
        """The configuration of the native node."""

    def watchdog(
        self, journal: WatchedJournal, set_intake_stopped: Callable[[bool], None], retention: Retention | None
    ) -> Watchdog:
        """A watchdog that reads and writes these counters."""
        return Watchdog(
            journal,
            lambda: self._wall_ahead[0],
            self._publish_free_bytes,
            set_intake_stopped,
            log_driver_warnings=self._warnings.log_new,
            log=log,
            retention=retention,
        )

    def _publish_free_bytes(self) -> None:
        # These errors are reported elsewhere: a moved journal by the watchdog, an Aeron timeout by the agent.
        with suppress(OSError, DriverTimeoutError, ClientTimeoutError, ConductorServiceTimeoutError):
            disk = os.statvfs(self._config.journal)
            self._free_bytes.value = disk.f_bavail * disk.f_frsize

    def _native_config(self) -> dict[str, Any]:
        config = self._config
        return {
            "journal": os.fspath(config.journal),
            "journal_id": self._journal_id,
            "client": _address(self.aeron.pointer),
            "subscriptions": [_address(ingress.pointer) for ingress in self._subscriptions],
            "counters": [counter.address for counter in self._counters],
            "asleep": self._asleep.address,
            **native_users(config),
            "nonce_seed": os.urandom(32),
            "tick_interval_ns": config.tick_interval_ns,
            "park_max_ns": config.park_max_ns,
            "backlog_bytes": config.backlog_bytes,
            "room_orders": config.room_orders,
            "logic_version": config.logic_version or 0,
            "durability": DURABILITIES[config.durability],
            "hot": config.low_latency,
            "certificate": self._certificate,
            "requires_tls": config.require_tls,
            "responds_beyond_loopback": config.listen_beyond_loopback,
        }


def native_users(config: NodeConfig, holders: Holders | None = None, salt: str = "") -> dict[str, Any]:
    """The part of the native configuration that a reload replaces. Without `holders`, the log gets no digests."""
    if holders:
        holders.update({user.name: Secret(bytes(user.key).hex(), salt) for user in config.users})
        holders.save()
    keys = accepted_keys(config.users, config.key, config.retiring_key)
    return {
        "users": [(native_name(name), bytes(key), int(roles)) for name, key, roles in keys],
        "listed": {
            native_name(user.name): holders.digest(user.name) if holders else bytes(16) for user in config.users
        },
        "assigned": [
            (native_name(user.name), kind, first, last)
            for user in config.users
            for kind in AssignedKind
            for first, last in user.owned(kind)
        ],
        "granted": [
            (native_name(user.name), right, topic)
            for user in config.users
            for right, topics in ((TopicRight.PUBLISH, user.publish_topics), (TopicRight.REPLY, user.reply_topics))
            for topic in topics
        ],
        "listed_users_only": config.listed_users_only,
        "session_expiry_ns": config.session_expiry_ns,
        "idempotency_keys": config.idempotency_keys,
        "idempotency_key_life_ns": config.idempotency_key_life_ns,
    }


def _address(pointer: Any) -> int:
    return int(ffi.cast("uintptr_t", pointer))
