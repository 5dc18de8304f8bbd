"""Sets the command line that `ps` shows for a forked process."""

import ctypes
import os
from collections.abc import Sequence
from pathlib import Path

PR_SET_NAME, PR_SET_MM, PR_SET_MM_MAP = 15, 35, 14
STAT_FIELDS = 26, 27, 45, 46, 47, 47, 28, 48, 49, 50, 51
"""The fields of proc_pid_stat(5) that hold the addresses of `struct prctl_mm_map`, in its order. None holds `brk`."""
BRK, ARG_START, ARG_END = 5, 7, 8
KEEP_AUXV_AND_EXE = (0).to_bytes(12) + (-1).to_bytes(4, signed=True)
"""The rest of that structure. Only a change of the executable would need a capability."""

_titles: list[object] = []
"""Keeps the memory alive that the kernel reads."""


def set_title(command: Sequence[str]) -> None:
    """Show `command`, which is `python -m …`. The process must have a single thread. On a kernel without
    PR_SET_MM_MAP, the title begins after `-m` and is cut to the length of the original command line.
    """
    libc, words = ctypes.CDLL(None), [*map(os.fsencode, command)]
    libc.sbrk.restype, libc.sbrk.argtypes = ctypes.c_size_t, [ctypes.c_ssize_t]
    libc.prctl.argtypes = [ctypes.c_int, *[ctypes.c_void_p] * 4]
    libc.prctl(PR_SET_NAME, os.path.basename(words[0]), 0, 0, 0)
    after_name = Path("/proc/self/stat").read_bytes().rpartition(b")")[2].split()
    addresses = [int(after_name[field - 3]) for field in STAT_FIELDS]
    _titles.append(title := ctypes.create_string_buffer(b"\0".join(words)))
    layout = (ctypes.c_uint64 * 13)(*addresses, *memoryview(KEEP_AUXV_AND_EXE).cast("Q"))
    layout[ARG_START], layout[ARG_END] = ctypes.addressof(title), ctypes.addressof(title) + len(title)
    layout[BRK] = libc.sbrk(0)  # last, because an allocation may move it
    is_refused = libc.prctl(PR_SET_MM, PR_SET_MM_MAP, layout, ctypes.sizeof(layout), 0)
    if is_refused and (capacity := addresses[ARG_END] - addresses[ARG_START]):
        ctypes.memmove(addresses[ARG_START], b"\0".join(words[2:])[: capacity - 1].ljust(capacity, b"\0"), capacity)
