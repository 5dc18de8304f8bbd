"""The operations manual's procedures for a single node run as printed, in the middle of a trading day.

They share the venue of `seriatim drill years`. After each, the FIX, HTTP and Python clients trade again, and their
positions, the three stores and the public book must equal the journal's.
"""

import re
import shlex
import sys
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack, chdir, contextmanager
from pathlib import Path
from unittest.mock import patch

import pytest
from page_reader import Block, Reader, blocks, pages

from seriatim.auth.keys import read_key
from seriatim.journal.format.layout import scan, segment_path
from seriatim.tools.drill.years.incidents import Incident
from seriatim.tools.drill.years.oracle import OpenOrder
from seriatim.tools.drill.years.run import YearsDrill, years_drill
from seriatim.tools.drill.years.stores import drill_stores
from tests.command_line import error_of, output_of
from tests.sinks.postgres_server import PostgresServer
from tests.sinks.redis_server import RedisServer

PAGES = {
    name.removeprefix("operations/"): path.read_text()
    for name, path in pages().items()
    if name.startswith("operations/") and name != "operations/cluster"
}
SECTIONS = {
    (page, section.partition("\n")[0].removeprefix("# ")): section
    for page, text in PAGES.items()
    for section in re.split(r"^#{2,3} ", text, flags=re.MULTILINE)
}
"""The text of each section, by page and heading."""


class Operator(Reader):
    """Types commands at the drill's venue. The command of a server restarts that server with the printed options."""

    def __init__(self, drill: YearsDrill) -> None:
        super().__init__(drill.venue.journal.parent)
        self.drill, self.venue = drill, drill.venue
        self.environment["AERON_DIR"] = self.venue.aeron_dir
        self.section = ""

    @contextmanager
    def at_noon(self) -> Iterator[None]:
        """Interrupt a day on which all clients trade, and check them and the stores after it."""
        with self.drill.day("procedure", is_complete=True):
            yield
        assert self.drill.checker.examples == []

    def run_blocks(self, start: int = 0, end: int | None = None) -> None:
        """Run the section's blocks."""
        for block in list(blocks(self.section))[start:end]:
            self.run(block)

    def run_quoted(self, line: str, options: str = "") -> None:
        """Run a command that the section quotes in its text."""
        assert f"`{line}`" in " ".join(self.section.split())
        self.run(Block("sh", f"{line} {options}", None))

    def _run_shell_line(self, line: str) -> None:
        program, *words = shlex.split(line, comments=True) or [""]
        if program != "seriatim" or words[0] == "up":  # `up` is another venue, and is only parsed
            super()._run_shell_line(line)
        elif words[0] in self.venue.processes and "--once" not in words:
            self._restart(words)
        else:
            output_of(*words)

    def _restart(self, words: list[str]) -> None:
        """As under systemd, the node uses the standalone driver."""
        if any("endpoint=" in word for word in words):
            self.lock_ports()
        process = self.venue.processes[words[0]]
        if process.is_running:
            process.stop()
        options = ["--outside-driver"] * (words[0] == "node") + ["--with-parent", "--json"]
        process.command = [sys.executable, "-m", "seriatim", *words, *options]
        process.start()

    def restores_noticed(self) -> list[int]:
        return [trader.notices["restore"] for trader in self.drill.traders]


def as_printed(operator: Operator) -> None:
    with operator.at_noon():
        operator.run_blocks()


def administer(operator: Operator) -> None:
    """The commands hit the Python clients, whose accounts are 5 and 6. Each is then undone as its row says."""
    rows = re.findall(r"^\| `(seriatim admin .*?)` \|", operator.section, re.MULTILINE)
    with operator.at_noon():
        operator.run_blocks()
        trade_id = next(trade for trade, lots in operator.drill.oracle.history.trades.items() if lots)
        for row in rows:
            output_of(*row.replace("4711", str(trade_id)).split()[1:])
        for undo in (
            *("instrument rules 1 --none", "instrument schedule 1 --clear", "halt 1 --resume"),
            *("instrument phase 1 continuous", "limits set session 7 --none", "session release 7"),
            *("account release 6", "account release 7", "user enable alice"),
        ):
            output_of("admin", *undo.split())


def back_up_and_restore(operator: Operator) -> None:
    with operator.at_noon():
        operator.run_blocks(end=1)
        backed_up = operator.drill.oracle.catch_up().copy()
    noticed = operator.restores_noticed()
    with operator.at_noon():
        operator.venue.stop()
        with operator.drill.replacing_journal(backed_up):
            operator.run_blocks(start=1)
        operator.venue.start(take_back=True)
    assert operator.restores_noticed() == [count + 1 for count in noticed]


def salvage(operator: Operator) -> None:
    journal = operator.venue.journal
    with operator.at_noon():
        operator.venue.node.stop()
        operator.venue.start()  # begins a segment
        operator.venue.stop()
        output_of("journal", "snapshot", journal)
        with operator.drill.replacing_journal(operator.drill.oracle.catch_up()):
            segment_path(journal, scan(journal).segments[0]).unlink()
            assert "missing" in error_of("journal", "state", journal)
            operator.run_blocks()
            operator.run_quoted("seriatim journal restore my-rest my-journal")
        operator.venue.start()


def let_a_group_read(operator: Operator) -> None:
    with operator.at_noon():
        operator.run_quoted("chmod -R g+rX my-journal")
        operator.venue.node.stop()
        operator.venue.start()


def require_keys(operator: Operator) -> None:
    """This comes last: from here on, the clients, the gateways and the recorder need a key."""
    venue = operator.venue
    with operator.at_noon():
        for trader in operator.drill.traders:
            trader.log_off()
        venue.fix.stop(), venue.http.stop()
        operator.run_blocks()
        operator.section = SECTIONS["security", "Users"]
        operator.run_quoted("seriatim recorder my-journal my-log --key-file venue.key --users users.toml")
        for action in ("disable", "kill"):
            operator.run_quoted(f"seriatim admin user {action} desk", "--key-file venue.key")
        venue.node.key = read_key(Path("venue.key"))
        for name in ("fix.toml", "http.toml"):
            with open(name, "a") as file:
                file.write('[venue]\nkey-file = "venue.key"\n')
        venue.fix.command += ["--config", "fix.toml"]
        venue.start()


PROCEDURES: dict[tuple[str, str], Callable[[Operator], None]] = {
    ("retention", "Holds"): as_printed,
    ("retention", "Retention"): as_printed,
    ("administration", "Commands"): administer,
    ("administration", "Metrics"): as_printed,
    ("administration", "From Python"): as_printed,
    ("snapshots", "Startup time"): as_printed,
    ("snapshots", "Snapshot files"): as_printed,
    ("journal", "Inspect"): as_printed,
    ("journal", "Back up and restore"): back_up_and_restore,
    ("journal", "Truncate"): as_printed,
    ("journal", "Permissions"): let_a_group_read,
    ("journal", "Incomplete journals"): salvage,
    ("security", "Allow access over UDP"): require_keys,
}


@pytest.fixture(scope="module")
def operator(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Operator]:
    folder = tmp_path_factory.mktemp("procedures")
    with ExitStack() as stack:
        postgres, redis = stack.enter_context(PostgresServer()), stack.enter_context(RedisServer())
        stack.enter_context(chdir(folder))
        stores = drill_stores(folder / "my-tables", postgres.address, redis.address)
        drill = stack.enter_context(years_drill(folder / "my-journal", folder / "my-log", stores, orders=120, seed=1))
        stack.enter_context(pytest.MonkeyPatch.context()).setenv("AERON_DIR", drill.venue.aeron_dir)
        yield stack.enter_context(Operator(drill))


def test_every_section_with_commands_is_a_procedure():
    """Blocks marked `bash` need root or Docker; tests/deploy/clean_root.py runs them."""
    assert {key for key, section in SECTIONS.items() if any(blocks(section))} <= set(PROCEDURES) <= set(SECTIONS)


@pytest.mark.timeout(600)
@pytest.mark.parametrize(("page", "heading"), PROCEDURES)
def test_every_client_and_sink_continues_after_a_procedure(operator: Operator, page: str, heading: str):
    operator.section = SECTIONS[page, heading]
    PROCEDURES[page, heading](operator)


@pytest.mark.timeout(600)
@pytest.mark.parametrize(("part", "clients", "stores"), [("positions", 8, 3), ("trades", 0, 3), ("orders", 6, 3)])
def test_the_drill_detects_a_client_or_store_that_differs_from_the_journal(
    operator: Operator, part: str, clients: int, stores: int
):
    """The journal seems to have one lot more for each client. Parquet has no live orders, and the book nothing else."""
    drill = operator.drill
    if not drill.days:
        drill.trade_day(Incident.NONE)
    history = drill.oracle.catch_up().copy()
    for trader in drill.traders:
        session = history.session_by_account[trader.account]
        if part == "orders":
            history.orders[-session] = OpenOrder(session, 1, 1, is_day=False)
        else:
            getattr(history, part)[session] += 1
    with patch.object(drill.oracle, "history", history), patch.object(drill.checker, "examples", []):
        before = drill.checker.violations.copy()
        for trader in drill.traders:
            trader.log_on()
            trader.check(history.of_client(trader.account))
            trader.log_off()
        drill.check_stores(timeout_s=0)
        assert drill.checker.violations - before == +Counter(clients=clients, stores=stores)
        assert not drill.result()["passed"]
