"""Returns freed memory to the system."""

import ctypes

M_ARENA_MAX = -8
"""The parameter of glibc's `mallopt` that limits the number of arenas."""


def use_one_arena() -> None:
    """Have all threads allocate from the main arena, the only one whose free top `trim_heap` can release. Each other
    one keeps up to twice the largest block that the process has freed. Call it before any thread starts.
    """
    if set_option := getattr(ctypes.CDLL(None), "mallopt", None):
        set_option(M_ARENA_MAX, 1)


def trim_heap() -> None:
    """Release the free pages of the heap. glibc otherwise keeps them, so a process stays as large as its largest
    temporary allocations have made it. Other C libraries have no `malloc_trim`.
    """
    if trim := getattr(ctypes.CDLL(None), "malloc_trim", None):
        trim(ctypes.c_size_t(0))
