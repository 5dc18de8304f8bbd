"""Spare interpreters: children that are forked early, and later run a command `python -m …`.

Imports take most of a process's start-up time and much of its memory, and a fork shares them. But a process cannot fork
safely once it has threads, an LMDB environment or an Aeron client, so it forks its children before that. A command
without a spare, such as a restart, gets a new interpreter and thus the code that is installed by then.
"""

import fcntl
import gc
import json
import os
import runpy
import signal
import socket
import subprocess
import sys
import traceback
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from importlib import import_module
from typing import Any, NamedTuple, NoReturn

from seriatim._common.process_title import set_title

DESCRIPTORS_MAX = 16


class _Spare(NamedTuple):
    prefix: list[str]
    options: Mapping[str, Any]
    process: subprocess.Popen[Any]
    channel: socket.socket


_spares: list[_Spare] = []


@contextmanager
def spare(*prefix: str, preload: Sequence[str] = (), **options: Any) -> Iterator[None]:
    """Fork a child for a call of `start_process` with these `options`, whose command continues with `prefix` after
    `python -m`. It imports `preload` while it waits, and is killed if it is unused when the context ends.

    No LMDB environment may be open. If the process cannot fork safely for another reason, this does nothing.
    """
    if not _can_fork():
        yield
        return
    sys.stdout.flush()
    sys.stderr.flush()
    gc.freeze()  # a collection would copy the shared pages
    command, (ours, theirs) = [sys.executable, "-m", *prefix], socket.socketpair()
    with ours, ExitStack() as stack:
        # Python discards an exception that a signal handler raises within an at-fork hook, such as that of `logging`.
        with theirs, _signals_blocked() as mask:
            process = subprocess.Popen(
                command,
                preexec_fn=lambda: _run_child(command, preload, theirs, mask),  # noqa: PLW1509 - there is one thread
                restore_signals=False,
                **options,
            )
            _spares.append(entry := _Spare(command, options, process, ours))
            stack.callback(lambda: _claim(entry) and _dismiss(process))
        yield


def start_process(
    command: list[str], *, pass_fds: Sequence[int] = (), env: Mapping[str, str] | None = None, **options: Any
) -> subprocess.Popen[Any]:
    """Like `subprocess.Popen`, but use the oldest matching spare. Its imports have not seen `env`.

    A new interpreter gets the option -P, so that it imports nothing from the working directory either.
    """
    for each in _spares.copy():
        if each.prefix == command[: len(each.prefix)] and each.options == options and _claim(each):
            with suppress(OSError), each.channel:  # the spare may have been killed
                socket.send_fds(each.channel, [b"\0"], pass_fds)
                each.channel.sendall(json.dumps([command, pass_fds, dict(os.environ if env is None else env)]).encode())
                each.process.args = command
                return each.process
            _dismiss(each.process)
    if sys.executable in command:  # it may follow a launcher
        index = command.index(sys.executable) + 1
        command = [*command[:index], "-P", *command[index:]]
    return subprocess.Popen(command, pass_fds=pass_fds, env=env, **options)


def import_shared(*modules: str) -> None:
    """Import modules for the spares that are forked afterwards. Imports create little garbage, so none is collected."""
    if _can_fork():
        gc.disable()
        try:
            for name in modules:
                import_module(name)
            gc.freeze()
        finally:
            gc.enable()


def run_module(command: Sequence[str], descriptors: Mapping[int, int], environment: Mapping[str, str]) -> None:
    """Run `python -m …` in this forked process. `descriptors` maps the numbers that it expects to open descriptors."""
    set_title(command)
    os.environ.clear()
    os.environ.update(environment)
    moved = {number: fcntl.fcntl(each, fcntl.F_DUPFD, max(descriptors) + 1) for number, each in descriptors.items()}
    for descriptor in descriptors.values():
        os.close(descriptor)
    for number, descriptor in moved.items():
        os.dup2(descriptor, number)
        os.close(descriptor)
    sys.argv, name = list(command[2:]), command[2]
    is_package = hasattr(sys.modules.get(name), "__path__")
    sys.modules.pop(f"{name}.__main__" if is_package else name, None)  # runpy warns of a module that is imported
    runpy.run_module(name, run_name="__main__", alter_sys=True)


@contextmanager
def _signals_blocked() -> Iterator[Iterable[int]]:
    """Defer all signals, and yield the earlier mask."""
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, ())
    try:
        signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
        yield mask
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def _claim(entry: _Spare) -> bool:
    """Take a spare off the list. False if it is already taken, possibly by another thread."""
    try:
        _spares.remove(entry)
    except ValueError:
        return False
    return True


def _dismiss(process: subprocess.Popen[Any]) -> None:
    with process:
        process.kill()


def _can_fork() -> bool:
    """False with other threads, replaced or closed streams, or a preloaded library, which may own descriptors."""
    streams = (sys.stdin, sys.__stdin__), (sys.stdout, sys.__stdout__), (sys.stderr, sys.__stderr__)
    is_plain = all(stream is not None and stream is original for stream, original in streams)
    return is_plain and not os.environ.get("LD_PRELOAD") and len(os.listdir("/proc/self/task")) == 1


def _run_child(title: list[str], preload: Sequence[str], channel: socket.socket, mask: Iterable[int]) -> NoReturn:
    """Run in place of `exec`. It never returns, because the stack and the exit handlers are the parent's."""
    code = 1
    try:
        set_title(title)
        _reset_as_exec_does(channel.fileno())
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)
        with suppress(ImportError):  # the command reports it
            import_shared(*preload)
        with channel, channel.makefile("rb") as stream:
            received, request = socket.recv_fds(channel, 1, DESCRIPTORS_MAX)[1], stream.read()
        if request:  # otherwise the parent has exited
            command, numbers, environment = json.loads(request)
            run_module(command, dict(zip(numbers, received, strict=True)), environment)
        code = 0
    except SystemExit as end:
        if isinstance(end.code, int | None):
            code = end.code or 0
        else:
            print(end.code, file=sys.stderr)
    except BaseException:
        traceback.print_exc()
    finally:
        for output in (sys.stdout, sys.stderr):
            with suppress(BaseException):
                output.flush()
        os._exit(code)


def _reset_as_exec_does(kept: int) -> None:
    """Drop the parent's signal handlers and descriptors. Closing the latter also lets its `Popen` return."""
    for number in signal.valid_signals():
        if callable(signal.getsignal(number)):
            signal.signal(number, signal.default_int_handler if number == signal.SIGINT else signal.SIG_DFL)
    while _spares:
        _spares.pop().channel.close()
    for descriptor in {*map(int, os.listdir("/proc/self/fd"))} - {0, 1, 2, kept}:
        with suppress(OSError):  # that of the listing
            os.close(descriptor)
    gc.enable()
