"""The short form of the model-based gateway test. See docs/internals/contributing.md for the long form."""

import pytest

from tests.gateways.model.hunt import mutated_sources
from tests.gateways.model.mutants import MUTANTS
from tests.gateways.model.run import QUICK_STEPS, run

SEED = 1
OUTCOMES = {
    "FIX": "new, replaced, cancelled, fill, status, cancel reject, refused order, duplicate order, resent order, "
    "report from before a reset, auction ended, session status, drop copy, operator, bust, instrument retired, "
    "mass cancel, resent mass cancel, resent change, resent report, request behind a hub",
    "HTTP": "POST, PATCH, DELETE, GET, refused POST, refused PATCH, repeated POST, reused key, no such order, "
    "live orders, mass cancel, execution, race, WebSocket request, cancel on disconnect, history, position, bust, "
    "statistics, repeated POST for a retired id, repeated change, repeated DELETE, unknown symbol, filtered orders, "
    "cancel by client_order_id, read at another gateway, change of gateway",
    "reload": "of a key, of a disabled key, of a key's user, of a FIX user, without a FIX client",
    "restart of": "node, fix, http",
}


@pytest.mark.system
@pytest.mark.timeout(900)
def test_every_response_and_the_final_book_agree_with_the_model(tmp_path_factory: pytest.TempPathFactory):
    checked = run(tmp_path_factory.mktemp("venue"), SEED, QUICK_STEPS)
    expected = {f"{part} {name}" for part, names in OUTCOMES.items() for name in names.split(", ")}
    expected |= {"amendment", "rename", "delisting", "listing", "reused symbol", "bust"}
    assert set(checked) == expected | {"new day", "duplicate symbol", "resting order"}


def test_every_mutant_applies_to_its_source():
    mutated = "".join(mutated_sources().values())
    assert [mutant.name for mutant in MUTANTS if mutant.name not in mutated] == []
