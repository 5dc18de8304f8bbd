"""Runs the operations manual's instructions against the venue of `seriatim drill years`, and records which ones ran."""

import shlex
import sys
from collections.abc import Iterator
from contextlib import ExitStack, chdir, closing, contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import Self

from operations_manual import SECTIONS, instructions, shell_lines
from order_flow import OrderFlow
from page_reader import Block, Reader, blocks

from seriatim import Client
from seriatim.errors import OutcomeUnknown
from seriatim.tools.drill.years.run import YearsDrill
from seriatim.tools.drill.years.stores import drill_stores
from seriatim.tools.drill.years.venue import DrillVenue
from seriatim.tools.traders.base import BARRIER
from seriatim.tools.traders.python import new_order
from seriatim.venue.supervisor.process import SupervisedProcess
from tests.command_line import output_of
from tests.sinks.postgres_server import PostgresServer
from tests.sinks.redis_server import RedisServer

POISON_ID = 999_999_999
POISON = {"SERIATIM_PLANT_PANIC": str(POISON_ID)}
"""The environment of a process that crashes on the order with this id."""


class Operator(Reader):
    """Runs the manual's commands in the current directory. A server command restarts that server with its options."""

    venue: DrillVenue
    drill: YearsDrill

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        self.environment |= POISON
        self.followed: set[tuple[tuple[str, str], str]] = set()
        """The instructions followed so far, as ((page, heading), instruction)."""
        self.flow = OrderFlow()
        self._section = "", ""

    def __enter__(self) -> Self:
        with ExitStack() as stack:
            postgres, redis = stack.enter_context(PostgresServer()), stack.enter_context(RedisServer())
            self.stores = drill_stores(self.folder / "my-tables", postgres.address, redis.address)
            stack.enter_context(chdir(self.folder))
            stack.callback(super().__exit__)
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self.stack.close()

    def open(self, venue: DrillVenue) -> None:
        """Attach to a running venue, and set up the drill's clients."""
        self.venue, self.environment["AERON_DIR"] = venue, venue.aeron_dir
        self.drill = self.stack.enter_context(closing(YearsDrill(venue, orders=120, seed=1)))

    @contextmanager
    def at_noon(self) -> Iterator[None]:
        """Run the block in the middle of a day on which all clients trade, then check the clients and the stores."""
        try:
            with self.drill.day("procedure", all_present=True):
                yield
            assert self.drill.checker.examples == []
        except BaseException:
            print(self.venue.log_tails())
            raise

    @contextmanager
    def under_load(self) -> Iterator[None]:
        """Like `at_noon`, while a further client keeps sending orders. None may be lost or repeated."""
        with self.at_noon():
            try:
                self.flow.start(self.venue.client_config())
                yield
                self.flow.finish()
            finally:
                self.flow.abandon()
            self.flow.check(self.venue.journal)

    def read(self, page: str, heading: str) -> list[str]:
        """Make a section of the manual the current one, and return its instructions."""
        self._section = page, heading
        return instructions(SECTIONS[self._section])

    def follow(self, instruction: str) -> str:
        """Mark an instruction of the current section as followed, and return it for the caller to carry out."""
        assert instruction in self.read(*self._section)
        self.followed.add((self._section, instruction))
        return instruction

    def run_section(self, page: str, heading: str) -> None:
        """Run all blocks of a section."""
        self.read(page, heading)
        for block in blocks(SECTIONS[page, heading]):
            if block.language == "sh":
                for line in shell_lines(block.text):
                    self.type(line)
            else:
                self.run(Block(block.language, self.follow(block.text), block.prints))

    def type(self, line: str, options: str = "", replacing: tuple[str, object] = ("", "")) -> None:
        """Run one of the section's commands with `options` appended. `replacing` is a placeholder and its value."""
        example, value = replacing
        line = f"{self.follow(line).replace(example, str(value))} {options}"
        program, *args = shlex.split(line)
        if program != "seriatim" or "skip" in args:  # only a process that crashes on a command can skip it
            self._run_to_completion(["bash", "-c", line])
        elif args[0] in self.venue.processes:
            self.restart(self.venue.processes[args[0]], args + ["--external-driver"] * (args[0] == "node"))
        elif args[0] != "up":  # the drill's venue stands in for that one
            output_of(*args)

    def restart(self, process: SupervisedProcess, args: list[str]) -> None:
        """Restart a server with these arguments."""
        if any("endpoint=" in word for word in args):
            self.lock_ports()
        if process.is_running:
            process.stop()
        process.command = command_line(args, self.venue.aeron_dir)
        process.start()

    def send_poison(self, node: SupervisedProcess) -> int:
        """Send the command that crashes `node`, and return the seq that its error names."""
        with suppress(OutcomeUnknown), Client(replace(self.venue.client_config(), reconnect_s=0)) as client:
            client.submit(new_order(POISON_ID, BARRIER, 0))
            reason = node.exit_reason()
        return int(reason.partition("seriatim journal skip ")[2].split()[0])

    def restores_noticed(self) -> list[int]:
        return [trader.notices["restore"] for trader in self.drill.traders]


def command_line(args: list[str], aeron_dir: str) -> list[str]:
    """Build the command line that runs `seriatim` with these arguments as a `SupervisedProcess`."""
    return [sys.executable, "-m", "seriatim", *args, "--aeron-dir", aeron_dir, "--with-parent", "--json"]
