"""Runs the code blocks of a manual page in order, as a reader would."""

import fcntl
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator
from contextlib import suppress
from itertools import zip_longest
from pathlib import Path
from typing import NamedTuple, Self

import click

from seriatim.tools.main import cli
from tests.waiting import wait_for

ROOT = Path(__file__).parents[2]
BLOCK = re.compile(r"^```(\w+)\n(.*?)^```$", re.DOTALL | re.MULTILINE)
PYTHON_FILE = re.compile(r"# (\w+\.py)\n")
"""The first line of a block that the reader saves, instead of running it."""
PRINTS = re.compile(r"\s*prints ((?:`[^`]+`(?:,? and |, )?)+)")
EXAMPLE_TIMEOUT_S, STOP_TIMEOUT_S, ENDLESS_S = 60, 60, 10
"""Timeouts for an example and for stopping a server, and the longest time that an endless example runs."""
TESTS_TIMEOUT_S = 240
"""Timeout for an example with tests, which may start a cluster."""
PYTEST = "env", "PYTEST_DISABLE_PLUGIN_AUTOLOAD=1", "PYTEST_ADDOPTS=-p seriatim", sys.executable, "-m", "pytest"
"""Pytest with only the plugin that a reader has. The others are slow to load."""
SERVERS = {"node", "driver", "recorder", "marketdata", "gateway", "service", "book", "trades"}
ONE_SHOT_WORDS = {"--once", "--at", "--since", "--until", "--against", "--help", "key", "list"}
SILENT_SERVERS = {"book", "trades"}
"""Servers that log no start message."""

SLOW_COMMANDS = {"bench", "sim", "drill", "demo", "flow", "up", "sink"}
"""Commands that take minutes or need external data. They have their own tests, and are only parsed here."""

ENDLESS = "while True:", ").objects():", "ended=lambda: False"
"""Markers of examples that run until they are interrupted."""

END_WHEN_BUSY = """
import os, signal
signal.signal(signal.SIGPROF, lambda *_: os._exit(0))
signal.setitimer(signal.ITIMER_PROF, 3)
"""
"""Ends an endless example after three seconds of processor time: by then a busy loop has run thousands of times."""

BUILD_PROGRAMS = {"make", "cargo", "cd", "pip", "git", "pytest", "source", "install", "python", "python3"}
"""Programs that build, test or change the machine. They are skipped here; CI runs them."""

CERTIFICATE_PROGRAMS = {"keytool", "openssl"}
"""Programs that need certificates. They are skipped here; tests/gateways/fix/test_tls.py runs them."""


class Block(NamedTuple):
    """A fenced block of a page."""

    language: str
    text: str
    prints: list[str] | None
    """Expected output lines, from the following `text` block or "prints" sentence; None if there is neither."""


def pages() -> dict[str, Path]:
    """Return the README and the manual's pages by name, such as `README` and `guides/fix`."""
    docs = ROOT / "docs"
    manual = {str(path.relative_to(docs).with_suffix("")): path for path in sorted(docs.rglob("*.md"))}
    return {"README": ROOT / "README.md", **manual}


def blocks(page: str) -> Iterator[Block]:
    """Yield the runnable blocks of a page, in order."""
    matches = list(BLOCK.finditer(page))
    for match, following in zip_longest(matches, matches[1:]):
        if match[1] not in ("python", "sh", "toml"):
            continue
        prints = None
        if sentence := PRINTS.match(page, match.end()):
            prints = re.findall("`([^`]+)`", sentence[1])
        elif following is not None and following[1] == "text":
            between = page[match.end() : following.start()].strip()
            if not between or ("prints" in between and "\n\n" not in between):
                prints = following[2].splitlines()
        yield Block(match[1], match[2], prints)


def parse(words: list[str]) -> None:
    """Parse `seriatim` arguments. Raise click.UsageError if they are invalid, AssertionError for an unknown command."""
    command: click.Command = cli
    context = click.Context(cli, info_name="seriatim")
    while isinstance(command, click.Group) and words and not words[0].startswith("-"):
        subcommand = command.get_command(context, words[0])
        if subcommand is None and any(isinstance(each, click.Argument) for each in command.params):
            break  # as in `seriatim service MODULE:CLASS`
        assert subcommand is not None, f"there is no command {words[0]!r} of {context.command_path}"
        command, context, words = subcommand, click.Context(subcommand, context, info_name=words[0]), words[1:]
    command.make_parser(context).parse_args(list(words))


class Reader:
    """Runs blocks in one directory. As a context manager, it kills the remaining servers on exit.

    Pages use the same ports, so a lock file lets only one reader at a time run servers.
    """

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.ports_lock = (Path(tempfile.gettempdir()) / "seriatim-page-ports").open("w")
        self.servers: list[subprocess.Popen[str]] = []
        bin_folders = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
        self.aeron_dir = f"/dev/shm/seriatim-page-{os.getpid()}"
        self.environment = {**os.environ, "AERON_DIR": self.aeron_dir, "PATH": bin_folders, "COLUMNS": "80"}

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for server in self.servers:
            server.kill()
            server.wait()
        self.ports_lock.close()
        shutil.rmtree(self.aeron_dir, ignore_errors=True)

    def run(self, block: Block) -> None:
        """Run a block. Raise AssertionError if it fails or prints something unexpected."""
        if block.language == "sh":
            for line in block.text.replace("\\\n", " ").splitlines():
                self._run_shell_line(line)
            return
        if block.language == "toml":
            file_name = re.match(r"# (\S+)\n", block.text)
            assert file_name, "the first line is a comment that names the file"
            (self.folder / file_name[1]).write_text(block.text)
            return
        if file_name := PYTHON_FILE.match(block.text):
            (self.folder / file_name[1]).write_text(block.text)
            return
        if "Node(" in block.text:
            self.stop_servers()  # one media driver, one node
        if "def test_" in block.text:
            (self.folder / "test_page.py").write_text(block.text)
            self._run_to_completion([*PYTEST, "-q", "--rootdir", ".", "test_page.py"], TESTS_TIMEOUT_S)
            return
        if any(loop in block.text for loop in ENDLESS):
            with suppress(subprocess.TimeoutExpired):  # still running counts as success
                self._run_to_completion([sys.executable, "-c", END_WHEN_BUSY + block.text], ENDLESS_S)
            return
        printed = self._run_to_completion([sys.executable, "-c", block.text])
        if block.prints is not None:
            assert [line for line in printed.splitlines() if "[info" not in line] == block.prints, printed

    def start_venue(self, line: str) -> None:
        """Run a line with `seriatim up`, which `run` skips, until the venue serves."""
        self.lock_ports()
        with (printed := self.folder / "venue-output").open("w") as output:
            venue = subprocess.Popen(line.split(), cwd=self.folder, env=self.environment, stdout=output, text=True)
        self.servers.append(venue)
        wait_for(lambda: "Ctrl-C" in printed.read_text() or venue.poll() is not None)

    def stop_servers(self, keep: int = 0) -> None:
        """Interrupt all but the first `keep` servers, newest first. Raise AssertionError if one has failed."""
        while len(self.servers) > keep:
            server = self.servers.pop()
            server.send_signal(signal.SIGINT)
            assert server.wait(STOP_TIMEOUT_S) in (0, 130), f"{server.args} ended with {server.returncode}"

    def lock_ports(self) -> None:
        """Wait until no other reader runs servers."""
        fcntl.flock(self.ports_lock, fcntl.LOCK_EX)

    def _run_shell_line(self, line: str) -> None:
        words = shlex.split(line, comments=True)
        while words and "=" in words[0]:
            del words[0]  # an environment variable
        if not words or Path(words[0]).name in BUILD_PROGRAMS | CERTIFICATE_PROGRAMS:
            return
        if Path(words[0]).name == "seriatim" and len(words) > 1:
            parse(words[1:])
            if words[1] in SLOW_COMMANDS:
                return
            same_command = [index for index, server in enumerate(self.servers) if server.args[1] == words[1]]
            if same_command:  # restart it with the new options
                self.stop_servers(keep=same_command[0])
            if words[1] in SERVERS and not ONE_SHOT_WORDS & set(words):
                self._start_server(words)
                return
        if words[0] == "curl":
            line = line.replace("curl", "curl -sSf", 1)  # fail on an HTTP error
        self._run_to_completion(["bash", "-c", line])

    def _run_to_completion(self, command: list[str], timeout_s: float = EXAMPLE_TIMEOUT_S) -> str:
        result = subprocess.run(
            command,
            cwd=self.folder,
            env=self.environment,
            capture_output=True,
            text=True,
            timeout=timeout_s,
            check=False,
        )
        assert result.returncode == 0, f"{command[-1]}\n{result.stdout}\n{result.stderr}"
        return result.stdout

    def _start_server(self, words: list[str]) -> None:
        """Start a server, and wait until it logs that it has started."""
        self.lock_ports()
        with (self.folder / "server-output").open("w") as output:
            server = subprocess.Popen(
                words,
                cwd=self.folder,
                env=self.environment,
                stdout=output,
                stderr=subprocess.PIPE,
                text=True,
                start_new_session=True,  # for its own share of the processors
            )
        self.servers.append(server)
        if words[1] in SILENT_SERVERS:
            threading.Thread(target=self._drain, args=(server,), daemon=True).start()
            return
        assert server.stderr is not None
        logged = []
        for line in server.stderr:  # ends when the process exits; the test's timeout catches a hang
            logged.append(line)
            if " started" in line:
                threading.Thread(target=self._drain, args=(server,), daemon=True).start()
                self._export_api_key()
                return
        raise AssertionError(f"{' '.join(words)} did not start: {''.join(logged)}")

    def _export_api_key(self) -> None:
        """If a gateway has printed an API key, export it as the environment variable KEY."""
        if key := re.search(r"srt_\S+", (self.folder / "server-output").read_text()):
            self.environment["KEY"] = key[0]

    def _drain(self, server: subprocess.Popen[str]) -> None:
        assert server.stderr is not None
        with server.stderr as log:
            for _ in log:
                pass
