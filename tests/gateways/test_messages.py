"""Gateways ignore the messages that another client has published in their sessions."""

from pathlib import Path

import pytest

from seriatim import Client, ClientConfig
from seriatim._core import bus
from tests.bus.messages import FIX_LIKE
from tests.gateways.deployment import SELL, Deployment, deployed, log_on, order, request
from tests.gateways.http.keyed_orders import C, live_quantities, post
from tests.gateways.http_venue import http_venue
from tests.waiting import TIMEOUT_S

pytestmark = pytest.mark.system


def publish_in(deployment: Deployment, name: str) -> None:
    """Publish more than one message of a session's history holds, and a message that is rejected."""
    with Client(ClientConfig(aeron_dir=deployment.aeron_dir, timeout_s=TIMEOUT_S), name=name) as client:
        client.publish(*FIX_LIKE, key="once")
        client.publish_many("large", [b"oid=" * 4_000] * 40)
        client.call(bus.encode(*FIX_LIKE, 0, 0) + b"55=OAK\x01")


def test_a_fix_session_and_its_drop_copy_report_only_orders(tmp_path: Path):
    (tmp_path / "fix.toml").write_text('[client]\nDESK = {}\nAUDIT = {drop-copy-of = ["DESK"]}')
    with deployed(tmp_path, "--config", str(tmp_path / "fix.toml")) as deployment, deployment.client("AUDIT") as audit:
        publish_in(deployment, "FIX.4.4:DESK->SERIATIM")
        log_on(desk := deployment.client())
        assert request(desk, "D", order("first", SELL, 1, "50"))[11] == audit.receive()[11] == "first"
        assert desk.log_out() == audit.log_out() == []


def test_an_http_session_lists_only_orders(tmp_path: Path):
    with http_venue(tmp_path) as (deployment, web):
        publish_in(deployment, "http alice")
        post(web, C, "first")
        assert live_quantities(web) == ["3"]
