"""Many concurrent readers, readers that run as other users or in containers, and network file systems."""

import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

import pytest

from seriatim.journal import JournalReader, JournalReadOnly, NotReadable
from seriatim.journal.format.layout import META_NAME, lock_path, segment_path
from seriatim.journal.storage.environment import open_environment
from seriatim.journal.storage.lock import WriterLock
from seriatim.journal.storage.preallocation import discard
from seriatim.journal.system import network_fs
from tests.journal.journal_chain import chain, fill, indices, open_writer, write_blocks
from tests.waiting import TIMEOUT_S

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="becoming another user needs root")

FILL_READER_TABLES = """
import lmdb, sys
environments = [lmdb.open(path, subdir=False, create=False, max_readers=126) for path in sys.argv[1:]]
readers = []
for environment in environments:
    try:
        while True: readers.append(environment.begin())
    except lmdb.ReadersFullError: pass
print(len(readers), flush=True)
input()
"""

HOLD_SMALL_READER_TABLE = """
import lmdb, sys
with lmdb.open(sys.argv[1], subdir=False, create=False, max_readers=126) as environment:
    print("open", flush=True)
    input()
"""

WRITE_AND_PRINT_PID = """
import os, sys, pathlib
sys.path.insert(0, sys.argv[2])
from journal_chain import chain, open_writer
folder = pathlib.Path(sys.argv[1])
with open_writer(folder) as writer:
    for block in chain(2): writer.append(block.index, block.data)
    print(os.getpid(), flush=True)
    input()
"""

READ = """
import os, sys, pathlib
import encodings.idna, seriatim.journal as j
for folder, group in zip(sys.argv[1::2], map(int, sys.argv[2::2])):
    if os.fork() == 0:
        if group: os.setgroups([]); os.setgid(group); os.setuid(65534)
        try: print(*(block.index for block in j.JournalReader(pathlib.Path(folder))), flush=True)
        except j.JournalError as error: print(type(error).__name__, error, flush=True)
        os._exit(0)
    os.wait()
"""
GROUP, OTHER_GROUP = 65534, 65533


@pytest.fixture
def traversable() -> Iterator[Path]:
    """A directory that other users can traverse, unlike pytest's."""
    with tempfile.TemporaryDirectory() as name:
        Path(name).chmod(0o711)
        yield Path(name)


@contextmanager
def background_process(code: str, *arguments: object, prefix: tuple[str, ...] = ()) -> Iterator[str]:
    """Run a process for the duration of the block, and yield its first line of output."""
    command = [*prefix, sys.executable, "-c", code, *map(str, arguments)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        first_line = process.stdout.readline().strip()
        try:
            yield first_line
        finally:
            process.communicate("\n", timeout=TIMEOUT_S)


def read_as(*tasks: tuple[Path, int], prefix: tuple[str, ...] = ()) -> list[str]:
    """Read each directory as another user in the given group (as root for 0), and return one line for each."""
    command = [*prefix, sys.executable, "-c", READ, *(str(item) for task in tasks for item in task)]
    return subprocess.run(command, capture_output=True, text=True, check=True, timeout=TIMEOUT_S).stdout.splitlines()


@pytest.mark.system
def test_three_hundred_readers_can_each_hold_a_block(folder: Path):
    with open_writer(folder) as writer:
        writer.append(1, next(chain(1)).data)
        readers = [JournalReader(folder) for _ in range(300)]
        assert [block.index for reader in readers if (block := reader.step()) is not None] == [1] * 300
        writer.append(2, next(chain(1, writer.position)).data)
        assert [block.index for reader in readers if (block := reader.step()) is not None] == [2] * 300
        for reader in readers:
            reader.close()


def test_a_full_reader_table_does_not_prevent_a_start(folder: Path):
    write_blocks(folder, 2)
    paths = folder / META_NAME, segment_path(folder, 1)
    for path in paths:
        lock_path(path).unlink()  # the other process recreates it with 126 slots
    with background_process(FILL_READER_TABLES, *paths) as taken:
        assert taken == "252"
        write_blocks(folder, 2)
        assert indices(folder) == [1, 2, 3, 4]


def test_a_smaller_lock_file_keeps_its_size_while_it_is_open(folder: Path):
    write_blocks(folder, 2)
    lock = lock_path(segment_path(folder, 1))
    lock.unlink()
    with background_process(HOLD_SMALL_READER_TABLE, segment_path(folder, 1)), JournalReader(folder) as reader:
        assert [block.index for block in reader] == [1, 2]
        assert lock.stat().st_size == 8192


@pytest.mark.system
@needs_root
def test_a_node_and_its_readers_may_each_be_pid_1_of_a_container(folder: Path):
    container = ("unshare", "--pid", "--fork", "--kill-child")
    with background_process(WRITE_AND_PRINT_PID, folder, Path(__file__).parent, prefix=container) as process_id:
        assert process_id == "1"
        assert read_as((folder, 0), prefix=container) == ["1 2"]


@needs_root
def test_another_user_is_refused_with_advice_and_a_permitted_group_can_read(traversable: Path):
    private, shared = traversable / "private", traversable / "shared"
    shared.mkdir()
    os.chown(shared, 0, GROUP)
    shared.chmod(0o2750)
    with open_writer(private), open_writer(shared) as writer:
        fill(writer, 2)
        output = read_as((private, GROUP), (shared, GROUP), (shared, OTHER_GROUP))
    assert output == [
        f"NotReadable this user may not read {private / META_NAME}; its owner can grant the group access: "
        f"`chmod -R g+rX {private}`",
        "1 2",
        output[0].replace("private", "shared"),
    ]


@needs_root
def test_a_reader_without_lock_file_access_can_read_only_a_closed_journal(traversable: Path):
    """An older release created such journals under the usual umask."""
    closed, live = traversable / "closed", traversable / "written"
    for folder in (closed, live):
        write_blocks(folder, 2)
        subprocess.run(["chmod", "-R", "u=rwX,go=rX", str(folder)], check=True, timeout=TIMEOUT_S)
    with open_writer(live):
        output = read_as((closed, OTHER_GROUP), (live, OTHER_GROUP))
    assert output[0] == "1 2"
    assert output[1].startswith(
        f"NotReadable {live} is being written, and LMDB's reader table {live / META_NAME}-lock is not writable"
    )


def test_a_network_file_system_is_refused_to_writers_and_to_readers_of_a_live_journal(
    folder: Path, monkeypatch: pytest.MonkeyPatch
):
    write_blocks(folder, 2)
    monkeypatch.setattr(network_fs, "_file_system_type", lambda _: "nfs4")
    with pytest.raises(JournalReadOnly, match=r"network file system \(nfs4\)"):
        open_writer(folder)
    with pytest.raises(JournalReadOnly, match="network file system"):
        open_writer(folder.with_name("new") / "journal")
    assert not folder.with_name("new").exists()
    assert indices(folder) == [1, 2]
    (folder / "running").touch()  # as if another machine were writing it
    with pytest.raises(NotReadable, match="machine that writes"):
        JournalReader(folder)


def test_a_segment_that_is_truncated_while_it_is_opened_counts_as_removed(
    folder: Path, monkeypatch: pytest.MonkeyPatch
):
    write_blocks(folder, 2)
    segment = segment_path(folder, 1)
    monkeypatch.setattr(network_fs, "_file_system_type", lambda _: discard(segment))
    with closing(WriterLock(folder)), pytest.raises(FileNotFoundError):
        open_environment(segment)


def test_the_file_system_type_comes_from_the_mount_table(tmp_path: Path):
    device = Path("/proc").stat().st_dev
    assert network_fs._file_system_type(device) == "proc"
    assert network_fs.network_file_system(tmp_path) is None
