"""`seriatim drill power --nodes`: cuts the power of all members at the same instant, and restarts the cluster.

All members write to one trace, which therefore orders their writes and syncs and the client's acknowledgements. Each
cut gives every member one of its possible disk images. Real members then start on them and elect a leader.
"""

import copy
import random
import shutil
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np

from seriatim.cluster.admin.init import init_cluster
from seriatim.cluster.clients import venue_config
from seriatim.errors import SeriatimError
from seriatim.journal import JournalReader
from seriatim.tools.commands.journal.replicas import compare_replicas
from seriatim.tools.drill.disk import Disk
from seriatim.tools.drill.power import BATCHES, ERRORS_SHOWN, RESPONSE_TIMEOUT_S, tracing_environment, trade
from seriatim.tools.drill.trace import Acknowledgements, RecordKind, TraceRecord, read_trace
from seriatim.venue.supervisor.cluster import SupervisedCluster, SupervisedMember
from seriatim.venue.supervisor.venue import SupervisedVenue

SEGMENT_MIB = 2
WAL_BYTES = 20 << 20
OPTIONS = ("--segment-mib", str(SEGMENT_MIB))


@dataclass(frozen=True, slots=True)
class TracedCluster:
    """The trace of a cluster's run. Each power cut replaces the members' journals with disk images."""

    file: Path
    records: list[TraceRecord]
    member_ids: dict[int, int]
    """Member id by PID. Other traced processes are peer services, which write nothing that recovery needs."""
    initial: dict[int, Disk]
    """Each member's disk before its first start."""
    blocks: list[tuple[int, bytes]]
    """The last seq and the header hash of each block of the log."""


def trace_cluster(nodes: int, seed: int, folder: Path, batches: int = BATCHES) -> TracedCluster:
    """Trace a cluster that trades through a kill and restart of its leader, and then a restart of all members."""
    file = init_cluster(folder.resolve() / "cluster", nodes, segment_bytes=SEGMENT_MIB << 20, wal_bytes=WAL_BYTES)
    cluster, trace, rng = SupervisedCluster(file), folder / "trace", np.random.default_rng(seed)
    initial = {member.id: Disk() for member in cluster.members}
    for member in cluster.members:
        initial[member.id].load(member.journal, 0)
    options, member_ids = ("--key-file", str(cluster.key_file), *OPTIONS), {}
    cluster.members = [
        SupervisedMember(file, member, options, tracing_environment(member.journal, trace))
        for member in cluster.config.members
    ]
    with ExitStack() as stack:
        acknowledgements = stack.enter_context(Acknowledgements(trace))
        venue = stack.enter_context(SupervisedVenue(folder))
        venue.add_driver()
        venue.add_cluster(cluster)
        config = venue_config(**cluster.connection(venue.aeron_dir), timeout_s=RESPONSE_TIMEOUT_S)

        def start() -> None:
            venue.start()
            member_ids.update({member.process.pid: member.id for member in cluster.members if member.process})

        start()
        trade(config, rng, acknowledgements, batches // 2, define=True)
        leader = cluster.leader()
        leader.kill()
        assert leader.process is not None
        acknowledgements.killed(leader.process.pid)
        trade(config, rng, acknowledgements, batches // 2)
        cluster.stop()
        start()  # the killed member now has to copy segments
        trade(config, rng, acknowledgements, batches // 2)
        cluster.await_caught_up()
        cluster.stop()
    return TracedCluster(file, read_trace(trace), member_ids, initial, _blocks(cluster.members[0].journal))


def cut_power(
    traced: TracedCluster, cuts: int, seed: int, on_progress: Callable[[int], None] = lambda _: None
) -> dict[str, Any]:
    """Recover from `cuts` power cuts, each after a random record that follows the first acknowledgement."""
    rng, records = random.Random(seed), traced.records
    disks = copy.deepcopy(traced.initial)
    first = next(index for index, record in enumerate(records) if record.kind is RecordKind.ACKNOWLEDGED) + 1
    applied, acknowledged, lost, unreadable, hashes_agree, examples = 0, 0, 0, 0, True, []
    for number, index in enumerate(sorted(rng.choices(range(first, len(records) + 1), k=cuts))):
        _apply(records[applied:index], traced.member_ids, disks)
        applied, acknowledged = index, max(disk.acknowledged_seq for disk in disks.values())
        cluster = SupervisedCluster(traced.file, OPTIONS)
        kinds = [_write_image(disks[member.id], member.journal, rng, number % 2 == 0) for member in cluster.members]
        try:
            intact_seq, agree = _recover(cluster, traced.blocks)
            lost, hashes_agree = lost + max(acknowledged - intact_seq, 0), hashes_agree and agree
            problem = "" if agree else "the members differ"
            if intact_seq < acknowledged:
                problem = f"the log is intact through seq {intact_seq}, but {acknowledged} was acknowledged"
        except SeriatimError as error:
            unreadable, problem = unreadable + 1, str(error)
        if problem and len(examples) < ERRORS_SHOWN:
            examples.append(f"power cut after record {index}, {', '.join(kinds)}: {problem}")
        on_progress(number + 1)
    return {
        "nodes": len(disks),
        "images": cuts,
        "records": len(records),
        "acknowledged": acknowledged,
        "lost": lost,
        "unreadable": unreadable,
        "hashes_agree": hashes_agree,
        "seed": seed,
        "examples": examples,
        "passed": not examples,
    }


def _apply(records: list[TraceRecord], member_ids: dict[int, int], disks: dict[int, Disk]) -> None:
    for record in records:
        if record.kind in (RecordKind.ACKNOWLEDGED, RecordKind.KILLED):
            for disk in disks.values():
                disk.apply(record)
        elif member_id := member_ids.get(record.id >> 32):
            disks[member_id].apply(record)


def _write_image(disk: Disk, journal: Path, rng: random.Random, only_synced: bool) -> str:
    """Replace a journal with one of the disk's images, and return its kind."""
    images = list(disk.images(rng))
    image = images[0] if only_synced else rng.choice(images)
    shutil.rmtree(journal)
    disk.write_image(image, journal)
    return image.kind


def _recover(cluster: SupervisedCluster, written: list[tuple[int, bytes]]) -> tuple[int, bool]:
    """Run the cluster until all members have caught up with a leader. Return the last seq through which its log equals
    `written`, and whether the members agree.
    """
    with cluster:
        cluster.await_caught_up()
        final_states = cluster.stop()
    journals = {member.id: member.journal for member in cluster.members}
    replicas = compare_replicas(journals, final_states)
    # Header hashes are chained, so the common blocks are a prefix.
    intact = set(written) & set(_blocks(journals[replicas.shortest]))
    return max((last_seq for last_seq, _ in intact), default=0), replicas.agree


def _blocks(journal: Path) -> list[tuple[int, bytes]]:
    with JournalReader(journal) as reader:
        return [(block.next_seq - 1, bytes(block.hash())) for block in reader]
