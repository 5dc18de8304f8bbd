"""The media driver: Aeron's part that owns sockets and shared memory. One serves every process on the machine."""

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

from seriatim.aeron._gate import Gate, Kind, close_at_exit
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
from seriatim.aeron.liveness import DriverLock, is_taken
from seriatim.aeron.logs import CncFile, ErrorRecord, LossRecord

_AGENTS = ("conductor", "sender", "receiver", "sharednetwork", "shared")
LOW_IDLE = "backoff:10,20,1000,2000000"
"""Spins and yields first, then parks from 1 µs to 2 ms: quick while there is traffic, next to nothing when idle."""
_PATH_BYTES_MAX = 300  # Aeron builds file names below the directory in buffers of 384 bytes


class ThreadingMode(IntEnum):
    """How many threads the driver uses."""

    DEDICATED = 0
    """Three: conductor, sender, receiver. For four cores and more."""
    SHARED_NETWORK = 1
    """Two: conductor, and one for sender and receiver."""
    SHARED = 2
    """One for everything."""
    INVOKER = 3
    """No thread: the caller runs :meth:`MediaDriver.do_work`."""


class MediaDriver:
    """A driver inside this process; it stops with :meth:`close`, the ``with`` block or the process.

    Without `dir` it gets a fresh directory of its own in shared memory, removed at close. Idle strategies are named
    ``noop``, ``spin``, ``yield``, ``sleeping``, ``backoff``, or ``backoff:spins,yields,min_ns,max_ns`` and
    ``sleeping:ns``; the default backs off to a park of 2 ms, under 2 % of a core when idle, and ``backoff`` to one of
    1 ms; while a driver with one thread has no socket, ``backoff`` only naps, from 0.1 ms up to 2 to 8 ms. `idle` sets
    all agents, the others one each. `settings` are those of :class:`DriverSettings`.

    Raises :class:`DriverActiveError` when a driver runs in `dir`, :class:`ConfigurationError` for a setting that
    cannot work, :class:`StorageSpaceError` when there is no room for the driver's own files, :class:`AeronError` with
    Aeron's text for the rest. A directory left by a dead driver is replaced;
    ``dir_delete_on_start=False`` first saves its error log beside it.
    """

    def __init__(
        self,
        dir: str | os.PathLike[str] | None = None,  # noqa: A002
        *,
        threading_mode: ThreadingMode = ThreadingMode.SHARED,
        idle: str = LOW_IDLE,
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
        known: dict[str, Any] = {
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
            self._gate = self._launch(ThreadingMode(threading_mode), strategies, known)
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
            _apply(context[0], self._dir, mode, strategies, settings)
            if lib.aeron_driver_init(driver, context[0]) < 0:
                raise self._not_launched(last_error(f"media driver in {self._dir}"), context[0])
            try:
                check(lib.seriatim_driver_outlast_steps(driver[0]), f"media driver in {self._dir}")
                if mode is ThreadingMode.SHARED and strategies["shared"] == ("backoff", None):
                    nap = ffi.addressof(lib, "seriatim_driver_nap")
                    check(lib.seriatim_driver_nap_without_sockets(driver[0], nap), f"media driver in {self._dir}")
                self._lock = DriverLock(self._dir)
                check(lib.aeron_driver_start(driver[0], self._invoker), f"media driver in {self._dir}")
            except BaseException:
                lib.aeron_driver_close(driver[0])
                raise
        except BaseException:
            lib.aeron_driver_context_close(context[0])
            raise
        return Gate(Kind.DRIVER, driver[0], f"media driver in {self._dir}", context=context[0])

    def _not_launched(self, error: AeronError, context: Any) -> AeronError:
        if error.code == errno.EBUSY:
            return DriverActiveError(str(error), error.code)
        if error.code != errno.ENOSPC:
            return error
        # Aeron has emptied the directory before it made files, so whatever is there is ours, and no use to anybody.
        shutil.rmtree(self._dir, ignore_errors=True)
        needed, free = _own_bytes(context) / 2**20, shutil.disk_usage(Path(self._dir).parent).free / 2**20
        return StorageSpaceError(
            f"a media driver needs {needed:.0f} MiB in {self._dir} for its own files, besides what streams take, and "
            f"{free:.0f} MiB are free: make room there (a container's /dev/shm grows with --shm-size), or choose "
            "another directory",
            error.code,
        )

    @property
    def dir(self) -> str:
        """The directory that clients connect to."""
        return self._dir

    @property
    def closed(self) -> bool:
        """Whether :meth:`close` was called."""
        return self._gate.closed

    def do_work(self) -> int:
        """Runs the driver once, in mode ``INVOKER``; returns how much was done."""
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
        """Stops the driver; harmless when repeated. Clients that are still connected find it gone."""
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
    return tempfile.mkdtemp(prefix="aeron-seriatim-", dir=parent)


def _check_dir(path: str, driver_timeout_ms: int) -> None:
    if not path or "\0" in path or len(path.encode()) > _PATH_BYTES_MAX:
        raise ConfigurationError(f"the directory must have 1 to {_PATH_BYTES_MAX} bytes and no NUL: {path!r}")
    if Path(path).exists() and not Path(path).is_dir():
        raise ConfigurationError(f"{path} is not a directory")
    if is_taken(path, driver_timeout_ms):
        raise DriverActiveError(f"a media driver is running in {path}: connect to it, or choose another directory")


def _own_bytes(context: Any) -> int:
    """What a driver takes before there is any stream. A counter's description is four times as long as its value."""
    parts = {"to_conductor": 1, "to_clients": 1, "counters": 5, "error": 1, "loss_report": 1}
    sizes = {part: getattr(lib, f"aeron_driver_context_get_{part}_buffer_length")(context) for part in parts}
    return sum(times * sizes[part] for part, times in parts.items())


def _apply(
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
    for name, value in settings.items():
        if value is None:
            continue
        if name not in AERON_NAMES:
            raise ConfigurationError(f"a media driver has no setting {name!r}")
        try:
            result = getattr(lib, prefix + AERON_NAMES[name])(context, value)
        except (OverflowError, TypeError) as error:
            raise ConfigurationError(f"{name}: {value!r} cannot be used: {error}") from error
        check(result, name)
