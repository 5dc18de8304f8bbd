"""The work that an order over FIX causes: counted, not timed."""

import re
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import pytest

from seriatim.metrics.counters import node_counts
from seriatim.tools.bench.fix import commits_over, load
from seriatim.tools.bench.load import terms
from seriatim.venue.supervisor.node import SupervisedNode
from seriatim.venue.supervisor.services import SMALL_LOG
from tests.venue import Venue

pytestmark = pytest.mark.system

Gateway = tuple[SupervisedNode, int, Path]


@pytest.fixture(scope="module")
def gateway(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Gateway]:
    """The node, and a warm gateway's port and directory in /proc."""
    with Venue(tmp_path_factory.mktemp("venue"), recorder=SMALL_LOG, fix=(), listing=[terms()]) as venue:
        load(venue.fix.port, 1, 0.1)
        yield venue.node, venue.fix.port, Path(f"/proc/{venue.fix.process.pid}")


def send_at_least(count: int, port: int, window: int) -> int:
    sent = 0
    while sent < count:
        sent += load(port, window, 1.0).commands
    return sent


def reads_by_thread(process: Path) -> Counter[Path]:
    """Count the calls of read(2), which excludes those that receive from a socket."""
    return Counter({path: int(re.findall(r"syscr: (\d+)", path.read_text())[0]) for path in process.glob("task/*/io")})


def advised_kib(process: Path) -> Counter[str]:
    """Sum the mappings that ask for huge pages (`hg`), and those that refuse them (`nh`)."""
    sizes: Counter[str] = Counter()
    for size, flags in re.findall(r"(?s)\nSize: +(\d+).*?VmFlags:([ \w]+)", (process / "smaps").read_text()):
        sizes.update(dict.fromkeys(flags.split(), int(size)))
    return sizes


def test_a_single_order_costs_one_commit_and_one_read_of_a_wakeup(gateway: Gateway):
    node, port, process = gateway
    blocks, reads = node_counts(node.aeron_dir)["blocks"], reads_by_thread(process)
    sent = send_at_least(500, port, window=1)
    assert round((node_counts(node.aeron_dir)["blocks"] - blocks) / sent) == 1
    assert round(max((reads_by_thread(process) - reads).values()) / sent) <= 1
    assert commits_over(1_000, node) > sent / 2 > commits_over(1_000_000_000, node)


@pytest.mark.skipif(not Path("/sys/kernel/mm/transparent_hugepage").exists(), reason="the kernel has no huge pages")
def test_a_growing_order_table_touches_no_new_huge_page(gateway: Gateway):
    _, port, process = gateway
    before = advised_kib(process)
    send_at_least(40_000, port, window=1_000)
    growth = advised_kib(process) - before
    assert growth["hg"] == 0 < growth["nh"]
