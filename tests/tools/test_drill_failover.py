"""Short drills on a cluster, and tests that their checkers detect faults and that partitions drop packets."""

import random
import subprocess
import sys
from collections import Counter
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from seriatim.errors import ConfigError
from seriatim.schemas import Outcome
from seriatim.tools.drill.cluster_faults import Fault, plan_faults
from seriatim.tools.drill.cluster_power import cut_power, trace_cluster
from seriatim.tools.drill.failover import (
    FailoverOptions,
    FailoverRecord,
    Outage,
    check_record,
    longest_gap_ms,
    run_faults,
)
from seriatim.tools.drill.network import CLIENTS, Network
from seriatim.tools.drill.trace import DURABLE_WHEN_DONE, RecordKind
from seriatim.tools.journal.state import journal_state
from seriatim.tools.output.labels import field_rows
from tests.recorder.recorder_help import make_journal


@pytest.mark.timeout(600)
def test_a_cluster_loses_nothing_in_a_drill_whose_checker_detects_each_kind_of_fault(tmp_path: Path):
    """The checks share one test, because a drill is slow."""
    record = run_faults(FailoverOptions(nodes=3, kills=1, seed=5, clients=2, rate=300), tmp_path)
    verdict = check_record(record)
    assert verdict["passed"], verdict
    assert (verdict["lost"], verdict["repeated"], verdict["hashes_agree"]) == (0, 0, True)
    assert verdict["acknowledged"] > 300
    faults = verdict["faults"]
    assert (faults["leader_kill"], faults["pause"], faults["partition"]) == (1, 1, verdict["partitioned"])
    assert verdict["failover_ms"]["max"] >= verdict["failover_ms"]["p50"] > 300, "an election takes longer"
    assert [label for label, *_ in field_rows(verdict) if "_" in label] == [], "fields without a label"

    for name, faulty in faulty_records(record, tmp_path / "other"):
        faulty_verdict = check_record(faulty)
        assert faulty_verdict[name] != verdict[name], name
        assert not faulty_verdict["passed"]


def faulty_records(record: FailoverRecord, other_journal: Path) -> list[tuple[str, FailoverRecord]]:
    """Altered records, each with the field of the verdict that must change."""
    events, *others = record.received
    response = events[(events["index"] == 0) & (events["flags"] == 1) & (events["kind"] != Outcome.TEMPLATE_ID)][-1:]
    never_logged = response.copy()
    never_logged["number"] += 1_000_000
    diverged = {**record.final_states[2], "state_hash": "0" * 16}
    make_journal(other_journal, commands=10)
    return [
        ("lost", replace(record, received=[np.concatenate([events, never_logged]), *others])),
        ("repeated", replace(record, received=[np.concatenate([events, response]), *others])),
        ("hashes_agree", replace(record, final_states={**record.final_states, 2: diverged})),
        (  # a member that agrees with itself, but has another history
            "hashes_agree",
            replace(
                record,
                journals={**record.journals, 3: other_journal},
                final_states={**record.final_states, 3: journal_state(other_journal)},
            ),
        ),
    ]


@pytest.mark.timeout(600)
def test_a_power_cut_of_all_members_loses_nothing_unless_they_do_not_sync(tmp_path: Path):
    traced = trace_cluster(3, 7, tmp_path, batches=20)
    verdict = cut_power(traced, 2, 7)
    assert verdict["passed"], verdict
    assert verdict["acknowledged"] > 0

    flushes = {record.id for record in traced.records if record.kind is RecordKind.SYNC}
    unsynced = [replace(record, flags=record.flags & ~DURABLE_WHEN_DONE) for record in traced.records]
    without_syncs = replace(traced, records=[record for record in unsynced if record.id not in flushes])
    faulty_verdict = cut_power(without_syncs, 1, 7)
    assert faulty_verdict["lost"] or faulty_verdict["unreadable"]
    assert not faulty_verdict["passed"]


def test_the_gap_of_a_failover_is_not_shortened_by_events_that_were_read_late():
    times_ns = np.array([0, 90, 99, 101, 150, 151, 300]) * 1_000_000
    assert longest_gap_ms(times_ns, Outage(Fault.LEADER_KILL, 100_000_000, 152_000_000)) == 49


def test_most_kills_hit_the_leader_and_partitions_need_a_network():
    counts = Counter(plan_faults(50, random.Random(1), can_partition=True))
    assert counts == dict(zip(Fault, (37, 7, 6, 13, 13), strict=True))
    assert Fault.PARTITION not in plan_faults(50, random.Random(1), can_partition=False)


SEND = "import socket, sys; socket.socket(type=socket.SOCK_DGRAM).sendto(sys.argv[2].encode(), (sys.argv[1], 9))"
RECEIVE = """
import socket
receiver = socket.socket(type=socket.SOCK_DGRAM)
receiver.bind(("", 9))
receiver.settimeout(60)
print(flush=True)
print(*(receiver.recv(99).decode() for _ in range(4)))
"""


def test_a_partition_drops_the_packets_of_its_links_and_no_others():
    with ExitStack() as stack:
        try:
            network = Network(stack, (1, 2))
        except ConfigError as error:
            pytest.skip(str(error))
        command = [*network.launcher(2), sys.executable, "-Sc", RECEIVE]
        receiver = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
        assert receiver.stdout is not None
        receiver.stdout.readline()

        def send(host: int, text: str) -> None:
            subprocess.run([*network.launcher(host), sys.executable, "-Sc", SEND, network.address(2), text], check=True)

        send(1, "before")
        with network.dropping([(1, 2)]):
            send(1, "dropped")
            send(CLIENTS, "client")
        with network.dropping([(2, 1)]):
            send(1, "one-way")
        send(1, "after")
        assert receiver.stdout.read().split() == ["before", "client", "one-way", "after"]


def test_a_network_that_cannot_be_made_gives_the_reason(monkeypatch: pytest.MonkeyPatch, tmp_path: Path):
    monkeypatch.setenv("PATH", str(tmp_path))
    with ExitStack() as stack, pytest.raises(ConfigError, match="unshare is not installed"):
        Network(stack, (1,))
