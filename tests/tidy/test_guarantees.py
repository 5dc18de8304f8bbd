"""Every test that docs/concepts/guarantees.md names exists."""

import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TEST = re.compile(r"`((?:tests|cluster|journal|sequencer|engine|marketdata|gateways)/[^`]+\.(?:py|rs)(?:::\w+)?)`")


def exists(reference: str) -> bool:
    path, _, name = reference.partition("::")
    return (ROOT / path).is_file() and (not name or f"def {name}(" in (ROOT / path).read_text())


def test_every_named_test_exists():
    references = sorted(set(TEST.findall((ROOT / "docs/concepts/guarantees.md").read_text())))
    assert len(references) > 20
    assert [reference for reference in references if not exists(reference)] == []
