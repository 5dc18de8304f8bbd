"""One scenario in Python, Rust, C and Java at once, through a leader's kill and the kills of recorders.

Each program gets the arguments `INSTRUMENT CLUSTER_FILE AERON_DIR KEY_FILE MEMBER`, and runs one round for each line of
its input. In round `n` it sells two lots, buys one of them, publishes, requests, and queries its orders and its wallet.
It prints one line for everything that it receives. When its input ends, it awaits the rest and prints its book.
"""

import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from decimal import Decimal
from pathlib import Path

import pytest

from seriatim import subscribe
from seriatim.engine import Asset, Deposit, FundedInstrument, Instrument
from tests import cargo
from tests.examples.c_library import compile_program
from tests.java.java_client import CHECKED, class_path
from tests.recorder.subscriber_help import echoing, take
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.timeout(2_400)]  # a plain `pytest` may have to compile the clients
HERE = Path(__file__).parent
ROUNDS_PER_FAULT = 40
ROUNDS = range(1, 3 * ROUNDS_PER_FAULT + 1)
FIRST_PRICE = 1_000
"""Round `n` trades at this price minus `n`."""


class Program:
    """A running program, with the lines that it has printed by their first word."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        self.process, self.lines = process, defaultdict[str, list[str]](list)

    def read(self) -> None:
        for line in self.process.stdout:
            kind, _, rest = line.rstrip("\n").partition(" ")
            self.lines[kind].append(rest)

    def has_completed(self, rounds: int) -> bool:
        assert self.process.poll() is None
        return len(self.lines["queried"]) >= rounds


@contextmanager
def running(*command: object) -> Iterator[Program]:
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen(list(map(str, command)), cwd=cargo.ROOT, **pipes) as process, ThreadPoolExecutor(1) as pool:
        pool.submit((program := Program(process)).read)
        try:
            yield program
        finally:
            process.kill()


@pytest.fixture
def commands(tmp_path: Path) -> list[list[object]]:
    java = "java", *CHECKED, "-cp", class_path(HERE / "Rounds.java"), "Rounds"
    files = cargo.build("--example=rounds", "--lib")
    c_program = compile_program(HERE / "rounds.c", files["libseriatim_c.so"], tmp_path)
    return [[sys.executable, "-m", "tests.languages.rounds"], [files["rounds"]], [c_program], [*java]]


def market(instrument: int) -> list[object]:
    """Each program has an instrument and an account of its own, with the same number."""
    terms = Instrument(instrument, f"F{instrument}", Decimal("0.01"), Decimal(1))
    return [
        FundedInstrument(terms, "LOT", "USD"),
        Deposit(terms.symbol, 1, "", "LOT", Decimal(1_000), instrument),
        Deposit(terms.symbol, 2, "", "USD", Decimal(1_000), instrument),
    ]


def test_four_languages_lose_and_repeat_nothing(commands: list[list[object]], tmp_path: Path):
    listing = Asset("LOT", 0), Asset("USD", 2), *(each for n in range(1, 5) for each in market(n))
    with Venue(tmp_path, members=3, recorder=(), publisher=(), listing=listing) as venue, ExitStack() as stack:
        aeron_dir, cluster, config = venue.aeron_dir, venue.cluster, venue.client_config()
        recorders = dict(zip(cluster.members, venue.recorders, strict=True))
        stack.enter_context(echoing(config))
        arguments = cluster.file, aeron_dir, cluster.key_file, config.members[0]
        programs = [stack.enter_context(running(*each, n, *arguments)) for n, each in enumerate(commands, 1)]
        leader = cluster.leader()
        first, second = (recorder for member, recorder in recorders.items() if member is not leader)
        # After the leader's kill every reader uses one of these two recorders, so each loses its recorder once more.
        for turn, victim in enumerate((leader, first, second)):
            if victim is second:
                first.start()
            for rounds in ROUNDS_PER_FAULT // 4, ROUNDS_PER_FAULT - ROUNDS_PER_FAULT // 4:
                for program in programs:
                    print("\n" * rounds, end="", file=program.process.stdin, flush=True)
                if rounds == ROUNDS_PER_FAULT // 4:  # all are in the middle of their rounds at the kill
                    await_rounds(programs, turn * ROUNDS_PER_FAULT + rounds)
            victim.kill()
            await_rounds(programs, (turn + 1) * ROUNDS_PER_FAULT)
        for program in programs:
            program.process.stdin.close()
        assert [program.process.wait(TIMEOUT_S) for program in programs] == [0] * 4
        with subscribe("news", journal=cluster.leader().journal, config=config) as subscription:
            logged = {each.payload.decode(): each.seq for each in take(subscription, 4 * len(ROUNDS))}
            assert subscription.receive(0) is None
    for instrument, program in enumerate(programs, 1):
        assert program.lines == expected_lines(instrument, logged)


def await_rounds(programs: list[Program], rounds: int) -> None:
    wait_for(lambda: all(program.has_completed(rounds) for program in programs))


def expected_lines(instrument: int, logged: dict[str, int]) -> dict[str, list[str]]:
    """`logged` has the seq of each message in the journal."""
    return {
        "fill": [f"{cl_ord_id} {FIRST_PRICE - n}" for n in ROUNDS for cl_ord_id in (2 * n, 2 * n - 1)],
        "published": [str(logged[f"{instrument} {n}"]) for n in ROUNDS],
        "message": [f"{seq} {payload}" for payload, seq in logged.items()],
        "reply": [f"{instrument} {n}" for n in ROUNDS],
        "queried": [f"{n} orders, {n} held, 4 instruments" for n in ROUNDS],
        "trade": [str(FIRST_PRICE - n) for n in ROUNDS],
        "ask": [f"{FIRST_PRICE - n} 1" for n in reversed(ROUNDS)],
    }
