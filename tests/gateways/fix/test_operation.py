"""Operating a FIX gateway: configuration, status, message log and metrics."""

import ssl
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from prometheus_client import CollectorRegistry

from seriatim.errors import Disconnected
from seriatim.metrics._activity import Activity
from seriatim.tools.commands.metrics import CounterCollector
from seriatim.venue.supervisor.helpers import free_port
from tests.gateways.deployment import Deployment, LongTimeoutClient, deployed, log_on, order, self_signed
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

ORDERS = 200


def status(deployment: Deployment, client: str) -> str:
    """Return a client's state and reason from `seriatim gateway status`."""
    entry = deployment.client_status(f"FIX.4.4:{client}->SERIATIM")
    return f"{entry['state']} {entry['why']}"


def test_status_and_message_log_show_logons_refusals_and_throttled_orders(deployment: Deployment, tmp_path: Path):
    config = tmp_path / "fix.toml"
    config.write_text("""
        messages = "messages.log"
        [client.DESK]
        password = "opensesame"
        [client.SLOW]
        messages-per-second = 10
    """)
    with deployment.another_gateway("--config", str(config)) as configured:
        with pytest.raises(Disconnected):
            configured.client("DESK", password="wrong-one").log_on()
        with configured.client("SLOW") as slow, configured.client("DESK", password="opensesame"):
            started_at = time.monotonic()
            for number in range(30):
                slow.send("D", order(str(number + 1), 1, 1, "1"))
            for _ in range(30):
                slow.receive()
            assert time.monotonic() - started_at > 1.5, "a burst of ten, then ten per second"
            wait_for(lambda: status(configured, "DESK") == "logged on ")
            for password, reason in (
                ("wrong-one", "the password is wrong"),
                ("opensesame", "another client is logged on"),
            ):
                with pytest.raises(Disconnected):
                    configured.client("DESK", password=password).log_on()
                wait_for(lambda reason=reason: reason in status(configured, "DESK"))
                assert status(configured, "DESK").startswith("logged on another logon was refused")
        wait_for(lambda: status(configured, "DESK") == "gone the client has logged out")
        with pytest.raises(Disconnected):
            configured.client("NOBODY").log_on()
        wait_for(lambda: "not a configured client" in status(configured, "NOBODY"))
        messages = tmp_path / "messages.log"
        wait_for(lambda: messages.read_text().count("|35=8|") == 30)
        wait_for(lambda: messages.read_text().count(" < ") >= 34)
    logged = messages.read_text()
    assert (logged.count(" < "), messages.stat().st_mode & 0o777) == (34, 0o600)
    assert "|554=***|" in logged
    assert "opensesame" not in logged


def test_metrics_record_the_latency_of_each_request(tmp_path: Path):
    with deployed(tmp_path) as deployment, deployment.client() as client:
        registry, activity = CollectorRegistry(), Activity(deployment.aeron_dir)
        registry.register(CounterCollector(deployment.aeron_dir))

        def sample(stage: str, suffix: str) -> float | None:
            return registry.get_sample_value(f"seriatim_fix_stage_seconds_{suffix}", {"stage": stage, "name": gateway})

        gateway, started_at = f"127.0.0.1:{deployment.gateway.port}", time.monotonic()
        wait_for(lambda: sample("all", "count") == 0)
        activity.sample()
        for number in range(ORDERS):  # the last one is rejected: its symbol is unknown
            client.send("D", order(str(number + 1), 1, 1, "1", "OAK" if number + 1 < ORDERS else "ELM"))
        for _ in range(ORDERS):
            assert client.receive()[35] == "8"
        elapsed_s = time.monotonic() - started_at
        wait_for(lambda: sample("all", "count") == sample("venue", "count") == ORDERS and sample("venue", "sum"))
        sums = sample("all", "sum"), sample("venue", "sum")
        assert None not in sums
        assert 0 < sums[1] < sums[0] < ORDERS * elapsed_s
        latency_us = activity.sample()["latency_us"]
        # A percentile is interpolated within its bucket, so it can exceed every measured value.
        samples = (each for metric in registry.collect() for each in metric.samples)
        bounds_s = (float(each.labels["le"]) for each in samples if each.name == "seriatim_fix_stage_seconds_bucket")
        bucket_end_s = min(bound_s for bound_s in bounds_s if bound_s >= elapsed_s)
        assert 0 < latency_us["fix venue"]["p50"] <= latency_us["fix all"]["p50"] < 1e6 * bucket_end_s
        client.send("AF", {584: "all", 585: 7})
        for _ in range(ORDERS - 1):
            client.receive()
        wait_for(lambda: sample("all", "count") == ORDERS + 1)  # a request counts once, however many responses it has
        labels = {"name": gateway, "state": "logged on"}
        assert registry.get_sample_value("seriatim_fix_clients", labels) == 1
        assert registry.get_sample_value("seriatim_fix_connected", {"name": gateway}) == 1


def test_a_configured_user_is_refused_if_the_venue_has_no_key_file(deployment: Deployment, tmp_path: Path):
    config = tmp_path / "fix.toml"
    config.write_text("[client.DESK]\nuser = 'alice'")
    with deployment.another_gateway("--config", str(config)) as configured:
        with pytest.raises(Disconnected):
            configured.client("DESK").log_on()
        wait_for(lambda: "no key-file, which users require" in status(configured, "DESK"))


def test_status_shows_a_client_that_waits_for_a_recorder(tmp_path: Path):
    with deployed(tmp_path) as deployment:
        with deployment.client("DESK") as client:
            client.send("D", order("1", 1, 1, "1"))
            client.receive()
        deployment.recorder.kill()
        deployment.crash_gateway()
        waiting = deployment.client("DESK", reset=False, next_out=client.next_out, next_in=client.next_in)
        with ThreadPoolExecutor(1) as pool:
            logon = pool.submit(log_on, waiting)
            wait_for(lambda: "missed events from a recorder" in status(deployment, "DESK"))
            deployment.recorder.start()
            logon.result()


def test_mutual_tls_requires_a_client_certificate(deployment: Deployment, tmp_path: Path):
    for name in ("venue", "firm"):
        self_signed(tmp_path, name)
    config = tmp_path / "fix.toml"
    config.write_text("[tls]\ncertificate = 'venue.pem'\nkey = 'venue.key'\nauthorities = 'firm.pem'")
    with deployment.another_gateway("--config", str(config)) as configured:
        context = ssl.create_default_context(cafile=tmp_path / "venue.pem")
        with pytest.raises(Disconnected):
            configured.client("SECURE", tls=context).log_on()
        context.load_cert_chain(tmp_path / "firm.pem", tmp_path / "firm.key")
        with configured.client("SECURE", tls=context) as client:
            for number in range(1_000):
                client.send("D", order(f"order {number}", 1, 1, "1"))
            assert [client.receive()[11] for _ in range(1_000)] == [f"order {number}" for number in range(1_000)]
        with pytest.raises(Disconnected):
            configured.client().log_on()


def test_sequence_numbers_reset_each_trading_day(deployment: Deployment, tmp_path: Path):
    opening = datetime.now(UTC) + timedelta(seconds=20)
    config = tmp_path / "fix.toml"
    config.write_text(f"[hours]\nopen = {opening:%H:%M:%S}")
    port = free_port()
    with deployment.another_gateway("--config", str(config), "--market-data", f"127.0.0.1:{port}") as configured:
        client, subscriber = (
            configured.client("DAILY", reset=False),
            LongTimeoutClient("127.0.0.1", port, sender="DATA", target="SERIATIM"),
        )
        client.log_on()
        subscriber.log_on()
        client.send("D", order("yesterday", 1, 1, "1"))
        assert (client.receive()[11], client.next_in) == ("yesterday", 3)
        with pytest.raises(Disconnected, match="day has ended"):
            client.receive(timeout_s=TIMEOUT_S)
        with pytest.raises(Disconnected, match="day has ended"):
            subscriber.receive()
        today = configured.client("DAILY", reset=False)
        log_on(today)
        today.send("F", {11: "off", 41: "yesterday", 55: "OAK", 54: 1, 60: "20261224-10:00:00"})
        assert (today.receive()[39], today.next_in) == ("4", 3)
        today.log_out()
