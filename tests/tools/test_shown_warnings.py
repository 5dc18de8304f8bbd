"""`seriatim up` hides its components' logs, except for the warnings that an operator must act on."""

import json

import pytest

from seriatim.gateways.tenant_funds import STRANDED
from seriatim.venue.components import Component
from seriatim.venue.supervisor.process import SupervisedProcess


@pytest.mark.system
def test_a_gateways_warning_about_funds_is_shown(capsys: pytest.CaptureFixture[str]):
    events = {"event": "a slow client"}, {"event": STRANDED, "tenant": "http bot", "funds": "99 USD"}
    log = "\n".join(json.dumps({"timestamp": "now", "level": "warning", **event}) for event in events)
    component = Component("http", SupervisedProcess(["gateway"], program=["-c", f"raise SystemExit({log!r})"]), "")
    component.supervised.spawn()
    component.supervised.exit_reason()
    component.close()
    assert capsys.readouterr().err == f"http: now warning: {STRANDED} tenant=http bot funds=99 USD\n"
