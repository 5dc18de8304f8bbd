"""A gateway asks only for the sessions that it needs, and frees those that are idle."""

import json
from pathlib import Path

import pytest

from seriatim.client import Link
from seriatim.client._named_sessions import gateway_sessions, session_key
from seriatim.engine import NewOrder, Side
from tests.gateways.exchange import GATEWAY_VENUE, Exchange, key
from tests.gateways.http.web_sockets import PLACE, call, live_prices, receive, stream, trading
from tests.gateways.http_venue import HttpClient, http_venue
from tests.previous_release import COMMAND, needs_previous
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system


def restart_with(process, statement: str) -> None:
    process.terminate(TIMEOUT_S)
    process.command[1:3] = "-c", f"{statement}\nfrom seriatim.__main__ import main; main()"
    process.start()


def test_a_recorder_sends_only_the_selected_sessions_that_the_user_may_log_on_to(tmp_path: Path):
    def owners(user: str, *prefixes: str) -> list[str]:
        return sorted(each.owner for each in gateway_sessions(exchange.client(user).config, None, prefixes))

    users = sorted(["firm", *(f"customer-{number}" for number in range(150))])
    with Exchange(tmp_path) as exchange, Link(exchange.client("gateway").config) as link:
        for user in users:
            link.session(name="http", on_behalf_of=user)
        keys = [session_key("http", user) for user in users]
        assert owners("gateway", session_key("http", "customer-1"), "absent") == ["customer-1"]
        assert owners("gateway", *keys[5:], *keys[5:]) == users[5:]
        assert owners("gateway", *(session_key("http", f"customer-{it}") for it in range(5_000))) == users[:-1]
        assert owners("firm", *keys) == owners("firm", "") == ["firm"]


def test_logons_reads_and_streams_fetch_no_session_of_another_customer(tmp_path: Path):
    sent = tmp_path / "sent"
    tap = f"""import seriatim.client._named_sessions as it
checksum_of, decode = it.checksum_of, it.decode_sessions
def tapped(read):
    return lambda rows: print(rows["owner"].tolist(), file=open({str(sent)!r}, "a"), flush=True) or read(rows)
it.checksum_of, it.decode_sessions = tapped(checksum_of), tapped(decode)"""
    with Exchange(tmp_path) as exchange, Link(exchange.client("gateway").config) as link:
        (tmp_path / "http.toml").write_text(GATEWAY_VENUE + key("alice", "alice", "alice"))
        restart_with(exchange.http, tap)
        assert exchange.web.order("buy", 1, "5").status == 201
        for gateway in (exchange.http, exchange.fix):
            restart_with(gateway, tap)
        with exchange.firm("ANN"):  # the start has fetched all sessions by now
            for name in ("http", "FIX.4.4:OTHER->SERIATIM"):
                link.session(name=name, on_behalf_of="bystander")
        with exchange.firm("FIRM"), stream(exchange.web) as client:
            assert len(receive(client)["orders"]) == 1
            exchange.administer(NewOrder(1, 1, Side.SELL, 1, 500))
            assert receive(client)["executions"]
            assert exchange.web.request("GET", "/balances").status == 200
    assert "bystander" not in sent.read_text()


def test_an_idle_logon_ends_and_keeps_its_orders_unless_a_socket_or_cancel_on_disconnect_needs_it(tmp_path: Path):
    def logged_on() -> set[str]:
        return {
            it.name.removeprefix("http ") for it in gateway_sessions(venue.venue.client_config()) if it.is_connected
        }

    with http_venue(tmp_path) as (venue, _):
        restart_with(venue.gateway, "import seriatim.gateways.http.idle_cache as it; it.KEPT, it.IDLE_S = 0, 1.0")
        web = HttpClient(venue.gateway.port)
        with trading(web, 3_600, "few") as protected:
            call(protected, PLACE)
        with trading(web, None, "bob") as socket:
            for price in ("1.00", "2.00"):
                assert web.order("buy", 1, price).status == 201
                wait_for(lambda: "alice" not in logged_on())
            assert live_prices(web) == ["1.00", "2.00"]
            assert logged_on() == {"bob", "few"}
            assert "error" not in json.dumps(call(socket, PLACE))
        wait_for(lambda: logged_on() == {"few"})


@needs_previous
def test_reads_and_streams_work_with_the_recorder_of_the_previous_release(tmp_path: Path):
    with http_venue(tmp_path, logic_version=8) as (venue, web):
        venue.recorder.terminate(TIMEOUT_S)
        venue.recorder.command[:3] = COMMAND
        venue.recorder.start()
        assert web.order("buy", 1, "5").status == 201
        venue.crash_gateway()
        with stream(web := HttpClient(venue.gateway.port)) as client:
            assert len(receive(client)["orders"]) == 1
            assert web.order("sell", 1, "5", who="bob").status == 201
            assert receive(client)["executions"]
