"""Helpers: offering and receiving with a time limit, and running a program in a subprocess."""

import os
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

from seriatim.aeron import ExclusivePublication, OfferedMany, OfferResult, Publication, Subscription
from tests.waiting import TIMEOUT_S, wait_for


def can_offer(publication: Publication | ExclusivePublication) -> bool:
    """Return True once an offer would succeed. The driver raises the position limit after it reports the connection."""
    return publication.is_connected and publication.position_limit > publication.position


def offer_until_sent(offer: Callable[[], int]) -> int:
    """Retry an offer until it succeeds."""
    result = OfferResult.NOT_CONNECTED

    def try_offer() -> bool:
        nonlocal result
        result = offer()
        return result >= 0

    wait_for(try_offer)
    return result


def offer_all(offer: Callable[[int], OfferedMany], count: int) -> None:
    """Call `offer` with the index of the first unsent message, until `count` messages are sent."""
    sent_count = 0

    def try_offer() -> bool:
        nonlocal sent_count
        sent_count += offer(sent_count).sent
        return sent_count == count

    wait_for(try_offer)


def receive(subscription: Subscription, count: int) -> list[bytes]:
    """Poll until `count` fragments are received."""
    received: list[bytes] = []

    def has_received_all() -> bool:
        while subscription.poll(lambda fragment, _: received.append(bytes(fragment))):
            pass
        return len(received) >= count

    wait_for(has_received_all)
    return received


def compile_library(source: str, folder: Path) -> str:
    """Compile C source to a shared library for `LD_PRELOAD`, and return its path."""
    library = str(folder / "preloaded.so")
    subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-", "-o", library], input=source, text=True, check=True)
    return library


def run_program(source: str, **environment: str) -> subprocess.CompletedProcess[str]:
    """Run Python source in a subprocess, with faulthandler and resource warnings."""
    return subprocess.run(
        [sys.executable, "-X", "faulthandler", "-W", "default::ResourceWarning", "-c", source],
        capture_output=True,
        text=True,
        timeout=TIMEOUT_S,
        check=False,
        cwd=Path(__file__).parents[2],
        env={**os.environ, **environment},
    )
