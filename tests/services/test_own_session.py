"""A service's session and its output numbers are its own."""

import pytest

from seriatim import Service, subscribe
from seriatim.engine import SetNumbers
from seriatim.errors import ServiceFailed
from seriatim.schemas import Roles
from seriatim.services._protocol.machine import ServiceMachine
from tests.services.scripted_log import ScriptedLog
from tests.waiting import TIMEOUT_S


def test_a_user_named_operator_is_not_the_operator(tmp_path):
    log = ScriptedLog()
    namesake = log.log_on("operator", "service:s", Roles.PUBLISH)
    log.publish("in")
    log.publish("in", session=namesake)
    (batch,) = log.batches(tmp_path)
    for user, session in ("", log.service), ("operator", namesake):
        machine = ServiceMachine(Service(), "s", user)
        machine.apply(*batch)
        assert machine._context.session == session
    with subscribe("in", journal=tmp_path / "journal") as messages:
        assert [message.user for message in messages.receive_many(TIMEOUT_S)] == ["operator", "user operator"]


def test_a_service_cannot_renumber_its_outputs(tmp_path):
    class Renumbering(Service):
        topics = ("in",)

        def on_message(self, _):
            self.submit(SetNumbers(1))

    log = ScriptedLog()
    log.publish("in")
    with pytest.raises(ServiceFailed, match="cannot submit SetNumbers"):
        ServiceMachine(Renumbering(), "s").apply(*log.batches(tmp_path)[0])
