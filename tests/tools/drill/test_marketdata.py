"""Short runs of `seriatim drill marketdata`, and a test of its checker."""

import json
from pathlib import Path

import numpy as np
import pytest

from seriatim._common.ports import free_ports
from seriatim.engine import Engine
from seriatim.marketdata import Books
from seriatim.tools.bench import engine_flow
from seriatim.tools.drill.book_checker import BookChecker, BookSample, digest_of_books, digest_of_engine
from seriatim.tools.drill.marketdata import CHANNELS, MarketDataDrillOptions, marketdata_drill
from tests.command_line import output_of

pytestmark = pytest.mark.system

OPERATIONS = 6_000


@pytest.mark.parametrize("channel", CHANNELS)
def test_under_packet_loss_every_book_matches_the_engine(channel: str, tmp_path: Path):
    options = MarketDataDrillOptions(channel, loss=0.05, seed=7, rate=5_000, port=free_ports(1, width=2)[0])
    verdict = marketdata_drill(options, engine_flow.generate(OPERATIONS, lambda _: None), engine_flow.TERMS, tmp_path)
    assert verdict["passed"], verdict
    assert verdict["gaps"] > 0
    assert verdict["requests"] > 10
    assert verdict["given_up"] == 0
    assert verdict["books_compared"] == verdict["books_equal"] > 100
    assert verdict["receiver_at_snapshots"] == verdict["receiver_same_as_snapshot"] > 3


def test_snapshots_alone_rebuild_the_book_after_each_loss(tmp_path: Path):
    options = MarketDataDrillOptions(
        "ipc", loss=0.02, seed=7, rate=5_000, requests_retransmissions=False, port=free_ports(1, width=2)[0]
    )
    verdict = marketdata_drill(options, engine_flow.generate(OPERATIONS, lambda _: None), engine_flow.TERMS, tmp_path)
    assert verdict["passed"], verdict
    assert verdict["requests"] == 0
    assert verdict["given_up"] > 0


def test_the_checker_finds_a_wrong_book_and_a_book_from_another_seq():
    commands = engine_flow.generate(2_000, lambda _: None)
    seqs = np.arange(10, 10 + len(commands), dtype=np.uint64)
    commands["session"] = 1
    engine = Engine()
    engine.execute_bytes(1, engine_flow.TERMS.encode())
    engine.apply_array(commands[:1_000])
    correct = BookSample(1, 1_009, digest_of_engine(engine, engine_flow.TERMS.instrument))
    engine.apply_array(commands[1_000:1_200])
    late = BookSample(2, 1_009, digest_of_engine(engine, engine_flow.TERMS.instrument))
    empty = BookSample(3, 1_500, digest_of_books(Books(), engine_flow.TERMS.instrument))
    verdict = BookChecker(1, engine_flow.TERMS, commands, seqs).check([empty, late, correct])
    assert (verdict.compared, verdict.equal, verdict.differing) == (3, 1, [1_009, 1_500])


def test_the_command_prints_its_result_and_leaves_nothing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    port = free_ports(1, width=2)[0]
    options = "--channel", "udp", "--operations", 2_000, "--port", port, "--json"
    assert json.loads(output_of("drill", "marketdata", *options))["passed"]
    assert list(tmp_path.iterdir()) == []
