"""Media drivers as this system wants them."""

import os
import shutil
from collections.abc import Iterable
from pathlib import Path

from seriatim._common.limits import CLIENT_BYTES, CLIENT_TERM_BYTES, DRIVER_BYTES, DRIVER_SETTINGS, DRIVER_TIMEOUT_MS
from seriatim._native import lib
from seriatim.aeron import (
    Aeron,
    AeronError,
    Counter,
    DriverActiveError,
    DriverDeniedError,
    ImageRejectedError,
    MediaDriver,
    is_driver_active,
)
from seriatim.aeron.liveness import is_taken
from seriatim.config import CNC_FILE, IPC, driver_folder
from seriatim.errors import ConfigError, Disconnected

CORES_FOR_A_SPINNING_DRIVER = 4
STAT_BLOCK_BYTES = 512
ASLEEP_COUNTER_TYPE_ID = lib.SERIATIM_FUTEX_WORD_TYPE_ID
"""Type of the Aeron counters in which threads say that they sleep: `aeron/io/src/parking.rs`."""
LIVENESS_SETTINGS = ("client_liveness_timeout_ns", "image_liveness_timeout_ns")


def start_driver(aeron_dir: str, spins: bool = False, liveness_s: float | None = None) -> MediaDriver:
    """Starts a driver in this process. It shares one thread for all its work, and naps when idle unless it `spins`.

    `liveness_s`: a client or an image that gave no sign of life for so long is gone; see `limits` for the default.
    """
    aeron_dir = driver_folder(aeron_dir)
    check_startable(aeron_dir)
    settings = dict(DRIVER_SETTINGS)
    if liveness_s is not None:
        settings |= dict.fromkeys(LIVENESS_SETTINGS, round(liveness_s * 1e9))
    return MediaDriver(aeron_dir, idle="spin" if spins else "backoff", **settings)


def check_startable(aeron_dir: str) -> None:
    """Raises ConfigError, DriverActiveError or DriverDeniedError if no driver can be started there, before anything is
    made for it."""
    is_active = is_taken(aeron_dir, DRIVER_TIMEOUT_MS)
    refuse_strangers(aeron_dir)
    if is_active:
        raise DriverActiveError(
            f"a media driver is running in {aeron_dir}: have a node use it (seriatim node --outside-driver, in Python "
            "NodeConfig(own_driver=False)), or start another beside it with --aeron-dir NAME (NodeConfig(aeron_dir=…))"
        )
    if (free := room_bytes(aeron_dir)) < DRIVER_BYTES:
        raise ConfigError(
            f"a media driver needs {DRIVER_BYTES >> 20} MiB in {aeron_dir}, and {CLIENT_BYTES >> 20} MiB more for each "
            f"client, where {free >> 20} MiB are free. Make room there (a container's /dev/shm grows with --shm-size), "
            "or name a folder elsewhere (--aeron-dir)"
        )


def room_bytes(aeron_dir: str) -> int:
    """What a driver that starts in this folder would find free; files of a dead one go when it does."""
    folder = Path(aeron_dir)
    left = sum(path.stat().st_blocks * STAT_BLOCK_BYTES for path in folder.rglob("*")) if folder.is_dir() else 0
    there = next(parent for parent in (folder, *folder.parents) if parent.is_dir())
    return shutil.disk_usage(there).free + left


def driver_runs(aeron_dir: str) -> bool:
    """Whether a driver lives there. One that begins or ends just now has a file that cannot be read: it does not.

    Raises DriverDeniedError if it is one that this user may not use.
    """
    try:
        return is_driver_active(aeron_dir)
    except DriverDeniedError:
        raise
    except (AeronError, OSError):
        return False


def check_running(aeron_dir: str) -> None:
    """Raises ConfigError if no driver runs there, DriverDeniedError if this user may not use it."""
    if not driver_runs(aeron_dir):
        raise ConfigError(
            f"no media driver runs in {aeron_dir}; start one with `seriatim driver --aeron-dir {aeron_dir}`"
        )


def refuse_strangers(aeron_dir: str) -> None:
    """Aeron deletes the folder that a driver is given. Raises ConfigError unless it is new, empty, or a driver's."""
    folder = Path(aeron_dir)
    if folder.exists() and (not folder.is_dir() or (any(folder.iterdir()) and not (folder / CNC_FILE).exists())):
        raise ConfigError(
            f"{aeron_dir} is not a media driver directory, and a driver would delete it; choose a new directory"
        )


def needs_hot_driver(channels: Iterable[str]) -> bool:
    """Whether a driver that spins would help: IPC does not pass through it, and it must leave the node a core."""
    network = any(not channel.startswith(IPC) for channel in channels)
    return network and (os.cpu_count() or 1) >= CORES_FOR_A_SPINNING_DRIVER


def check_accepted(aeron: Aeron) -> None:
    """Raises Disconnected, with what the other side says, if that has let go of a stream of ours."""
    for error in aeron.take_errors():
        if isinstance(error, ImageRejectedError):
            raise Disconnected(str(error)) from error


def add_asleep_counter(aeron: Aeron) -> Counter:
    """In which the thread that reads the streams of this client says that it sleeps: whoever sends it something over
    the same driver wakes it. Before there is a stream, because the sender looks for it once."""
    return aeron.add_counter(ASLEEP_COUNTER_TYPE_ID, "asleep")


def with_small_terms(channel: str) -> str:
    """The channel as a client sends on it, unless it says itself how long its terms are."""
    if "term-length=" in channel:
        return channel
    return f"{channel}{'|' if '?' in channel else '?'}term-length={CLIENT_TERM_BYTES}"
