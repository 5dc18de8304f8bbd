"""A single-node Aeron Cluster echo service, measured on the same disk in the same run.

It needs a JDK, and Maven to fetch Aeron into a temporary directory.
"""

import json
import shutil
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from seriatim.schemas.sbe_tool import fetch_command, missing_tools
from seriatim.tools.bench.peers import INSTALL_S, RUN_S, PeerUnavailableError, output
from seriatim.tools.bench.percentiles import percentiles_us
from seriatim.tools.runtime.scratch import scratch_folder
from seriatim.tools.supervisor.driver import fresh_aeron_dir
from seriatim.tools.supervisor.helpers import free_port

AERON = "io.aeron:aeron-all:1.51.0"
SOURCE = Path(__file__).with_name("ClusterEcho.java")
OPENED = ("jdk.internal.misc", "sun.nio.ch", "java.util.zip")
JAVA = ("java", "-Xms1g", "-Xmx1g", "-XX:+UseParallelGC", *(f"--add-opens=java.base/{it}=ALL-UNNAMED" for it in OPENED))
SYNC_LEVELS = {"fsync": 1, "relaxed": 0}
"""At level 1 the archive flushes data but not metadata, as our journal does."""
ENDPOINTS = 5


def compare(own: dict[str, Any], seconds: float, folder: Path) -> dict[str, Any]:
    """Measure the cluster with the durability and window of our `own` result; return its results and the ratios."""
    try:
        result = _measure(own["durability"], own["window"], seconds, folder)
    except PeerUnavailableError as error:
        return {"cluster": {"not_measured": str(error)}}
    per_second, rtt_us = result["messages_per_second"], percentiles_us(result["rtt_ns"])
    return {
        "cluster": {"messages_per_second": per_second, "rtt_us": rtt_us},
        "times_cluster": round(own["orders_per_second"] / per_second, 2),
        "rtt_over_cluster": round(own["rtt_us"]["p50"] / rtt_us["p50"], 2),
    }


def _measure(durability: str, window: int, seconds: float, folder: Path) -> dict[str, Any]:
    _check_tools()
    with ExitStack() as stack:
        scratch = stack.enter_context(scratch_folder("cluster-", folder.resolve()))
        program = build(scratch)
        arguments = "single", SYNC_LEVELS[durability], scratch, driver_folder(stack), member_list(1), window, seconds
        text = output([*JAVA, *program, *map(str, arguments)], RUN_S + 2 * seconds)
    return json.loads(next(line for line in text.splitlines() if line.startswith("{")))


def _check_tools() -> None:
    if missing := missing_tools():
        raise PeerUnavailableError(f"it needs {' and '.join(missing)}")


def build(folder: Path) -> list[str]:
    """Fetch Aeron and compile the program into `folder`, and return Java's arguments to run it. Raises
    PeerUnavailableError.
    """
    _check_tools()
    output(fetch_command(AERON, folder), INSTALL_S)
    class_path = f"{next(folder.glob('*.jar'))}:{folder}"
    output(
        ["java", "-m", "jdk.compiler/com.sun.tools.javac.Main", "-cp", class_path, "-d", str(folder), str(SOURCE)],
        RUN_S,
    )
    return ["-cp", class_path, SOURCE.stem]


def driver_folder(stack: ExitStack) -> str:
    """A directory for a media driver, which is removed with `stack`."""
    aeron_dir = fresh_aeron_dir()
    stack.callback(shutil.rmtree, aeron_dir, ignore_errors=True)
    return aeron_dir


def member_list(nodes: int) -> str:
    """Aeron's list of members: each one's id from 0 and its endpoints on loopback, the ingress first."""
    members = ((str(index), *(f"127.0.0.1:{free_port()}" for _ in range(ENDPOINTS))) for index in range(nodes))
    return "|".join(map(",".join, members))
