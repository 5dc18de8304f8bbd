"""The Aeron resources of a node or a cluster member: media driver, client, subscriptions and counters."""

import os
from collections.abc import Callable
from contextlib import ExitStack, suppress
from typing import Any

from seriatim._common.log import Log
from seriatim._native import ffi, lib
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
from seriatim.config import DURABILITIES, NodeConfig
from seriatim.errors import NodeFailed
from seriatim.metrics.counters import NODE, NODE_PARTS
from seriatim.sequencer.node.ingress import open_ingress
from seriatim.sequencer.node.native_users import native_assigned, native_users
from seriatim.sequencer.node.retention import Retention
from seriatim.sequencer.node.watchdog import Watchdog, WatchedJournal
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


def start_own_driver(stack: ExitStack, config: NodeConfig) -> None:
    """Start the embedded media driver until `stack` closes, if the node has one."""
    if config.own_driver:
        stack.enter_context(start_driver(config.aeron_dir, config.low_latency and needs_hot_driver(config.ingress)))
        # Not earlier: a starting driver empties its directory.
        lock_channels(stack, INGRESS, config.aeron_dir, config.ingress)


class NodeResources:
    """An Aeron client with a node's subscriptions and counters, open until `stack` closes. Keep a reference to it while
    the native node lives, because garbage collection closes the subscriptions and counters.
    """

    def __init__(self, stack: ExitStack, config: NodeConfig, journal_id: bytes) -> None:
        self._config = config
        self.aeron = aeron = stack.enter_context(Aeron(config.aeron_dir, name="seriatim-node"))
        self._subscriptions = [open_ingress(aeron, channel) for channel in config.ingress]
        labels = counter_labels()
        plain_labels = [label for label in labels if "{" not in label]
        self._counters = aeron.add_counters(COUNTER_TYPE_ID, plain_labels, journal_id)
        self._counters += aeron.add_counters(NODE_PARTS, labels[len(plain_labels) :], journal_id)
        self._wall_ahead = ffi.cast("int64_t *", self._counters[labels.index(WALL_AHEAD)].address)
        self._free_bytes = aeron.add_counter(COUNTER_TYPE_ID, "disk free bytes", journal_id)
        self._asleep = add_asleep_counter(aeron)
        self.native_config = self._native_config()
        """The `seriatim_node_config_t`."""

    def watchdog(
        self, journal: WatchedJournal, set_intake_stopped: Callable[[bool], None], retention: Retention | None
    ) -> Watchdog:
        """A watchdog that reads and writes these counters."""
        return Watchdog(
            journal,
            lambda: self._wall_ahead[0],
            self._publish_free_bytes,
            set_intake_stopped,
            log=log,
            retention=retention,
        )

    def _publish_free_bytes(self) -> None:
        # The watchdog reports a moved journal, and the agent an Aeron client that has timed out.
        with suppress(OSError, DriverTimeoutError, ClientTimeoutError, ConductorServiceTimeoutError):
            disk = os.statvfs(self._config.journal)
            self._free_bytes.value = disk.f_bavail * disk.f_frsize

    def _native_config(self) -> Any:
        config = self._config
        subscriptions = ffi.new("aeron_subscription_t *[]", [ingress.pointer for ingress in self._subscriptions])
        counters = ffi.new("int64_t *[]", [ffi.cast("int64_t *", counter.address) for counter in self._counters])
        (users, keys), assigned = native_users(config), native_assigned(config)
        self._arrays = (subscriptions, counters, users, keys, assigned)  # the struct points to them
        fields = {
            "client": self.aeron.pointer,
            "subscriptions": subscriptions,
            "subscription_count": len(subscriptions),
            "counters": counters,
            "asleep": ffi.cast("int64_t *", self._asleep.address),
            "users": users,
            "user_count": len(keys),
            "assigned": assigned,
            "assigned_count": len(assigned),
            "nonce_seed": list(os.urandom(32)),
            "tick_interval_ns": config.tick_interval_ns,
            "session_expiry_ns": config.session_expiry_ns,
            "park_max_ns": config.park_max_ns,
            "backlog_bytes": config.backlog_bytes,
            "room_orders": config.room_orders,
            "logic_version": config.logic_version or 0,
            "durability": DURABILITIES[config.durability],
            "hot": config.low_latency,
            "answers_beyond_loopback": config.listen_beyond_loopback,
            "listed_users_only": config.listed_users_only,
        }
        return ffi.new("seriatim_node_config_t *", fields)


def counter_labels() -> list[str]:
    """The labels of a node's counters."""
    labels = []
    while label := lib.seriatim_node_counter_label(len(labels)):
        text = ffi.string(label)
        assert isinstance(text, bytes)
        labels.append(text.decode())
    if not labels:
        raise NodeFailed("the native library defines no counters; it was built from another version")
    return labels
