"""`seriatim bench journal`: commit and read performance of the journal, against plain py-lmdb."""

import json
import os
import shutil
import struct
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import click
import lmdb
from rich.table import Table

from seriatim.errors import ConfigError
from seriatim.journal import Block, JournalReader, JournalWriter, Position
from seriatim.journal.format.block import HEADER_BYTES, crc32c
from seriatim.tools.bench.options import PREFIX
from seriatim.tools.bench.percentiles import percentiles_us
from seriatim.tools.options.param_types import Integer, IntegerList, NonEmptyPath, Number
from seriatim.tools.options.shared import json_option, option
from seriatim.tools.output import progress
from seriatim.tools.output.labels import human
from seriatim.tools.output.tables import console, plain_table, print_line, print_results
from seriatim.venue.runtime.scratch import scratch_folder

FRAME_HEADER_BYTES = 32
MESSAGE_BYTES = 120
COMMIT_SIZES = 1, 16, 128, 1024, 8192
"""Messages per block."""
SPARES_MAX = 64
READ_MIB_MAX = {1: 2, 128: 256, 1024: 1 << 20, 8192: 1 << 20}
"""Maximum MiB to read, by messages per block."""


def synthetic_order(number: int) -> bytes:
    """A command whose number, checksum, ID, price, quantity and side vary like those of real orders."""
    body = struct.pack("<8xQqq8xB2x", number, number * 7 % 50, number * 13 % 100, number % 2)
    return struct.pack("<8xQ16xII", number, crc32c(0, body), len(body)) + body


class BlockSource:
    """Generates consecutive blocks of one size, rewriting only the header each time."""

    def __init__(self, messages: int) -> None:
        length = MESSAGE_BYTES - FRAME_HEADER_BYTES
        commands = [synthetic_order(number).ljust(length, b"\0")[:length] for number in range(messages)]
        self.messages = messages
        self._bytes = bytearray(Block.build(1, 1, commands).data)
        self._body = memoryview(self._bytes)[HEADER_BYTES:]

    def after(self, position: Position) -> bytearray:
        """The next block. The following call overwrites the buffer."""
        struct.pack_into("<QQQ", self._bytes, 8, position.index + 1, position.term, position.next_seq)
        self._bytes[40:72] = position.hash
        crc = crc32c(crc32c(0, self._bytes[: HEADER_BYTES - 4]), self._body)
        struct.pack_into("<I", self._bytes, HEADER_BYTES - 4, crc)
        return self._bytes


def open_writer(path: Path, **options: Any) -> JournalWriter:
    return JournalWriter(path, randomness=os.urandom, schema_ir=b"benchmark", schema_version=0, **options)


def measure_commits(folder: Path, messages: int, rounds: int) -> dict[str, Any]:
    """Alternate journal appends with plain py-lmdb commits of the same bytes, so both see the same disk."""
    source = BlockSource(messages)
    samples: dict[str, list[int]] = {"journal": [], "plain": []}
    with (
        scratch_folder(PREFIX, folder) as scratch,
        open_writer(scratch / "journal") as writer,
        lmdb.open(str(scratch / "plain"), map_size=4 << 30) as plain,
    ):
        writer.wait_prepared(2, 30.0)
        for index in range(1, rounds + 1):
            block = source.after(writer.position)
            start = time.perf_counter_ns()
            writer.append(index, block)
            middle = time.perf_counter_ns()
            with plain.begin(write=True) as transaction:
                transaction.put(struct.pack(">Q", index), block, append=True)
            samples["plain"].append(time.perf_counter_ns() - middle)
            samples["journal"].append(middle - start)
    journal, plain_us = percentiles_us(samples["journal"]), percentiles_us(samples["plain"])
    return {
        "messages": messages,
        "block_bytes": len(source._bytes),
        "journal_us": journal,
        "plain_lmdb_us": plain_us,
        "ratio_p50": round(journal["p50"] / plain_us["p50"], 3),
    }


def measure_sustained(folder: Path, messages: int, seconds: float, segment_bytes: int, spares: int) -> dict[str, Any]:
    """Append packed blocks as fast as the disk allows, while segments are preallocated in the background."""
    source = BlockSource(messages)
    samples: list[int] = []
    with (
        scratch_folder(PREFIX, folder) as scratch,
        open_writer(scratch / "journal", segment_bytes=segment_bytes, spares=spares) as writer,
    ):
        writer.pack_blocks()
        writer.wait_prepared(spares, 30.0)
        begin = time.perf_counter_ns()
        while time.perf_counter_ns() - begin < seconds * 1e9:
            block = source.after(writer.position)
            start = time.perf_counter_ns()
            writer.append(writer.position.index + 1, block)
            samples.append(time.perf_counter_ns() - start)
        elapsed_s = sum(samples) / 1e9
        counters = writer.counters
        return {
            "messages_per_block": messages,
            "spares": spares,
            "segment_mib": segment_bytes >> 20,
            "messages_per_second": round(counters.blocks * messages / elapsed_s),
            "mb_per_second": round(counters.stored_bytes / elapsed_s / 1e6),
            "commit_us": percentiles_us(samples),
            "segments": counters.segments,
            "unprepared": counters.unprepared,
        }


def measure_read(folder: Path, messages: int, total_bytes: int) -> dict[str, Any]:
    """Read a journal with checksum and chain validation. The baseline is the checksum alone."""
    source = BlockSource(messages)
    blocks = max(total_bytes // len(source._bytes), 1)
    with scratch_folder(PREFIX, folder) as scratch:
        path = scratch / "journal"
        with open_writer(path) as writer:
            for index in range(1, blocks + 1):
                writer.append(index, source.after(writer.position))
        start = time.perf_counter()
        with JournalReader(path) as reader:
            count = sum(block.count for block in reader)
        read_s = time.perf_counter() - start
        start = time.perf_counter()
        with JournalReader(path) as reader:
            sum(len(block.frame_table().seq) for block in reader)
        table_s = time.perf_counter() - start
    start = time.perf_counter()
    for _ in range(blocks):
        crc32c(0, source._bytes)
    crc_s = time.perf_counter() - start
    size = blocks * len(source._bytes)
    return {
        "messages_per_block": messages,
        "blocks": blocks,
        "blocks_per_second": round(blocks / read_s),
        "mb_per_second": round(size / read_s / 1e6),
        "messages_per_second": round(count / read_s),
        "with_frame_table_mb_per_second": round(size / table_s / 1e6),
        "crc_only_mb_per_second": round(size / crc_s / 1e6),
    }


def read_sizes(mib: int) -> list[tuple[int, int]]:
    """Pairs of messages per block and bytes to read. Small blocks are slower, so their runs read fewer bytes."""
    return [(messages, min(mib, mib_max) << 20) for messages, mib_max in READ_MIB_MAX.items()]


def commits_table(rows: list[dict[str, Any]]) -> Table:
    """Two rows for each block size: the journal and plain py-lmdb. The ratio compares their medians."""
    table = plain_table("messages", "commit", "p50, µs", "p99, µs", "p99.9, µs", "max, µs", "ratio")
    table.columns[0].justify = "right"
    for row in rows:
        percentiles = [[f"{value:,.0f}" for value in row[key].values()] for key in ("journal_us", "plain_lmdb_us")]
        table.add_row(human(row["messages"]), "journal", *percentiles[0], f"{row['ratio_p50']:.2f}")
        table.add_row("", "py-lmdb", *percentiles[1], "")
    return table


def reads_table(rows: list[dict[str, Any]]) -> Table:
    """Table with a row per block size."""
    names = {
        "messages_per_block": "messages\nper block",
        "blocks": "\nblocks",
        "blocks_per_second": "\nblocks/s",
        "messages_per_second": "\nmessages/s",
        "mb_per_second": "\nMB/s",
        "with_frame_table_mb_per_second": "with table\nMB/s",
        "crc_only_mb_per_second": "CRC alone\nMB/s",
    }
    table = plain_table(*names.values())
    table.columns[0].justify = "right"
    for row in rows:
        table.add_row(*(human(row[name]) for name in names))
    return table


def show(rows: list[dict[str, Any]], as_json: bool, print_rows: Callable[[list[dict[str, Any]]], None]) -> None:
    """Print JSON, or call `print_rows`."""
    if as_json:
        click.echo(json.dumps(rows))
    else:
        print_rows(rows)


@click.group("journal", short_help="Measure the journal alone.")
def command() -> None:
    """Measure the journal alone, on the disk that holds the directory FOLDER.

    The baseline is plain py-lmdb or the bare checksum. Each benchmark writes temporary journals into FOLDER and removes
    them; other files there are not touched.

    \b
    Examples:
      seriatim bench journal commit .
      seriatim bench journal sustained /var/tmp --spares 0,2
      seriatim bench journal read . --json
    """


FOLDER = click.argument("folder", type=NonEmptyPath(exists=True, file_okay=False))


@command.command()
@FOLDER
@option("--rounds", type=Integer(1), default=1000, help="Commits per block size.")
@json_option
def commit(folder: Path, rounds: int, as_json: bool) -> None:
    """Measure commit latency by block size, against py-lmdb.

    \b
    Example:
      seriatim bench journal commit . --rounds 200
    """
    counts = {size: min(rounds, (1 << 20) // size) for size in COMMIT_SIZES}
    rows = []
    with progress("committing", sum(counts.values())) as advance_to:
        for size, count in counts.items():
            rows.append(measure_commits(folder, size, count))
            advance_to(sum(counts[row["messages"]] for row in rows))
    show(rows, as_json, lambda rows: console.print(commits_table(rows)))


@command.command()
@FOLDER
@option("--seconds", type=Number(0.1), default=5.0, help="Duration of each run, in seconds.")
@option("--messages", type=Integer(1, 8192), default=8192, help="Messages per block, 120 bytes each.")
@option("--segment-mib", type=Integer(4), default=256, help="Maximum segment size, in MiB.")
@option(
    "--spares",
    type=IntegerList(0, SPARES_MAX),
    default="2",
    help="Preallocated segments. A list such as 0,1,2 gives one run each.",
)
@json_option
def sustained(
    folder: Path, *, seconds: float, messages: int, segment_mib: int, spares: list[int], as_json: bool
) -> None:
    """Measure sustained append throughput.

    \b
    Example:
      seriatim bench journal sustained . --seconds 10 --spares 0,2
    """
    rows = []
    with progress("appending", len(spares)) as advance_to:
        for count in spares:
            rows.append(measure_sustained(folder, messages, seconds, segment_mib << 20, count))
            advance_to(len(rows))
    show(rows, as_json, print_results)


@command.command()
@FOLDER
@option("--mib", type=Integer(1), default=1024, help="Maximum MiB to read per block size.")
@json_option
def read(folder: Path, mib: int, as_json: bool) -> None:
    """Measure read throughput by block size, including validation.

    With the default --mib it writes 2.3 GiB in total, one journal at a time, and takes half a minute.

    \b
    Example:
      seriatim bench journal read . --mib 256
    """
    sizes = read_sizes(mib)
    largest, free = max(size for _, size in sizes), shutil.disk_usage(folder).free
    if largest > free:
        raise ConfigError(f"{folder} has {free >> 20:,} MiB free, but the journal needs {largest >> 20:,}; lower --mib")
    if not as_json:
        print_line(
            f"Writing and reading journals of {', '.join(human(size >> 20) for _, size in sizes)} MiB, one by one:"
        )
    rows = []
    with progress("writing and reading", sum(size for _, size in sizes)) as advance_to:
        for messages, size in sizes:
            rows.append(measure_read(folder, messages, size))
            advance_to(sum(size for _, size in sizes[: len(rows)]))
    show(rows, as_json, lambda rows: console.print(reads_table(rows)))
