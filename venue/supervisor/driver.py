"""A standalone media driver in a supervised child process. It outlives a node that is killed and restarted."""

import os
import shutil
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any

from seriatim._common.limits import CLIENT_LIVENESS_NS
from seriatim.venue.supervisor.process import SupervisedProcess

STOP_TIMEOUT_S = 10.0
LOSSY_FRAME_TYPES = 0xE
"""Bit mask of the Aeron frame types that are dropped: data, NAKs and status messages."""


class SupervisedDriver(SupervisedProcess):
    """`seriatim driver` in `aeron_dir`, or else in a new directory that `close` removes. It drops the fraction `loss`
    of incoming UDP packets. `launcher` is a prefix for its command.
    """

    def __init__(
        self,
        aeron_dir: str = "",
        *,
        liveness_s: float = CLIENT_LIVENESS_NS / 1e9,
        loss: float = 0.0,
        seed: int = 1,
        launcher: Sequence[str] = (),
        environment: Mapping[str, str] | None = None,
    ) -> None:
        self.aeron_dir, self._owns_directory = aeron_dir or fresh_aeron_dir(), not aeron_dir
        variables = {**(environment or {}), **(loss_environment(loss, seed) if loss else {})}
        arguments = "driver", "--aeron-dir", self.aeron_dir, "--liveness-s", str(liveness_s)
        super().__init__(arguments, environment=variables)
        self.command[:0] = launcher

    def close(self) -> None:
        """Stop the driver if it is running."""
        self.terminate(STOP_TIMEOUT_S)
        super().close()
        if self._owns_directory:
            shutil.rmtree(self.aeron_dir, ignore_errors=True)  # a killed driver leaves it


@contextmanager
def supervised_driver(**settings: Any) -> Iterator[str]:
    """Run a `SupervisedDriver` with these settings, and yield its directory."""
    with SupervisedDriver(**settings) as driver:
        yield driver.aeron_dir


def loss_environment(loss: float, seed: int) -> dict[str, str]:
    """Environment variables that enable Aeron's loss generator for a driver's incoming packets."""
    arguments = f"rate={loss}|recv-msg-mask=0x{LOSSY_FRAME_TYPES:X}|seed={seed}"
    return {
        "AERON_UDP_CHANNEL_INCOMING_INTERCEPTORS": "loss",
        "AERON_UDP_CHANNEL_TRANSPORT_BINDINGS_LOSS_ARGS": arguments,
    }


def fresh_aeron_dir() -> str:
    """A unique path for a media driver's directory. Its name includes the PID of this process, which owns it."""
    base = "/dev/shm" if os.path.isdir("/dev/shm") else tempfile.gettempdir()
    return f"{base}/seriatim-{os.getpid()}-{time.monotonic_ns()}"
