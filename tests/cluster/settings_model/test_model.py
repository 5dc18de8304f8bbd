"""Seeds of the settings model, and planted bugs that its oracle must find."""

import re
from pathlib import Path

import pytest

from seriatim.cluster.settings import held, planner, proposal
from tests.cluster.hosts import Hosts
from tests.cluster.settings_model import memory
from tests.cluster.settings_model.oracle import Violation
from tests.cluster.settings_model.real import RealCluster
from tests.cluster.settings_model.run import run_seed
from tests.tiers import short_and_long

BUGS = {
    "granted unasked": (planner._Merge, "_is_unchanged", lambda *_: True),
    "an uncontested edit is left": (planner._Merge, "_is_unchanged", lambda *_: False),
    "not withdrawn": (planner.Baseline, "listed", lambda *_: []),
    "lost unasked": (planner._Merge, "_withdrawal", lambda *_, **__: None),
    "revoked, but valid|granted unasked": (proposal.Proposal, "_is_revoked", lambda *_: False),
    "report": (held, "compare", lambda *_: []),
}
"""By the violation that each must cause."""


@short_and_long("seeds", 120, 3_000)
def test_hosts_keep_the_rule_for_files(seeds: int):
    for seed in range(seeds):
        run_seed(seed)


@pytest.mark.parametrize("rule", BUGS)
def test_the_oracle_finds_a_planted_bug(monkeypatch: pytest.MonkeyPatch, rule: str):
    monkeypatch.setattr(*BUGS[rule])
    monkeypatch.setattr(memory, "responses", {})
    assert any(re.search(rule, violation_of(seed)) for seed in range(300))


def violation_of(seed: int) -> str:
    try:
        run_seed(seed)
    except Violation as error:
        return str(error)
    return ""


@pytest.mark.timeout(1_200)
@pytest.mark.parametrize("seeds", [pytest.param(2, marks=pytest.mark.system), pytest.param(20, marks=pytest.mark.soak)])
def test_real_hosts_keep_the_rule_for_files(tmp_path: Path, seeds: int):
    with Hosts(tmp_path) as hosts:
        cluster = RealCluster(hosts)
        for seed in range(seeds):
            run_seed(seed, cluster.begin)
