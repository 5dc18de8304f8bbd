"""The FIX gateway in a simulated venue, with blocking and asyncio clients."""

import asyncio
import socket
from contextlib import contextmanager
from datetime import UTC, datetime
from decimal import Decimal
from pathlib import Path

import pytest

from seriatim.config import ClientConfig
from seriatim.engine import DelistInstrument, Instrument, NewOrder, Side
from seriatim.errors import ConfigError, Disconnected, FixLogonRefused, NoAnswer, NotSimulated
from seriatim.gateways.fix import Counterparty, FixConfig
from seriatim.gateways.fix.message import encode, pairs, pop_message
from seriatim.simulator import SimulatedVenue

both_timings = pytest.mark.parametrize("timing", ["fast", "production"])
LOGON = {98: 0, 108: 30}


@contextmanager
def oak_venue(seed=1, *, timing="production", faults=(), **options):
    with SimulatedVenue(seed, timing=timing, faults=faults, **options) as venue:
        venue.client().call(oak(1))
        yield venue


def oak(instrument):
    return Instrument(instrument, "OAK", tick_size=Decimal(1), lot_size=Decimal(1))


def order(number):
    return {11: number, 55: "OAK", 54: 1, 38: 5, 40: 2, 44: 100, 60: "20231114-22:13:20"}


def encoded(kind, number, fields, venue=None):
    time = datetime.now(UTC) if venue is None else datetime.fromtimestamp(venue.now_ns / 1e9, UTC)
    return encode("FIX.4.4", pairs({35: kind, 49: "ACME", 56: "SERIATIM", 34: number, 52: time} | fields))


def listing(**settings):
    return FixConfig(counterparties=(Counterparty(comp_id="ACME", **settings),))


@both_timings
def test_a_session_continues_after_a_kill_and_a_failover(timing):
    with oak_venue(nodes=3, timing=timing) as venue:
        gateway = venue.fix_gateway()
        with gateway.client(sender="ACME", resend=True) as firm:
            firm.send("D", order(1))
            assert firm.receive()[150] == "0"
            firm.send("D", order(2))
            gateway.kill()
            with pytest.raises(Disconnected, match="reset"):
                firm.receive()
            with pytest.raises(Disconnected, match="refused"):
                firm.log_on()
            venue.kill_leader()
            venue.client().call(NewOrder(1, 1, Side.SELL, quantity=5, price=100))
            assert venue.order.live_orders == 0
            gateway.start()
            firm.log_on()
            fill, ack = firm.receive(), firm.receive()
            assert (fill[11], fill[150], fill.is_poss_dup, ack[11], ack[150]) == ("1", "F", True, "2", "0")
        assert venue.check().live_orders == 1


def test_a_lost_order_from_the_millisecond_of_the_sequence_reset_is_executed_when_it_is_resent():
    with oak_venue() as venue:
        gateway = venue.fix_gateway()
        for number in range(20):
            with gateway.client(sender=f"FIRM{number}", resend=True) as firm:
                firm.send("D", order(1))
                gateway.cut()
                firm.log_on()
                assert firm.receive().get(150) == "0"


def test_another_gateway_gets_the_session_once_the_venue_notices_the_kill():
    with oak_venue() as venue:
        first, second = venue.fix_gateway(), venue.fix_gateway()
        assert (first.address, second.address) == (("127.0.0.1", 9878), ("127.0.0.1", 9879))
        first.client(sender="ACME").log_on()
        first.kill()
        killed_ns = venue.now_ns
        second.client(sender="ACME").log_on()
        assert 5e9 <= venue.now_ns - killed_ns < 7e9


def test_an_asyncio_program_trades_and_sees_a_cut_and_a_dead_gateway():
    async def program():
        reader, writer = await asyncio.open_connection("localhost", 9878)
        writer.write(encoded("A", 1, LOGON) + encoded("D", 2, order(1)))
        await writer.drain()
        await reader.readuntil(b"\x01150=0\x01")
        gateway.cut()
        with pytest.raises(ConnectionResetError):
            await reader.read()
        reader, writer = await asyncio.open_connection(*gateway.address)
        writer.write(encoded("A", 3, LOGON) + encoded("5", 4, {}))
        assert b"\x0135=5\x01" in await reader.read()
        writer.close()
        await writer.wait_closed()
        gateway.kill()
        with pytest.raises(ConnectionRefusedError):
            await asyncio.open_connection(*gateway.address)

    with oak_venue() as venue:
        gateway = venue.fix_gateway()
        venue.run_async(program())
        assert venue.check().live_orders == 1
        gateway.connect()


def test_a_paused_protocol_gets_its_bytes_after_it_resumes():
    class Reader(asyncio.BufferedProtocol):
        def get_buffer(self, _):
            return buffer

        def buffer_updated(self, length):
            received.extend(buffer[:length])

    async def program():
        transport, _ = await asyncio.get_running_loop().create_connection(Reader, *venue.fix_gateway().address)
        transport.pause_reading()
        transport.write(encoded("A", 1, LOGON))
        await asyncio.sleep(1)
        assert not received
        transport.resume_reading()
        await asyncio.sleep(0.1)
        assert pop_message(received).kind == "A"
        transport.write_eof()
        with pytest.raises(RuntimeError, match="write_eof"):
            transport.write(b"8")
        await asyncio.sleep(0.1)
        assert transport.is_closing()

    buffer, received = bytearray(7), bytearray()
    with oak_venue() as venue:
        venue.run_async(program())


def test_unknown_addresses_and_tls_are_refused_with_advice():
    with oak_venue() as venue:
        with pytest.raises(NotSimulated, match="fix_gateway"):
            venue.run_async(asyncio.open_connection("127.0.0.1", 9878))
        gateway = venue.fix_gateway()
        with pytest.raises(NotSimulated, match=r"127\.0\.0\.1:9878"):
            venue.run_async(asyncio.open_connection("127.0.0.1", 9978))
        with pytest.raises(NotSimulated, match="TLS"):
            venue.run_async(asyncio.open_connection(*gateway.address, ssl=True))
        with pytest.raises(ConfigError, match="already listens"):
            venue.fix_gateway(FixConfig())


def fragments(seed):
    with oak_venue(seed) as venue, venue.fix_gateway().connect() as connection:
        connection.sendall(encoded("A", 1, LOGON, venue))
        received = []
        for number in range(2, 22):
            connection.sendall(encoded("1", number, {112: number}, venue))
            while b"112=%d" % number not in b"".join(received):
                received.append(connection.recv(4096))
        return received


def test_bytes_arrive_in_fragments_that_the_seed_repeats():
    assert (received := fragments(1)) == fragments(1) != fragments(2)
    assert not all(fragment.startswith(b"8=FIX") for fragment in received)


def test_a_socket_waits_in_virtual_time():
    with oak_venue() as venue, venue.fix_gateway().connect() as connection:
        start_ns = venue.now_ns
        connection.settimeout(2)
        with pytest.raises(TimeoutError):
            connection.recv(1)
        assert venue.now_ns - start_ns == 2e9
        connection.setblocking(False)
        with pytest.raises(BlockingIOError):
            connection.recv(1)
        connection.setblocking(True)
        connection.shutdown(socket.SHUT_WR)
        assert connection.recv(1) == b""


def test_a_blocking_socket_works_with_the_clock_of_the_event_loop():
    async def program():
        with venue.fix_gateway().connect() as connection:
            connection.sendall(encoded("A", 1, LOGON) + encoded("D", 2, order(1)))
            assert connection.recv(1) == b"8"
            assert venue.check().live_orders == 1

    with oak_venue() as venue:
        venue.run_async(program())


def test_a_suspended_gateway_does_not_take_an_idle_client_for_a_slow_consumer():
    with oak_venue(timing="fast") as venue, venue.fix_gateway().client(sender="ACME") as firm:
        venue.advance(15)
        firm.send("D", order(1))
        assert firm.receive()[150] == "0"


def test_client_settings_are_honoured():
    config = listing(password="secret", cancel_on_disconnect="2s", microseconds=True, messages_per_second=2)
    with oak_venue() as venue:
        gateway = venue.fix_gateway(config)
        with pytest.raises(FixLogonRefused):
            gateway.client(sender="ACME").log_on()
        (firm := gateway.client(sender="ACME", password="secret")).log_on()
        start_ns = venue.now_ns
        for number in range(5):
            firm.send("D", order(number))
            assert len(firm.receive()[60].partition(".")[2]) == 6
        assert venue.now_ns - start_ns > 1.5e9
        gateway.cut()
        venue.advance(1.5)
        assert venue.order.live_orders == 5
        venue.advance(2)
        assert venue.order.live_orders == 0
        timeline = "\n".join(venue.timeline())
        assert "the password is wrong" in timeline
        assert "|554=***|" in timeline


def test_a_client_has_its_own_dictionary():
    lacks_logon = Path(__file__).parents[2] / "gateways/fix/tests/dictionaries/own.xml"
    parties = Counterparty(comp_id="PLAIN"), Counterparty(comp_id="ACME", dictionary=lacks_logon)
    with oak_venue() as venue:
        gateway = venue.fix_gateway(FixConfig(counterparties=parties))
        gateway.client(sender="PLAIN").log_on()
        with pytest.raises(FixLogonRefused):
            gateway.client(sender="ACME").log_on()


@pytest.mark.parametrize(
    ("config", "name"),
    [
        (FixConfig(market_data=("127.0.0.1:9978",)), "market_data"),
        (FixConfig(messages=Path("messages.log")), "messages"),
        (FixConfig(venue=ClientConfig(timeout_s=1)), "venue"),
        (listing(user="alice"), "user"),
    ],
)
def test_settings_that_are_not_simulated_are_rejected(config, name):
    with SimulatedVenue() as venue, pytest.raises(ConfigError, match=f"`{name}`"):
        venue.fix_gateway(config)


def test_clients_are_disconnected_after_the_outage_timeout():
    with oak_venue(nodes=3) as venue, venue.fix_gateway(FixConfig(outage_timeout_s=2)).client(sender="ACME") as firm:
        for member in venue.members:
            venue.kill(member)
        with pytest.raises(NoAnswer):
            firm.receive(1.9)
        with pytest.raises(Disconnected):
            firm.receive(6)


def test_a_symbol_follows_a_new_listing():
    with oak_venue() as venue, venue.fix_gateway().client(sender="ACME") as firm:
        operator = venue.client()
        operator.call(DelistInstrument(1))
        operator.call(oak(2))
        venue.advance(1.1)
        firm.send("D", order(1))
        assert firm.receive()[150] == "0"


def test_a_long_session_is_recovered_from_a_checkpoint_once_the_recorder_is_back():
    with oak_venue() as venue:
        gateway = venue.fix_gateway()
        with gateway.client(sender="ACME") as firm:
            firm.send("D", order(1) | {38: 5_000})
            firm.receive()
        seller = venue.client()
        for number in range(4_200):
            seller.submit(NewOrder(number + 1, 1, Side.SELL, quantity=1, price=100))
        seller.wait_all()
        gateway.kill()
        gateway.start()
        venue.stop_recorder()
        with pytest.raises(NoAnswer):
            firm.log_on()
        venue.start_recorder()
        firm.next_in += 4_199
        firm.log_on()
        assert [(report := firm.receive())[11], report[14]] == ["1", "4200"]


@both_timings
def test_seeded_faults_are_numbered_and_can_be_selected(timing):
    def faults(only_faults=None):
        with oak_venue(timing=timing, faults=("fix-kill", "fix-cut"), only_faults=only_faults) as venue:
            venue.fix_gateway()
            venue.advance(0.45 if timing == "fast" else 40)
            return venue.injected_faults, "\n".join(venue.timeline())

    injected, _ = faults()
    assert set(injected.values()) == {"fix-kill", "fix-cut"}
    number, name = list(injected.items())[2]
    selected, timeline = faults([number])
    assert selected == {number: name}
    assert f"{name}, gateway 1" in timeline


def test_a_kill_closes_an_idle_connection_and_resets_a_busy_one():
    with oak_venue() as venue:
        gateway = venue.fix_gateway()
        with gateway.connect() as idle, gateway.connect() as busy:
            busy.sendall(b"8=FIX")
            gateway.kill()
            assert idle.recv(1) == b""
            with pytest.raises(ConnectionResetError):
                busy.recv(1)
            with pytest.raises(ConnectionResetError):
                idle.sendall(b"8=FIX")
