"""Formats 2 and 3: segments store large blocks packed, transparently to readers."""

import io
import os
import random
import struct
import sys
import tempfile
import tracemalloc
from collections.abc import Iterable
from functools import cache
from pathlib import Path

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from seriatim.journal import Block, JournalDamaged, JournalReader, JournalWriter, Meta, verify
from seriatim.journal.errors import JournalError
from seriatim.journal.format.block import crc32c
from seriatim.journal.format.layout import KEY, scan, segment_path
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.storage.meta_pages import used_bytes
from seriatim.journal.storage.segment import Segment
from seriatim.journal.writer import SEGMENT_BYTES_MIN
from tests.journal.journal_chain import crash_copy, fill, indices, open_writer, read_all, write_blocks
from tests.tiers import short_and_long

META_BYTES = 2 * os.sysconf("SC_PAGE_SIZE")


@pytest.fixture(scope="module", autouse=True, params=[2, 3])
def newest(request: pytest.FixtureRequest):
    """The format that writers upgrade a journal to."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("seriatim.journal.writer.NEWEST_FORMAT", request.param)
        yield request.param


def packing_writer(folder: Path, **options: int) -> JournalWriter:
    writer = open_writer(folder, spares=0, **options)
    writer.pack_blocks()
    return writer


def append(writer: JournalWriter, commands: list[bytes]) -> bytes:
    end = writer.position
    block = Block.build(end.index + 1, end.next_seq, commands, time_ns=end.time_ns + 1, previous_hash=end.hash)
    writer.append(block.index, block.data)
    return bytes(block.data)


def write_packed(folder: Path, batches: Iterable[list[bytes]], **options: int) -> list[bytes]:
    with packing_writer(folder, **options) as writer:
        return [append(writer, commands) for commands in batches]


@cache
def orders(count: int) -> list[bytes]:
    """Commands that vary like real orders."""
    rng = random.Random(count)
    bodies = [struct.pack("<8xQqQ11x", number, rng.randrange(300), rng.randrange(99)) for number in range(count)]
    return [struct.pack("<8xQ16xII", number, crc32c(0, body), len(body)) + body for number, body in enumerate(bodies)]


def values(folder: Path) -> list[bytes]:
    """The blocks as stored in LMDB."""
    stored = []
    for first_index in scan(folder).segments:
        with Segment(folder, first_index) as segment, segment.environment.reading() as transaction:
            stored += [value for _, value in transaction.cursor()]
    return stored


def replace_value(folder: Path, index: int, value: bytes) -> None:
    with Segment(folder, 1) as segment, segment.environment.writing(len(value)) as transaction:
        transaction.put(KEY.pack(index), value)


def format_of(folder: Path) -> int:
    with Meta(folder) as meta:
        return meta.format_version


def decode_as_documented(value: bytes) -> bytes:
    """Decode a stored value independently, following docs/internals/journal-format.md."""
    (body_bytes,) = struct.unpack_from("<I", value, 76)
    if len(value) == 88 + body_bytes:
        return value
    packed = io.BytesIO(value[88:])
    body = (body_of_format_2 if value[88] else body_of_format_3)(packed, body_bytes)
    assert not packed.read()
    return value[:88] + body


def body_of_format_3(packed: io.BytesIO, body_bytes: int) -> bytes:
    words, previous, models = [], [0] * 9, {}
    packed.read(1)

    def number() -> int:
        (byte,) = packed.read(1)
        return byte if byte < 128 else byte - 128 + 128 * number()

    while 8 * len(words) < body_bytes:
        length = number()
        frame = words[models.get(length % 64, 0) :][:length]
        frame, models[length % 64] = frame if len(frame) == length else [0] * length, len(words)
        for position in (1, 2, 5, 6, 7):
            frame[position] = (previous[position] + (position in {1, 5})) % 2**64
        frame[8] -= frame[8] % 2**32
        for piece in range(0, length, 8):
            (mask,) = packed.read(1)
            for position in (piece + bit for bit in range(8) if mask >> bit & 1):
                size, is_negative = divmod(number(), 2)
                frame[position] = (frame[position] + (-size - 1 if is_negative else size)) % 2**64
        body = struct.pack(f"<{length - 9}Q", *frame[9:])
        if frame[8] >> 32 <= len(body):
            frame[8] ^= crc32c(0, body[: frame[8] >> 32])
        words, previous = words + frame, frame
    return struct.pack(f"<{len(words)}Q", *words)


def body_of_format_2(packed: io.BytesIO, body_bytes: int) -> bytes:
    words = []

    def number() -> int:
        first = packed.read(1)
        return int.from_bytes(packed.read(4) if first == b"\x80" else first, "little", signed=True)

    while 4 * len(words) < body_bytes:
        length, distance = 2 * number(), 2 * number()
        frame = words[-distance:][:length] if distance else [0] * length
        for piece in range(0, length, 32):
            (mask,) = struct.unpack("<I", packed.read(4))
            for position in (piece + bit for bit in range(32) if mask >> bit & 1):
                frame[position] = (frame[position] + number()) % 2**32
        words += frame
    return struct.pack(f"<{len(words)}I", *words)


@st.composite
def batches(draw: st.DrawFn) -> list[bytes]:
    """Commands of a few lengths, with 0 to 100% random bytes. Format 3 predicts a frame from an earlier one whose
    length is the same modulo 512 bytes, so some lengths are 512 apart.
    """
    length = st.integers(0, 300) | st.sampled_from([88, 96, 97, 600, 984, 992, 5_000])
    lengths, noise = draw(st.lists(length, min_size=1, max_size=5)), draw(st.sampled_from([0, 0.02, 0.3, 1]))
    rng = random.Random(draw(st.integers(0, 2**32)))
    kinds = [rng.choice([bytes, rng.randbytes])(length) for length in lengths]
    chosen = rng.choices(kinds, k=draw(st.sampled_from([0, 1, 35, 120])))
    generator = np.random.default_rng(rng.getrandbits(32))

    def with_noise(command: bytes) -> bytes:
        other, original = (np.frombuffer(data, np.uint8) for data in (rng.randbytes(len(command)), command))
        return np.where(generator.random(len(command)) < noise, other, original).tobytes()

    return list(map(with_noise, chosen))


@short_and_long("examples", 15, 60)
def test_any_block_is_read_as_it_was_written_and_stored_as_documented(examples: int):
    @settings(max_examples=examples, deadline=None)
    @given(st.lists(batches(), min_size=1, max_size=4))
    def check(written: list[list[bytes]]):
        with tempfile.TemporaryDirectory() as name:
            blocks = write_packed(Path(name), written)
            assert read_all(Path(name)) == blocks
            assert list(map(decode_as_documented, values(Path(name)))) == blocks

    check()


EDGES = [0, 127, 0, 128, 0, 2**31, 0, 2**31 - 1, 0, 2**32 - 1, 0, 63, 0, 64, 0, 2**63, 0, 2**64 - 1]


@pytest.mark.parametrize(
    ("commands", "is_packed"),
    [
        pytest.param([bytes(3_976)], False, id="4,096 bytes"),
        pytest.param([bytes(3_984)], True, id="4,104 bytes"),
        pytest.param([random.Random(1).randbytes(9_000)], False, id="noise"),
        pytest.param(orders(100), True, id="right checksums"),
        pytest.param([bytes(900_000)], True, id="highest ratio"),
        pytest.param([struct.pack("<40xQ", word) for word in EDGES * 20], True, id="integer boundaries"),
    ],
)
def test_a_block_is_packed_if_it_is_large_and_shrinks(folder: Path, commands: list[bytes], is_packed: bool):
    (block,), (value,) = write_packed(folder, [commands]), values(folder)
    assert (len(value) < len(block)) == is_packed
    assert read_all(folder) == [block] == [decode_as_documented(value)]


@pytest.mark.system
def test_seeks_and_runs_span_packed_and_plain_blocks_and_segments(folder: Path):
    blocks = write_packed(folder, map(orders, [50, 2, 100, 3_000, 40] * 20), segment_bytes=SEGMENT_BYTES_MIN)
    assert len(scan(folder).segments) > 1
    assert 5 * sum(map(len, values(folder))) < sum(map(len, blocks))
    with JournalReader(folder) as reader:
        runs = list(iter(reader.run, None))
        assert [bytes(block.data) for run in runs for block in run] == blocks
        assert 0 < max(len(run.data) for run in runs if run.end.index > run.first_index) <= 64 << 10
        for block in map(Block, reversed(blocks)):
            for seq in (block.first_seq, block.next_seq - 1):
                reader.seek_seq(seq)
                assert reader.next_index == block.index
            reader.seek(block.index)
            run = reader.run(block.index)
            assert run is not None
            assert bytes(run.data) == bytes(block.data)


def flipped(value: bytes, position: int, bit: int) -> bytes:
    return value[:position] + bytes([value[position] ^ 1 << bit]) + value[position + 1 :]


@pytest.mark.system
def test_a_block_with_a_flipped_bit_or_wrong_length_is_reported_as_damaged(folder: Path):
    blocks, value = write_packed(folder, [orders(35)] * 3, segment_bytes=SEGMENT_BYTES_MIN), values(folder)[1]
    damaged = [flipped(value, position, position % 8) for position in range(len(value))]
    for corrupt_value in (*damaged, value[:40], value[:88], value[:89], value[:-1], value + b"\0"):
        replace_value(folder, 2, corrupt_value)
        seen: list[bytes] = []
        with JournalReader(folder) as reader, pytest.raises(JournalDamaged, match="block 2") as raised:
            seen.extend(bytes(block.data) for block in reader)
        assert seen in (blocks[:1], blocks)  # a page that LMDB has freed may still hold the original
        assert (raised.value.path, raised.value.index) == (segment_path(folder, 1), len(seen) + 1)


@pytest.mark.parametrize("position", [79, 88, 90, 300], ids=["bodyLength", "length", "mask", "further on"])
def test_verify_names_a_damaged_block_and_the_seqs_before_it_are_found(folder: Path, position: int):
    write_packed(folder, [orders(100)] * 5)
    path, value = segment_path(folder, 1), values(folder)[2]
    path.write_bytes(path.read_bytes().replace(value, flipped(value, position, 6)))  # also its copies in freed pages
    report = verify(folder)
    assert report.last_good_index == 2
    assert report.problems[0].startswith(f"{segment_path(folder, 1).name}: block 3")
    with JournalReader(folder) as reader:
        reader.seek_seq(150)
        assert next(iter(reader)).index == 2


def after_a_power_cut(folder: Path, count: int, commands: list[bytes]) -> tuple[Path, list[bytes]]:
    """A journal of `count` blocks in one segment, without the meta page of the last commit. The last block is then an
    orphan: its data is on disk, but LMDB does not refer to it.
    """
    with packing_writer(folder, segment_bytes=SEGMENT_BYTES_MIN) as writer:
        blocks = [append(writer, commands) for _ in range(count - 1)]
        meta_pages = segment_path(folder, 1).read_bytes()[:META_BYTES]
        blocks.append(append(writer, commands))
        crashed = crash_copy(folder)
    with segment_path(crashed, 1).open("r+b") as file:
        file.write(meta_pages)
    with Segment(crashed, 1) as segment:
        assert not segment.holds(count)
    assert read_all(crashed) == blocks
    return crashed, blocks


@pytest.mark.system
@pytest.mark.parametrize("messages", [40, 3_000], ids=["in a leaf", "in pages of its own"])
@pytest.mark.parametrize("count", [1, 3])
def test_a_packed_orphan_block_is_recovered(folder: Path, count: int, messages: int):
    crashed, blocks = after_a_power_cut(folder, count, orders(messages))
    assert verify(crashed).last_good_index == count
    open_writer(crashed, spares=0).close()
    assert read_all(crashed) == blocks
    assert len(values(crashed)[-1]) < len(blocks[-1])


@pytest.mark.system
@pytest.mark.parametrize("messages", [100, 500, 3_000])
def test_an_orphan_block_at_the_end_of_a_full_segment_fits_again(folder: Path, messages: int):
    with packing_writer(folder.with_name("trial"), segment_bytes=SEGMENT_BYTES_MIN) as writer:
        while writer.counters.segments == 1:
            append(writer, orders(messages))
    crashed, blocks = after_a_power_cut(folder, writer.position.index - 1, orders(messages))
    assert SEGMENT_BYTES_MIN - used_bytes(segment_path(crashed, 1)) < len(blocks[-1])
    open_writer(crashed, spares=0).close()
    assert read_all(crashed) == blocks


def test_a_torn_packed_block_is_discarded(folder: Path):
    crashed, blocks = after_a_power_cut(folder, 3, orders(500))
    segment, value = segment_path(crashed, 1), values(folder)[-1]
    segment.write_bytes(segment.read_bytes().replace(value, value[:-512] + bytes(512)))
    open_writer(crashed, spares=0).close()
    assert read_all(crashed) == blocks[:-1]


def test_a_command_that_imitates_a_huge_block_header_costs_recovery_no_memory(folder: Path):
    header = bytearray(Block.build(2, 2, []).data)
    struct.pack_into("<I", header, 76, 200 << 20)
    with packing_writer(folder, segment_bytes=8 << 20) as writer:
        append(writer, [bytes(header) + random.Random(1).randbytes(9_000)])
        crashed = crash_copy(folder)
    tracemalloc.start()
    try:
        open_writer(crashed, spares=0).close()
        assert tracemalloc.get_traced_memory()[1] < 4 << 20
    finally:
        tracemalloc.stop()
    assert indices(crashed) == [1]


def test_packing_starts_on_request_and_the_format_never_decreases(folder: Path, newest: int):
    plain = write_blocks(folder, 2, messages=100)
    assert (format_of(folder), values(folder)) == (1, plain)
    with JournalReader(folder) as reader:
        with packing_writer(folder) as writer:
            fill(writer, 1, messages=100)
            writer.meta.raise_format(1)
        write_blocks(folder, 1, messages=100)
        shrunk = [len(value) < len(block) for value, block in zip(values(folder), reader, strict=True)]
    assert (format_of(folder), shrunk) == (newest, [False, False, True, True])


def test_a_backup_stays_packed_and_upgrades_an_older_copy_before_its_first_packed_block(folder: Path, newest: int):
    copy, formats = folder.with_name("copy"), set()
    plain = write_blocks(folder, 2, messages=100)
    backup(folder, copy)
    assert (format_of(copy), values(copy)) == (1, plain)
    packed = write_packed(folder, [orders(500)] * 3)
    backup(folder, copy, lambda _: formats.add(format_of(copy)))
    assert formats == {format_of(copy)} == {newest}
    assert values(copy) == values(folder) != read_all(copy) == plain + packed


def test_a_backup_of_an_older_copy_does_not_lower_the_format_of_a_packed_one(folder: Path, newest: int):
    older, newer = folder.with_name("older"), folder.with_name("newer")
    plain = write_blocks(folder, 2, messages=100)
    backup(folder, older)
    packing_writer(folder).close()
    backup(folder, newer)
    assert values(newer) != plain
    backup(older, newer)
    assert format_of(newer) == newest


def test_blocks_are_packed_in_the_journals_format(folder: Path, newest: int):
    write_packed(folder, [orders(100)])
    assert (values(folder)[0][88] == 0) == (newest == 3)


def test_a_backup_grows_for_blocks_that_the_newer_format_packs_worse(folder: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr("seriatim.journal.writer.NEWEST_FORMAT", 2)
    upper_halves = [struct.pack("<4xI", number) * 1_000 for number in range(100)]
    blocks = write_packed(folder, [upper_halves] * 6)
    monkeypatch.setattr("seriatim.journal.writer.NEWEST_FORMAT", 3)
    blocks += write_packed(folder, [orders(100)])
    monkeypatch.setattr(sys.modules[backup.__module__], "BATCH_BYTES", 64 << 10)
    copy = folder.with_name("copy")
    backup(folder, copy)
    assert read_all(copy) == read_all(folder) == blocks
    assert sum(map(len, values(copy))) > 3 * sum(map(len, values(folder)))


def test_packed_data_of_another_block_is_refused(folder: Path):
    block, other = Block.build(1, 1, orders(100)), Block.build(1, 1, orders(101))
    with packing_writer(folder) as writer:
        for packed in (b"", other.data):
            with pytest.raises(JournalError, match="belong to block 1"):
                writer.append(1, block.data, packed=packed)
        writer.append(1, block.data)
    assert read_all(folder) == [bytes(block.data)]
