"""Aeron's Java client and driver exchange messages with ours in both directions.

Needs a JDK and Maven; Maven fetches the jar named in pom.xml unless it is cached.
"""

import contextlib
import subprocess
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest

from seriatim.aeron import Aeron, ExclusivePublication, FragmentAssembler, MediaDriver, Subscription
from seriatim.venue.supervisor.helpers import free_port
from tests import java_programs
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

HERE = Path(__file__).parent
OPENS = [
    f"--add-opens=java.base/{package}=ALL-UNNAMED" for package in ("jdk.internal.misc", "sun.nio.ch", "java.util.zip")
]
_random = np.random.default_rng(7)
MESSAGES = [b"a", b"hello" * 10, *(_random.bytes(length) for length in (1376, 1377, 50_000))]
MESSAGES += [index.to_bytes(8, "little") for index in range(500)]


@pytest.fixture(scope="session")
def class_path() -> str:
    """Our Java programs, compiled against the Aeron jar."""
    return java_programs.class_path(HERE)


@contextlib.contextmanager
def java(class_path: str, program: str, *arguments: str) -> Iterator[subprocess.Popen[str]]:
    """Start one of our Java programs, and yield its process once it prints "ready"."""
    command = ["java", *OPENS, "-cp", class_path, program, *arguments]
    process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    assert process.stdin is not None
    assert process.stdout is not None
    try:
        assert process.stdout.readline() == "ready\n"
        yield process
        process.stdin.close()
        assert process.wait(TIMEOUT_S) == 0
    finally:
        process.kill()
        process.wait()
        process.stdin.close()
        process.stdout.close()


def exchange(publication: ExclusivePublication, subscription: Subscription) -> None:
    """Send all messages and check that they are echoed unchanged, including fragmented ones."""
    received: list[bytes] = []
    assembler = FragmentAssembler(lambda view, _: received.append(bytes(view)))
    sent = 0

    def step() -> bool:
        nonlocal sent
        while sent < len(MESSAGES) and publication.offer(MESSAGES[sent]) >= 0:
            sent += 1
        subscription.poll(assembler, len(MESSAGES))
        return len(received) == len(MESSAGES)

    wait_for(step)
    assert received == MESSAGES


def echo(class_path: str, java_dir: str, aeron: Aeron, outbound: str, inbound: str) -> None:
    """Exchange messages with a Java client in `java_dir` over the two channels."""
    with aeron.add_subscription(inbound, 20) as subscription:
        arguments = [java_dir, outbound, "10", inbound, "20", str(len(MESSAGES))]
        with java(class_path, "Echo", *arguments) as process:
            with aeron.add_exclusive_publication(outbound, 10) as publication:
                exchange(publication, subscription)
            subscription.close()
            assert process.stdout is not None
            assert process.stdout.readline() == f"echoed {len(MESSAGES)}\n"


@pytest.fixture
def java_dir(class_path: str, tmp_path: Path) -> Iterator[str]:
    """The directory of a running Java driver."""
    path = str(tmp_path / "java")
    with java(class_path, "Driver", path):
        yield path


def test_a_java_client_exchanges_messages_through_the_c_driver(class_path: str) -> None:
    with MediaDriver() as driver, Aeron(driver) as aeron:
        echo(class_path, driver.dir, aeron, "aeron:ipc?term-length=512k", "aeron:ipc?term-length=512k")


def test_a_java_client_exchanges_messages_through_the_java_driver(class_path: str, java_dir: str) -> None:
    with Aeron(java_dir) as aeron:
        echo(class_path, java_dir, aeron, "aeron:ipc?term-length=512k", "aeron:ipc?term-length=512k")
        assert list(aeron.counters)


def test_the_two_drivers_interoperate_over_udp(class_path: str, java_dir: str) -> None:
    outbound, inbound = (f"aeron:udp?endpoint=127.0.0.1:{free_port()}|term-length=512k" for _ in range(2))
    with MediaDriver() as driver, Aeron(driver) as aeron:
        echo(class_path, java_dir, aeron, outbound, inbound)
