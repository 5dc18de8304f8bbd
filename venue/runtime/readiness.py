"""Reports a command's readiness to whatever supervises it, in the format of sd_notify(3).

| Line | Meaning |
|---|---|
| `READY=1` | Start-up is complete. This does not wait for a media driver, a venue or a store, which may come later |
| `X_SERVING={…}` | The process has reached those too. The JSON object holds its addresses |
| `X_HEARTBEAT=[…]` | Its interpreter runs. Sent regularly after either line, and only to a pipe; see `heartbeat` |

systemd names a datagram socket in `NOTIFY_SOCKET`. `SupervisedProcess` passes a pipe and names it in
`SERIATIM_NOTIFY_FD`, because a pipe crosses network namespaces and leaves no file behind.
"""

import faulthandler
import json
import os
import select
import socket
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import cache

from seriatim._common.log import Log
from seriatim.venue.runtime.heartbeat import INTERVAL_S, STACKS_SIGNAL, watched_threads
from seriatim.venue.runtime.log_file import STDERR

log = Log("seriatim.readiness")

SOCKET_VARIABLE, PIPE_VARIABLE = "NOTIFY_SOCKET", "SERIATIM_NOTIFY_FD"
READY, SERVING, HEARTBEAT = "READY=1", "X_SERVING=", "X_HEARTBEAT="

_channels: dict[str, str] = {}
"""The values of the two variables, inside `notifying`."""


@contextmanager
def notifying() -> Iterator[None]:
    """Take the supervisor's channel out of the environment, so that no child process reports for this one. Outside
    this context nothing is reported.
    """
    _channels.update({name: os.environ.pop(name) for name in (SOCKET_VARIABLE, PIPE_VARIABLE) if os.environ.get(name)})
    if PIPE_VARIABLE in _channels:
        faulthandler.register(STACKS_SIGNAL, STDERR)
    try:
        yield
    finally:
        _channels.clear()


def notify_ready() -> None:
    """Report that start-up is complete, although the process may still wait for another."""
    _send(READY)


def notify_serving(**addresses: object) -> None:
    """Report that the process is ready, and has reached all that it depends on."""
    _send(f"{READY}\n{SERVING}{json.dumps(addresses)}")


def notifying_when(
    is_serving: Callable[[], bool], should_stop: Callable[[], bool], **addresses: object
) -> Callable[[], bool]:
    """Wrap the stop condition of a service's loop, so that it reports once when `is_serving()` becomes true."""
    has_reported = False

    def report_and_check() -> bool:
        nonlocal has_reported
        if not has_reported and is_serving():
            has_reported = True
            _send(f"{SERVING}{json.dumps(addresses)}")
        return should_stop()

    return report_and_check


def _send(message: str) -> None:
    if descriptor := _channels.get(PIPE_VARIABLE):
        with suppress(BrokenPipeError):  # the supervisor has exited, which `--with-parent` handles
            os.write(int(descriptor), f"{message}\n".encode())
        _start_heartbeat(int(descriptor))
    elif address := _channels.get(SOCKET_VARIABLE):
        try:
            with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notifier:
                notifier.sendto(message.encode(), f"\0{address[1:]}" if address.startswith("@") else address)
        except OSError as error:  # no reason to stop a healthy process
            log.warning(f"cannot report readiness to {SOCKET_VARIABLE}", socket=address, error=str(error))


@cache
def _start_heartbeat(descriptor: int) -> None:
    """Start the thread, once. It starts this late because a process forks its spares before it has threads."""
    threading.Thread(target=_send_heartbeats, args=(descriptor,), name="seriatim-heartbeat", daemon=True).start()


def _send_heartbeats(descriptor: int) -> None:
    pipe = select.poll()
    pipe.register(descriptor, select.POLLOUT)
    with suppress(BrokenPipeError):
        while True:
            if pipe.poll(0):  # a paused supervisor reads nothing, and a full pipe would block the other reports
                os.write(descriptor, f"{HEARTBEAT}{json.dumps(list(watched_threads()))}\n".encode())
            time.sleep(INTERVAL_S)
