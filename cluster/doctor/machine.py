"""Checks this machine's disk, shared memory, socket buffers, clock and certificates."""

import os
import re
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

from seriatim._common.limits import CLIENT_BYTES, FOLLOWER_TERM_BYTES
from seriatim._transport.drivers import available_bytes, is_driver_running
from seriatim.aeron import Channel
from seriatim.auth.certificates import EXPIRY_WARNING, first_expiry
from seriatim.cluster.doctor.finding import Finding
from seriatim.cluster.doctor.ports import Channels
from seriatim.errors import ConfigError, SeriatimError

# The limits of the alerts DiskSlow, DiskFullSoon and CertificateExpiring.
FLUSH_S_MAX = 0.02
FREE_DISK_BYTES_MIN = 2 * 10**9

FLUSHES, FLUSH_BYTES, FLUSH_PAUSE_S = 15, 4_096, 0.01
"""Few small flushes, with pauses, so that a running node's commits hardly wait for them."""
NODE_MEMORY_BYTES, MEMBER_MEMORY_BYTES = 256 << 20, 512 << 20
"""Shared memory for `seriatim up`. Its start takes up to 89 MiB for a single node, and 352 MiB for a member. The rest
is for subscriptions and queries, of which each takes 27 MiB.
"""
SPARE_MEMORY_BYTES = CLIENT_BYTES + 3 * FOLLOWER_TERM_BYTES
"""Shared memory for one more client, which also recovers events from the recorder."""
SOCKET_BUFFER_BYTES = 128 << 10
"""Aeron's default receive buffer and window."""
READ_CLOCK_STATE = "import ctypes; print(ctypes.CDLL(None).adjtimex(ctypes.create_string_buffer(512)))"
"""It runs in a child, because a service's system call filter may kill the caller of adjtimex(2)."""
TIME_ERROR = 5
CHILD_TIMEOUT_S = 10.0


def check_machine(journal: Path, aeron_dir: str, channels: Channels, memory_bytes: int) -> list[Finding]:
    """Check the resources of a node whose processes need `memory_bytes` of shared memory. Nothing need exist yet."""
    folder = next(path for path in (journal, *journal.absolute().parents) if os.path.isdir(path))
    memory = check_shared_memory(aeron_dir, memory_bytes)
    return [check_disk_space(folder), check_flush(folder), memory, *check_buffers(channels), check_synchronisation()]


def check_disk_space(folder: Path) -> Finding:
    """Check the free space of a journal's disk."""
    disk = shutil.disk_usage(folder)
    if not disk.total:
        return Finding("disk space", "unchecked", f"the file system of {folder} reports no size", "check its quota")
    detail = f"{disk.free >> 20:,} MiB are free in {folder}"
    if disk.free < FREE_DISK_BYTES_MIN:
        remedy = f"keep {FREE_DISK_BYTES_MIN // 10**9} GB free: enlarge the disk, or limit the history with --keep"
        return Finding("disk space", "fault", detail, remedy)
    return Finding("disk space", "ok", detail)


def check_flush(folder: Path) -> Finding:
    """Time the flushes of a file that has no name."""
    times_s: list[float] = []
    try:
        with tempfile.TemporaryFile(dir=folder) as file:
            while len(times_s) < FLUSHES and sum(times_s[1:]) < 1:
                start = time.perf_counter()
                os.pwrite(file.fileno(), os.urandom(FLUSH_BYTES), 0)
                os.fdatasync(file.fileno())
                times_s.append(time.perf_counter() - start)
                time.sleep(FLUSH_PAUSE_S)
    except OSError as error:
        remedy = "run this as the venue's user, who needs a writable directory with free space"
        return Finding("flush time", "fault", f"cannot write in {folder}: {error.strerror}", remedy)
    median_s, remedy = statistics.median(times_s), "give the journal its own SSD with power-loss protection"
    if _is_in_memory(folder):
        return Finding("flush time", "fault", f"{folder} is in memory, so a reboot loses the journal", remedy)
    detail = f"a flush in {folder} takes {1e3 * median_s:.2f} ms, the slowest {1e3 * max(times_s):.2f} ms"
    if median_s > FLUSH_S_MAX:
        return Finding("flush time", "fault", f"{detail}; every order waits for one", remedy)
    return Finding("flush time", "ok", detail)


def _is_in_memory(folder: Path) -> bool:
    device = folder.stat().st_dev
    number = f"{os.major(device)}:{os.minor(device)}".encode()
    mounts = map(bytes.split, Path("/proc/self/mountinfo").read_bytes().splitlines())
    return any(mount[2] == number and mount[mount.index(b"-") + 1] in (b"tmpfs", b"ramfs") for mount in mounts)


def check_shared_memory(aeron_dir: str, venue_bytes: int) -> Finding:
    """Check the space for a venue that has yet to start, or for the next client of a running one."""
    try:
        if is_driver_running(aeron_dir):
            free, needed, user = shutil.disk_usage(aeron_dir).free, SPARE_MEMORY_BYTES, "another client may need"
        else:
            free, needed, user = available_bytes(aeron_dir), venue_bytes, "the venue needs"
    except (OSError, SeriatimError) as error:
        return Finding("shared memory", "unchecked", str(error), "run this as the venue's user")
    detail = f"{free >> 20:,} MiB are free for {aeron_dir}; {user} {needed >> 20} MiB"
    if free < needed:
        remedy = "enlarge it with `mount -o remount,size=SIZE`, or a container's with --shm-size; 1g suits most venues"
        return Finding("shared memory", "fault", detail, remedy)
    return Finding("shared memory", "ok", detail)


def configured_size(channel: str, parameter: str, variable: str, default_bytes: int) -> int:
    """The size in a channel's parameter, or else in the media driver's environment variable. Raises ConfigError."""
    given = dict[str, str](re.findall(r"[?|]([^=|]+)=([^|]*)", channel))
    if not (text := given.get(parameter) or os.environ.get(variable)):
        return default_bytes
    try:
        parameters: Any = Channel.parse(f"aeron:udp?endpoint=localhost:1|{parameter}={text}").parameters
    except SeriatimError as error:
        raise ConfigError(f"{channel if parameter in given else variable}: {error}") from None
    return next(value for name, value in parameters.items() if name != "endpoint")


def check_buffers(channels: Channels) -> Iterator[Finding]:
    """Ask the kernel for the largest buffers that any of the channels needs."""
    for name, option, limit in (("rcvbuf", socket.SO_RCVBUF, "rmem_max"), ("sndbuf", socket.SO_SNDBUF, "wmem_max")):
        setting = f"so-{name}", f"AERON_SOCKET_SO_{name.upper()}", SOCKET_BUFFER_BYTES
        wanted = max(configured_size(channel, *setting) for _, channel in [("", ""), *channels])
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as udp:
            udp.setsockopt(socket.SOL_SOCKET, option, wanted)
            granted = udp.getsockopt(socket.SOL_SOCKET, option) // 2  # Linux doubles it, for its own overhead
        detail = f"so-{name} gets {granted >> 10:,} of {wanted >> 10:,} KiB"
        if granted < wanted:
            yield Finding("socket buffers", "fault", detail, f"set `sysctl net.core.{limit}={wanted}` on the host")
        else:
            yield Finding("socket buffers", "ok", detail)


def check_synchronisation() -> Finding:
    """Ask the kernel whether a time service disciplines its clock."""
    state, command = -1, [sys.executable, "-I", "-S", "-c", READ_CLOCK_STATE]
    with suppress(OSError, ValueError, subprocess.SubprocessError):
        state = int(subprocess.check_output(command, stderr=subprocess.DEVNULL, timeout=CHILD_TIMEOUT_S))
    if state < 0:
        return Finding("time service", "unchecked", "the clock's state cannot be read", "see `timedatectl` on the host")
    if state == TIME_ERROR:
        remedy = "run systemd-timesyncd, or chrony with `rtcsync`, on the host"
        return Finding("time service", "warning", "the kernel reports that its clock is not synchronised", remedy)
    return Finding("time service", "ok", "the clock is synchronised")


def check_expiry(file: Path) -> Finding:
    """Check the certificate in a PEM file that expires first."""
    try:
        if (expiry := first_expiry(file)) is None:
            return Finding("certificate", "fault", f"{file} has no certificate", "name a PEM file that has one")
    except ConfigError as error:
        return Finding("certificate", "fault", str(error), "correct the file's name or permissions")
    left, detail = expiry.not_after - datetime.now(UTC), f"{file} is valid until {expiry.not_after:%Y-%m-%d %H:%M} UTC"
    if left < EXPIRY_WARNING:
        result = "warning" if left > timedelta() else "fault"
        remedy = "renew it, and run `seriatim admin reload`; one that renews itself needs its node to run"
        return Finding("certificate", result, detail, remedy)
    return Finding("certificate", "ok", detail)
