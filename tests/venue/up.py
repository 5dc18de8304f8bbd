"""A venue under `seriatim up`."""

import json
import os
import shutil
import signal
import subprocess
import tempfile
from contextlib import nullcontext, suppress
from pathlib import Path
from typing import Any, Self

from seriatim._common.ports import free_ports
from seriatim.client import Client
from seriatim.cluster.clients import venue_config
from seriatim.config import ClientConfig
from seriatim.venue.supervisor.driver import fresh_aeron_dir
from tests.command_line import SERIATIM
from tests.tools.processes import children
from tests.waiting import TIMEOUT_S, wait_for

LISTENERS = "http", "http-market-data", "fix", "fix-market-data"


class Up:
    """`seriatim up` in `folder`, with `options`. Entering the context starts it, and leaving sends Ctrl-C.

    Its gateways listen on `ports` of `host`, which it keeps across starts; without a host, its files name the
    addresses. It logs to the file `log`, or else to standard error.
    """

    def __init__(self, folder: Path, *options: str, host: str | None = "127.0.0.1", log: Path | None = None) -> None:
        self.folder, self.options, self.host, self.log = folder, options, host, log
        self.aeron_dir, self.ports = fresh_aeron_dir(), dict(zip(LISTENERS, free_ports(len(LISTENERS)), strict=True))
        self.process: subprocess.Popen[bytes] | None = None
        self._output = None

    def __enter__(self) -> Self:
        try:
            self.start()
        except BaseException:
            self.kill()
            raise
        return self

    def __exit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        try:
            if error_type is None:
                self.process.send_signal(signal.SIGINT)
                assert self.process.wait(TIMEOUT_S) in (0, 130)
        finally:
            if self.is_running:  # otherwise a test may check what it has left behind
                self.kill()
            self._output.close()

    @property
    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    @property
    def cluster_file(self) -> Path | None:
        return path if (path := self.folder / "cluster.toml").exists() else None

    @property
    def output(self) -> bytes:
        """The standard output since the last start."""
        return os.pread(self._output.fileno(), 1 << 20, 0)

    @property
    def locations(self) -> dict[str, Any]:
        """Wait for the announcement of its addresses, directories and API `key`."""
        wait_for(lambda: b"\n" in self.output or not self.is_running)
        assert self.is_running
        return json.loads(self.output)

    def start(self, *, wait: bool = True) -> None:
        """With `wait`, return once its gateways serve, which in a cluster takes a leader."""
        addresses = [f"--{name}={self.host}:{self.ports[name]}" for name in LISTENERS if self.host]
        command = [*SERIATIM, "up", str(self.folder), "--aeron-dir", self.aeron_dir, "--json", *addresses]
        if self._output:
            self._output.close()
        self._output = tempfile.TemporaryFile(buffering=0)  # noqa: SIM115 - it lasts as long as the process
        with self.log.open("a") if self.log else nullcontext() as log:
            self.process = subprocess.Popen([*command, *self.options], stdout=self._output, stderr=log)
        assert not wait or self.locations

    def stop(self) -> None:
        self.process.terminate()
        assert self.process.wait(TIMEOUT_S) == 0

    def kill(self) -> None:
        """Lose all processes and the shared memory, as in a power cut."""
        if self.is_running:
            kill_tree(self.process.pid)
            self.process.wait()
        shutil.rmtree(self.aeron_dir, ignore_errors=True)

    def recorder_pids(self) -> list[int]:
        return [
            pid
            for pid in children(self.process.pid)
            if "recorder" in Path(f"/proc/{pid}/cmdline").read_text().split("\0")
        ]

    def client_config(self, user: str = "", **settings: Any) -> ClientConfig:
        """The settings of a client that logs on as `user`, by default as the operator. `settings` override them."""
        defaults = {"aeron_dir": self.aeron_dir, "user": user, "timeout_s": TIMEOUT_S}
        if "key" not in settings and (key_file := self.folder / f"{user or 'operator'}.key").exists():
            defaults["key_file"] = key_file
        return venue_config(self.cluster_file, **defaults | settings)

    def client(self, user: str = "", **options: Any) -> Client:
        """A client with `client_config`, not connected yet. `options` are those of `Client`."""
        return Client(self.client_config(user), **options)


def kill_tree(pid: int) -> None:
    """Crash a child process and its descendants."""
    with suppress(FileNotFoundError, ProcessLookupError):
        children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
        os.kill(pid, signal.SIGKILL)
        for child in children:
            kill_tree(int(child))
