"""Runs `seriatim doctor`, and selects its findings."""

import json
import subprocess
from collections.abc import Sequence
from typing import Any

from tests.clock_that_steps import shifted
from tests.command_line import SERIATIM
from tests.waiting import TIMEOUT_S

Findings = list[dict[str, Any]]
MACHINE_DEPENDENT = "flush time", "disk space", "time service"


def doctor(launcher: Sequence[str], *arguments: object, clock_ahead_s: int = 0) -> Findings:
    """Return the findings, after checking that the exit code and the remedies agree with them."""
    command = [*SERIATIM, "doctor", *map(str, arguments), "--json"]
    command = [*launcher, *(shifted(command, clock_ahead_s) if clock_ahead_s else command)]
    completed = subprocess.run(command, capture_output=True, text=True, check=False, timeout=2 * TIMEOUT_S)
    assert completed.stdout, completed.stderr
    findings = json.loads(completed.stdout)["findings"]
    assert completed.returncode == bool(select(findings, result="fault"))
    assert all(bool(finding["remedy"]) == (finding["result"] != "ok") for finding in findings)
    return findings


def select(findings: Findings, **fields: object) -> Findings:
    return [finding for finding in findings if finding.items() >= fields.items()]


def problems(findings: Findings) -> Findings:
    """The findings that are not ok, except those that the machine of the tests may really have."""
    return [each for each in findings if each["result"] != "ok" and each["check"] not in MACHINE_DEPENDENT]
