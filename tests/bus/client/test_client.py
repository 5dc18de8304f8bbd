"""Client guarantees against a running node."""

import subprocess
import sys
from typing import Any

import numpy as np
import pytest

from seriatim.client import Client
from seriatim.config import ClientConfig
from seriatim.engine import COMMAND, EVENT, EventKind
from seriatim.errors import ConfigError, Disconnected, LogonRefused, NoAnswer
from seriatim.schemas import CancelOrder, DefineInstrument, RefusalReason, RejectReason, Side
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import flow, instrument, order, send_all
from tests.bus.either_client import BlockingAdapter, client, client_class, venue  # noqa: F401
from tests.refusals import has_reason
from tests.waiting import TIMEOUT_S, wait_for

UNKNOWN_SESSION = 900_000
OTHER_PROCESS = """
import sys
from seriatim.client import Client
from seriatim.config import ClientConfig
from seriatim.engine import EventKind
from tests.bus.bus_help import order
from seriatim.schemas import Side

with Client(ClientConfig(aeron_dir=sys.argv[1])) as client:
    client.call(order(1, Side.SELL, quantity=7, instrument=2))
    print("resting", client.session, flush=True)
    fills = [fill for batch in client.events(lambda batch: EventKind.FILLED in batch["kind"]) for fill in batch]
    print(fills[-1]["cl_ord_id"], fills[-1]["quantity"], fills[-1]["leaves"], fills[-1]["number"], flush=True)
"""


def test_logon_assigns_a_session_an_epoch_and_the_first_command_number(client: Client):
    assert client.session > 0
    assert client.epoch == 1
    assert client.next_number == 1
    assert client.answered == 0
    assert client.window == 65_536


def test_call_returns_exactly_the_events_of_its_command(client: Client):
    client.call(instrument(3, "FIR"))
    resting = client.call(order(1, Side.SELL, quantity=5, instrument=3))
    assert resting["kind"].tolist() == [EventKind.ACCEPTED]
    taker = client.call(order(2, Side.BUY, quantity=8, instrument=3))
    # The resting order's fill has no command number, so it is not among this command's events.
    assert taker["kind"].tolist() == [EventKind.ACCEPTED, EventKind.FILLED]
    assert taker["cl_ord_id"].tolist() == [2, 2]
    assert taker["number"].tolist() == [3, 3]


def test_an_array_is_sent_in_one_call_and_responses_keep_its_order(client: Client):
    events = send_all(client, flow(seed=1, count=5_000))
    responses = events[events["number"] > 0]
    assert (np.diff(responses["number"].astype(np.int64)) >= 0).all()
    assert set(responses["number"].tolist()) == set(range(1, 5_001))
    assert client.answered == 5_000


def test_send_is_limited_by_the_window_and_resumes_after_responses(client: Client):
    commands = flow(seed=2, count=client.window + 1_000)
    assert client.send(commands) == client.window
    assert client.send(commands[client.window :]) == 0
    wait_for(lambda: client.poll() is not None and client.answered > 1_000)
    assert client.send(commands[client.window :]) == 1_000
    client.wait_all()
    assert client.answered == len(commands)


@pytest.mark.system
def test_submit_raises_when_the_window_stays_full(venue: SupervisedNode):
    with Client(venue.client_config(timeout_s=4.0)) as client:
        unsent = flow(seed=3, count=client.window)
        while len(unsent):  # the stream accepts only part of the array at a time
            unsent = unsent[client.send(unsent) :]
        with pytest.raises(NoAnswer, match="unanswered"):
            client.submit(order(1))
        wait_for(lambda: client.poll() is not None and client.answered == client.window)


def test_an_array_of_another_dtype_is_refused(client: Client):
    with pytest.raises(TypeError, match="COMMAND"):
        client.send(np.zeros(3, EVENT))


def test_an_empty_array_sends_nothing(client: Client):
    assert client.send(np.zeros(0, COMMAND)) == 0
    assert client.next_number == 1


def test_a_body_that_is_too_long_is_refused_before_it_is_sent(client: Client):
    with pytest.raises(ConfigError, match="too long"):
        client.submit(bytes(20_000))
    assert client.next_number == 1
    assert client.call(order(1, price=1))["kind"].tolist() == [EventKind.ACCEPTED]


@pytest.mark.system
def test_both_parties_to_a_trade_receive_their_fills_in_separate_processes(venue: SupervisedNode, client: Client):
    client.call(instrument(2, "ASH"))
    command = [sys.executable, "-c", OTHER_PROCESS, venue.aeron_dir]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as other:
        assert other.stdout is not None
        status, session = other.stdout.readline().split()
        assert status == "resting"
        assert int(session) != client.session
        events = client.call(order(1, Side.BUY, quantity=3, instrument=2))
        assert events["kind"].tolist() == [EventKind.ACCEPTED, EventKind.FILLED]
        # The maker's fill: its order 1, 3 of 7 lots, and no command number, because another command caused it.
        assert other.stdout.readline().split() == ["1", "3", "4", "0"]
        assert other.wait(TIMEOUT_S) == 0


def test_an_order_of_another_session_cannot_be_cancelled(venue: SupervisedNode, client: Client):
    with Client(venue.client_config()) as other:
        other.call(order(77, price=50))
        assert client.call(CancelOrder(orig_cl_ord_id=77))["reason"].tolist() == [RejectReason.UNKNOWN_ORDER]


def test_a_session_is_resumed_by_its_id(venue: SupervisedNode):
    with Client(venue.client_config()) as client:
        session = client.session
        client.call(order(1, price=60))
        client.call(order(2, price=60))
    with Client(venue.client_config(), session=session) as client:
        assert (client.session, client.epoch, client.next_number) == (session, 2, 3)
        assert client.call(CancelOrder(orig_cl_ord_id=1))["kind"].tolist() == [EventKind.CANCELLED]


def test_a_second_logon_to_a_session_ends_the_first(venue: SupervisedNode):
    with Client(venue.client_config()) as first:
        first.call(order(1, price=61))
        with Client(venue.client_config(), session=first.session) as second:
            with pytest.raises(Disconnected, match="logged on elsewhere"):
                list(first.events())
            assert second.call(order(2, price=61))["number"].tolist() == [2]
            with pytest.raises(Disconnected, match="logged on elsewhere"):
                first.send(flow(seed=4, count=10, first_id=100))
            assert second.call(order(3, price=61))["number"].tolist() == [3]


def test_events_received_before_a_takeover_come_before_its_error(venue: SupervisedNode, client: Client):
    with Client(venue.client_config()) as first:
        client.call(instrument(4, "YEW"))
        client.call(order(1, Side.SELL, quantity=5, instrument=4))
        first.submit(order(1, Side.BUY, quantity=5, instrument=4))
        wait_for(lambda: EventKind.FILLED in client.poll()["kind"])  # the other party's fill has been sent too
        with Client(venue.client_config(), session=first.session):
            assert first.poll()["kind"].tolist() == [EventKind.ACCEPTED, EventKind.FILLED]
            with pytest.raises(Disconnected, match="logged on elsewhere"):
                first.wait(TIMEOUT_S)


def test_other_events_received_during_a_call_are_kept_for_the_next_poll(venue: SupervisedNode, client: Client):
    with Client(venue.client_config()) as other:
        client.call(instrument(5, "ELM"))
        client.call(order(1, Side.SELL, quantity=5, instrument=5))
        other.call(order(1, Side.BUY, quantity=5, instrument=5))
        assert client.call(order(2, Side.SELL, quantity=5, instrument=5))["kind"].tolist() == [EventKind.ACCEPTED]
        [filled] = client.poll()
        assert (filled["kind"], filled["number"], filled["cl_ord_id"]) == (EventKind.FILLED, 0, 1)


def test_passive_fills_add_little_work_to_a_call_and_the_next_poll_returns_them_in_order(
    client: Client, client_class: type
):
    client.call(instrument())
    client.call(order(1, Side.BUY))
    position, profile_events, python_calls = client.last_event, [], []
    for number in range(2, 201):
        sys.setprofile(lambda _, event, __: profile_events.append(event))
        try:
            client.call(order(number, Side.BUY if number % 2 else Side.SELL))
        finally:
            sys.setprofile(None)
        python_calls.append(profile_events.count("call"))
        profile_events.clear()
    # A late response costs more calls, so take the least of the last sells, which have the most fills before them.
    assert min(python_calls[100::2]) < 30 or client_class is BlockingAdapter
    assert client.last_event.number == position.number + 1, "the first passive fill follows an Accepted"
    assert client.poll()["cl_ord_id"].tolist() == list(range(1, 200, 2))
    assert client.last_event.number == position.number + 100 * 4 - 1  # each pair of orders causes four events


def test_poll_returns_at_most_its_limit_and_keeps_the_rest(client: Client):
    last = client.next_number + 99
    client.send(flow(seed=5, count=100))
    batches = []
    wait_for(lambda: batches.append(client.poll(7)) or client.answered == last)
    wait_for(lambda: batches.append(client.poll(7)) or not len(batches[-1]))
    assert max(map(len, batches)) == 7
    numbers = np.concatenate(batches)["number"]
    assert set(numbers[numbers > 0].tolist()) == set(range(1, 101))


@pytest.mark.parametrize("limit", [0, -1, 10**12, 2**70])
def test_an_out_of_range_poll_limit_is_a_value_error(client: Client, limit: int):
    with pytest.raises(ValueError, match="1 to 1,048,576"):
        client.poll(limit)


def test_an_unknown_session_is_refused(venue: SupervisedNode):
    with (
        pytest.raises(LogonRefused, check=has_reason(RefusalReason.UNKNOWN_SESSION)),
        Client(venue.client_config(), session=UNKNOWN_SESSION),
    ):
        pass


@pytest.mark.system
def test_a_wrong_key_is_refused_and_the_right_key_is_accepted(tmp_path):
    key_file = tmp_path / "key"
    key_file.write_text("correct horse battery staple\n")
    with SupervisedNode(tmp_path / "journal", options=("--segment-mib", "2", "--key-file", str(key_file))) as venue:
        for key in (b"", b"wrong"):
            with (
                pytest.raises(LogonRefused, check=has_reason(RefusalReason.LOGON_DENIED)),
                Client(venue.client_config(key=key)),
            ):
                pass
        with Client(venue.client_config(key=b"correct horse battery staple")) as client:
            assert client.call(instrument())["kind"].tolist() == [EventKind.INSTRUMENT_DEFINED]


def test_a_driver_without_a_node_raises_no_answer(aeron_dir: str):
    with (
        pytest.raises(NoAnswer, match="listens on aeron:ipc"),
        Client(ClientConfig(aeron_dir=aeron_dir, timeout_s=0.3)),
    ):
        pass


def test_a_missing_driver_raises_disconnected_with_a_hint(tmp_path):
    with (
        pytest.raises(Disconnected, match=r"media driver in .*nobody.*`seriatim driver`"),
        Client(ClientConfig(aeron_dir=str(tmp_path / "nobody"), timeout_s=0.3)),
    ):
        pass


def test_an_invalid_ingress_channel_raises_disconnected(venue: SupervisedNode):
    with (
        pytest.raises(Disconnected, match="cannot reach the node"),
        Client(ClientConfig(aeron_dir=venue.aeron_dir, ingress="aeron:carrier-pigeon")),
    ):
        pass


def test_a_closed_client_raises_and_can_connect_again(venue: SupervisedNode):
    client = Client(venue.client_config())
    with pytest.raises(Disconnected, match="not connected"):
        client.poll()
    client.connect()
    session = client.session
    client.close()
    client.close()
    for operation in (
        client.poll,
        lambda: client.send(flow(seed=6, count=1)),
        lambda: client.submit(order(1)),
        client.wait_all,
    ):
        with pytest.raises(Disconnected, match="not connected"):
            operation()
    with client:
        assert (client.session, client.epoch) == (session, 2)
        assert client.call(order(1, price=62))["number"].tolist() == [1]
        with pytest.raises(ConfigError, match=f"connected.*session {session}"):
            client.connect()
        assert client.call(order(2, price=62))["number"].tolist() == [2]


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"price": 0}, RejectReason.INVALID_PRICE),
        ({"price": -1}, RejectReason.INVALID_PRICE),
        ({"price": -(2**63) + 1}, RejectReason.INVALID_PRICE),
        ({"price": 2**63 - 1}, RejectReason.INVALID_PRICE),
        ({"price": None}, RejectReason.INVALID_PRICE),
        ({"quantity": 0}, RejectReason.INVALID_QUANTITY),
        ({"quantity": -5}, RejectReason.INVALID_QUANTITY),
        ({"quantity": 2**63 - 1}, RejectReason.INVALID_QUANTITY),
        ({"instrument": 4_000}, RejectReason.UNKNOWN_INSTRUMENT),
        ({"instrument": 0}, RejectReason.UNKNOWN_INSTRUMENT),
    ],
)
def test_an_invalid_order_is_rejected_with_its_reason(client: Client, fields, reason):
    events = client.call(order(1, **fields))
    assert events["kind"].tolist() == [EventKind.REJECTED]
    assert events["reason"].tolist() == [reason]


def test_redefining_an_instrument_with_other_terms_is_rejected(client: Client):
    other: DefineInstrument = instrument(symbol="ELM")
    assert client.call(other)["reason"].tolist() == [RejectReason.INSTRUMENT_EXISTS]
    assert client.call(instrument())["kind"].tolist() == [EventKind.INSTRUMENT_DEFINED]


@pytest.mark.parametrize("rows", [None, [1, 2], b"abc", np.zeros((2, 2), COMMAND), np.zeros((), COMMAND), np.zeros(3)])
def test_sending_anything_but_a_command_array_is_a_type_error(client: Client, rows: Any):
    with pytest.raises(TypeError, match="one-dimensional array"):
        client.send(rows)


@pytest.mark.parametrize("kind", [0, 1, 9, 15, 34, 255])
def test_a_row_of_an_invalid_kind_is_refused_before_it_is_sent(client: Client, kind: int):
    rows = np.zeros(2, COMMAND)
    rows["kind"] = (11, kind)
    with pytest.raises(ValueError, match=f"row 1 .*kind {kind}"):
        client.send(rows)
    assert client.next_number == 1


@pytest.mark.parametrize("message", [5, "x", None])
def test_submitting_anything_but_a_message_is_a_type_error(client: Client, message: Any):
    with pytest.raises(TypeError, match="a message"):
        client.submit(message)


def test_a_small_event_batch_does_not_retain_the_receive_buffer(venue: SupervisedNode):
    with Client(venue.client_config()) as client:
        events_of_call = client.call(instrument())
        assert len(events_of_call) == 1
        client.submit(order(1))
        [batch] = client.events(until=lambda batch: len(batch) > 0)
        assert len(batch.base) == batch.nbytes
