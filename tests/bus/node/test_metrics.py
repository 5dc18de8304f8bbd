"""Node metrics."""

import re
import struct
from collections import Counter
from pathlib import Path

from seriatim.client import Client
from seriatim.metrics.counters import Counts, counts
from seriatim.schemas import (
    AmendInstrument,
    AssignCalendar,
    CancelOrder,
    DefineAsset,
    DefineFundedInstrument,
    DefineInstrument,
    DelistInstrument,
    SetCalendar,
    SetFees,
    decode,
)
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import counters, order
from tests.waiting import wait_for


def counts_by_label(venue: SupervisedNode, name: str, label: str) -> Counter[str]:
    """Return the node's non-zero counts of metric `name`, keyed by the value of `label`."""
    return Counter(
        {count.labels[label]: count.value for count in counts(venue.aeron_dir) if count.name == name and count.value}
    )


def test_commit_to_persisted_latency_is_measured(venue: SupervisedNode, client: Client):
    client.call(order(1, price=1))

    def is_measured() -> bool:
        values = counters(venue.aeron_dir)
        return 0 < values["commit to persisted ns"] <= values["commit to persisted ns max"] < 10_000_000_000

    wait_for(is_measured)


def test_the_maximum_commit_to_persisted_latency_never_decreases(venue: SupervisedNode, client: Client):
    maxima = []
    for number in range(1, 50):
        client.call(order(number, price=1))
        values = counters(venue.aeron_dir)
        maxima.append(values["commit to persisted ns max"])
        assert maxima[-1] > 0
    assert maxima == sorted(maxima)


def test_command_results_and_reject_reasons_are_counted(venue: SupervisedNode, client: Client):
    before = counters(venue.aeron_dir)
    cancel = CancelOrder(orig_cl_ord_id=1)
    for command in (order(1), order(1), order(2, quantity=0), cancel, cancel):
        client.call(command)
    expected = {"DuplicateClOrdId": 1, "InvalidQuantity": 1, "UnknownOrder": 1}
    wait_for(lambda: counts_by_label(venue, "rejects", "reason") == expected)
    after = counters(venue.aeron_dir)
    assert [after[name] - before[name] for name in ("orders accepted", "orders cancelled", "trades")] == [1, 1, 0]


def test_each_command_is_in_one_bucket_and_each_block_in_one_bucket_per_stage(venue: SupervisedNode, client: Client):
    for number in range(1, 21):
        client.call(order(number, price=1))

    def samples_by_stage() -> Counter[str]:
        """Return the number of samples per stage."""
        samples: Counter[str] = Counter()
        for count in counts(venue.aeron_dir):
            if count.name == "stage ns" and count.labels["le"] != "sum":
                samples[count.labels["stage"]] += count.value
        return samples

    wait_for(lambda: samples_by_stage()["all"] == counters(venue.aeron_dir)["commands"])
    # An idle tick's block may be between two stages.
    wait_for(lambda: (samples := samples_by_stage())["gather"] == samples["commit"] == samples["wake"] >= 20)


def test_sink_metrics_are_scoped_to_their_venue():
    with Counts("sink", "parquet", "/dev/shm/one") as first, Counts("sink", "parquet", "/dev/shm/two") as second:
        for sink_counts, seq in ((first, 1), (second, 2)):
            sink_counts["seq"] = seq
            sink_counts.write()
        assert [count.value for count in counts("/dev/shm/one")] == [1]
        assert [count.value for count in counts("/dev/shm/two")] == [2]


def test_the_listing_seq_follows_even_rejected_listing_commands_but_not_orders(venue: SupervisedNode, client: Client):
    instruments = DefineInstrument, DefineFundedInstrument, AmendInstrument, DelistInstrument
    for kind in (*instruments, DefineAsset, SetFees, SetCalendar, AssignCalendar):
        header = struct.pack("<HH", kind.BLOCK_LENGTH, kind.TEMPLATE_ID) + order(1).encode()[4:8]
        seq = client.call(decode(header + bytes(kind.BLOCK_LENGTH)))["seq"][0]
        later = client.call(order(1))["seq"][0]
        wait_for(lambda later=later: counters(venue.aeron_dir)["checked seq"] >= later)
        assert counters(venue.aeron_dir)["listing seq"] == seq, kind


def test_the_manual_lists_each_table_of_the_metrics_with_its_capacity(venue: SupervisedNode, client: Client):
    client.call(order(1, price=1))
    wait_for(
        lambda: (
            counts_by_label(venue, "table entries", "table")["orders"] == counters(venue.aeron_dir)["live orders"] > 0
        )
    )
    page = (Path(__file__).parents[3] / "docs/reference/engine-limits.md").read_text()
    listed = {
        name: int(it.replace(",", "")) for name, it in re.findall(r"^\| `([a-z_]+)` \| ([\d,]+) \|", page, re.MULTILINE)
    }
    capacities = counts_by_label(venue, "table capacity", "table")
    assert capacities.pop("idempotency_key_share") <= listed.pop("idempotency_key_share")  # it falls with each key
    assert capacities == listed
