"""The Rust and C clients against a real node. Each C function wraps the Rust client, so this tests both."""

import os
import re
import signal
import subprocess
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from seriatim import Client
from seriatim.auth.keys import write_key
from seriatim.engine import COMMAND, CommandKind, EventKind, OrdType, Side, TimeInForce
from seriatim.schemas import OutcomeKind, RefusalReason, RejectReason
from seriatim.tools.commands.keygen import write_tls_files
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import instrument, order, small_node, suspended
from tests.bus.funded_market import funded_market
from tests.bus.messages import logged, numbered
from tests.examples.c_library import INCLUDE, ROOT, CClient, Failure, Library, build, compile_program
from tests.recorder.recorder_help import WatchedRecorder
from tests.waiting import TIMEOUT_S

pytestmark = [pytest.mark.system, pytest.mark.timeout(2_400)]  # a plain `pytest` may have to compile the clients
SECOND_NS = 10**9
Connect = Callable[..., CClient]


@pytest.fixture(scope="module")
def artifacts() -> tuple[Path, Path]:
    return build()


@pytest.fixture(scope="module")
def library(artifacts: tuple[Path, Path]) -> Library:
    return Library(artifacts[1])


@pytest.fixture(scope="module")
def node(library: Library, tmp_path_factory: pytest.TempPathFactory) -> Iterator[SupervisedNode]:  # noqa: ARG001
    """A node with keys, on IPC and UDP. It starts after the build, and has instruments 1 to 4."""
    folder = tmp_path_factory.mktemp("node")
    write_key(folder / "alice.key")
    (folder / "users.toml").write_text('[alice]\nkey-file = "alice.key"\nroles = ["trade"]\n')
    udp = f"aeron:udp?endpoint=127.0.0.1:{free_port()}"
    options = "--ingress", "aeron:ipc", "--users", str(folder / "users.toml"), *write_tls_files(folder).server_options
    with small_node(folder / "journal", None, *options, ingress=udp) as node:
        node.administer(*map(instrument, range(1, 5)))
        yield node


@pytest.fixture
def connect(library: Library, node: SupervisedNode) -> Connect:
    return partial(library.connect, aeron_dir=node.aeron_dir, key_file=node.key_file, timeout_ns=60 * SECOND_NS)


def orders(count: int, instrument: int = 2, side: Side = Side.BUY) -> np.ndarray:
    """Limit orders for one lot, all at one price. Instrument 2 has only bids."""
    rows = np.zeros(count, COMMAND)
    rows["kind"], rows["ord_type"], rows["time_in_force"] = CommandKind.NEW_ORDER, OrdType.LIMIT, TimeInForce.DAY
    rows["instrument"], rows["side"], rows["price"], rows["quantity"] = instrument, side, 100, 1
    rows["cl_ord_id"] = np.arange(1, count + 1)
    return rows


def with_retries(call: Callable[[], Any]) -> Any:
    """Retry a call, because it may time out on a loaded machine."""
    for _ in range(30):
        with suppress(Failure):
            return call()
    return call()


@pytest.mark.parametrize("language", ["Rust", "C"])
def test_the_example_trades(language: str, artifacts: tuple[Path, Path], node: SupervisedNode, tmp_path: Path):
    program = artifacts[0] if language == "Rust" else compile_program(ROOT / "examples/trade.c", artifacts[1], tmp_path)
    environment = {**os.environ, "AERON_DIR": node.aeron_dir}
    run = partial(subprocess.run, env=environment, capture_output=True, text=True, timeout=TIMEOUT_S)
    result = run([program, node.key_file])
    assert (result.returncode, result.stderr) == (0, "")
    expected = r"buyer: trade ([1-9]\d*), 4 at 100\nseller: trade \1, 4 at 100\nseller: cancelled 6\n"
    assert re.fullmatch(expected, result.stdout)
    without_key = run([program])
    assert (without_key.returncode, "check user and key" in without_key.stderr) == (1, True)


def test_the_header_is_valid_cpp_and_its_event_and_command_kinds_match_python(library: Library):
    subprocess.run(
        ["c++", "-fsyntax-only", "-Wall", "-Werror", "-include", INCLUDE / "seriatim.h", "-xc++", os.devnull],
        check=True,
    )
    assert library.constants("SERIATIM_EVENT_KIND_") == {"UNKNOWN": 0, **EventKind.__members__}
    assert library.constants("SERIATIM_COMMAND_KIND_").items() <= CommandKind.__members__.items()


def test_an_encrypted_client_accepts_only_its_venue(connect: Connect, node: SupervisedNode, tmp_path: Path):
    ca = tmp_path / "saved-on-windows.pem"
    ca.write_text(node.journal.with_name("ca.pem").read_text(), "utf-16", newline="\r\n")
    with connect(ingress=node.ingress, tls_ca_file=ca) as client:
        assert client.events("call", client.rows(orders(1)))["kind"].tolist() == [EventKind.ACCEPTED]
    with pytest.raises(Failure, match="invalid peer certificate"):
        connect(ingress=node.ingress, tls_ca_file=write_tls_files(tmp_path).ca)
    with pytest.raises(Failure, match="no PEM certificate"):
        connect(tls_ca_file=node.key_file)


def test_an_invalid_setting_is_named(connect: Connect, library: Library, tmp_path: Path):
    (tmp_path / "blank").write_text(" \n")
    (tmp_path / "large").write_text("k" * 4_097)
    for text, settings in {
        "ingress has": {"ingress": "udp://127.0.0.1:1"},
        "egress has": {"egress": ""},
        "recorders names aeron:ipc twice": {"recorders": ["aeron:ipc", "aeron:ipc"]},
        "both ingress and members": {"ingress": "aeron:ipc", "members": ["aeron:ipc"]},
        "members is not UTF-8": {"members": [b"\xff"]},
        "aeron_dir is": {"aeron_dir": ""},
        "user is": {"user": "two words"},
        "name is": {"name": "n" * 65},
        "both session and name": {"session": 1, "name": "desk"},
        "last_event is set": {"last_event": library.ffi.new("SeriatimLastEvent *")},
        "timeout is 0": {"timeout_ns": 0},
        "key_file .* cannot be read": {"key_file": tmp_path / "missing"},
        "key_file .* is blank": {"key_file": tmp_path / "blank"},
        "key_file .* is larger": {"key_file": tmp_path / "large"},
    }.items():
        with pytest.raises(Failure, match=f"INVALID_ARGUMENT: {text}"):
            connect(**settings)
    with pytest.raises(Failure, match=r"DISCONNECTED: .*no media driver"):
        connect(aeron_dir=tmp_path, timeout_ns=SECOND_NS // 20)


def test_a_user_logs_on_over_udp_with_a_key_in_any_encoding(connect: Connect, node: SupervisedNode, tmp_path: Path):
    key, file = (node.journal.parent / "alice.key").read_text(), tmp_path / "key"
    for encoding in "utf-8-sig", "utf-16", "utf-16-le":
        file.write_text(f" {key}\r\n", encoding)
        with connect(ingress=node.ingress, user="alice", key_file=file) as client:
            assert client.events("call", client.rows(orders(1)))["kind"].tolist() == [EventKind.ACCEPTED]
    with pytest.raises(Failure, match=r"LOGON_REFUSED") as refused:
        connect(key_file=file)
    assert refused.value.reason == RefusalReason.LOGON_DENIED


def test_an_invalid_argument_sends_nothing(connect: Connect, library: Library):
    ffi, two_orders = library.ffi, orders(2)
    two_orders["kind"][1] = 99
    with connect() as client:
        valid, number, count = client.rows(two_orders), ffi.new("uint64_t *"), ffi.new("size_t *", 7)
        events = ffi.new("SeriatimEvent[2]")
        for function, *arguments in (
            ("submit", ffi.NULL, number),
            ("submit", valid, ffi.NULL),
            ("submit", valid + 1, number),
            ("submit_sbe", b"short", 5, number),
            ("submit_sbe", bytes(20_000), 20_000, number),
            ("send", valid, 2**63, count, number),
            ("send", valid + 1, 1, count, number),
            ("call", valid, events, 0, count),
            ("call", valid, ffi.cast("SeriatimEvent *", ffi.cast("char *", events) + 1), 1, count),
            ("poll", ffi.NULL, 1, count),
            ("outcome", 1, events),
        ):
            with pytest.raises(Failure, match="INVALID_ARGUMENT"):
                client.run(function, *arguments)
        assert count[0] == 0
        client.run("send", ffi.NULL, 0, count, number)
        assert client.send(two_orders) == range(1, 2)
    with CClient(library, ffi.NULL) as null, pytest.raises(Failure, match="`client` is NULL"):
        null.run("close")


def test_events_that_do_not_fit_a_call_are_kept_in_order(connect: Connect):
    with connect() as client:
        assert client.send(orders(3, 3, Side.SELL)) == range(1, 4)
        sweep = order(9, Side.BUY, 100, 3, instrument=3).encode()
        first = client.events("call_sbe", sweep, len(sweep), capacity=1)
        assert first[["number", "kind"]].tolist() == [(4, EventKind.ACCEPTED)]
        assert client.get("last_event", "SeriatimLastEvent").number == 0
        assert client.events("poll")["kind"].tolist() == [EventKind.ACCEPTED] * 3 + [EventKind.FILLED] * 6
        assert client.get("last_event", "SeriatimLastEvent").number == 10
        assert not client.get("wait", "bool", SECOND_NS // 1000)


def test_close_delivers_every_command(connect: Connect, node: SupervisedNode):
    with connect(name="closing") as client:
        assert len(client.send(orders(30_000))) == 30_000  # more than the stream to the node holds
    with Client(node.client_config(timeout_s=TIMEOUT_S), name="closing") as later:
        assert later.next_number == 30_001


def test_a_node_that_hangs_leaves_outcomes_unknown(connect: Connect, node: SupervisedNode):
    connect_with_short_timeout = partial(connect, timeout_ns=SECOND_NS)
    with with_retries(connect_with_short_timeout) as closing, with_retries(connect_with_short_timeout) as calling:
        with suspended(node), ThreadPoolExecutor(1) as pool:
            closing.send(orders(3))
            closed = pool.submit(closing.run, "close")
            with pytest.raises(Failure, match="OUTCOME_UNKNOWN") as unknown:
                calling.events("call", calling.rows(orders(1)))
            assert (unknown.value.numbers, closed.exception().numbers) == ((1, 1), (1, 3))
        event = with_retries(lambda: calling.get("outcome", "SeriatimEvent", 1))
        assert event.outcome in (OutcomeKind.ACCEPTED, OutcomeKind.FORGOTTEN)  # a retry may acknowledge the response


def test_a_resumed_session_gets_the_fill_that_it_missed(connect: Connect, node: SupervisedNode, tmp_path: Path):
    with WatchedRecorder(node.journal, tmp_path / "log", node.aeron_dir, "--key-file", str(node.key_file)):
        with connect() as seller:
            seller.events("call", seller.rows(orders(1, 4, Side.SELL)))
            session, last = seller.get("session", "uint32_t"), seller.get("last_event", "SeriatimLastEvent")
        with connect() as buyer:
            buyer.get("submit", "uint64_t", buyer.rows(orders(1, 4)))
        with connect(session=session, last_event=seller.ffi.addressof(last), recorders=["aeron:ipc"]) as resumed:
            assert resumed.next_events()[["kind", "session"]].tolist() == [(EventKind.FILLED, session)]


def test_only_the_last_instance_resumes_a_session(connect: Connect):
    with connect() as first:
        session, instance = first.get("session", "uint32_t"), first.get("instance", "uint64_t")
    with connect(instance=instance, session=session) as second:
        assert second.get("instance", "uint64_t") == instance
    with connect(session=session):
        pass
    with pytest.raises(Failure, match=r"LOGON_REFUSED.*another client"):
        connect(instance=instance, session=session)


def test_threads_share_a_client_and_close_ends_their_waits(connect: Connect):
    rows = orders(200)
    with connect() as client, ThreadPoolExecutor(4) as pool:
        responses = pool.map(lambda index: client.events("call", client.rows(rows[index:])), range(200))
        assert [events["cl_ord_id"].tolist() for events in responses] == [[index + 1] for index in range(200)]
        waiting = pool.submit(client.get, "wait", "bool", 2**64 - 1)
        assert not client.get("wait", "bool", SECOND_NS // 100)
        client.run("close")
        with pytest.raises(Failure, match="CLOSED"):
            waiting.result(TIMEOUT_S)


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_forked_child_gets_an_error_and_leaves_the_logon_alone(connect: Connect, library: Library):
    with connect() as client:
        lib, command, number = library.lib, client.rows(orders(1)), library.ffi.new("uint64_t *")
        if (child := os.fork()) == 0:
            signal.alarm(60)
            statuses = lib.seriatim_submit(client.pointer, command, number), lib.seriatim_free(client.pointer)
            os._exit(statuses != (lib.SERIATIM_STATUS_FORKED, lib.SERIATIM_STATUS_OK))
        assert os.waitpid(child, 0)[1] == 0
        assert client.events("call", command)[["number", "kind"]].tolist() == [(1, EventKind.ACCEPTED)]


def test_a_message_has_the_same_key_as_in_python(connect: Connect, library: Library, node: SupervisedNode):
    ffi = library.ffi
    text = ffi.new("char[]", b"sixteen letters.")
    key = ffi.new("SeriatimKey *", [text, 0])
    with Client(node.client_config(), name="feed") as python:
        first = python.publish("single", b"a", key="sixteen letters.")
    with connect(name="feed") as client:
        publish = partial(client.get, "publish", "uint64_t")
        assert publish(b"single", b"a", 1, key) == first
        second = publish(b"single", ffi.NULL, 0, ffi.NULL)
        for failure, arguments in {
            "MESSAGE_REJECTED: .*use a new key": (b"single", b"b", 1, key),
            "INVALID_ARGUMENT: .*limit is 16000": (b"single", bytes(16_001), 16_001, ffi.NULL),
            "INVALID_ARGUMENT: .*`topic` is NULL": (ffi.NULL, b"", 0, ffi.NULL),
            "INVALID_ARGUMENT: .*`key->text` is NULL": (b"single", b"", 0, ffi.new("SeriatimKey *")),
        }.items():
            with pytest.raises(Failure, match=failure):
                publish(*arguments)
    assert logged(node, "single") == {first: b"a", second: b""}


def test_a_batch_reports_its_progress_and_can_be_repeated(connect: Connect, library: Library, node: SupervisedNode):
    ffi, payloads = library.ffi, numbered(700, 16_000)
    buffers, text = list(map(ffi.from_buffer, [*payloads, bytes(16_001)])), ffi.new("char[]", b"batch")
    array = ffi.new("SeriatimPayload[]", [(buffer, len(buffer)) for buffer in buffers])
    key, progress = ffi.new("SeriatimKey *", [text, 600 * SECOND_NS]), ffi.new("SeriatimProgress *")
    with connect(user="alice", key_file=node.journal.with_name("alice.key")) as client:
        with pytest.raises(Failure, match=r"MESSAGE_REJECTED: .*role `publish`") as rejected:
            client.run("publish_many", b"batch", array, 3, ffi.NULL, progress)
        assert (rejected.value.reason, progress.published) == (RejectReason.NOT_ALLOWED, 0)
        assert progress.rejected == progress.sent > 0
    with connect() as client:
        client.send(orders(1))
        client.run("publish_many", b"batch", array, 10, key, progress)
        assert (progress.published, progress.last_seq) == (10, max(logged(node, "batch")))
        with pytest.raises(Failure, match=r"INVALID_ARGUMENT: .*limit is 16000"):
            client.run("publish_many", b"batch", array, len(array), key, progress)
        assert (progress.published, progress.sent) == (700, 700)
        assert client.events("poll")["kind"].tolist() == [EventKind.ACCEPTED]
    assert list(logged(node, "batch").values()) == payloads


def test_a_funded_fill_has_its_fee(library: Library, node: SupervisedNode, connect: Connect):
    node.administer(*funded_market(20, ""))
    ask, ffi = orders(2, 20, Side.SELL)[1:], library.ffi
    with connect() as client:
        client.events("call", client.rows(ask))
        client.send(orders(1, 20))
        events = client.next_events()
    rows, fee = ffi.from_buffer("SeriatimEvent[]", events), ffi.new("SeriatimFee *")
    fees = [
        library.lib.seriatim_fee(row, fee)
        and (ffi.string(fee.text), fee.units_high << 64 | fee.units_low, fee.decimals)
        for row in (ffi.NULL, *(rows + index for index in range(len(events))))
    ]
    assert fees == [False, False, (b"-0.0001", -(10**14), 18), (b"0.0025", 25 * 10**14, 18)]
