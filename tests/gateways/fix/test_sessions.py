"""Drop copies, an operator's commands, reloads, and the exemptions from cancel on disconnect, on one running venue."""

import json
import signal
import time
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

import pytest

from seriatim.auth.keys import write_key
from seriatim.errors import Disconnected, FixLogonRefused, SeriatimError
from seriatim.gateways.fix.client import FixClient
from tests.bus.bus_help import has_logged, popen
from tests.gateways.deployment import BUY, SELL, Deployment, deployed, log_on, order, request
from tests.gateways.fix_operator import fix_session
from tests.waiting import TIMEOUT_S, wait_for

VERSIONS = "FIX.4.2", "FIX.4.4", "FIXT.1.1"
HEAD = 'messages = "messages.log"\nvenue = {user = "gateway", key-file = "gateway.key"}\n'
CLIENTS = """
[client]
BUYER = {}
DESK = {user = "alice"}
MOVED = {}
SET = {}
MIXED = {}
AUDIT = {drop-copy-of = ["DESK"]}
STOCK = {drop-copy-of = ["MIXED"]}
KEEPS = {cancel-on-disconnect = "0s", keep-good-till = true, keep-on-logout = true}
"""
SETTINGS = HEAD + CLIENTS


@pytest.fixture(scope="module")
def deployment(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Deployment]:
    folder = tmp_path_factory.mktemp("sessions")
    (folder / "fix.toml").write_text(SETTINGS)
    with deployed(folder, "--config", str(folder / "fix.toml"), users={"gateway": ["gateway", "trade"]}) as deployment:
        yield deployment


def connect(stack: ExitStack, deployment: Deployment, name: str, **settings: object) -> FixClient:
    client = deployment.client(name, timeout_s=TIMEOUT_S, heartbeat_s=0, **settings)
    log_on(client)
    stack.callback(client.log_out, TIMEOUT_S)
    return client


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as stack:
        yield stack


def send_sighup(deployment: Deployment, *expected: str) -> None:
    deployment.gateway.log.clear()
    popen(deployment.gateway).send_signal(signal.SIGHUP)
    wait_for(lambda: has_logged(deployment.gateway, *expected or ["settings reloaded"]))


def reload(deployment: Deployment, text: str, *expected: str) -> None:
    (deployment.folder / "fix.toml").write_text(text)
    send_sighup(deployment, *expected)


def status(client: FixClient, cl_ord_id: str = "unknown") -> str:
    """Return an order's OrdStatus (39), skipping other reports."""
    client.send("H", {11: cl_ord_id, 55: "OAK", 54: BUY})
    while (report := client.receive(TIMEOUT_S))[17] != "0":
        pass
    return report[39]


def listed(deployment: Deployment, name: str) -> dict[str, Any]:
    sessions = map(json.loads, fix_session(deployment.aeron_dir, "list", "--json").splitlines())
    return next(session for session in sessions if session["name"] == name)


@pytest.mark.system
def test_a_drop_copy_gets_every_report_of_its_sources_and_no_others(deployment: Deployment, stack: ExitStack):
    audit = connect(stack, deployment, "AUDIT")
    assert request(audit, "D", order("forbidden", SELL, 1, "49"))[58] == "A drop copy session is read-only"
    audit.log_out(TIMEOUT_S)
    desk = connect(stack, deployment, "DESK", header={50: "a/b"})
    accepted = request(desk, "D", order("rests", SELL, 2, "50"))
    desk.log_out(TIMEOUT_S)
    fix_session(deployment.aeron_dir, "reset", "FIX.4.4:DESK->SERIATIM/50=a//b")
    popen(deployment.gateway).terminate()
    assert popen(deployment.gateway).wait(TIMEOUT_S) == 0
    deployment.gateway.start()
    log_on(audit)
    deployment.buy("50")
    copies = [audit.receive(TIMEOUT_S) for _ in range(2)]
    assert [(copy[115], copy[116], copy[11], copy[150]) for copy in copies] == [
        ("DESK", "a/b", "rests", exec_type) for exec_type in "0F"
    ]
    assert copies[0][17] == accepted[17]

    reload(deployment, SETTINGS.replace('["DESK"]', '["BUYER"]'))
    assert audit.log_out(TIMEOUT_S) == []
    log_on(audit)
    deployment.buy("50")
    added = [audit.receive(TIMEOUT_S) for _ in range(2)]
    assert [copy[115] for copy in added] == ["BUYER", "BUYER"]
    assert added[0][60] > copies[1][60], "the history of an added client is not disclosed"


@pytest.mark.system
@pytest.mark.parametrize("engine", ["QuickFix", "QuickFixJ", "QuickFixGo"], indirect=True)
def test_stock_engines_accept_the_copies_of_every_version(
    engine: Any, deployment: Deployment, stack: ExitStack, tmp_path: Path
):
    port, originals = deployment.gateway.port, []
    firms = [stack.enter_context(engine(tmp_path, port, "STOCK", version, ResetOnLogon="Y")) for version in VERSIONS]
    for version in ("FIX.4.2", "FIX.4.4", "FIX.5.0SP2"):
        trader = connect(stack, deployment, "MIXED", version=version, header={50: engine.__name__, 115: "END CLIENT"})
        details = {47: "A"} if version == "FIX.4.2" else {526: "two", 528: "A", 453: 1, 448: "T", 447: "D", 452: 11}
        for number, (side, quantity, price) in enumerate(
            [(BUY, 1, "9"), (5, 1, "9"), (BUY, 1, "9.001"), (BUY, 0, "9")]
        ):
            trader.send("D", order(str(number), side, quantity, price) | {1: "text", 21: 1} | details)
        originals += [trader.receive(TIMEOUT_S)[17] for _ in range(6)]
    for firm in firms:

        def copied(firm: Any = firm) -> list[str]:
            assert firm.rejects() == []
            return sorted(report[17] for report in firm.reports() if report[116] == engine.__name__)

        wait_for(lambda: len(copied()) >= len(originals))
        assert copied() == sorted(originals)


@pytest.mark.system
def test_an_operator_lists_disconnects_and_renumbers_a_session(deployment: Deployment, stack: ExitStack):
    name, aeron_dir = "FIX.4.4:SET->SERIATIM", deployment.aeron_dir
    client, bystander = connect(stack, deployment, "SET"), connect(stack, deployment, "SET", version="FIX.4.2")
    report = request(client, "D", order("unconfirmed", BUY, 1, "1"))
    session = listed(deployment, name)
    assert (session["connected"], session["next_in"], session["next_out"]) == (True, 3, 3)
    assert "SET" in fix_session(aeron_dir, "list")
    for arguments, error in [
        (("reset", "SET"), "several sessions"),
        (("disconnect", "NOBODY"), "no FIX session"),
        (("set", name, "--next-in", 0), "between 1 and"),
    ]:
        with pytest.raises(SeriatimError, match=error):
            fix_session(aeron_dir, *arguments)
    fix_session(aeron_dir, "set", session["session"], "--next-in", 40, "--next-out", 900)
    with pytest.raises(Disconnected):
        client.receive(TIMEOUT_S)
    assert [listed(deployment, name)[key] for key in ("next_in", "next_out")] == [40, 900]
    client = connect(stack, deployment, "SET", reset=False, next_out=40, next_in=900)
    resent = client.receive(TIMEOUT_S)
    assert (resent.number, resent[97], resent[17]) == (901, "Y", report[17])
    assert status(bystander) == "8"
    lines = fix_session(aeron_dir, "disconnect", "SET", "--json").splitlines()
    assert [json.loads(line)["result"] for line in lines] == ["disconnected"] * 2
    with pytest.raises(Disconnected):
        bystander.receive(TIMEOUT_S)
    assert json.loads(fix_session(aeron_dir, "reset", name, "--json")) == {"name": name, "next_in": 1, "next_out": 1}


@pytest.mark.system
def test_a_session_that_is_connected_elsewhere_is_left_alone(deployment: Deployment, stack: ExitStack):
    connect(stack, deployment, "MOVED").log_out(TIMEOUT_S)
    session = listed(deployment, "FIX.4.4:MOVED->SERIATIM")
    with deployment.operator(session=session["session"]):
        for command in ("reset", "disconnect"):
            with pytest.raises(SeriatimError, match="another gateway"):
                fix_session(deployment.aeron_dir, command, "MOVED")
    assert listed(deployment, session["name"])["next_in"] == 3


def test_good_till_orders_and_orderly_logouts_are_exempt_from_the_cancel(deployment: Deployment, stack: ExitStack):
    client = connect(stack, deployment, "KEEPS")
    for time_in_force in "01":
        request(client, "D", order(f"tif {time_in_force}", BUY, 1, "1") | {59: time_in_force})
    client.log_out(TIMEOUT_S)
    wait_for(lambda: not listed(deployment, "FIX.4.4:KEEPS->SERIATIM")["connected"])
    log_on(client)
    assert status(client, "tif 0") == "0"
    client.send("5", {58: "gives up"})
    with suppress(Disconnected):
        client.receive(TIMEOUT_S)
    wait_for(lambda: listed(deployment, "FIX.4.4:KEEPS->SERIATIM")["next_out"] > client.next_in)
    log_on(client)
    assert [status(client, cl_ord_id) for cl_ord_id in ("tif 0", "tif 1")] == ["4", "0"]


def test_an_added_source_is_copied_at_once_without_values_that_the_version_lacks(
    deployment: Deployment, stack: ExitStack
):
    settings = SETTINGS + 'FIRST = {}\nADDED = {}\nWATCH = {drop-copy-of = ["FIRST"]}'
    reload(deployment, settings)
    first, added, copy = (connect(stack, deployment, name) for name in ("FIRST", "ADDED", "WATCH"))
    for source, role in (("D", 11), ("P", 122)):
        assert request(first, "D", order(source, BUY, 1, "1") | {453: 1, 448: "7", 447: source, 452: role})[448] == "7"
    assert [copy.receive(TIMEOUT_S).get(448) for _ in range(2)] == ["7", ""]
    reload(deployment, settings.replace('["FIRST"]', '["FIRST", "ADDED"]'))
    request(added, "D", order("at once", BUY, 1, "1"))
    assert copy.receive(TIMEOUT_S)[11] == "at once"


@pytest.mark.system
def test_a_gateway_may_get_its_new_key_before_the_node(deployment: Deployment, stack: ExitStack):
    def reload_servers() -> None:
        for server in (deployment.node, deployment.recorder):
            server.log.clear()
            popen(server).send_signal(signal.SIGHUP)
            wait_for(lambda server=server: has_logged(server, "settings reloaded"))
        for _ in range(3):  # the gateway offers its key once a second; a response shows that it was not stalled
            time.sleep(1)
            assert status(client, "rests") == "0"

    reload(deployment, SETTINGS + 'EARLY = {cancel-on-disconnect = "60s"}')
    client, key_file = connect(stack, deployment, "EARLY"), deployment.folder / "gateway.key"
    request(client, "D", order("rests", BUY, 1, "1"))
    old_key_file = key_file.rename(f"{key_file}.retiring")
    write_key(key_file)
    send_sighup(deployment)
    assert status(client, "rests") == "0"
    reload_servers()
    old_key_file.unlink()
    reload_servers()
    assert status(client, "rests") == "0"


def test_clients_are_added_rotated_and_revoked_without_disturbing_others(deployment: Deployment, stack: ExitStack):
    bystander, names = connect(stack, deployment, "BUYER"), ("ROTATED", "REMOVED", "DISABLED", "DEMOTED")
    reload(deployment, SETTINGS + "".join(f'{name} = {{password = "old"}}\n' for name in names))
    clients = [connect(stack, deployment, name, password="old") for name in names]
    for text, reason in [
        (SETTINGS + "[broken", "TOML"),
        (HEAD, "anyone could log on"),
        ('comp-id = "OTHER"\n' + SETTINGS, "comp-id needs a restart"),
        (SETTINGS + 'NEW = {dictionary = "missing.xml"}', "missing.xml"),
        (SETTINGS + 'NEW = {drop-copy-of = ["TYPO"]}', "not a trading client"),
        (SETTINGS + "NEW = {drop-copy-of = []}", "is empty"),
        (SETTINGS + "NEW = {keep-on-logout = true}", "need cancel-on-disconnect"),
    ]:
        reload(deployment, text, "reload refused", reason)
    assert [status(client) for client in clients] == ["8"] * len(names)
    messages = deployment.folder / "messages.log"
    messages.rename(messages.with_suffix(".1"))
    changed = 'ROTATED = {password = "new"}\nDISABLED = {disabled = true}\nDEMOTED = {drop-copy-of = ["DESK"]}'
    reload(deployment, SETTINGS + changed)
    for client in clients:
        with pytest.raises(Disconnected):
            client.receive(TIMEOUT_S)
    for client in clients[:3]:
        with pytest.raises(FixLogonRefused):
            client.log_on()
    connect(stack, deployment, "ROTATED", password="new")
    assert status(bystander, "after the rotation") == "8"
    wait_for(lambda: "after the rotation" in messages.read_text())
