"""The media driver, which owns Aeron's sockets and shared memory. One driver can serve a whole machine."""

import errno
import os
import shutil
import tempfile
import warnings
from collections.abc import Sequence
from enum import IntEnum
from pathlib import Path
from types import TracebackType
from typing import Any, Self, Unpack

from seriatim._core.driver_lock import remove_dead
from seriatim.aeron._gate import Gate, ResourceKind, close_at_exit
from seriatim.aeron._library import ffi, lib
from seriatim.aeron.counters import CountersReader
from seriatim.aeron.driver_settings import AERON_NAMES, DriverSettings
from seriatim.aeron.errors import (
    AeronError,
    ConfigurationError,
    DriverActiveError,
    StorageSpaceError,
    check,
    last_error,
)
from seriatim.aeron.idle import idle_arguments
from seriatim.aeron.liveness import DriverLock, is_dir_in_use
from seriatim.aeron.logs import CncFile, ErrorRecord, LossRecord

_AGENTS = ("conductor", "sender", "receiver", "sharednetwork", "shared")
DEFAULT_IDLE = "backoff:10,20,1000,2000000"
"""The default idle strategy. Except in shared mode, it spins, yields, and then parks from 1 µs to 2 ms."""
_PATH_BYTES_MAX = 300  # Aeron builds file names below the directory in buffers of 384 bytes


class ThreadingMode(IntEnum):
    """The driver's threading mode. All but ``INVOKER`` add a thread that allocates log buffers."""

    DEDICATED = 0
    """Three threads: conductor, sender, receiver. For four or more cores."""
    SHARED_NETWORK = 1
    """Two threads: one for the conductor, and one for sender and receiver."""
    SHARED = 2
    """One thread for all three agents."""
    INVOKER = 3
    """No thread: the caller runs :meth:`MediaDriver.do_work`."""


class MediaDriver:
    """A driver inside this process; it stops with :meth:`close`, the ``with`` block or the process.

    Without `dir` it creates a private directory in shared memory, which is removed at close. Idle strategies are
    ``noop``, ``spin``, ``yield``, ``sleeping``, ``backoff``, ``backoff:spins,yields,min_ns,max_ns`` and
    ``sleeping:ns``. In shared mode, the default strategy and plain ``backoff`` park until the driver is woken or has a
    timer due, and threads of this process send their own datagrams. In the other modes they park for up to 2 ms and
    1 ms. `idle` applies to all agents, and the other `*_idle` arguments to one each.
    `settings` are those of :class:`DriverSettings`.

    To inject loss, set `AERON_UDP_CHANNEL_INCOMING_INTERCEPTORS=loss` and
    `AERON_UDP_CHANNEL_TRANSPORT_BINDINGS_LOSS_ARGS="rate=0.1|recv-msg-mask=0xE|seed=7"` in the environment.

    Raises :class:`DriverActiveError` if a driver runs in `dir`, :class:`ConfigurationError` for an invalid setting,
    :class:`StorageSpaceError` if there is no space for the driver's own files, and otherwise :class:`AeronError` with
    Aeron's message. A directory left by a dead driver is replaced; ``dir_delete_on_start=False`` first saves its error
    log beside it.
    """

    def __init__(
        self,
        dir: str | os.PathLike[str] | None = None,  # noqa: A002
        *,
        threading_mode: ThreadingMode = ThreadingMode.SHARED,
        idle: str = DEFAULT_IDLE,
        conductor_idle: str | None = None,
        sender_idle: str | None = None,
        receiver_idle: str | None = None,
        shared_network_idle: str | None = None,
        shared_idle: str | None = None,
        driver_timeout_ms: int = 10_000,
        dir_delete_on_start: bool = True,
        dir_delete_on_shutdown: bool = True,
        **settings: Unpack[DriverSettings],
    ) -> None:
        idles = dict(
            zip(_AGENTS, (conductor_idle, sender_idle, receiver_idle, shared_network_idle, shared_idle), strict=True)
        )
        strategies = {agent: idle_arguments(strategy or idle) for agent, strategy in idles.items()}
        all_settings: dict[str, Any] = {
            "dir_delete_on_start": dir_delete_on_start,
            "dir_delete_on_shutdown": dir_delete_on_shutdown,
            "dir_warn_if_exists": False,
            "driver_timeout_ms": driver_timeout_ms,
            **settings,
        }
        self._own_dir = dir is None
        self._invoker = threading_mode is ThreadingMode.INVOKER
        self._dir = _fresh_dir() if dir is None else os.fspath(dir)
        _check_dir(self._dir, driver_timeout_ms)
        try:
            self._gate = self._launch(ThreadingMode(threading_mode), strategies, all_settings)
        except BaseException:
            if self._own_dir:
                shutil.rmtree(self._dir, ignore_errors=True)
            raise
        close_at_exit(self, driver=True)

    def _launch(
        self, mode: ThreadingMode, strategies: dict[str, tuple[str, str | None]], settings: dict[str, Any]
    ) -> Gate:
        context = ffi.new("aeron_driver_context_t **")
        check(lib.aeron_driver_context_init(context), "driver context")
        driver = ffi.new("aeron_driver_t **")
        try:
            _configure(context[0], self._dir, mode, strategies, settings)
            if lib.aeron_driver_init(driver, context[0]) < 0:
                raise self._launch_error(last_error(f"media driver in {self._dir}"), context[0])
            try:
                if mode is ThreadingMode.SHARED:
                    check(lib.seriatim_driver_add_resource_thread(driver[0]), f"media driver in {self._dir}")
                # Survive steps of the wall clock; see io/c/clock_steps.c.
                check(lib.seriatim_driver_survive_clock_steps(driver[0]), f"media driver in {self._dir}")
                if mode is ThreadingMode.SHARED:
                    parks = strategies["shared"] in map(idle_arguments, ("backoff", DEFAULT_IDLE))
                    check(lib.seriatim_driver_install_parking(driver[0], parks), f"media driver in {self._dir}")
                self._lock = DriverLock(self._dir)
                check(lib.aeron_driver_start(driver[0], self._invoker), f"media driver in {self._dir}")
            except BaseException:
                lib.seriatim_driver_close(driver[0])
                raise
        except BaseException:
            lib.aeron_driver_context_close(context[0])
            raise
        return Gate(ResourceKind.DRIVER, driver[0], f"media driver in {self._dir}", context=context[0])

    def _launch_error(self, error: AeronError, context: Any) -> AeronError:
        if error.code == errno.EBUSY:
            return DriverActiveError(str(error), error.code)
        if error.code != errno.ENOSPC:
            return error
        # Aeron emptied the directory before it created files, so it holds only our incomplete ones.
        shutil.rmtree(self._dir, ignore_errors=True)
        needed, free = _driver_files_bytes(context) / 2**20, shutil.disk_usage(Path(self._dir).parent).free / 2**20
        return StorageSpaceError(
            f"a media driver needs {needed:.0f} MiB in {self._dir} for its own files, in addition to its streams, and "
            f"{free:.0f} MiB are free: free some space there (a container's /dev/shm grows with --shm-size), or choose "
            "another directory",
            error.code,
        )

    @property
    def dir(self) -> str:
        """The directory that clients connect to."""
        return self._dir

    @property
    def closed(self) -> bool:
        """True once :meth:`close` was called."""
        return self._gate.closed

    def do_work(self) -> int:
        """Run one duty cycle of the driver, in mode ``INVOKER``. Returns the work count."""
        with self._gate as driver:
            if not self._invoker:
                raise ConfigurationError("do_work is for threading_mode=ThreadingMode.INVOKER")
            return check(lib.aeron_driver_main_do_work(driver), "media driver")

    def errors(self) -> Sequence[ErrorRecord]:
        """The distinct errors that the driver has logged."""
        with CncFile(self._dir) as cnc:
            return cnc.errors()

    def losses(self) -> Sequence[LossRecord]:
        """The gaps that receivers have seen."""
        with CncFile(self._dir) as cnc:
            return cnc.losses()

    def counters(self) -> CountersReader:
        """The driver's counters, live as long as the reader is open."""
        return CncFile(self._dir).counters

    def close(self) -> None:
        """Stop the driver. Idempotent. Clients that are still connected time out."""
        if not self._gate.closed:
            check(self._gate.close(), f"closing the media driver in {self._dir}")
            self._lock.close()
            if self._own_dir:
                shutil.rmtree(self._dir, ignore_errors=True)

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, exc_type: type[BaseException] | None, exc: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self.close()

    def __del__(self, _warn: Any = warnings.warn) -> None:
        gate = getattr(self, "_gate", None)
        if gate is not None and not gate.closed:
            _warn(f"unclosed {gate.name}", ResourceWarning, source=self)
            self.close()

    def __repr__(self) -> str:
        return f"MediaDriver(dir={self._dir!r}{', closed' if self.closed else ''})"


def _fresh_dir() -> str:
    parent = "/dev/shm" if os.access("/dev/shm", os.W_OK) else tempfile.gettempdir()
    remove_dead(parent, prefix := "aeron-seriatim-")
    return tempfile.mkdtemp(prefix=prefix, dir=parent)


def _check_dir(path: str, driver_timeout_ms: int) -> None:
    if not path or "\0" in path or len(path.encode()) > _PATH_BYTES_MAX:
        raise ConfigurationError(f"the directory must have 1 to {_PATH_BYTES_MAX} bytes and no NUL: {path!r}")
    if Path(path).exists() and not Path(path).is_dir():
        raise ConfigurationError(f"{path} is not a directory")
    if is_dir_in_use(path, driver_timeout_ms):
        raise DriverActiveError(f"a media driver is running in {path}: connect to it, or choose another directory")


def _driver_files_bytes(context: Any) -> int:
    """The size of a driver's files without any stream. A counter's metadata is four times the size of its value."""
    multipliers = {"to_conductor": 1, "to_clients": 1, "counters": 5, "error": 1, "loss_report": 1}
    sizes = {part: getattr(lib, f"aeron_driver_context_get_{part}_buffer_length")(context) for part in multipliers}
    return sum(multiplier * sizes[part] for part, multiplier in multipliers.items())


def _configure(
    context: Any,
    path: str,
    mode: ThreadingMode,
    strategies: dict[str, tuple[str, str | None]],
    settings: dict[str, Any],
) -> None:
    prefix = "aeron_driver_context_set_"
    check(lib.aeron_driver_context_set_dir(context, path.encode()), "dir")
    check(lib.aeron_driver_context_set_threading_mode(context, mode), "threading_mode")
    for agent, (name, arguments) in strategies.items():
        # The arguments go first: Aeron reads them when the strategy is set.
        if arguments is not None:
            check(getattr(lib, f"{prefix}{agent}_idle_strategy_init_args")(context, arguments.encode()), agent)
        check(getattr(lib, f"{prefix}{agent}_idle_strategy")(context, name.encode()), agent)
    setters = {name: getattr(lib, prefix + suffix) for name, suffix in AERON_NAMES.items()}
    setters["udp_offload"] = lib.seriatim_driver_context_set_udp_offload
    setters["touch_large_terms"] = lib.seriatim_driver_context_set_touch_large_terms
    for name, value in settings.items():
        if value is None:
            continue
        if name not in setters:
            raise ConfigurationError(f"a media driver has no setting {name!r}")
        try:
            result = setters[name](context, value)
        except (OverflowError, TypeError) as error:
            raise ConfigurationError(f"{name}: {value!r} cannot be used: {error}") from error
        check(result, name)
