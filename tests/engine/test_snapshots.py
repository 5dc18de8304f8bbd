"""Snapshots of both engines: a restored engine behaves the same, and invalid bytes give specific errors.

The differential checker also exchanges snapshots in all random runs; see `differential.py`.
"""

import random

import pytest

from seriatim.engine import NewOrder, RiskScope, SetKillSwitch, SetPhase, Side, SnapshotError, TradingPhase
from seriatim.engine.reference.snapshot.packing import crc32c
from tests.engine.differential import DifferentialChecker, different_sections, sections_of
from tests.engine.engines import ENGINES, AnyEngine
from tests.engine.harness import DAY, ME, OTHER, EngineHarness
from tests.engine.random_steps import ADMIN_RATIOS, step, step_with_users
from tests.engine.soak import SeededChooser
from tests.tiers import short_and_long

pytestmark = pytest.mark.slow


@pytest.fixture(params=ENGINES, ids=["native", "reference"])
def kind(request: pytest.FixtureRequest) -> type[AnyEngine]:
    """Each engine class."""
    return request.param


@pytest.mark.parametrize("admin_ratio", ADMIN_RATIOS)
@short_and_long("steps", 150, 600)
def test_engines_that_repeatedly_exchange_snapshots_agree(admin_ratio, steps: int):
    chooser, checker = SeededChooser(random.Random(admin_ratio)), DifferentialChecker(save_every=7)
    for index in range(steps):
        assert checker.step(step(chooser, admin_ratio)) is None, index


@pytest.mark.system
def test_random_runs_fill_every_section():
    sections, filled = {"VENU", "USER", "TENA", "STAT", "INST", "QUEU", "STOP", "RISK", "TASK", "FILL", "BUST"}, set()
    for seed in range(40):
        chooser, checker = SeededChooser(random.Random(seed)), DifferentialChecker(save_every=1)
        for _ in range(700):
            assert checker.step(step_with_users(chooser, 3)) is None
            filled |= {name for name, payload in sections_of(checker.reference.snapshot()).items() if payload}
        if filled >= sections:
            break
    assert filled == sections


def test_a_loaded_engine_is_independent_of_the_original(new_engine):
    engine = new_engine()
    engine.apply(7, NewOrder(1, 1, Side.BUY, 10, 100))
    loaded = type(engine).load(engine.snapshot())
    engine.apply(7, NewOrder(2, 1, Side.BUY, 10, 101))
    assert (engine.live_orders, loaded.live_orders) == (2, 1)
    assert list(loaded.levels(1, Side.BUY)[0])[:3] == [100, 10, 1]
    for instance in (engine, loaded):
        instance.apply(9, SetPhase(TradingPhase.HALT, 1))
    assert engine.snapshot() != loaded.snapshot()


def harnesses() -> list[EngineHarness]:
    """Return a harness per engine, in which sessions 7 and 8 have 150 orders each; every third is for account 5."""
    pair = [EngineHarness(engine()) for engine in ENGINES]
    for harness in pair:
        harness.define(1)
        for session, cl_ord_ids in ((ME, range(1, 151)), (OTHER, range(151, 301))):
            for cl_ord_id in cl_ord_ids:
                harness.buy(cl_ord_id, 1, 100, session, account=5 if cl_ord_id % 3 == 0 else 0)
    return pair


def assert_snapshots_match_and_resume(pair: list[EngineHarness]) -> None:
    native, reference = (harness.engine.snapshot() for harness in pair)
    assert different_sections(native, reference) == ""
    loaded = [engine.load(native) for engine in ENGINES]
    first, *others = [instance.tick(1) for instance in (*loaded, *(harness.engine for harness in pair))]
    assert others == [first, first, first]


def start_long_tasks(harness: EngineHarness) -> None:
    """Start one task of each kind that can span frames."""
    for instrument in range(3, 301):
        harness.define(instrument)
    for cl_ord_id in range(301, 561):
        harness.buy(cl_ord_id, 1, 50, stop_price=200, time_in_force=DAY)
    for cl_ord_id in range(561, 561 + 300):
        harness.buy(cl_ord_id, 1, 50, 9, stop_price=102, time_in_force=DAY)
    harness.mass_cancel(ME, side=Side.SELL)
    harness.do(SetKillSwitch(RiskScope.ACCOUNT, 5))
    harness.trade(102)
    harness.phase(TradingPhase.HALT, None)
    harness.phase(TradingPhase.CLOSED)
    harness.do(SetKillSwitch(RiskScope.SESSION, 9))


@pytest.mark.system
def test_every_kind_of_unfinished_task_is_saved():
    pair = harnesses()
    for harness in pair:
        start_long_tasks(harness)
    assert_snapshots_match_and_resume(pair)


def test_a_task_is_saved_with_its_next_order():
    for cancelled in ([], [257], range(257, 301)):
        pair = harnesses()
        for harness in pair:
            harness.do(SetKillSwitch(RiskScope.ACCOUNT, 5))
            for cl_ord_id in cancelled:
                harness.cancel(cl_ord_id, OTHER)
        assert_snapshots_match_and_resume(pair)


def test_orders_newer_than_a_task_do_not_affect_its_encoding():
    """The newer orders may arrive before or after the last of the task's orders was cancelled."""
    pair = harnesses()
    for harness in pair:
        for cl_ord_id in range(301, 451):
            harness.buy(cl_ord_id, 1, 100, account=5)
        harness.mass_cancel(ME)
        harness.buy(500, 1, 100, account=5)
        for cl_ord_id in range(407, 451):
            harness.cancel(cl_ord_id)
    assert_snapshots_match_and_resume(pair)


def test_a_scan_whose_session_has_no_orders_left_is_saved_at_the_next_session():
    pair = harnesses()
    for harness in pair:
        for cl_ord_id in range(301, 401):
            harness.buy(cl_ord_id, 1, 100, 9, account=5)
        harness.do(SetKillSwitch(RiskScope.ACCOUNT, 5))
        harness.buy(500, 1, 100, OTHER)
        for cl_ord_id in range(151, 301):
            harness.cancel(cl_ord_id, OTHER)
    assert_snapshots_match_and_resume(pair)


def test_invalid_snapshots_give_specific_errors(kind):
    saved = kind().snapshot()
    with pytest.raises(SnapshotError, match="expected kind"):
        kind.load(b"")
    with pytest.raises(SnapshotError, match="format version 7"):
        kind.load(saved[:8] + b"\7" + saved[9:])
    with pytest.raises(SnapshotError, match=r'byte 28 .*"VENU".* checksum'):
        kind.load(saved[:50] + b"\1" + saved[51:])
    with pytest.raises(SnapshotError, match=r"byte 16 .*truncated"):
        kind.load(saved[:-1])
    assert kind.load(memoryview(saved)).snapshot() == saved


def random_snapshot(seed: int) -> bytes:
    """Return the snapshot after a run of random steps."""
    chooser, checker = SeededChooser(random.Random(seed)), DifferentialChecker()
    for _ in range(150):
        assert checker.step(step(chooser, 8)) is None
    return checker.subject.snapshot()


@pytest.mark.system
def test_both_engines_refuse_a_corrupt_snapshot():
    rng = random.Random(1)
    for seed in range(5):
        good = random_snapshot(seed)
        for _ in range(60):
            offset = rng.randrange(len(good))
            damaged = bytearray(good)
            damaged[offset] ^= 1 << rng.randrange(8)
            for engine in ENGINES:
                for bad in (bytes(damaged), good[:offset]):
                    with pytest.raises(SnapshotError):
                        engine.load(bad)


def forged(rng: random.Random, snapshot: bytes) -> bytes:
    """Change one byte of a section and fix its checksum."""
    sections = sections_of(snapshot)
    name = rng.choice([name for name, payload in sections.items() if payload])
    payload = bytearray(sections[name])
    offset = rng.randrange(len(payload))
    payload[offset] = rng.choice([0, 1, 2, 255, payload[offset] ^ 1 << rng.randrange(8)])
    index = snapshot.index(name.encode())
    encoded = crc32c(payload).to_bytes(4, "little") + len(payload).to_bytes(8, "little") + payload
    return snapshot[: index + 4] + encoded + snapshot[index + 16 + len(payload) :]


def is_loadable(engine: type[AnyEngine], snapshot: bytes) -> bool:
    """Return True if the snapshot loads, in which case it must save as the same bytes."""
    try:
        loaded = engine.load(snapshot)
    except SnapshotError:
        return False
    assert loaded.snapshot() == snapshot
    return True


@pytest.mark.system
def test_both_engines_agree_on_the_validity_of_a_forged_snapshot():
    rng = random.Random(2)
    with_tasks = harnesses()[0]
    start_long_tasks(with_tasks)
    for good in [*map(random_snapshot, range(5)), with_tasks.engine.snapshot()]:
        for _ in range(150):
            snapshot = forged(rng, good)
            native, reference = (is_loadable(engine, snapshot) for engine in ENGINES)
            assert native == reference, different_sections(good, snapshot)
