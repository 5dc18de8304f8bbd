"""The tables of `seriatim cluster status`."""

import pytest

from seriatim.cluster.status import summarize
from seriatim.tools.commands.cluster.status import show_status
from seriatim.tools.output.tables import console


@pytest.mark.parametrize("name", ["10.0.0.1", "[fd00::1]", "long-" * 20 + "name"])
def test_each_row_has_the_whole_address(name: str):
    host = dict.fromkeys(("recorder", "publisher", "certificate_expires", "authority_expires"))
    member = {"id": 1, "peer": f"{name}:9401", "responds": True, "state": "starting"}
    with console.capture() as capture:
        show_status(summarize([member | {"host": host | {"release": "0.4.0", "gateways": []}}], []))
    rows = [words for words in map(str.split, capture.get().splitlines()) if words[:1] == ["1"]]
    assert [row[-1] for row in rows] == [f"{name}:9401", name]
