"""Which random numbers follow the seed of a run in virtual time, and which do not."""

import asyncio
import os
import random
import secrets
import site
import sys
import tempfile
import threading
import time
import uuid
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from random import random as imported_random

import click
import numpy as np
import pytest
from numpy.random import default_rng
from numpy.random import rand as imported_rand

from seriatim.errors import NotSimulated
from seriatim.simulator import SimulatedVenue
from seriatim.tools.commands.journal.backtest_program import run_program

BIT_GENERATORS = np.random.MT19937, np.random.PCG64, np.random.PCG64DXSM, np.random.Philox, np.random.SFC64
UNSEEDED = {
    "random": lambda: random.uniform(0, 1),
    "imported random": imported_random,
    "Random": lambda: random.Random().random(),
    "random.seed": lambda: (random.seed(), random.random()),
    "rand": lambda: np.random.uniform(0, 1),
    "imported rand": imported_rand,
    "numpy.random.seed": lambda: (np.random.seed(), np.random.rand()),
    "default_rng": lambda: default_rng().random(),
    "RandomState": lambda: np.random.RandomState().rand(),
    "SeedSequence": lambda: np.random.SeedSequence().entropy,
    **{kind.__name__: lambda kind=kind: kind().random_raw() for kind in BIT_GENERATORS},
    "uuid1": uuid.uuid1,
    "uuid4": uuid.uuid4,
}


def run(function, seed=0, *, in_thread=False):
    async def program():
        return await asyncio.to_thread(function) if in_thread else function()

    with SimulatedVenue(seed, faults=(), timing="production") as venue:
        return venue.run_async(program())


@pytest.mark.parametrize("name", UNSEEDED)
def test_an_unseeded_generator_follows_the_seed_only_within_the_run(name):
    def draw():
        return UNSEEDED[name](), UNSEEDED[name]()

    first, after_first = run(draw, 1), draw()
    second, after_second = run(draw, 1, in_thread=True), draw()
    assert first == second != run(draw, 2)
    assert first[0] != first[1]
    assert after_first != after_second


def test_explicit_seeds_are_left_alone():
    def draw():
        random.seed(0)
        np.random.seed(0)
        return random.random(), np.random.rand(), random.Random(0).random(), default_rng(0).random()

    first = random.Random(0).random()
    assert run(draw, 1) == run(draw, 2) == (first, np.random.RandomState(0).rand(), first, default_rng(0).random())


def seed_and_draw(seed):
    random.seed(seed)
    np.random.seed(seed)
    time.sleep(1)
    return imported_random(), imported_rand()


def draw_globals(_=None):
    time.sleep(1)
    return random.random(), np.random.rand()


def test_each_worker_of_a_process_pool_has_its_own_global_generators():
    def draw_after(work):
        with ProcessPoolExecutor(2) as pool:
            return list(pool.map(work, range(2))), draw_globals()

    seeded = [(random.Random(seed).random(), np.random.RandomState(seed).rand()) for seed in range(2)]
    assert run(lambda: draw_after(seed_and_draw)) == (seeded, run(draw_globals))
    first, again, other = (run(lambda: draw_after(draw_globals), seed)[0] for seed in (1, 1, 2))
    assert first == again != other
    assert first[0] != first[1]


def test_numpy_may_have_another_bit_generator():
    usual = np.random.get_bit_generator()
    run(lambda: np.random.set_bit_generator(np.random.PCG64(1)))
    assert np.random.get_bit_generator() is usual
    np.random.set_bit_generator(np.random.PCG64(1))
    try:
        assert run(imported_rand, 1) == run(imported_rand, 1) != run(imported_rand, 2)
        assert np.random.rand() == np.random.RandomState(np.random.PCG64(1)).rand()
    finally:
        np.random.set_bit_generator(usual)


def test_secrets_do_not_follow_the_seed():
    def draw():
        names = tempfile._RandomNameSequence()
        return os.urandom(16), secrets.token_bytes(), secrets.randbits(128), random.SystemRandom().random(), next(names)

    assert all(first != second for first, second in zip(run(draw), run(draw), strict=True))


@pytest.mark.parametrize("name", ["random", "rand", "numpy.random.seed", "Random", "default_rng"])
def test_another_thread_and_the_run_do_not_share_a_generator(name):
    def draw_around_the_other():
        first = draw()
        asked.set()
        other.join()
        return first, draw()

    draw, drawn = UNSEEDED[name], []
    for _ in range(2):
        asked = threading.Event()
        (other := threading.Thread(target=lambda asked=asked: (asked.wait(), drawn.append(draw())))).start()
        assert run(draw_around_the_other) == run(lambda: (draw(), draw()))
    assert drawn[0] != drawn[1]
    assert (random.random, np.random.rand) == (imported_random, imported_rand)


def test_runs_in_parallel_threads_repeat_those_in_sequence():
    def draw(meet):
        return [(meet(), random.random(), np.random.rand())[1:] for _ in range(3)]

    state, barrier = random.getstate(), threading.Barrier(2)
    with ThreadPoolExecutor(2) as pool:
        parallel = list(pool.map(lambda seed: run(lambda: draw(barrier.wait), seed), [1, 2]))
    assert parallel == [run(lambda: draw(int), seed) for seed in (1, 2)]
    assert random.getstate() == state


@pytest.fixture
def installed(tmp_path, monkeypatch):
    """A folder of installed packages."""
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(site, "getusersitepackages", lambda: str(tmp_path))
    yield tmp_path
    for path in tmp_path.glob("*.py"):
        sys.modules.pop(path.stem, None)


def test_the_first_import_of_a_library_does_not_change_a_run(installed):
    (installed / "drawing_library.py").write_text("import random, numpy\nown = random.Random(), numpy.random.PCG64()")
    assert len({run(lambda: (__import__("drawing_library"), default_rng().random())[1]) for _ in range(2)}) == 1


def test_a_thread_that_a_library_starts_at_its_import_reaches_no_real_venue(installed):
    (installed / "routing_library.py").write_text(
        "import concurrent.futures, seriatim, threading\n"
        "result = concurrent.futures.Future()\n"
        "def route():\n"
        "    try:\n"
        "        seriatim.Client(seriatim.ClientConfig(aeron_dir=__file__ + '.driver', timeout_s=0.01)).connect()\n"
        "    except Exception as error:\n"
        "        result.set_result(error)\n"
        "threading.Thread(target=route).start()"
    )
    assert isinstance(run(lambda: __import__("routing_library")).result.result(), NotSimulated)


def test_an_installed_program_is_no_library(installed):
    def import_program(name):
        with SimulatedVenue(faults=(), timing="production") as venue:
            venue.run_async(run_program(name, ()))
        return sys.modules.pop(name)

    (installed / "drawing_bot.py").write_text("import numpy\ndrawn = numpy.random.default_rng().random()\nmain = tuple")
    assert import_program("drawing_bot").drawn == import_program("drawing_bot").drawn
    (installed / "threaded_bot.py").write_text("import threading\nthreading.Thread(target=int).start()\nmain = tuple")
    with pytest.raises(click.ClickException, match=NotSimulated.__name__):
        import_program("threaded_bot")
