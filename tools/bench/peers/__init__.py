"""Third-party matching engines, measured on the same flow in the same run.

They are not dependencies: pinned versions are installed from PyPI into a temporary directory, together with a C++
driver for their native APIs. A peer that cannot be installed is reported with the reason.
"""

import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from seriatim.engine import CommandKind, Side, TimeInForce
from seriatim.errors import SeriatimError
from seriatim.tools.output.labels import human
from seriatim.tools.output.tables import console, plain_table, print_line

INSTALL_S, RUN_S = 180, 60
PAIRS_MIN, PAIRS_MAX, PAIRS_S = 3, 31, 5.0
"""Bounds on the number of measurement pairs per peer, and their time budget."""
LIMIT, CANCEL, IMMEDIATE = 0, 1, 2
SOURCE = Path(__file__).with_name("driver.cpp")


@dataclass(frozen=True, slots=True)
class Peer:
    """A third-party engine. `fills` describes how it reports fills.

    It has either a shared `library` or directories of `headers`. Both are patterns for paths in its wheel or, with
    `from_sdist`, in its source distribution.
    """

    name: str
    version: str
    fills: str
    library: str | None = None
    headers: tuple[str, ...] = ()
    from_sdist: bool = False


PEERS = (
    Peer("liquibook", "2.0.1", "reported", headers=("include/liquibook",)),
    Peer("limit-order-book", "3.1.0", "not reported", headers=("limit_order_book-*/**/include",), from_sdist=True),
    Peer("obook", "0.1.0", "on request", library="obook/libobook.so"),
)


class PeerUnavailableError(SeriatimError):
    """A peer cannot be measured on this machine. The message gives the reason."""


@dataclass(slots=True)
class InstalledPeers:
    """The command line of each runnable peer, the reason why each other peer cannot run, and the results."""

    commands: dict[str, list[str]] = field(default_factory=dict)
    reasons: dict[str, str] = field(default_factory=dict)
    runs: dict[str, list[dict[str, Any]]] = field(default_factory=dict)

    def run_pairs(self, own_ns: Callable[[], int]) -> None:
        """Run each peer in its own process, each time right after our engine, which `own_ns` times.

        A machine's speed drifts within seconds, so only such pairs give a valid ratio.
        """
        for name, command in self.commands.items():
            runs, end_s = self.runs.setdefault(name, []), time.monotonic() + PAIRS_S
            try:
                while len(runs) < PAIRS_MIN or (len(runs) < PAIRS_MAX and time.monotonic() < end_s):
                    runs.append({"own_ns": own_ns(), **json.loads(output(command, RUN_S))})
            except (PeerUnavailableError, ValueError) as error:
                self.reasons[name] = str(error)

    def report(self, own: dict[str, Any]) -> dict[str, Any]:
        """The `peers` section of the report: medians, and whether each peer's totals match the `own` report."""
        rows = {}
        for peer in PEERS:
            if peer.name in self.reasons:
                rows[peer.name] = {"version": peer.version, "not_measured": self.reasons[peer.name]}
            elif self.runs.get(peer.name):
                rows[peer.name] = _results(peer, self.runs[peer.name], own)
        return {"peers": rows} if rows else {}


def _results(peer: Peer, runs: list[dict[str, Any]], own: dict[str, Any]) -> dict[str, Any]:
    speeds = [round(own["operations"] / run["took_ns"][0] * 1e9) for run in runs]
    speed, trades, live = round(statistics.median(speeds)), runs[-1]["trades"], runs[-1]["resting"]
    return {
        "version": peer.version,
        "fills": peer.fills,
        "trades": None if trades < 0 else trades,
        "live_orders": live,
        "same_totals": trades in (-1, own["trades"]) and live == own["live_orders"],
        "operations_per_second": speed,
        "operations_per_second_runs": speeds,
        "own_times_faster": round(statistics.median(run["took_ns"][0] / run["own_ns"] for run in runs), 2),
    }


@contextmanager
def installed(flow: NDArray[np.void], wanted: bool, step: Callable[[], None]) -> Iterator[InstalledPeers]:
    """Install and build the peers, if wanted, in a temporary directory that is removed on exit."""
    if not wanted:
        yield InstalledPeers()
        return
    with tempfile.TemporaryDirectory(prefix="seriatim-peers-") as folder:
        yield _make(Path(folder), flow, step)


def _make(folder: Path, flow: NDArray[np.void], step: Callable[[], None]) -> InstalledPeers:
    peers = InstalledPeers()
    packages, driver, rows = folder / "packages", folder / "driver", folder / "flow"
    published(flow).tofile(rows)
    for peer in PEERS:
        try:
            command = [str(driver), peer.name, str(rows), "1"]
            peers.commands[peer.name] = command + _install(peer, packages)
        except PeerUnavailableError as error:
            peers.reasons[peer.name] = str(error)
        step()
    try:
        _compile(driver, packages)
    except PeerUnavailableError as error:
        peers.reasons |= dict.fromkeys(peers.commands, str(error))
        peers.commands.clear()
    step()
    return peers


def _install(peer: Peer, packages: Path) -> list[str]:
    """Install a peer and return its extra command-line arguments: the path of its library, if any."""
    if peer.from_sdist:
        _unpack_sdist(peer, packages)
    else:
        install(f"{peer.name}=={peer.version}", packages)
    if peer.library is None:
        return []
    library_path = next(packages.glob(peer.library), None)
    if library_path is None:
        raise PeerUnavailableError(f"{peer.name} {peer.version} has no {peer.library}")
    return [str(library_path)]


def install(package: str, packages: Path) -> None:
    """Install a pinned PyPI package into a directory. Raises PeerUnavailableError."""
    _pip("install", "--target", str(packages), package)


def _unpack_sdist(peer: Peer, packages: Path) -> None:
    """Unpack a peer's source distribution. Only its C++ is used, so the Python version it requires is ignored."""
    downloads = packages / "downloads" / peer.name
    options = ["--ignore-requires-python", "--no-binary", peer.name, "--dest", str(downloads)]
    _pip("download", *options, f"{peer.name}=={peer.version}")
    # `tarfile` rejects paths outside the target only from Python 3.11.4.
    output(["tar", "-xf", str(next(downloads.iterdir())), "-C", str(packages), "--no-same-owner"], RUN_S)


def _pip(*arguments: str) -> None:
    output(
        [sys.executable, "-P", "-m", "pip", *arguments, "--quiet", "--disable-pip-version-check", "--no-deps"],
        INSTALL_S,
    )


def _compile(driver: Path, packages: Path) -> None:
    compiler = shutil.which(os.environ.get("CXX", "c++"))
    if compiler is None:
        raise PeerUnavailableError("no C++ compiler found; set CXX")
    headers = [path for peer in PEERS for pattern in peer.headers for path in packages.glob(pattern)]
    options = ["-O3", "-march=native", "-DNDEBUG", "-std=c++17", *(f"-isystem{path}" for path in headers)]
    output([compiler, *options, str(SOURCE), "-o", str(driver), "-ldl"], INSTALL_S)


def output(command: list[str], seconds: float) -> str:
    """Run a program and return its output. Raises PeerUnavailableError with its last error line, or on timeout."""
    try:
        completed = subprocess.run(command, capture_output=True, text=True, timeout=seconds, check=False)
    except subprocess.TimeoutExpired:
        raise PeerUnavailableError(f"{Path(command[0]).name} took more than {seconds} s") from None
    if completed.returncode:
        lines = [line for line in completed.stderr.splitlines() if line[:1].strip()]  # skip stack frames
        lines = (
            lines
            or completed.stdout.splitlines()[:1]
            or [f"{Path(command[0]).name} exited with {completed.returncode}"]
        )
        raise PeerUnavailableError(lines[-1])
    return completed.stdout


def published(flow: NDArray[np.void]) -> NDArray[np.int32]:
    """Convert `COMMAND` rows to the published flow's format: an (n, 5) array of op, id, side, price and quantity."""
    cancels = flow["kind"] == CommandKind.CANCEL_ORDER
    immediate = flow["time_in_force"] == TimeInForce.IMMEDIATE_OR_CANCEL
    rows = np.empty((len(flow), 5), "<i4")
    rows[:, 0] = np.where(cancels, CANCEL, np.where(immediate, IMMEDIATE, LIMIT))
    rows[:, 1] = np.where(cancels, flow["orig_cl_ord_id"], flow["cl_ord_id"])
    rows[:, 2] = flow["side"] == Side.SELL
    rows[:, 3], rows[:, 4] = flow["price"], flow["quantity"]
    return rows


def show(peers: dict[str, dict[str, Any]]) -> None:
    """Print the peers' table, followed by notes on missing or inconsistent peers."""
    table = plain_table("engine", "version", "operations/s", "ours/its", "fills")
    for name, row in peers.items():
        if "not_measured" not in row:
            results = (row[key] for key in ("operations_per_second", "own_times_faster"))
            table.add_row(name, row["version"], *map(human, results), row["fills"])
    print_line("the same operations through native APIs; ratios are medians of paired runs")
    console.print(table)
    for name, row in peers.items():
        if "not_measured" in row:
            print_line(f"{name} {row['version']} was not measured: {row['not_measured']}")
        elif not row["same_totals"]:
            print_line(f"{name} {row['version']} has different totals, so its speed is not comparable")
