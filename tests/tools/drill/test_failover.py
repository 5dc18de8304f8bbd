"""Short drills on a cluster, and tests that their checkers detect faults and that partitions drop packets."""

import random
import shutil
import socket
import subprocess
import sys
import time
from collections import Counter
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from seriatim.engine import EventKind
from seriatim.errors import ConfigError
from seriatim.schemas import Outcome
from seriatim.tools.commands.journal.state import journal_state
from seriatim.tools.drill.cluster_power import cut_power, trace_cluster
from seriatim.tools.drill.failover.faults import NETWORK_FAULTS, RESTART_FAULTS, Outage, plan_faults
from seriatim.tools.drill.failover.linearizability import build_checker, check_linearizability
from seriatim.tools.drill.failover.run import FailoverRecord, run_faults
from seriatim.tools.drill.failover.settings import FailoverSettings, Fault
from seriatim.tools.drill.failover.timeline import Latencies, Timeline, explain_elections
from seriatim.tools.drill.failover.verdict import check_record
from seriatim.tools.drill.trace import DURABLE_WHEN_DONE, RecordKind
from seriatim.tools.network.namespaces import CLIENTS, Network
from seriatim.tools.network.switch import PacketFault
from seriatim.tools.output.labels import field_rows
from seriatim.venue.supervisor.helpers import python_process
from tests.gateways.networks import DESK_HOST, VENUE, VENUE_HOST, machines
from tests.recorder.recorder_help import make_journal
from tests.waiting import TIMEOUT_S, wait_for

MS = 1_000_000


@pytest.mark.system
@pytest.mark.timeout(600)
def test_a_cluster_loses_nothing_in_a_drill_whose_checker_detects_each_kind_of_fault(tmp_path: Path):
    """The checks share one test, because a drill is slow."""
    record = run_faults(FailoverSettings(kills=1, seed=5, clients=2, sessions=3, rate=300), tmp_path)
    verdict, _ = check_record(record)
    assert verdict["passed"], verdict
    assert (verdict["lost"], verdict["repeated"], verdict["hashes_agree"]) == (0, 0, True)
    assert verdict["acknowledged"] > 300
    faults = verdict["faults"]
    assert (faults["leader_kill"], faults["pause"], faults["partition"]) == (1, 1, verdict["partitioned"])
    assert all(verdict["longest_wait_ms"][fault] > 0 for fault in RESTART_FAULTS)
    assert faults["client_partition"] == verdict["partitioned"]
    assert verdict["elections"] >= 6
    assert verdict["machine_loss_ms"]["max"] > verdict["election_timeout_ms"] / 5, "only its silence reveals it"
    assert min(verdict["failover_ms"]["p50"], verdict["transfer_ms"]["p50"]) > 0
    assert len({session for trader in record.traders for session in trader.sent["session"].tolist()}) == 3
    assert [label for label, *_ in field_rows(verdict) if "_" in label] == [], "fields without a label"

    if shutil.which("go"):
        porcupine = check_linearizability(build_checker(tmp_path), record.traders, record.outages[0].start_ns)
        assert (porcupine["linearizable"], porcupine["planted_fault_found"]) == ("yes", True), porcupine
        assert porcupine["operations_passed"] == verdict["acknowledged"]

    for name, faulty in faulty_records(record, tmp_path / "other"):
        faulty_verdict, _ = check_record(faulty)
        assert faulty_verdict[name] != verdict[name], name
        assert not faulty_verdict["passed"]


def faulty_records(record: FailoverRecord, other_journal: Path) -> list[tuple[str, FailoverRecord]]:
    """Altered records, each with the field of the verdict that must change."""
    trader, *others = record.traders
    events = trader.responses

    def with_event(event: np.ndarray) -> FailoverRecord:
        return replace(record, traders=[trader._replace(events=np.concatenate([trader.events, event])), *others])

    response = events[(events["index"] == 0) & (events["flags"] == 1) & (events["kind"] != Outcome.TEMPLATE_ID)][-1:]
    gap = np.zeros_like(response)
    gap["kind"] = EventKind.EVENTS_MISSED
    first_makers_fill = np.argmax((trader.events["kind"] == EventKind.FILLED) & (trader.events["number"] == 0))
    without_a_fill = trader._replace(events=np.delete(trader.events, first_makers_fill))
    never_logged = response.copy()
    never_logged["number"] += 1_000_000
    diverged = {**record.final_states[2], "state_hash": "0" * 16}
    make_journal(other_journal, commands=10)
    resets = [outage._replace(fault=Fault.TCP_RESET) for outage in record.outages]
    return [
        ("deposed_by_reset", replace(record, outages=resets)),
        ("log_time_ahead_s", replace(record, stopped_ns=record.start_ns)),
        ("lost", with_event(never_logged)),
        ("repeated", with_event(response)),
        ("event_gaps", with_event(gap)),
        ("readers", replace(record, traders=[without_a_fill, *others])),
        ("readers", with_event(trader.events[first_makers_fill:][:1])),
        ("readers", replace(record, readers={"http": {"orders_not_once": 1}})),
        ("hashes_agree", replace(record, final_states={**record.final_states, 2: diverged})),
        (  # a member whose state matches its own journal, but whose history differs
            "hashes_agree",
            replace(
                record,
                journals={**record.journals, 3: other_journal},
                final_states={**record.final_states, 3: journal_state(other_journal)},
            ),
        ),
    ]


@pytest.mark.soak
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


def outage(fault: Fault, start_ms: int, end_ms: int, *, hit_leader: bool = True) -> Outage:
    return Outage(fault, 1, hit_leader, start_ms * MS, (start_ms + 2) * MS, end_ms * MS)


def latencies(*commands: tuple[int, int, int]) -> Latencies:
    """Commands as session, due time and acknowledgement time, in milliseconds."""
    session, due_ms, acknowledged_ms = np.array(commands).T
    return Latencies(session, due_ms * MS, acknowledged_ms * MS)


def test_a_failover_lasts_until_each_waiting_session_has_a_response_from_the_new_leader():
    read_late, before_the_signal_arrived, after_the_recovery = (1, 99, 130), (1, 101, 103), (3, 400, 401)
    client = latencies(
        read_late, before_the_signal_arrived, (1, 105, 250), (2, 110, 290), (1, 115, 251), after_the_recovery
    )
    kill = outage(Fault.LEADER_KILL, 100, 500)
    assert client.failovers_ms(kill).tolist() == [150, 190]
    assert client.longest_wait_ms(kill) == 180


def test_steady_latency_excludes_commands_that_overlap_an_outage():
    client = latencies((1, 10, 11), (1, 99, 250), (1, 150, 250), (1, 299, 305), (1, 310, 312))
    timeline = Timeline(0, 999 * MS, [client], [outage(Fault.LEADER_KILL, 100, 300)], [])
    assert timeline.steady_latencies_ns().tolist() == [MS, 2 * MS]


def test_an_election_is_explained_only_by_a_fault_of_the_leader():
    kill, pause = outage(Fault.LEADER_KILL, 100, 200), outage(Fault.PAUSE, 500, 600)
    outages = [kill, outage(Fault.PAUSE, 300, 400, hit_leader=False), pause]
    expected = {50: None, 150: kill, 190: None, 350: None, 550: pause, 610: pause, 700: None}
    assert explain_elections([time_ms * MS for time_ms in expected], outages, 10 * MS) == list(expected.values())


def test_most_kills_hit_the_leader_and_partitions_need_a_network():
    def plan(network_problem: str | None, *faults: Fault) -> Counter[Fault]:
        return Counter(
            plan_faults(FailoverSettings(seed=1, kills=50, faults=faults), random.Random(1), network_problem)
        )

    assert plan(None) == dict(zip(Fault, (37, 7, 6, 5, 5, 5, 5, *[1] * 6), strict=True))
    assert plan(None, Fault.TRANSFER, Fault.PAUSE) == {Fault.TRANSFER: 50, Fault.PAUSE: 50}
    assert Fault.CLIENT_PARTITION not in plan_faults(FailoverSettings(seed=1, attach=True), random.Random(1), None)
    assert set(Fault) - set(plan("not permitted")) == set(NETWORK_FAULTS)
    with pytest.raises(ConfigError, match="not permitted"):
        plan("not permitted", Fault.PARTITION)


SEND = "import socket, sys; socket.socket(type=socket.SOCK_DGRAM).sendto(sys.argv[2].encode(), (sys.argv[1], 9))"
RECEIVE = """
import socket
receiver = socket.socket(type=socket.SOCK_DGRAM)
receiver.bind(("", 9))
receiver.settimeout(60)
print(flush=True)
print(*(receiver.recv(99).decode() for _ in range(5)))
"""


@pytest.mark.system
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
        with network.dropping_large(1, 1_000) as dropped:
            send(1, "large" * 200)
            send(1, "small")
            assert dropped() == 1
        send(1, "after")
        assert receiver.stdout.read().split() == ["before", "client", "one-way", "small", "after"]


ECHO = """
import socket
echo = socket.socket(type=socket.SOCK_DGRAM)
echo.bind(("", 7))
print(flush=True)
while True:
    echo.sendto(*echo.recvfrom(99))
"""


@pytest.mark.system
def test_an_impaired_network_delays_every_packet_and_drops_its_share():
    round_trips_s, packets = [], 400

    def ping() -> None:
        with socket.socket(type=socket.SOCK_DGRAM) as pinger:
            pinger.settimeout(60)
            for _ in range(packets // 10):
                for _ in range(10):
                    pinger.sendto(str(time.monotonic()).encode(), (network.address(2), 7))
                sent_at = float(pinger.recv(99))
                round_trips_s.append(time.monotonic() - sent_at)

    with ExitStack() as stack:
        try:
            network = Network(stack, (1, 2), PacketFault(lost=0.1, delay_s=0.02))
        except ConfigError as error:
            pytest.skip(str(error))
        echo = stack.enter_context(python_process("-Sc", ECHO, launcher=network.launcher(2), stdout=subprocess.PIPE))
        assert echo.stdout is not None
        echo.stdout.readline()
        network.run_on(1, ping)
        wait_for(lambda: network.packet_counts()["forwarded"] > packets)
        counts = network.packet_counts()
    assert min(round_trips_s) >= 0.04
    assert counts["mean_delay_ms"] >= 20
    assert 0.05 < counts["dropped"] / (counts["dropped"] + counts["forwarded"]) < 0.25


@pytest.mark.system
def test_the_fault_of_a_tcp_port_resets_its_connections_and_no_others():
    with machines() as network, ExitStack() as stack:
        with network.inside(VENUE_HOST):
            servers = [stack.enter_context(socket.create_server((VENUE, port))) for port in (7, 8)]
        with network.inside(DESK_HOST):
            clients = [stack.enter_context(socket.create_connection((VENUE, port), TIMEOUT_S)) for port in (7, 8)]
        faulty, intact = (stack.enter_context(server.accept()[0]) for server in servers)
        network.inject(7, PacketFault(reset=1.0))
        for connection in (faulty, intact):
            connection.send(b"x")
        with pytest.raises(ConnectionResetError):
            clients[0].recv(1)
        assert clients[1].recv(1) == b"x"


@pytest.mark.system
def test_a_network_that_cannot_be_made_gives_the_reason(monkeypatch: pytest.MonkeyPatch, tmp_path: Path):
    monkeypatch.setenv("PATH", str(tmp_path))
    with ExitStack() as stack, pytest.raises(ConfigError, match="unshare is not installed"):
        Network(stack, (1,))
