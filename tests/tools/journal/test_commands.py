"""`seriatim journal` on a journal written by a node."""

import json
import os
import random
import re
import shutil
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from seriatim.journal import Block, JournalDamaged, JournalReader, JournalWriter, Meta
from seriatim.schemas import SCHEMA, CancelOrder, Command, DefineInstrument, OpenSession, Origin, Roles, Tick
from seriatim.schemas.dynamic import bundled_ir
from seriatim.tools.commands.journal import command
from tests.command_line import output_of, run_main, run_process
from tests.tools.written_journal import Written

STATE_KEYS = ("seq", "outcome_hash", "state_hash", "epoch", "live_orders", "sessions", "last_order_id")

run = partial(output_of, "journal")


def dumped(folder: Path, *arguments: object) -> list[dict[str, Any]]:
    return [json.loads(line) for line in run("dump", folder, "--json", *arguments).splitlines()]


def test_state_gives_the_hashes_that_the_node_gave_when_it_stopped(written: Written):
    state = json.loads(run("state", written.folder, "--json"))
    assert {key: state[key] for key in STATE_KEYS} == {key: written.state[key] for key in STATE_KEYS}
    assert state["live_orders"] == 50
    assert state["messages"] == state["seq"]
    assert state["messages_per_second"] > 0
    with JournalReader(written.folder) as reader:
        lengths = [len(block) for block in reader]
    assert (state["blocks"], state["bytes"]) == (len(lengths), sum(lengths))


def test_state_as_text_has_the_same_values(written: Written):
    text = run("state", written.folder)
    assert written.state["outcome_hash"] in text
    assert "messages/s" in text


def test_state_shows_no_progress_in_a_pipe(written: Written):
    completed = run_process("journal", "state", written.folder, "--json")
    assert (completed.returncode, completed.stderr) == (0, "")
    assert json.loads(completed.stdout)["state_hash"] == written.state["state_hash"]


def test_state_reports_that_a_journal_ends_before_its_commit_position(written: Written, tmp_path: Path):
    short = tmp_path / "short"
    shutil.copytree(written.folder, short)
    with Meta(short) as meta:
        meta.set_commit(written.state["index"] + 1)
    with pytest.raises(JournalDamaged, match=f"committed.* {written.state['index'] + 1}.* missing"):
        CliRunner().invoke(command, ["state", str(short)], catch_exceptions=False)


def test_info_summarises_the_journal(written: Written):
    info = json.loads(run("info", written.folder, "--json"))
    assert info["last_seq"] == written.state["seq"]
    assert info["schema_versions"] == [SCHEMA.version]
    assert not info["running"]
    assert info["term"] == 1
    assert info["format_version"] == 4
    assert "format version 4" in " ".join(run("info", written.folder).split())
    assert "closed cleanly" in run("info", written.folder)
    assert "term 1" in run("info", written.folder)


def test_dump_names_every_message_and_its_fields(written: Written):
    messages = dumped(written.folder)
    assert [message["seq"] for message in messages] == list(range(1, written.state["seq"] + 1))
    names = [message["body"]["message"] for message in messages]
    assert names[:3] == ["OpenEpoch", "OpenSession", "DefineInstrument"]
    assert names.count("NewOrder") == 101
    buy = next(message["body"] for message in messages if message["body"]["fields"].get("side") == "BUY")
    assert (buy["session"], buy["number"]) == (1, 102)
    assert buy["fields"] == {
        "cl_ord_id": 1_000,
        "price": 100,
        "order_qty": 50,
        "instrument": 1,
        "account": 0,
        "side": "BUY",
        "ord_type": "LIMIT",
        "time_in_force": "GOOD_TILL_CANCEL",
    }


def test_dump_honours_from_seq_and_count(written: Written):
    assert [message["seq"] for message in dumped(written.folder, "--from-seq", 5, "--count", 2)] == [5, 6]
    assert dumped(written.folder, "--count", 0) == []
    assert len(run("dump", written.folder).splitlines()) == 51


def test_dump_reports_where_it_stopped_and_how_to_continue(written: Written):
    def stderr(*arguments: object) -> str:
        return CliRunner().invoke(command, ["dump", str(written.folder), *map(str, arguments)]).stderr

    last_seq, stop_seq = written.state["seq"], 50
    hint = f"continue with --from-seq {stop_seq + 1}, or raise --count"
    assert stderr() == f"stopped after 50 messages, at seq {stop_seq} of {last_seq}: {hint}\n"
    assert stderr("--from-seq", last_seq - 49) == ""  # the last 50
    assert stderr("--count", 3) == stderr("--json") == ""


@pytest.mark.parametrize("form", [(), ("--json",), ("--count", "3")])
def test_dump_from_a_seq_past_the_end_of_the_log_is_an_error(written: Written, form: tuple[str, ...]):
    last_seq = written.state["seq"]
    completed = run_main("journal", "dump", written.folder, *form, "--from-seq", last_seq + 1)
    expected = f"seriatim: there is no seq {last_seq + 1} in {written.folder}: its log ends with seq {last_seq}\n"
    assert (completed.returncode, completed.stdout, completed.stderr) == (1, "", expected)


def test_dump_of_an_empty_log_reports_that_it_is_empty(tmp_path: Path):
    _writer(tmp_path, bundled_ir()).close()
    result = CliRunner().invoke(command, ["dump", str(tmp_path)], catch_exceptions=False)
    assert (result.exit_code, result.stdout, result.stderr) == (0, "", f"there are no messages in {tmp_path} yet\n")


def test_dump_names_the_roles_of_the_operator_and_of_a_user(written: Written, tmp_path: Path):
    opened = next(line for line in run("dump", written.folder).splitlines() if " OpenSession " in line)
    assert " roles=[ALL] " in opened
    assert "bit 3" not in opened
    with _writer(tmp_path, bundled_ir()) as writer:
        body = OpenSession(session=1, session_epoch=1, instance=1, user="desk", roles=Roles.TRADE | Roles.OBSERVE)
        writer.append(1, Block.build(1, 1, [_command_frame(body.encode())]).data)
    assert " roles=[TRADE, OBSERVE] " in run("dump", tmp_path)


def test_dump_as_text_has_one_message_per_line(written: Written):
    seq = 3
    header, line = run("dump", written.folder, "--from-seq", seq, "--count", 1).splitlines()
    assert header.split() == ["seq", "time,", "UTC", "message", "[block", "and", "frame]"]
    message, _, frame = line.partition("  [")
    assert re.fullmatch(rf" +{seq}  [-0-9]{{10}} [:.0-9]{{18}}  DefineInstrument instrument=1 symbol=OAK .*", message)
    assert "tick_size={mantissa=1 exponent=0}" in message
    assert "crc=" not in message
    assert re.fullmatch(r"block=\d+ epoch=1 number=1 .*session=1 .*crc=\d+ body_length=\d+\]", frame)


def test_dump_raw_gives_the_bytes(written: Written):
    seq = 3
    raw = bytes.fromhex(dumped(written.folder, "--raw", "--from-seq", seq, "--count", 1)[0]["body"])
    assert DefineInstrument.wrap(raw, Command.wrap(raw).encoded_length).symbol == "OAK"


def test_dump_decodes_with_the_schema_stored_in_the_journal(tmp_path: Path):
    other = bundled_ir().replace(b"CancelOrder", b"RevokeOrder")
    with _writer(tmp_path, other) as writer:
        writer.append(1, Block.build(1, 1, [_command_frame(CancelOrder(orig_cl_ord_id=7).encode())]).data)
    decoded = dumped(tmp_path)[0]["body"]
    assert (decoded["message"], decoded["fields"]) == ("RevokeOrder", {"orig_cl_ord_id": 7})


def test_dump_shows_the_origin_that_a_gateway_appended(tmp_path: Path):
    cancel = CancelOrder(orig_cl_ord_id=7).encode()
    origin = Origin(next_in=None, key=bytes(range(16)), key_life=5).encode()
    with _writer(tmp_path, bundled_ir()) as writer:
        frames = [_command_frame(cancel + trailer) for trailer in (origin, origin[:20], b"padding")]
        writer.append(1, Block.build(1, 1, frames).data)
    first, *others = (message["body"] for message in dumped(tmp_path))
    assert first["origin"] == {"next_in": None, "key": bytes(range(16)).hex(), "key_life": 5}
    assert [("origin" in other, other["fields"]) for other in others] == 2 * [(False, first["fields"])]
    assert "orig_cl_ord_id=7 origin={next_in=None" in run("dump", tmp_path)


def test_dump_as_text_omits_ticks_unless_requested(tmp_path: Path):
    tick, cancel = _command_frame(Tick().encode()), _command_frame(CancelOrder(orig_cl_ord_id=7).encode())
    with _writer(tmp_path, bundled_ir()) as writer:
        writer.append(1, Block.build(1, 1, [cancel, tick, tick, cancel, tick]).data)

    def seqs(*arguments: object) -> list[int]:
        return [int(line.split()[0]) for line in run("dump", tmp_path, *arguments).splitlines()[1:]]

    assert seqs() == seqs("--raw") == seqs("--count", 2) == [1, 4]
    assert seqs("--from-seq", 3) == [3, 4]  # a tick at --from-seq is shown
    assert seqs("--ticks") == [message["seq"] for message in dumped(tmp_path)] == [1, 2, 3, 4, 5]


def test_dump_reports_undecodable_frames_and_continues(tmp_path: Path):
    with _writer(tmp_path, bundled_ir()) as writer:
        frames = [b"no frame", _command_frame(b"\x00" * 4), _command_frame(bytes(2) + bytes.fromhex("2100 b514 0000"))]
        writer.append(1, Block.build(1, 1, frames).data)
    first, second, third = (message["body"] for message in dumped(tmp_path))
    assert first["bytes"] == b"no frame".hex()
    assert (second["session"], second["bytes"]) == (1, "00000000")
    assert "header" in second["error"]
    assert third["message"] == "Tick"


@pytest.mark.parametrize("name", ["state", "info", "dump"])
def test_a_directory_without_a_journal_gives_one_error_line_and_exit_code_1(name: str, tmp_path: Path):
    completed = run_main("journal", name, tmp_path)
    assert completed.returncode == 1
    assert completed.stdout == ""
    assert completed.stderr.startswith("seriatim: there is no journal in")
    assert len(completed.stderr.splitlines()) == 1


def _writer(folder: Path, ir: bytes) -> JournalWriter:
    options = {"schema_ir": ir, "schema_version": SCHEMA.version, "segment_bytes": 1 << 20, "spares": 0}
    return JournalWriter(folder, randomness=random.Random(1).randbytes, **options)


def _command_frame(body: bytes) -> bytes:
    header = Command(number=1, acked_through=0, session=1, session_epoch=1, crc=0, body_length=len(body))
    return header.encode() + body


@pytest.mark.system
@pytest.mark.parametrize("subcommand", ["node", "journal info", "journal state", "admin show"])
def test_a_path_that_is_not_utf_8_is_an_error_and_creates_nothing(subcommand: str, tmp_path: Path):
    completed = run_process(*subcommand.split(), tmp_path / os.fsdecode(b"bad\xff"))
    assert completed.returncode == 1
    assert re.fullmatch(r"seriatim: .*/bad\\udcff .*UTF-8.*\n", completed.stderr)
    assert not list(tmp_path.iterdir())


def test_dump_shows_the_events_below_each_command(written: Written):
    order_seq = next(
        line["seq"] for line in dumped(written.folder) if line["body"].get("fields", {}).get("cl_ord_id") == 1_000
    )
    command, accepted, *fills = dumped(written.folder, "--events", "--from-seq", order_seq, "--count", 1)
    assert (command["seq"], accepted["event"], accepted["quantity"]) == (order_seq, "Accepted", 50)
    assert [(fill["event"], fill["contra"]["cl_ord_id"]) for fill in fills] == [("Filled", n) for n in range(1, 51)]
    lines = run("dump", written.folder, "--events", "--from-seq", order_seq, "--count", 1).splitlines()[2:]
    assert lines[0].startswith("         →  Accepted order_id=101 cl_ord_id=1000 price=100 ")
    assert len(lines) == 51
