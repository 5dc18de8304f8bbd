"""Returns freed memory to the system."""

import ctypes


def trim_heap() -> None:
    """Release the free pages of every arena. glibc otherwise keeps them, so a process stays as large as its largest
    temporary allocations have made it. Other C libraries have no `malloc_trim`.
    """
    if trim := getattr(ctypes.CDLL(None), "malloc_trim", None):
        trim(ctypes.c_size_t(0))
