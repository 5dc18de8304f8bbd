"""Recorders, market data publishers and gateways in supervised child processes."""

import shlex
from collections.abc import Mapping, Sequence
from pathlib import Path

from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.process import SupervisedProcess

SMALL_LOG = "--segment-mib", "4", "--snapshot-every", "1"
"""A recorder's options for small segments and the most frequent snapshots."""
PUBLISHER_OPTION = "--marketdata="


def run_publisher_in(recorder: SupervisedProcess, options: Sequence[str]) -> None:
    """Have a recorder also run the publisher, with these options of `seriatim marketdata` after any earlier ones."""
    if not runs_publisher(recorder):
        recorder.command.append(PUBLISHER_OPTION)
    for index, word in enumerate(recorder.command):
        if word.startswith(PUBLISHER_OPTION):
            earlier = shlex.split(word.removeprefix(PUBLISHER_OPTION))
            recorder.command[index] = PUBLISHER_OPTION + shlex.join((*earlier, *options))


def runs_publisher(process: SupervisedProcess) -> bool:
    """True for a recorder that also runs the publisher."""
    return any(word.startswith(PUBLISHER_OPTION) for word in process.command)


class PublisherProcess(SupervisedProcess):
    """`seriatim marketdata`."""

    def __init__(self, journal: Path, log: Path, aeron_dir: str, *options: str) -> None:
        self.log_folder = log
        arguments = ("marketdata", str(journal), "--log", str(log), "--aeron-dir", aeron_dir, *options)
        super().__init__(arguments)


class RecorderProcess(SupervisedProcess):
    """`seriatim recorder`, with `SMALL_LOG`. Without `aeron_dir` it only records."""

    def __init__(
        self,
        journal: Path,
        log: Path,
        environment: Mapping[str, str] | None = None,
        *,
        aeron_dir: str | None = None,
        options: Sequence[str] = (),
    ) -> None:
        arguments = ("recorder", str(journal), str(log), *SMALL_LOG, *options)
        driver = "--aeron-dir", aeron_dir or str(log / "no-driver")
        super().__init__((*arguments, *driver), environment=environment, runs_alone=not aeron_dir)


class GatewayProcess(SupervisedProcess):
    """`seriatim gateway PROTOCOL`, on a free port of `host` that it keeps across restarts. If `host` is None, the
    options or the settings file choose the address.
    """

    def __init__(self, aeron_dir: str, *options: str, protocol: str = "fix", host: str | None = "127.0.0.1") -> None:
        self.port = free_port() if host else 0
        listen = ("--listen", f"{host}:{self.port}") if host else ()
        super().__init__(("gateway", protocol, *listen, "--aeron-dir", aeron_dir, *options))
