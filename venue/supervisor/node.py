"""A node in a supervised child process."""

import shutil
import tempfile
from collections.abc import Mapping
from dataclasses import fields
from pathlib import Path
from typing import Any

import seriatim
from seriatim.auth.keys import read_key, write_key
from seriatim.config import IPC, ClientConfig
from seriatim.errors import ConfigError, NodeFailed
from seriatim.journal.format.layout import is_vacant
from seriatim.venue.supervisor.driver import fresh_aeron_dir
from seriatim.venue.supervisor.process import SERIATIM, SupervisedProcess

UDP_INGRESS = "aeron:udp?endpoint=127.0.0.1:{port}"


def require_empty(journal: Path | None) -> None:
    """Raise ConfigError unless `journal` is absent or empty, so that a new run never continues an existing log."""
    if journal is not None and not is_vacant(journal):
        raise ConfigError(f"{journal} is not empty; this command starts a new journal, so name a new directory")


class SupervisedNode(SupervisedProcess):
    """`seriatim node` in a child process. `start` also restarts it on the same journal.

    Without `journal` it uses a temporary directory, which `close` removes. Without `aeron_dir` it runs an embedded
    media driver; otherwise it uses the one running there. With a UDP channel and no `--key-file` it gets a new key.
    """

    def __init__(
        self,
        journal: Path | None = None,
        *,
        durability: str = "fsync",
        ingress: str = IPC,
        low_latency: bool = False,
        aeron_dir: str | None = None,
        options: tuple[str, ...] = (),
        program: tuple[str, ...] = SERIATIM,
        environment: Mapping[str, str] | None = None,
    ) -> None:
        self._temporary: tempfile.TemporaryDirectory[str] | None = None
        self.journal = journal or self._temporary_dir() / "journal"
        self._embedded_driver = aeron_dir is None
        self.aeron_dir = aeron_dir or fresh_aeron_dir()
        self.ingress = ingress
        arguments = [
            *("node", str(self.journal), "--durability", durability, "--ingress", ingress),
            *(("--low-latency",) if low_latency else ()),
            *("--aeron-dir", self.aeron_dir),
            *(() if self._embedded_driver else ("--external-driver",)),
            *options,
        ]
        self.key, self.key_file = b"", None
        if any(argument.startswith("aeron:udp") for argument in arguments) and "--key-file" not in options:
            self.key_file = self._temporary_dir() / "key"
            write_key(self.key_file)
            self.key = read_key(self.key_file)
            arguments += ["--key-file", str(self.key_file)]
        super().__init__(arguments, environment=environment, program=program)

    def client_config(self, **settings: Any) -> ClientConfig:
        """The configuration for a client of this node, with `settings` applied. Raises ConfigError for unknown ones."""
        known = [*(field.name for field in fields(ClientConfig)), "key_file", "tls_ca_file"]
        if unknown := [name for name in settings if name not in known]:
            raise ConfigError(f"unknown client setting {unknown[0]!r}; the settings are {', '.join(known)}")
        defaults = {
            "aeron_dir": self.aeron_dir,
            "ingress": self.ingress,
            "key": b"" if "key_file" in settings else self.key,
        }
        return ClientConfig(**{**defaults, **settings})

    def administer(self, *commands: Any) -> None:
        """Send operator commands in a session of their own. Raises the errors of `seriatim.administer`."""
        with seriatim.Client(self.client_config(timeout_s=30.0)) as operator:
            for command in commands:
                seriatim.administer(operator, command)

    def start(self) -> None:
        """Start the node and wait until it accepts commands. Raises NodeFailed, or ConfigError if it is running."""
        if self.is_running:
            raise ConfigError("this node is already running; stop or kill it first")
        try:
            super().start()
            if not self.is_running:
                raise self._start_error()
        except NodeFailed:
            self.kill()
            raise

    def close(self) -> None:
        """Kill the node if it is running, and remove its temporary files."""
        super().close()
        if self._embedded_driver:
            shutil.rmtree(self.aeron_dir, ignore_errors=True)  # a killed driver leaves its directory
        if self._temporary is not None:
            self._temporary.cleanup()

    def _temporary_dir(self) -> Path:
        if self._temporary is None:
            self._temporary = tempfile.TemporaryDirectory(prefix="seriatim-")
        return Path(self._temporary.name)
