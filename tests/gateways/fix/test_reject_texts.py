"""The FIX gateway sends the same reject texts as every other interface."""

import re
from pathlib import Path

from seriatim.engine.reasons import REJECT_TEXTS
from seriatim.schemas import RejectReason

RUST_TEXTS = Path(__file__).parents[3] / "schemas/rust/src/reason_texts.rs"


def test_rust_and_python_have_the_same_text_for_each_reject_reason():
    arms = re.findall(r'RejectReason::(\w+) => \{?\s*"([^"]+)"', RUST_TEXTS.read_text())
    reasons = {reason.name.replace("_", ""): reason for reason in RejectReason}
    assert {reasons[name.upper()]: text for name, text in arms} == REJECT_TEXTS
