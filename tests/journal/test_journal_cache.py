"""Page cache use across segment rolls."""

import ctypes
import mmap
import os
from pathlib import Path

import pytest

from seriatim.journal.format.layout import segment_path
from seriatim.journal.system.page_cache import CacheHandover
from tests.journal.journal_chain import fill, open_writer
from tests.waiting import TIMEOUT_S

MIB = 1 << 20


def cached_bytes(path: Path) -> int:
    """Bytes of a file that are in the page cache (mincore)."""
    libc = ctypes.CDLL(None, use_errno=True)
    with path.open("r+b") as file, mmap.mmap(file.fileno(), 0) as mapped:
        pages = -(-len(mapped) // mmap.PAGESIZE)
        resident = (ctypes.c_ubyte * pages)()
        view = ctypes.c_char.from_buffer(mapped)
        result = libc.mincore(ctypes.c_void_p(ctypes.addressof(view)), ctypes.c_size_t(len(mapped)), resident)
        del view
        assert result == 0, os.strerror(ctypes.get_errno())
    return sum(page & 1 for page in resident) * mmap.PAGESIZE


@pytest.fixture
def cached_file(tmp_path: Path) -> Path:
    """A synced and cached file of 64 MiB. Skips the test if the file system cannot drop cached pages."""
    path, probe = tmp_path / "closed", tmp_path / "probe"
    for file, size in ((path, 64 * MIB), (probe, MIB)):
        file.write_bytes(bytes(size))
        fd = os.open(file, os.O_RDWR)
        os.fsync(fd)
        if file is probe:
            os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)
        os.close(fd)
    if cached_bytes(probe):
        pytest.skip("this file system has no page cache of its own")
    return path


def test_a_closed_segment_leaves_the_cache_as_the_next_one_grows(cached_file: Path):
    with CacheHandover(cached_file) as handover:
        cached_sizes = [cached_bytes(cached_file)]
        for target_bytes in (20 * MIB, 40 * MIB, 64 * MIB):
            for grown_bytes in range(target_bytes - 20 * MIB, target_bytes + MIB, MIB):
                handover.follow(grown_bytes)
            cached_sizes.append(cached_bytes(cached_file))
    assert 0 < cached_sizes[0] < 64 * MIB
    assert cached_sizes == sorted(cached_sizes, reverse=True)
    assert cached_sizes[-1] == 0


@pytest.mark.usefixtures("cached_file")
@pytest.mark.parametrize(("spares", "is_evicted"), [(0, True), (2, False)])
def test_memory_is_handed_over_only_to_a_segment_that_is_not_preallocated(folder: Path, spares: int, is_evicted: bool):
    with open_writer(folder, segment_bytes=4 * MIB, spares=spares) as writer:
        writer.wait_prepared(spares, TIMEOUT_S)
        fill(writer, 10, messages=500, message_bytes=1000)
        assert writer.counters.segments == 2
        assert writer.counters.unprepared == (0 if spares else 2)
        closed_path = segment_path(folder, 1)
        assert (cached_bytes(closed_path) < MIB) is is_evicted
