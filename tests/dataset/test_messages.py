"""Published messages and the orders of services, in each reader of a journal."""

import json
from collections.abc import Iterable
from pathlib import Path

import pytest

from seriatim import open_journal
from seriatim._core import bus
from seriatim.client._messages import PROBE
from seriatim.client._origin import encode
from seriatim.dataset.day_report import day_report
from seriatim.dataset.sql import run_query
from seriatim.engine import NewOrder, Side, command_body
from seriatim.recorder.follow.commands import Commands
from seriatim.recorder.ledger import LedgerReplica
from seriatim.schemas import Publish, Roles, ServiceFailure, ServiceMark, ServiceState
from seriatim.tools.commands.journal.decode import CommandDecoder
from tests.bus.messages import FIX_LIKE
from tests.command_line import output_of
from tests.dataset.written_venue import INSTRUMENTS, WrittenVenue
from tests.recorder.service_records import reserving
from tests.tools.journal.dumps import lines_by_python

SERVICE, TRADER, FIRST_SEQ = 1, 2, 5
BINARY = bytes(range(256))


def message(topic: str, payload: bytes, key: str | None = None) -> bytes:
    return encode(bus.encode(topic, payload, 0, 0), key, 60, None)


def write(folder: Path, bodies: Iterable[bytes]) -> Path:
    """Write a service's commands, then a sell and a message from a trader who may not publish."""
    venue = WrittenVenue(folder)
    with venue.epoch():
        venue.log_on(SERVICE, "risk", "service:limits", Roles.PUBLISH | Roles.TRADE | Roles.ADMINISTER)
        venue.log_on(TRADER, "bob")
        venue.send(SERVICE, INSTRUMENTS[0])
        for body in bodies:
            venue.send_bytes(SERVICE, body)
            if venue.seq % 8 == 0:
                venue.end_block(0)
        venue.send(TRADER, NewOrder(1, 1, Side.SELL, 3, 100))
        venue.send_bytes(TRADER, message(*FIX_LIKE))
    return folder


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    keyed = message("né", b'{"price": 5}', "key")
    outputs = [bus.encode("né", b"", FIRST_SEQ, SERVICE), command_body(NewOrder(77, 1, Side.BUY, 3, 100))]
    delivered = keyed, message("raw", BINARY), message(*FIX_LIKE), *bus.number_outputs(outputs, 1)
    invalid = Publish(reply_to=0, recipient=0, topic="\x1b[2J", payload=b"\x1b[2J").encode()
    others = keyed, message("né", b"other", "key"), PROBE, invalid
    return write(tmp_path_factory.mktemp("messages"), (*delivered, *others))


def test_the_table_has_only_delivered_messages(folder: Path):
    journal = open_journal(folder)
    rows = journal.messages.to_arrow().drop_columns("time").to_pylist()
    sender = SERVICE, "risk", "service:limits"
    assert [tuple(row.values()) for row in rows] == [
        (5, *sender, None, None, "né", b'{"price": 5}'),
        (6, *sender, None, None, "raw", BINARY),
        (7, *sender, None, None, *FIX_LIKE),
        (8, *sender, FIRST_SEQ, SERVICE, "né", b""),
    ]
    assert journal.without(7).between(6).messages.to_arrow()["seq"].to_pylist() == [6, 8]


def test_sql_prints_payloads_in_hexadecimal_or_decodes_them(folder: Path):
    query = "journal", "sql", folder, "SELECT payload FROM messages WHERE topic = 'raw'"
    assert output_of(*query).split()[-1] == json.loads(output_of(*query, "--json"))["payload"] == BINARY.hex()
    assert output_of(*query, "--csv") == f"payload\n'{BINARY.hex()}\n"
    assert output_of(*query[:3], "SELECT decode(payload)->>'price' FROM messages WHERE seq = 5").split()[-1] == "5"


def test_batches_of_the_largest_payloads_stay_small(tmp_path: Path):
    journal = open_journal(write(tmp_path, [message("large", bytes(bus.PAYLOAD_BYTES_MAX))] * 600))
    with run_query(journal.source, "FROM messages") as result:
        for batches in (list(result), list(journal.messages.batches())):
            assert sum(map(len, batches)) == 600
            assert max(batch.nbytes for batch in batches) < 5 << 20


def test_messages_are_dumped_natively_as_python_decodes_them(folder: Path, monkeypatch: pytest.MonkeyPatch):
    expected = lines_by_python(folder, {})
    monkeypatch.delattr(CommandDecoder, "command")
    assert output_of("journal", "dump", folder, "--json").splitlines() == expected
    text = output_of("journal", "dump", folder, "--events")
    assert """topic=né payload='{"price": 5}' origin={""" in text
    assert f"topic=raw payload={BINARY.hex()}  [" in text
    assert r"topic=\x1b[2J payload=1b5b324a" in text
    assert message("raw", BINARY).hex() in output_of("journal", "dump", folder, "--raw")


def test_a_follower_decodes_a_message_with_an_origin(folder: Path):
    run = next(open_journal(folder).source.runs())
    command = Commands.of(bytes(run.data), run.first_seq, run.end.next_seq).objects()[FIRST_SEQ - 1]
    assert command.message == Publish(reply_to=0, recipient=0, topic="né", payload=b'{"price": 5}')


def test_messages_are_not_orders_and_a_services_orders_are_ordinary(folder: Path):
    journal = open_journal(folder)
    commands = journal.commands.select("command", "client_order_id", "account").to_arrow().to_pylist()
    assert [tuple(row.values()) for row in commands].count(("publish", None, None)) == 9
    assert sorted(journal.order_events.to_arrow()["client_order_id"].to_pylist()) == ["1", "1", "77", "77"]
    assert journal.trades.to_arrow()["buy_session_name"].to_pylist() == ["service:limits"]
    assert "service:limits" in output_of("journal", "order", folder, 77)
    assert day_report(journal.source)["trades"].to_pylist() == [1]


def test_no_message_turns_its_sender_into_a_fix_session(tmp_path: Path):
    checkpoints = []
    for name, body in (("plain", message("t", b"")), ("fix", message(*FIX_LIKE))):
        with open_journal(write(tmp_path / name, [body])).source.replay(kind=LedgerReplica) as (replica, runs):
            for run in runs:
                replica.apply(run.data)
            checkpoints.append(replica.ledger.checkpoint(SERVICE))
    assert checkpoints[0] == checkpoints[1] != b""


def test_a_diff_compares_topics_and_payloads_but_not_keys_or_probes(tmp_path: Path):
    journal = open_journal(write(tmp_path / "a", [message("t", b"1")]))
    assert not journal.diff(write(tmp_path / "same", [PROBE, reserving("t"), message("t", b"1", "key")]))
    for topic, payload in (("t", b"2"), ("u", b"1")):
        other = journal.diff(write(tmp_path / topic, [message(topic, payload, "key")])).first.b.command.message
        assert (other.topic, other.payload) == (topic, payload)


def test_service_records_are_decoded_in_a_dump_and_are_no_messages(tmp_path: Path):
    payloads = (
        ServiceMark().encode(),
        ServiceState(seq=5, bytes_before=0, bytes_left=0).encode() + BINARY,
        ServiceFailure(seq=5, callback=1).encode() + b"KeyError\x1b",
        b"odd",
    )
    folder = write(tmp_path, [reserving("a", "b"), *map(bus.encode_probe, payloads)])
    dump = "journal", "dump", str(folder), "--from-seq", str(FIRST_SEQ), "--count", "5"
    started, mark, state, failure, odd = (json.loads(line)["body"] for line in output_of(*dump, "--json").splitlines())
    assert started["record"]["fields"]["reserved"] == ["a", "b"]
    assert mark["record"] == {"message": "ServiceMark", "fields": {}}
    assert state["record"]["fields"] == {"seq": 5, "bytes_before": 0, "bytes_left": 0, "part_bytes": len(BINARY)}
    assert failure["record"]["fields"]["error"] == "KeyError\x1b"
    assert (state["fields"]["payload"], odd["fields"]["payload"], "record" in odd) == (None, b"odd".hex(), False)
    assert "record={ServiceState seq=5 bytes_before=0 bytes_left=0 part_bytes=256}" in (text := output_of(*dump))
    assert "\x1b" not in text
    assert not open_journal(folder).messages.to_arrow().num_rows
