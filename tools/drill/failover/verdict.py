"""Checks a drill's record against the journals, and summarises its times."""

from collections.abc import Sequence
from typing import Any

import numpy as np

from seriatim.engine import EventKind
from seriatim.tools.commands.journal.replicas import compare_replicas
from seriatim.tools.drill.failover.executions import read_trades, tally_traders
from seriatim.tools.drill.failover.run import FailoverRecord
from seriatim.tools.drill.failover.settings import Fault
from seriatim.tools.drill.failover.timeline import Timeline
from seriatim.tools.drill.journal_checker import check_events, read_history

VIOLATIONS = "missing", "surplus", "orders_not_once"
"""The fields of a reader's tally that must be 0."""


def check_record(record: FailoverRecord) -> tuple[dict[str, Any], Timeline]:
    """The drill's verdict, as a dict for `emit`, and its timeline. Events are checked against the shortest journal."""
    replicas = compare_replicas(record.journals, record.final_states)
    history = read_history(record.journals[replicas.shortest])
    events = check_events(history, np.concatenate([trader.responses for trader in record.traders]))
    gaps = sum(int((trader.events["kind"] == EventKind.EVENTS_MISSED).sum()) for trader in record.traders)
    timeline = Timeline.of(record, history)
    executions = read_trades(record.journals[replicas.shortest]).executions
    readers = {"native": tally_traders(record.traders, executions), **record.readers}
    is_complete = not any(tally.get(name) for tally in readers.values() for name in VIOLATIONS)
    deposed = timeline.elections_during(Fault.TCP_RESET)
    ahead_s = max(history.time_ns - record.wall_offset_ns - record.stopped_ns, 0) // 10**9
    violations = events.lost, events.differing, events.repeated, gaps, deposed, ahead_s
    verdict = {
        "faults": {fault.value: sum(outage.fault is fault for outage in record.outages) for fault in Fault},
        "seconds": round((record.end_ns - record.start_ns) / 1e9, 1),
        "election_timeout_ms": record.election_timeout_ns // 1_000_000,
        "elections": len(timeline.terms) - 1,
        "unexplained_elections": sum(term.cause is None for term in timeline.terms[1:]),
        "partitioned": record.network_problem is None,
        "not_partitioned_because": record.network_problem,
        "acknowledged": events.acknowledged,
        "lost": events.lost,
        "differing": events.differing,
        "repeated": events.repeated,
        "event_gaps": gaps,
        "deposed_by_reset": deposed,
        "log_time_ahead_s": ahead_s,
        "hashes_agree": replicas.agree,
        **_times(timeline),
        "readers": readers,
        **({"network": record.impairment_counts} if record.impairment_counts else {}),
        "answered_again": events.answered_again,
        "passed": replicas.agree and is_complete and not any(violations),
    }
    return verdict, timeline


def _times(timeline: Timeline) -> dict[str, Any]:
    def failovers_ms(fault: Fault) -> list[float]:
        return [time_ms for outage in timeline.leader_changes(fault) for time_ms in timeline.failovers_ms(outage)]

    longest_waits_ms = {
        fault: [timeline.longest_wait_ms(outage) for outage in timeline.outages if outage.fault is fault]
        for fault in Fault
    }
    samples_ms = {
        "failover_ms": failovers_ms(Fault.LEADER_KILL),
        "machine_loss_ms": failovers_ms(Fault.MACHINE_LOSS),
        "transfer_ms": longest_waits_ms[Fault.TRANSFER],
        "steady_latency_ms": timeline.steady_latencies_ns() / 1e6,
    }
    return {
        **{name: _percentiles(samples) for name, samples in samples_ms.items() if len(samples)},
        "longest_wait_ms": {fault.value: round(max(waits)) for fault, waits in longest_waits_ms.items() if waits},
    }


def _percentiles(samples: Sequence[float] | np.ndarray) -> dict[str, float]:
    return dict(zip(("p50", "p99", "max"), np.percentile(samples, (50, 99, 100)).round(1).tolist(), strict=True))
