"""Scenario of the golden journal `keys`, which `make.py` runs once on a real node. Sessions expire after a second."""

import time
from contextlib import suppress
from decimal import Decimal
from pathlib import Path

from seriatim.auth.keys import write_key
from seriatim.client import Client
from seriatim.config import ClientConfig
from seriatim.engine import (
    CancelOn,
    CancelOrder,
    ConfigureSession,
    Instrument,
    NewOrder,
    RiskScope,
    SetKillSwitch,
    SetLimits,
    Side,
)
from seriatim.errors import CommandRejected
from seriatim.metrics.counters import node_counts
from tests.recorder import service_records

HOUR_NS = 3_600 * 10**9


def define_instrument(operator: Client) -> None:
    operator.call(Instrument(1, "OAK", Decimal(1), Decimal(1)))


def write_users(folder: Path) -> Path:
    write_key(folder / "pricer.key")
    lists = 'publish-topics = ["prices.*"]\nreply-topics = ["quote"]\n'
    (folder / "users.toml").write_text(f'[pricer]\nkey-file = "pricer.key"\nroles = ["topics"]\n{lists}')
    return folder / "users.toml"


def record_service(config: ClientConfig) -> None:
    with Client(config, name="service:tally") as service:
        service.call(service_records.reserving("add"))
        service_records.fail(service, service_records.store_state(service) + 1, "ValueError()")


def let_sessions_expire(config: ClientConfig) -> None:
    """Let three sessions of one user expire, each with a risk entry and a key. The second has traded with itself."""
    count = node_counts(config.aeron_dir)["sessions"]
    for sell_price in 101, 100, 101:
        with Client(config, on_behalf_of="cy") as client:
            client.call(ConfigureSession(CancelOn.DISCONNECT), key="options")
            client.call(NewOrder(1, 1, Side.BUY, 1, 100))
            client.call(NewOrder(2, 1, Side.SELL, 1, sell_price))
    time.sleep(4)  # the expiry, its scan, and the second in which the owners are released
    assert node_counts(config.aeron_dir)["sessions"] <= count


def use_keys(operator: Client, first: int, count: int) -> None:
    """Store keys of accepted and rejected commands with three lifetimes, and repeat and reuse the oldest."""
    for number in range(first, first + count):
        command = NewOrder(number, 1, Side.BUY, 1, 50) if number % 3 else CancelOrder(number - 1 - number % 2)
        operator.submit(command, key=str(number), key_life_s={7: 0.001, 8: 600}.get(number % 50))
    operator.wait_all()
    for price in 50, 51:
        operator.call(NewOrder(1, 1, Side.BUY, 1, price), key="1")


def limit_messages(operator: Client) -> None:
    """Publish under a rate limit and a kill switch, with a key that the rejects leave free."""
    for command in (
        SetLimits(RiskScope.SESSION, operator.session, rate_interval_ns=HOUR_NS, messages_max=1),
        SetKillSwitch(RiskScope.SESSION, operator.session, engaged=True),
        SetKillSwitch(RiskScope.SESSION, operator.session, engaged=False),
        SetLimits(RiskScope.SESSION, operator.session),
    ):
        operator.call(command)
        for key in None, "notice":
            with suppress(CommandRejected):
                operator.publish("news", b"closed", key=key)
