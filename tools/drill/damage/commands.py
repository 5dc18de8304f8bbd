"""The commands that the damage drill runs on each journal, without starting a subprocess."""

import io
import re
import shlex
from contextlib import redirect_stderr, redirect_stdout
from importlib.util import find_spec
from typing import NamedTuple

import click

from seriatim.tools.main import cli, is_expected

JOURNAL, ORIGINAL, SCRATCH = "journal", "original", "scratch"
"""The directories that the commands use, within the current one."""
SEAL, SIGNING_KEY = "original.seal", "seal.key"
DUMP = f"journal dump {JOURNAL} --json"
READERS = (
    DUMP,
    f"journal dump {JOURNAL} --json --events",
    f"journal dump {JOURNAL} --json --from-seq 1200",
    f"journal dump {JOURNAL} --json --since 10:00:50 --until 10:01:30",
    f"journal state {JOURNAL} --json",
    f"journal state {JOURNAL} --json --at 10:01:30",
    f"journal diff {JOURNAL} {ORIGINAL} --json",
    f"journal snapshot {JOURNAL} {SCRATCH}/snapshot --json",
    f"journal backup {JOURNAL} {SCRATCH}/copy --json",
    f"journal restore {JOURNAL} {SCRATCH}/restored --json",
    f"journal seal {JOURNAL} {SCRATCH}/seal --signing-key {SIGNING_KEY} --json",
    f"journal verify {JOURNAL} --seal {SEAL} --public-key {SIGNING_KEY}.pub --json",
    f"book {JOURNAL} --once --json",
    f"trades {JOURNAL} --once --json",
    f"admin show {JOURNAL} --json",
)
"""If one of these succeeds on a damaged journal, it must print what it prints for the original."""
if find_spec("pyarrow"):
    READERS += (f"journal order {JOURNAL} 30 --json",)
if find_spec("duckdb") and find_spec("pyarrow"):
    READERS += (f"journal sql {JOURNAL} 'SELECT count(*), sum(quantity) FROM trades' --json",)
SLOW_READERS: tuple[str, ...] = ()
if find_spec("matplotlib") and find_spec("pyarrow"):
    SLOW_READERS += (f"journal plot {JOURNAL} {SCRATCH}/day.png --json",)
TOLERANT = (f"journal info {JOURNAL}", f"journal dump {JOURNAL} --salvage --json")
"""Commands that report damage and still succeed."""
_VARIABLE = re.compile(r'"(seconds|messages_per_second|snapshots_copied|sealed_at)": [^,}]+')


class Outcome(NamedTuple):
    exit_code: int
    output: str
    """Standard output, without the values that vary between runs."""


def run_command(line: str) -> Outcome:
    """Run a command. Unexpected errors, which would show the user a traceback, propagate."""
    output, exit_code = io.TextIOWrapper(io.BytesIO(), write_through=True), 0
    with redirect_stdout(output), redirect_stderr(io.StringIO()):
        try:
            cli(shlex.split(line), standalone_mode=False)
        except SystemExit as request:
            exit_code = int(request.code or 0)
        except Exception as error:
            if not (is_expected(error) or isinstance(error, click.ClickException)):
                raise
            exit_code = 1
    output.seek(0)
    return Outcome(exit_code, _VARIABLE.sub(r'"\1": null', output.read()))
