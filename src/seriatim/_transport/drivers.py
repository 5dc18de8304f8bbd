"""Starts and checks media drivers with Seriatim's settings."""

import os
import shutil
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from seriatim._common.limits import CLIENT_BYTES, CLIENT_TERM_BYTES, DRIVER_BYTES, DRIVER_SETTINGS, DRIVER_TIMEOUT_MS
from seriatim._native import lib
from seriatim.aeron import (
    Aeron,
    AeronError,
    Counter,
    DriverActiveError,
    DriverDeniedError,
    MediaDriver,
    is_driver_active,
)
from seriatim.aeron.driver_settings import AERON_NAMES
from seriatim.aeron.liveness import is_dir_in_use
from seriatim.config import CNC_FILE, IPC, driver_folder
from seriatim.errors import ConfigError

CORES_FOR_A_SPINNING_DRIVER = 4
STAT_BLOCK_BYTES = 512
ASLEEP_COUNTER_TYPE_ID = lib.SERIATIM_FUTEX_WORD_TYPE_ID
"""Type of the Aeron counters that hold the futex words of parked threads: `aeron/io/src/parking.rs`."""
UDP_BATCHING = {"sender_io_vector_capacity": 32, "max_messages_per_send": 32, "poller_iteration_threshold": 1}
"""Settings that save system calls. None is applied if an Aeron environment variable sets any of them."""
OVERRIDES: dict[tuple[str, ...], tuple[str, ...]] = {
    tuple(UDP_BATCHING): tuple(f"AERON_{AERON_NAMES[name].upper()}" for name in UDP_BATCHING),
    ("timer_interval_ns",): ("AERON_TIMER_INTERVAL",),
    ("mtu_bytes",): ("AERON_MTU_LENGTH",),
}
"""Maps groups of settings to Aeron's environment variables. If one of those is set, the group is left to Aeron."""
LIVENESS_SETTINGS = ("client_liveness_timeout_ns", "image_liveness_timeout_ns")


def start_driver(aeron_dir: str, spins: bool = False, liveness_s: float | None = None) -> MediaDriver:
    """Start an embedded driver in shared threading mode. It parks when idle, unless it `spins`.

    `liveness_s` is the liveness timeout of clients and images; see `limits` for the default.
    """
    aeron_dir = driver_folder(aeron_dir)
    check_startable(aeron_dir)
    overridden = {name for names, variables in OVERRIDES.items() if any(map(os.getenv, variables)) for name in names}
    settings: dict[str, Any] = {
        name: value for name, value in (DRIVER_SETTINGS | UDP_BATCHING).items() if name not in overridden
    }
    if liveness_s is not None:
        settings |= dict.fromkeys(LIVENESS_SETTINGS, round(liveness_s * 1e9))
    return MediaDriver(aeron_dir, idle="spin" if spins else "backoff", **settings)


def check_startable(aeron_dir: str) -> None:
    """Raise ConfigError, DriverActiveError or DriverDeniedError if no driver can start in `aeron_dir`."""
    is_active = is_dir_in_use(aeron_dir, DRIVER_TIMEOUT_MS)
    check_deletable(aeron_dir)
    if is_active:
        raise DriverActiveError(
            f"a media driver is running in {aeron_dir}: have a node use it (seriatim node --external-driver, in Python "
            "NodeConfig(own_driver=False)), or start another beside it with --aeron-dir NAME (NodeConfig(aeron_dir=…))"
        )
    if (free := available_bytes(aeron_dir)) < DRIVER_BYTES:
        raise ConfigError(
            f"a media driver needs {DRIVER_BYTES >> 20} MiB in {aeron_dir}, and {CLIENT_BYTES >> 20} MiB more for each "
            f"client, but only {free >> 20} MiB are free. Free some space (in a container, raise --shm-size), "
            "or specify another directory (--aeron-dir)"
        )


def available_bytes(aeron_dir: str) -> int:
    """Return the space available to a new driver in `aeron_dir`, including a dead driver's files, which it deletes."""
    folder = Path(aeron_dir)
    reclaimable = sum(path.stat().st_blocks * STAT_BLOCK_BYTES for path in folder.rglob("*")) if folder.is_dir() else 0
    existing = next(parent for parent in (folder, *folder.parents) if parent.is_dir())
    return shutil.disk_usage(existing).free + reclaimable


def is_driver_running(aeron_dir: str) -> bool:
    """True if a driver runs in `aeron_dir`. False while one starts or stops, because its CnC file is then unreadable.

    Raises DriverDeniedError if this user may not use the driver.
    """
    try:
        return is_driver_active(aeron_dir)
    except DriverDeniedError:
        raise
    except (AeronError, OSError):
        return False


def cnc_inode_of(aeron_dir: str) -> int | None:
    """Return the inode of the CnC file, if there is one. It shows a driver's restart long before Aeron's timeout."""
    try:
        return os.stat(Path(aeron_dir) / CNC_FILE).st_ino
    except OSError:
        return None


def check_running(aeron_dir: str) -> None:
    """Raise ConfigError if no driver runs in `aeron_dir`, DriverDeniedError if this user may not use it."""
    if not is_driver_running(aeron_dir):
        raise ConfigError(
            f"no media driver is running in {aeron_dir}; start one with `seriatim driver --aeron-dir {aeron_dir}`"
        )


def check_deletable(aeron_dir: str) -> None:
    """Raise ConfigError unless `aeron_dir` is missing, empty or a driver directory, because a driver deletes it."""
    folder = Path(aeron_dir)
    if folder.exists() and (not folder.is_dir() or (any(folder.iterdir()) and not (folder / CNC_FILE).exists())):
        raise ConfigError(
            f"{aeron_dir} is not a media driver directory, and a driver would delete it; choose a new directory"
        )


def needs_hot_driver(channels: Iterable[str]) -> bool:
    """True if a spinning driver would help: some channel is not IPC, and a core remains for the node."""
    network = any(not channel.startswith(IPC) for channel in channels)
    return network and (os.cpu_count() or 1) >= CORES_FOR_A_SPINNING_DRIVER


def add_asleep_counter(aeron: Aeron) -> Counter:
    """Add the counter that holds the futex word of this client's reader thread, which senders on the same driver wake.
    Call it before adding a stream, because a sender looks the counter up only once.
    """
    return aeron.add_counter(ASLEEP_COUNTER_TYPE_ID, "asleep")


def with_small_terms(channel: str) -> str:
    """Return `channel` with a client's term length, unless it already has a term length."""
    if "term-length=" in channel:
        return channel
    return f"{channel}{'|' if '?' in channel else '?'}term-length={CLIENT_TERM_BYTES}"
