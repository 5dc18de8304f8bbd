"""Separates a program in virtual time from the real clocks, threads, processes and network."""

import os
import site
import socket
import stat
import sys
from asyncio import run_coroutine_threadsafe
from asyncio.selector_events import BaseSelectorEventLoop
from collections.abc import Generator
from contextlib import contextmanager
from functools import cache, wraps
from multiprocessing.pool import Pool
from multiprocessing.process import BaseProcess
from threading import Thread
from traceback import walk_stack
from typing import Any

import uvloop

from seriatim._common.virtual import LIBRARY_THREADS, VIRTUAL, not_simulated, require_real_time
from seriatim._core import simulator as core
from seriatim.simulator.loop.exit_handlers import guard_exit_handlers

EXECUTOR = "use asyncio.to_thread, a ThreadPoolExecutor or a ProcessPoolExecutor"
THREAD = "start a thread of its own", EXECUTOR
PROCESS = "start a process", "do that before the program starts"
NETWORK = "use the real network", "load the data before the program starts, or give the program a substitute"
OTHER_LOOP = "use another event loop", "await the coroutine on the program's own loop"
VENUE = "reach a real venue", "use AsyncClient, AsyncReceiver, follow_async or subscribe_async"
REFUSED = {
    **dict.fromkeys(["_thread.start_new_thread", "_thread.start_joinable_thread"], THREAD),
    **dict.fromkeys(["subprocess.Popen", "os.system", "os.fork", "os.forkpty", "os.posix_spawn", "os.exec"], PROCESS),
    **dict.fromkeys(["socket.connect", "socket.bind", "socket.sendto", "socket.getaddrinfo"], NETWORK),
    **dict.fromkeys(["socket.gethostbyname", "socket.gethostbyaddr", "socket.getnameinfo", "socket.sendmsg"], NETWORK),
    "seriatim.aeron.connect": VENUE,
}
"""By audit event: the arguments of its error."""
PROGRAM_CALLERS = "asyncio.base_events", "seriatim.simulator.loop.executors"
"""The modules whose frames lie below those of a task and of a function in an executor."""


@contextmanager
def switched_to(venue: object | None, clock: object | None) -> Generator[None]:
    """Put this thread into virtual time, or with None into real time."""
    _add_guards()
    outer_clock, outer_venue, VIRTUAL.venue = core.set_clock(clock), VIRTUAL.venue, venue
    try:
        yield
    finally:
        VIRTUAL.venue = outer_venue
        core.set_clock(outer_clock)


def refuse_other_clocks() -> None:
    """These libraries replace the same built-ins. The end of a travel would remove our substitutes for good."""
    machine, gun = sys.modules.get("time_machine"), sys.modules.get("freezegun.api")
    if (machine is not None and machine.escape_hatch.is_travelling()) or getattr(gun, "freeze_factories", None):
        raise not_simulated("run under time-machine or freezegun", "remove that: the program has the venue's clock")


def refuse_anyio_workers() -> None:
    """From 4.17 on, anyio keeps idle threads for all loops, so that a call may start none."""
    if (pool := getattr(sys.modules.get("anyio._backends._asyncio"), "WorkerThreadPool", None)) is not None:
        _refuse_workers(pool)


@cache
def _refuse_workers(pool: type) -> None:
    refuse_method(pool, "submit", "use a thread of anyio", EXECUTOR)


def refuse_method(kind: type, name: str, what: str, advice: str, *, caller: Any = None) -> None:
    """Make a method that has no audit event raise NotSimulated in virtual time; with a `caller`, only in that."""
    real = getattr(kind, name)

    @wraps(real)
    def method(*args: Any, **kwargs: Any) -> Any:
        if caller is None or sys._getframe(1).f_code is caller.__code__:
            require_real_time(what, advice)
        return real(*args, **kwargs)

    setattr(kind, name, method)


def refuse_tcp(descriptor: Any) -> None:
    """Raise NotSimulated for a TCP connection, which is older than the program and may lead to a gateway."""
    try:
        if not stat.S_ISSOCK(os.fstat(descriptor).st_mode):
            return
    except (OSError, TypeError):  # the real call reports that
        return
    was_blocking = os.get_blocking(descriptor)
    connection = socket.socket(fileno=descriptor)
    connection.detach()
    os.set_blocking(descriptor, was_blocking)  # a default timeout has changed that
    if connection.family in (socket.AF_INET, socket.AF_INET6) and connection.type == socket.SOCK_STREAM:
        raise not_simulated("send on a real connection", "give the program a substitute")


@cache
def _add_guards() -> None:
    sys.addaudithook(_audit)
    guard_exit_handlers()
    refuse_method(BaseProcess, "start", *PROCESS)
    refuse_method(Pool, "_check_running", "use a pool of `multiprocessing`", EXECUTOR)
    for loop in BaseSelectorEventLoop, uvloop.Loop:
        refuse_method(loop, "run_forever", *OTHER_LOOP)
        refuse_method(loop, "call_soon_threadsafe", *OTHER_LOOP, caller=run_coroutine_threadsafe)


def _audit(event: str, arguments: tuple[Any, ...]) -> None:
    if event in REFUSED and VIRTUAL.venue is not None:
        if REFUSED[event] is VENUE or not is_importing_library():
            raise not_simulated(*REFUSED[event])
        if REFUSED[event] is THREAD and isinstance(thread := getattr(arguments[0], "__self__", None), Thread):
            LIBRARY_THREADS.add(thread)


def is_importing_library() -> bool:
    """True while the program imports an installed library, many of which probe the system. The program's own package
    is no library, even if it is installed.
    """
    installed = *site.getsitepackages(), site.getusersitepackages()
    imported = program = None
    for frame, _ in walk_stack(sys._getframe()):
        if (name := frame.f_globals.get("__name__") or "") in PROGRAM_CALLERS:
            break
        package = name.partition(".")[0]
        if imported is None and frame.f_code.co_name == "<module>":
            if not (package in sys.stdlib_module_names or frame.f_code.co_filename.startswith(installed)):
                return False
            imported = package
        if package != "seriatim" and package not in sys.stdlib_module_names:
            program = package
    return imported is not None and imported != program
