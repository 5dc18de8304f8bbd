"""The writer's locking, validation and startup."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from seriatim.journal import (
    Block,
    BlockTooLarge,
    JournalClosed,
    JournalDamaged,
    JournalLocked,
    JournalReader,
    NotAJournal,
    OutOfOrder,
    SchemaMismatch,
    UnknownFormat,
    Vote,
    verify,
)
from seriatim.journal.format.layout import scan
from tests.journal.journal_chain import SEGMENT_BYTES, chain, fill, indices, open_writer, read_all, write_blocks
from tests.waiting import TIMEOUT_S


def test_a_block_that_does_not_continue_the_log_is_refused_and_changes_nothing(folder: Path):
    with open_writer(folder) as writer:
        first, second, third = chain(3)
        writer.append(1, first.data)
        with pytest.raises(OutOfOrder, match=r"block 3 .*follow block 1"):
            writer.append(3, third.data)
        with pytest.raises(OutOfOrder, match="chain is broken"):
            writer.append(2, Block.build(2, 4, [b"x"]).data)
        with pytest.raises(OutOfOrder, match="seq 9"):
            writer.append(2, Block.build(2, 9, [b"x"], previous_hash=first.hash()).data)
        with pytest.raises(OutOfOrder, match="term 0"):
            writer.append(2, Block.build(2, 4, [b"x"], previous_hash=first.hash(), term=0).data)
        with pytest.raises(JournalDamaged):
            writer.append(2, bytes(second.data)[:-1])
        writer.append(2, second.data)
        assert writer.position.index == 2


def test_a_block_larger_than_a_segment_is_refused_and_the_log_continues(folder: Path):
    with open_writer(folder) as writer:
        (large,) = chain(1, messages=12_000)
        with pytest.raises(BlockTooLarge, match="make segments larger"):
            writer.append(1, large.data)
        fill(writer, 40, messages=300)
        with pytest.raises(BlockTooLarge):
            writer.append(41, next(chain(1, writer.position, messages=12_000)).data)
        fill(writer, 3)
    assert indices(folder) == list(range(1, 44))


def test_a_second_writer_is_refused_with_the_holders_pid(folder: Path):
    with open_writer(folder), pytest.raises(JournalLocked, match=f"process {os.getpid()}"):
        open_writer(folder)
    with open_writer(folder):
        code = (
            "import os, sys, pathlib, seriatim.journal as j\n"
            "folder = pathlib.Path(sys.argv[1])\n"
            "try: j.JournalWriter(folder, randomness=os.urandom, schema_ir=b'ir', schema_version=0)\n"
            "except j.JournalLocked as error: print(error)"
        )
        output = subprocess.run(
            [sys.executable, "-c", code, str(folder)], capture_output=True, text=True, check=True, timeout=TIMEOUT_S
        )
    assert f"process {os.getpid()} is writing to" in output.stdout
    write_blocks(folder, 1)


FORKING = """
import os, sys
from pathlib import Path
sys.path.insert(0, sys.argv[2])
from journal_chain import chain, open_writer
from seriatim.journal import UsedAfterFork

writer = open_writer(Path(sys.argv[1]))
(block,) = chain(1)
read_end, write_end = os.pipe()
child = os.fork()
if child == 0:
    os.close(write_end)
    code = 1
    try:
        writer.append(1, block.data)
    except UsedAfterFork:
        code = 0
    os.read(read_end, 1)  # Lives until the parent has closed the journal, and the test has reopened it.
    os._exit(code)
os.close(read_end)
writer.append(1, block.data)
writer.close()
print("closed", flush=True)
sys.stdin.read(1)
os.close(write_end)
sys.exit(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
"""


def test_a_forked_child_cannot_append_and_does_not_keep_the_writer_lock(folder: Path):
    """Runs in a separate process, because forking the test runner may exceed the system's overcommit limit."""
    command = [sys.executable, "-c", FORKING, str(folder), str(Path(__file__).parent)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdin is not None
        assert process.stdout is not None
        assert process.stdout.readline() == b"closed\n"
        assert len(write_blocks(folder, 1)) == 1
        process.stdin.close()
        assert process.wait(TIMEOUT_S) == 0


def test_a_directory_with_other_files_is_not_mistaken_for_a_journal(folder: Path):
    folder.mkdir()
    (folder / "thesis.txt").write_text("mine")
    with pytest.raises(NotAJournal, match=r"thesis\.txt"):
        open_writer(folder)
    assert [path.name for path in folder.iterdir()] == ["thesis.txt"]
    with pytest.raises(NotAJournal):
        open_writer(folder / "thesis.txt")
    with pytest.raises(NotAJournal, match="no journal"):
        JournalReader(folder)


def test_a_name_that_is_not_utf_8_is_refused_before_anything_is_created(folder: Path):
    write_blocks(folder, 2)
    bad_path = folder.rename(folder.with_name(os.fsdecode(b"bad\xff")))
    for open_journal in (JournalReader, open_writer, verify):
        with pytest.raises(NotAJournal, match=r"bad\\udcff.* UTF-8"):
            open_journal(bad_path)
    with pytest.raises(NotAJournal, match="is not UTF-8"):
        open_writer(bad_path / "journal")
    assert not (bad_path / "journal").exists()


def test_a_foreign_file_in_a_journal_is_left_alone(folder: Path):
    written = write_blocks(folder, 2)
    for name in ("notes.txt", "1.lmdb", "0000000000000000000x.lmdb"):
        (folder / name).write_text("mine")
    write_blocks(folder, 2)
    assert [path.name for path in scan(folder).foreign] == ["0000000000000000000x.lmdb", "1.lmdb", "notes.txt"]
    with JournalReader(folder) as reader:
        assert bytes(next(iter(reader)).data) == written[0]


def test_identity_is_generated_once(folder: Path):
    with open_writer(folder) as writer:
        identity = writer.meta.cluster_id, writer.meta.node_id
        assert writer.meta.membership == (writer.meta.node_id,)
    with open_writer(folder) as writer:
        assert (writer.meta.cluster_id, writer.meta.node_id) == identity
        assert len(writer.meta.cluster_id) == 16


def test_votes_and_schemas_persist(folder: Path):
    with open_writer(folder) as writer:
        assert writer.meta.vote == Vote(0, 0)
        writer.meta.set_vote(Vote(7, 3))
    with open_writer(folder, schema_version=2, schema_ir=b"newer") as writer:
        assert writer.meta.vote == Vote(7, 3)
        assert writer.meta.schemas() == {0: b"ir", 2: b"newer"}
    with pytest.raises(SchemaMismatch, match="version 2"):
        open_writer(folder, schema_version=2, schema_ir=b"other")


def test_another_format_version_is_refused(folder: Path):
    with open_writer(folder) as writer:
        writer.meta._put(b"format", (99).to_bytes(4, "little"))
    with pytest.raises(UnknownFormat, match="format 99"):
        JournalReader(folder)
    with pytest.raises(UnknownFormat):
        open_writer(folder)


def test_segments_are_preallocated_and_spares_survive_a_restart(folder: Path):
    with open_writer(folder, spares=2) as writer:
        assert writer.wait_prepared(2, TIMEOUT_S)
        assert writer.counters.unprepared == 0
    spares = scan(folder).spares
    assert [spare.stat().st_size for spare in spares] == [SEGMENT_BYTES] * 2
    inodes = {spare.stat().st_ino for spare in spares}
    with open_writer(folder, spares=1):
        (segment,) = folder.glob("0*.lmdb")
        assert segment.stat().st_ino in inodes
    with open_writer(folder, spares=1, segment_bytes=2 * SEGMENT_BYTES) as writer:
        assert writer.wait_prepared(1, TIMEOUT_S)
        assert {spare.stat().st_size for spare in scan(folder).spares} == {2 * SEGMENT_BYTES}


def test_unfinished_files_are_cleaned_up(folder: Path):
    written = write_blocks(folder, 2)
    (folder / "spare-0007.lmdb.new").write_bytes(b"half")
    (folder / "meta.lmdb.new").write_bytes(b"half")
    (folder / "spare-0009.lmdb").write_bytes(b"wrong size")
    with open_writer(folder, spares=0):
        assert not list(folder.glob("*.new"))
        assert not list(folder.glob("spare*"))
    assert read_all(folder) == written


def test_a_closed_writer_raises(folder: Path):
    writer = open_writer(folder)
    writer.close()
    writer.close()
    with pytest.raises(JournalClosed):
        writer.append(1, next(chain(1)).data)


def test_an_interrupted_append_is_resolved_by_the_next(folder: Path, monkeypatch: pytest.MonkeyPatch):
    """Ctrl-C can arrive after the commit and before the writer's bookkeeping."""
    with open_writer(folder) as writer:
        first, second, third = chain(3)
        writer.append(1, first.data)
        store = writer._store

        def interrupted(*args: object) -> None:
            store(*args)  # pyright: ignore[reportArgumentType]
            raise KeyboardInterrupt

        monkeypatch.setattr(writer, "_store", interrupted)
        with pytest.raises(KeyboardInterrupt):
            writer.append(2, second.data)
        monkeypatch.setattr(writer, "_store", store)
        with pytest.raises(OutOfOrder, match=r"block 2 .*follow block 2"):
            writer.append(2, second.data)
        writer.append(3, third.data)
    assert indices(folder) == [1, 2, 3]


def test_ctrl_c_just_after_an_append_has_taken_the_mutex_does_not_deadlock_close(folder: Path):
    with open_writer(folder, spares=0) as writer:
        fill(writer, 1)
        suspended = writer._writing()  # the traceback of a KeyboardInterrupt in `__enter__` keeps it alive
        suspended.__enter__()
    with open_writer(folder, spares=0) as writer:
        assert (writer.position.index, writer.recovery.unclean) == (1, False)
