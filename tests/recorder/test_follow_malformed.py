"""Malformed input from unauthenticated peers: the recorder keeps serving others, and throttles its log."""

import random
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import count
from pathlib import Path

import pytest

import seriatim
from seriatim.aeron import Aeron, ExclusivePublication, Subscription
from seriatim.auth._follow_proof import NO_CLUSTER, PROTOCOL_VERSION, proof_of
from seriatim.config import FOLLOW_STREAM, IPC
from seriatim.schemas import Challenge, Connect, FollowContent, FollowRequest, decode
from tests.recorder.recorder_help import WatchedRecorder, caught_up, take_until
from tests.waiting import wait_for

pytestmark = pytest.mark.system

_streams = count(777_002)
"""Each peer gets its own response stream, because responses to an earlier peer may arrive late."""


@pytest.fixture
def recorder(recorded: Path, tmp_path: Path, aeron_dir: str) -> Iterator[WatchedRecorder]:
    """A recorder without a key."""
    with caught_up(recorded / "journal", tmp_path / "log", aeron_dir) as recorder:
        yield recorder


@contextmanager
def raw_peer(aeron_dir: str) -> Iterator[tuple[ExclusivePublication, Subscription]]:
    """An unauthenticated peer: its request publication and its response subscription."""
    with Aeron(aeron_dir, name="stranger") as aeron:
        responses = aeron.add_subscription(IPC, next(_streams))
        publication = aeron.add_exclusive_publication(IPC, FOLLOW_STREAM)
        wait_for(lambda: publication.is_connected)
        yield publication, responses


def connect(responses: Subscription) -> bytes:
    """A `Connect` that asks for responses on this subscription."""
    return Connect(
        correlation_id=1,
        response_stream=responses.stream_id,
        protocol_version=PROTOCOL_VERSION,
        response_channel=IPC,
    ).encode()


def send(publication: ExclusivePublication, message: bytes) -> None:
    wait_for(lambda: publication.offer(message) >= 0)


def challenge(responses: Subscription) -> bytes:
    """Wait for the challenge, and return its nonce."""
    received: list[bytes] = []
    wait_for(lambda: responses.poll(lambda data, _: received.append(bytes(data))))
    message = decode(received[0])
    assert isinstance(message, Challenge)
    return bytes(message.nonce)


def follow_request(nonce: bytes = bytes(32)) -> bytes:
    """A valid request, with a proof under the empty key."""

    def build_request(proof: bytes) -> FollowRequest:
        return FollowRequest(
            correlation_id=1,
            from_seq=1,
            from_index=0,
            epoch=0,
            proof=proof,
            content=FollowContent.ORDER,
            user="",
            cluster=NO_CLUSTER,
        )

    return build_request(proof_of(b"", nonce, build_request(bytes(32)))).encode()


def is_serving(aeron_dir: str) -> bool:
    with seriatim.follow(1, channel=IPC, aeron_dir=aeron_dir) as follow:
        return len(take_until(follow, 5)) == 5


def test_the_recorder_survives_a_channel_that_is_not_text(recorder: WatchedRecorder, aeron_dir: str):
    with raw_peer(aeron_dir) as (publication, responses):
        send(publication, connect(responses).replace(IPC.encode(), b"aeron:\xff\xfe"[: len(IPC)].ljust(len(IPC), b"c")))
        assert is_serving(aeron_dir)
    assert recorder.process.poll() is None


@pytest.mark.parametrize("content", [0, 3, 255])
def test_the_recorder_survives_a_request_for_unknown_content(recorder: WatchedRecorder, aeron_dir: str, content: int):
    position = 8 + FollowRequest.content.offset
    with raw_peer(aeron_dir) as (publication, responses):
        send(publication, connect(responses))
        request = follow_request(challenge(responses))
        send(publication, request[:position] + bytes([content]) + request[position + 1 :])
        assert is_serving(aeron_dir)
    assert recorder.process.poll() is None


def test_the_recorder_survives_corrupted_messages(recorder: WatchedRecorder, aeron_dir: str):
    rng = random.Random(15)
    for iteration in range(30):
        with raw_peer(aeron_dir) as (publication, responses):
            if iteration % 2:
                send(publication, connect(responses))
                message = bytearray(follow_request(challenge(responses)))
            else:
                message = bytearray(connect(responses))
            for _ in range(rng.randint(1, 6)):
                message[rng.randrange(6, len(message))] = rng.choice((0, 1, 127, 128, 255, rng.randrange(256)))
            send(publication, bytes(message))
            send(publication, bytes(message[: rng.randrange(len(message))]))
    assert is_serving(aeron_dir)
    assert recorder.process.poll() is None


def test_bad_channels_do_not_fill_the_log(recorder: WatchedRecorder, aeron_dir: str):
    bad_connect = Connect(
        correlation_id=1, response_stream=1, protocol_version=PROTOCOL_VERSION, response_channel="x" * 900
    )
    with raw_peer(aeron_dir) as (publication, _):
        for _ in range(300):
            send(publication, bad_connect.encode())
        assert is_serving(aeron_dir)
    warnings = wait_for(lambda: recorder.logged("channel cannot be opened"))
    assert 1 <= len(warnings) <= 2
    assert len(warnings[0]["channel"]) <= 200


def test_invalid_channels_are_refused_at_startup(recorded: Path, tmp_path: Path, aeron_dir: str):
    for channel in ("bogus", "", "aeron-spy:aeron:udp?endpoint=127.0.0.1:9"):
        with WatchedRecorder(recorded / "journal", tmp_path / "log", aeron_dir, "--serve", channel) as recorder:
            assert "a channel looks like" in recorder.failure()
    assert not (tmp_path / "log").exists()


def test_a_channel_that_the_driver_cannot_open_is_reported_once(recorded: Path, tmp_path: Path, aeron_dir: str):
    (tmp_path / "key").write_bytes(b"between us")
    options = ("--serve", "aeron:udp?endpoint=192.0.2.1:9301", "--listen-beyond-loopback")
    key = ("--key-file", str(tmp_path / "key"))
    with WatchedRecorder(recorded / "journal", tmp_path / "log", aeron_dir, *options, *key) as recorder:
        recorder.failure()
        assert "served on aeron:udp" in " ".join(line["event"] for line in recorder.log_lines)


def test_a_second_recorder_on_a_channel_is_refused(recorder: WatchedRecorder, copied: Path, aeron_dir: str):
    with WatchedRecorder(copied / "journal", copied / "log", aeron_dir) as second:
        assert f"process {recorder.process.pid} already" in second.failure()
    assert is_serving(aeron_dir)
