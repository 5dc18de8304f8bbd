"""The gRPC gateway ends a half-closed call after the last response, and times out a call whose client hangs."""

import asyncio
import queue
import socket
import subprocess
import sys
import threading
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager

import grpc
import pytest

from seriatim._transport.grpc_framing import pack
from seriatim.auth._follow_proof import PROTOCOL_VERSION as FOLLOW_VERSION
from seriatim.auth._follow_proof import proof_of
from seriatim.config import ClientConfig
from seriatim.engine import EventKind
from seriatim.gateways.grpc import server
from seriatim.gateways.grpc.settings import GrpcConfig
from seriatim.gateways.settings import address_of
from seriatim.recorder.follow import follow
from seriatim.schemas import (
    Accepted,
    AwaitReplies,
    FollowEnded,
    Instruments,
    InstrumentsRequest,
    Logoff,
    Publish,
    Refused,
    Reply,
    SessionClosed,
    SessionEnd,
    SessionOpened,
    decode,
)
from seriatim.venue.supervisor.helpers import free_port, freeze
from seriatim.venue.supervisor.services import SMALL_LOG
from tests.bus.bus_help import order, suspended
from tests.gateways.raw_call import RawCall, commands, raw_call
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Venue]:
    with Venue(tmp_path_factory.mktemp("venue"), recorder=SMALL_LOG) as venue:
        yield venue


@contextmanager
def serving(venue: Venue) -> Iterator[str]:
    """Run a gateway in this process, where its timeouts can be shortened, and yield its address."""
    config = GrpcConfig(venue=ClientConfig(aeron_dir=venue.aeron_dir), listen=f"127.0.0.1:{free_port()}")
    stopped, started = threading.Event(), queue.Queue[dict[str, str]]()
    thread = threading.Thread(target=server.serve, args=(config, stopped.is_set, started.put))
    thread.start()
    try:
        yield started.get(timeout=TIMEOUT_S)["address"]
    finally:
        stopped.set()
        thread.join()


@pytest.fixture(scope="module")
def address(venue: Venue) -> Iterator[str]:
    with serving(venue) as address:
        yield address


def remaining_frames(client: RawCall) -> Counter[type]:
    """Half-close the call, and count the remaining frames by type. The call must end with status OK."""
    client.half_close()
    return Counter(map(type, client.frames))


def test_a_forwarded_reply_passes_and_its_payload_is_not_taken_for_a_frame(address: str):
    with raw_call(address) as client:
        opened = client.log_on()
        session, epoch = opened.session, opened.session_epoch
        payload = SessionClosed(session=session, session_epoch=epoch, end=SessionEnd.LOGOFF).encode()
        reply = Publish(reply_to=1, recipient=session, topic="echo", payload=payload)
        client.send(AwaitReplies(session=session, session_epoch=epoch).encode(), *commands(opened, reply, reply))
        assert client.receive(Reply).body_length == len(reply.encode())
        counts = remaining_frames(client)
        assert (counts[Reply], counts[SessionClosed]) == (1, 1)


@pytest.mark.parametrize("last", [[], [Logoff()]], ids=["logged on", "logging off"])
def test_a_half_closed_call_gets_the_response_to_every_command(address: str, last: list[Logoff]):
    with raw_call(address) as client:
        client.send(*commands(client.log_on(), *(order(number, price=1) for number in range(1, 201)), *last))
        frames = remaining_frames(client)
        assert (frames[Accepted], frames[SessionClosed]) == (200, 1)


@pytest.mark.parametrize(("key", "response"), [(b"", SessionOpened), (b"wrong", Refused)])
def test_a_half_closed_call_gets_the_response_to_its_logon(address: str, key: bytes, response: type):
    with raw_call(address) as client:
        client.send(client.logon(key=key))
        assert remaining_frames(client)[response] == 1


def test_a_half_closed_call_gets_the_response_of_a_recorder(address: str):
    with raw_call(address, FOLLOW_VERSION) as client:
        proof = proof_of(b"", client.nonce, InstrumentsRequest(correlation_id=7, proof=bytes(32), user=""))
        client.send(InstrumentsRequest(correlation_id=7, proof=proof, user="").encode())
        client.half_close()
        assert [type(decode(message)) for message in client.messages][-2:] == [Instruments, FollowEnded]


def test_a_half_closed_call_does_not_wait_for_closed_sessions(address: str):
    with raw_call(address) as client, raw_call(address) as successor:
        client.send(*commands(client.log_on(), Logoff()))
        client.receive(SessionClosed)
        successor.log_on(client.log_on().session)
        client.receive(Refused)
        assert remaining_frames(client)[SessionClosed] == 0


def test_a_half_closed_call_fails_if_its_last_response_does_not_come(
    venue: Venue, address: str, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(server, "DRAIN_TIMEOUT_S", 0.1)
    with raw_call(address) as client:
        client.log_on()
        with suspended(venue.node), pytest.raises(grpc.RpcError, match="responses may be missing"):
            remaining_frames(client)


def test_a_call_that_fails_during_its_first_response_gets_its_status(address: str, monkeypatch: pytest.MonkeyPatch):
    writing, forward_requests = asyncio.Event(), server.forward_requests

    async def fail_during_the_write(*arguments):
        await forward_requests(*arguments)
        await writing.wait()
        raise ValueError("a malformed message")

    monkeypatch.setattr(server, "pack", lambda messages: writing.set() or pack(messages))
    monkeypatch.setattr(server, "forward_requests", fail_during_the_write)
    with pytest.raises(grpc.RpcError, match="a malformed message"), raw_call(address) as client:
        list(client.frames)


@pytest.mark.system
def test_the_orders_of_a_client_that_hangs_are_cancelled(venue: Venue, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(server, "KEEPALIVE_MS", 1_500)
    with serving(venue) as address:
        command = sys.executable, "-m", "tests.gateways.raw_call", address
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as client:
            try:
                assert client.stdout is not None
                assert client.stdout.readline() == "accepted\n"
                freeze(client)
                with follow(content="events", journal=venue.journal) as follower:
                    wait_for(lambda: (events := follower.poll()) and EventKind.CANCELLED in events.rows["kind"])
            finally:
                client.kill()


def test_a_connection_without_a_handshake_is_closed(venue: Venue, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(server, "LOGON_TIMEOUT_S", 0.2)
    with serving(venue) as address, socket.create_connection(address_of(address), TIMEOUT_S) as silent:
        while silent.recv(1 << 16):
            pass
