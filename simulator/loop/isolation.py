"""Separates a program in virtual time from the real clocks, threads, processes and network."""

import random
import site
import sys
import uuid
from collections.abc import Generator
from contextlib import contextmanager
from functools import cache
from traceback import walk_stack
from typing import Any

import numpy as np

from seriatim._common.virtual import VIRTUAL, not_simulated
from seriatim._core import simulator as core

THREAD = "use a thread", "call the function directly, or in a task"
PROCESS = "start a process", "do that before the program starts"
NETWORK = "use the real network", "do that before the program starts, or give the program a substitute"
VENUE = "reach a real venue", "use AsyncClient, AsyncReceiver, follow_async or subscribe_async"
REFUSED = {
    **dict.fromkeys(["_thread.start_new_thread", "_thread.start_joinable_thread"], THREAD),
    **dict.fromkeys(["subprocess.Popen", "os.system", "os.fork", "os.forkpty", "os.posix_spawn"], PROCESS),
    **dict.fromkeys(["socket.connect", "socket.bind", "socket.sendto", "socket.getaddrinfo"], NETWORK),
    **dict.fromkeys(["socket.gethostbyname", "socket.gethostbyaddr", "socket.getnameinfo", "socket.sendmsg"], NETWORK),
    "seriatim.aeron.connect": VENUE,
}
"""By audit event: the arguments of its error."""


@contextmanager
def switched_to(venue: object | None, clock: object | None) -> Generator[None]:
    """Put this thread into virtual time, or with None into real time."""
    _add_audit_hook()
    outer_clock, outer_venue, VIRTUAL.venue = core.set_clock(clock), VIRTUAL.venue, venue
    try:
        yield
    finally:
        VIRTUAL.venue = outer_venue
        core.set_clock(outer_clock)


@contextmanager
def seeded(seed: int) -> Generator[None]:
    """Seed the global generators of `random`, NumPy and `uuid7`, and restore them afterwards."""
    states = random.getstate(), np.random.get_state()
    last_uuid = {name: vars(uuid)[name] for name in ("_last_timestamp_v7", "_last_counter_v7") if name in vars(uuid)}
    uuid.__dict__.update(dict.fromkeys(last_uuid, 0))
    random.seed(seed)
    np.random.seed(seed)
    try:
        yield
    finally:
        uuid.__dict__.update(last_uuid)
        random.setstate(states[0])
        np.random.set_state(states[1])


def refuse_other_clocks() -> None:
    """These libraries replace the same built-ins. The end of a travel would remove our substitutes for good."""
    machine, gun = sys.modules.get("time_machine"), sys.modules.get("freezegun.api")
    if (machine is not None and machine.escape_hatch.is_travelling()) or getattr(gun, "freeze_factories", None):
        raise not_simulated("run under time-machine or freezegun", "remove that: the program has the venue's clock")


@cache
def _add_audit_hook() -> None:
    sys.addaudithook(_audit)


def _audit(event: str, _: tuple[Any, ...]) -> None:
    if event in REFUSED and VIRTUAL.venue is not None and (REFUSED[event] is VENUE or not _is_importing_library()):
        raise not_simulated(*REFUSED[event])


def _is_importing_library() -> bool:
    """True while the program imports an installed library, many of which probe the system."""
    for frame, _ in walk_stack(sys._getframe()):
        if frame.f_globals.get("__name__") == "asyncio.events":
            break
        if frame.f_code.co_name == "<module>":
            return frame.f_code.co_filename.startswith((*site.getsitepackages(), site.getusersitepackages()))
    return False
