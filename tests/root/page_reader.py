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
PYTHON_FILE = re.compile(r"# ([\w/-]+\.py)\n")
"""The first line of a block that the reader saves, instead of running it."""
SETTINGS_FILE = re.compile(r"# (add to )?(\S+)\n")
STOP_COMMENT = re.compile(r"#.*Ctrl-C")
"""A line of a shell block that is only such a comment stops all servers."""
PRINTS = re.compile(r"\s*prints ((?:`[^`]+`(?:,? and |, )?)+)")
EXAMPLE_TIMEOUT_S, STOP_TIMEOUT_S, ENDLESS_S = 60, 60, 10
"""Timeouts for an example and for stopping a server, and the longest time that an endless example runs."""
TESTS_TIMEOUT_S = 240
"""Timeout for an example with tests, which may start a cluster."""
PYTEST = "env", "PYTEST_DISABLE_PLUGIN_AUTOLOAD=1", "PYTEST_ADDOPTS=-p seriatim", sys.executable, "-m", "pytest"
"""Pytest with only the plugin that a reader has. The others are slow to load."""
SERVERS = {"up", "node", "driver", "recorder", "marketdata", "gateway", "service", "book", "trades"}
ONE_SHOT_WORDS = {"--once", "--at", "--since", "--until", "--against", "--help", "key", "list", "status"}
ONE_SHOT_WORDS |= {"retire", "skip", "rename", "admit"}
SILENT_SERVERS = {"book", "trades"}
"""Servers that log no start message."""

SLOW_COMMANDS = {"bench", "sim", "drill", "demo", "flow", "sink"}
"""Commands that take minutes or need external data. They have their own tests, and are only parsed here."""

SELF_CONTAINED_SINK = {"sink", "parquet", "--once"}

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

KEY_STORE_COMMANDS = "keytool ", "openssl pkcs12 "
"""Commands that need a client's certificate. They are skipped here; tests/gateways/fix/test_tls.py runs them."""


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
        if match[1] not in ("python", "sh", "toml") and not (match[1] == "ini" and SETTINGS_FILE.match(match[2])):
            continue
        prints = None
        if sentence := PRINTS.match(page, match.end()):
            prints = re.findall("`([^`]+)`", sentence[1])
        elif following is not None and following[1] == "text":
            between = page[match.end() : following.start()].strip()
            if not between or ("prints" in between and "\n\n" not in between):
                prints = following[2].splitlines()
        yield Block(match[1], match[2], prints)


def parse(words: list[str]) -> list[str | None]:
    """Parse `seriatim` arguments, and return the names of the required ones that are missing.

    Raise click.UsageError if they are invalid, AssertionError for an unknown command.
    """
    command: click.Command = cli
    context = click.Context(cli, info_name="seriatim")
    while isinstance(command, click.Group) and words and not words[0].startswith("-"):
        subcommand = command.get_command(context, words[0])
        if subcommand is None and any(isinstance(each, click.Argument) for each in command.params):
            break  # as in `seriatim service MODULE:CLASS`
        assert subcommand is not None, f"there is no command {words[0]!r} of {context.command_path}"
        command, context, words = subcommand, click.Context(subcommand, context, info_name=words[0]), words[1:]
    values, _, _ = command.make_parser(context).parse_args(list(words))
    required = (each.name for each in command.params if isinstance(each, click.Argument) and each.required)
    return [name for name in required if not isinstance(values.get(name), str | tuple)]


def pattern_of(line: str) -> str:
    """Return the regular expression for a line of expected output, in which `…` stands for any text."""
    return ".*?".join(map(re.escape, line.split("…")))


def warnings_last(lines) -> list[str]:
    """Move a program's logged warnings behind its own lines. Another thread may log them, earlier or later."""
    return sorted(lines, key=lambda line: "[warning" in line)


def check_excerpt(expected: list[str], printed: str) -> None:
    """Raise AssertionError unless the lines occur in `printed` in their order. White space is ignored."""
    rest = "".join(printed.split())
    for line in expected:
        found = re.search(pattern_of("".join(line.split())), rest)
        assert found, f"{line!r} is missing from:\n{printed}"
        rest = rest[found.end() :]


class Reader:
    """Runs blocks in one directory. As a context manager, it kills the remaining servers on exit.

    Pages use the same ports, so a lock file lets only one reader at a time run servers. With `checks_commands`, the
    output that a page shows after a shell block must be an excerpt of what the block prints.
    """

    def __init__(self, folder: Path, *, checks_commands: bool = False) -> None:
        self.folder, self.checks_commands = folder, checks_commands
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
            printed = "".join(self._run_shell_line(line) for line in block.text.replace("\\\n", " ").splitlines())
            if self.checks_commands and block.prints:
                check_excerpt(block.prints, printed)
            return
        if block.language in ("toml", "ini"):
            file_name = SETTINGS_FILE.match(block.text)
            assert file_name, "the first line is a comment that names the file"
            self._save(file_name[2], block.text, append=bool(file_name[1]))
            return
        if file_name := PYTHON_FILE.match(block.text):
            self._save(file_name[1], block.text)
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
            lines = "\n".join(warnings_last(line for line in printed.splitlines() if "[info" not in line))
            assert re.fullmatch("\n".join(map(pattern_of, warnings_last(block.prints))), lines), printed

    def stop_servers(self, keep: int = 0) -> None:
        """Interrupt all but the first `keep` servers, newest first. Raise AssertionError if one has failed."""
        while len(self.servers) > keep:
            server = self.servers.pop()
            server.send_signal(signal.SIGINT)
            assert server.wait(STOP_TIMEOUT_S) in (0, 130), f"{server.args} ended with {server.returncode}"

    def lock_ports(self) -> None:
        """Wait until no other reader runs servers."""
        fcntl.flock(self.ports_lock, fcntl.LOCK_EX)

    def _save(self, name: str, text: str, *, append: bool = False) -> None:
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(path.read_text() + text if append else text)

    def _run_shell_line(self, line: str) -> str:
        """Return what the line has printed; of a server, only until it has started."""
        if STOP_COMMENT.match(line):
            self.stop_servers()
        words = shlex.split(line, comments=True)
        while words and "=" in words[0]:
            del words[0]  # an environment variable
        if len(words) == 2 and words[0] == "pytest" and self.checks_commands:
            return self._run_to_completion([*PYTEST, "--rootdir", ".", words[1]], TESTS_TIMEOUT_S)
        if not words or Path(words[0]).name in BUILD_PROGRAMS or line.startswith(KEY_STORE_COMMANDS):
            return ""
        if Path(words[0]).name == "seriatim" and len(words) > 1:
            parse(words[1:])
            if words[1] in SLOW_COMMANDS and not SELF_CONTAINED_SINK.issubset(words):
                return ""
            same_command = [index for index, server in enumerate(self.servers) if server.args[1] == words[1]]
            if same_command:  # restart it with the new options
                self.stop_servers(keep=same_command[0])
            if words[1] in SERVERS and not ONE_SHOT_WORDS & set(words):
                return self._start_venue(words) if words[1] == "up" else self._start_server(words)
        if words[0] == "curl":
            line = line.replace("curl", "curl -sSf", 1)  # fail on an HTTP error
        return self._run_to_completion(["bash", "-c", line])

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

    def _start_venue(self, words: list[str]) -> str:
        """Start `seriatim up`, and wait until the venue serves."""
        self.lock_ports()
        printed, logged = self.folder / "server-output", self.folder / "venue-log"
        with printed.open("w") as output, logged.open("w") as log:
            venue = subprocess.Popen(
                words,
                cwd=self.folder,
                env=self.environment,
                stdout=output,
                stderr=log,
                text=True,
                start_new_session=True,
            )
        self.servers.append(venue)
        wait_for(lambda: "Ctrl-C" in printed.read_text() or venue.poll() is not None)
        assert venue.poll() is None, f"{' '.join(words)} did not start: {logged.read_text()}"
        self._export_api_key()
        return printed.read_text()

    def _start_server(self, words: list[str]) -> str:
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
            return ""
        assert server.stderr is not None
        logged = []
        for line in server.stderr:  # ends when the process exits; the test's timeout catches a hang
            logged.append(line)
            if " started" in line:
                threading.Thread(target=self._drain, args=(server,), daemon=True).start()
                self._export_api_key()
                return ""
        raise AssertionError(f"{' '.join(words)} did not start: {''.join(logged)}")

    def _export_api_key(self) -> None:
        """If a venue or a gateway has printed an API key, export it as the environment variable KEY."""
        if key := re.search(r"srt_\S+", (self.folder / "server-output").read_text()):
            self.environment["KEY"] = key[0]

    def _drain(self, server: subprocess.Popen[str]) -> None:
        assert server.stderr is not None
        with server.stderr as log:
            for _ in log:
                pass
