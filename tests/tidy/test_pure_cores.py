"""The Rust cores do no I/O, read no clock, draw no random number, start no thread and compute without floats."""

import re

import pytest
from repository import text, written

CORES = (
    "engine",
    "journal",
    "sequencer",
    "client",
    "cluster",
    "recorder",
    "marketdata",
    "gateways",
    "gateways/fix",
    "gateways/http",
)
PURE_CRATES = {"messages", "engine", "gateways", "journal", "marketdata", "recorder", "sequencer", "crc", "prefetch"}
PURE_CRATES |= {"crc32c", "hmac", "httparse", "itoa", "raft", "serde_core", "serde_json", "sha2", "slog", "time"}
SOURCES = [name for name in written(".rs") if name.startswith(tuple(f"{core}/src/" for core in CORES))]
FORBIDDEN = {
    "a clock": r"\bstd::time\b|\bInstant\b|\bSystemTime\b",
    "a thread": r"\bstd::thread\b|\bstd::sync\b(?!::Arc;)",  # an Arc only counts references
    "files": r"\bstd::(fs|io|path)\b",
    "the network": r"\bstd::net\b",
    "the process": r"\bstd::(env|process)\b|\bprintln!|\beprintln!",
    "randomness": r"\b(rand|getrandom|fastrand)::|\bRandomState\b",
    "a map whose order is random": r"\bHash(Map|Set)\b",
    "floats": r"\bf(32|64)\b",
    "unsafe code": r"\bunsafe\b",
}
CARRIED_FLOAT = re.compile(r"average_price: f64|f64: average_price")
"""The one float that the cores pass on, in `LiveOrderRow`. Recorders compute it."""


def code(path: str) -> str:
    """A source without its comments and without its own tests, which are at its end."""
    lines = text(path).split("#[cfg(test)]")[0].splitlines()
    return "\n".join(line.split("//")[0] for line in lines)


@pytest.mark.parametrize("core", CORES)
def test_a_core_forbids_unsafe_code(core: str):
    assert "#![forbid(unsafe_code)]" in text(f"{core}/src/lib.rs")


def test_the_cores_are_pure():
    sources = {path: CARRIED_FLOAT.sub("", code(path).replace("forbid(unsafe_code)", "")) for path in SOURCES}
    assert [
        (path, feature)
        for path in SOURCES
        for feature, pattern in FORBIDDEN.items()
        if re.search(pattern, sources[path])
    ] == []


@pytest.mark.parametrize("core", CORES)
def test_a_core_has_only_pure_dependencies(core: str):
    section = re.search(r"^\[dependencies\]\n(.*?)(^\[|\Z)", text(f"{core}/Cargo.toml"), re.MULTILINE | re.DOTALL)
    assert section is not None
    names = set(re.findall(r"^([a-z0-9_-]+)", section[1], re.MULTILINE))
    assert names <= PURE_CRATES


def test_all_cores_are_checked():
    assert {path.split("/src/")[0] for path in SOURCES} == set(CORES)
    assert len(SOURCES) > 20
