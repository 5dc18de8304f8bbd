"""Builds and configures the Aeron Cluster echo service.

It needs a JDK, and Maven to fetch Aeron into a temporary directory.
"""

import shutil
from contextlib import ExitStack
from pathlib import Path

from seriatim.schemas.sbe_tool import fetch_command, missing_tools
from seriatim.tools.bench.peers import INSTALL_S, RUN_S, PeerUnavailableError, output
from seriatim.venue.supervisor.driver import fresh_aeron_dir
from seriatim.venue.supervisor.helpers import free_port

AERON = "io.aeron:aeron-all:1.47.4"
SOURCE = Path(__file__).with_name("ClusterEcho.java")
OPENED = ("jdk.internal.misc", "sun.nio.ch", "java.util.zip")
"""The JDK packages that Aeron needs opened."""
JAVA = ("java", "-Xms1g", "-Xmx1g", "-XX:+UseParallelGC", *(f"--add-opens=java.base/{it}=ALL-UNNAMED" for it in OPENED))
SYNC_LEVELS = {"fsync": 1, "relaxed": 0}
"""At level 1 the archive flushes data but not metadata, as our journal does."""
ENDPOINTS = 5
"""Endpoints per member: ingress, consensus, log, catch-up and archive."""


def build(folder: Path) -> list[str]:
    """Fetch Aeron, compile the echo service into `folder`, and return the Java arguments that run it.

    Raises PeerUnavailableError.
    """
    if missing := missing_tools():
        raise PeerUnavailableError(f"it needs {' and '.join(missing)}")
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
    """Aeron's `clusterMembers` string: each member's zero-based id and loopback endpoints, starting with ingress."""
    members = ((str(index), *(f"127.0.0.1:{free_port()}" for _ in range(ENDPOINTS))) for index in range(nodes))
    return "|".join(map(",".join, members))
