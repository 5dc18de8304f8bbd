"""`seriatim journal dump`: its native writer against the Python codecs and event classes, ranges, and damage."""

import json
import random
import re
from decimal import Decimal
from pathlib import Path

import pytest

from seriatim import schemas as sbe
from seriatim._core.dump import Dump
from seriatim.engine import CancelOrder, Event, Instrument, NewOrder, Side
from seriatim.engine.event_text import event_text
from seriatim.journal import Block, JournalReader
from seriatim.journal.format.layout import scan, segment_path
from seriatim.schemas.dynamic import bundled_ir
from seriatim.tools.commands.journal.decode import CommandDecoder
from seriatim.tools.commands.journal.dump_lines import JsonLines
from seriatim.tools.commands.journal.dump_source import intact
from seriatim.tools.commands.journal.layouts import layout_of
from tests.command_line import error_of, output_of, run_main
from tests.dataset.scripted_day import OPERATOR, Script, trading_day
from tests.golden.journals import KEY, NAMES, unpacked
from tests.journal.journal_chain import fill, open_writer, write_blocks
from tests.tools.journal.dumps import dump, events_by_seq, lines_by_python

SCHEMA = {"schema_ir": bundled_ir(), "schema_version": sbe.SCHEMA.version}
TEXT_IDS = re.compile(r', "(orig_)?client_order_id": "[^"]*"')


def seqs(lines: str | list[str]) -> list[int]:
    return [json.loads(line)["seq"] for line in (lines.splitlines() if isinstance(lines, str) else lines)]


@pytest.mark.system
def test_the_journals_of_every_release_are_dumped_as_python_decodes_them(tmp_path: Path):
    key_file, kinds = tmp_path / "key", set()
    key_file.write_bytes(KEY)
    key_file.chmod(0o600)
    for name in NAMES:
        (tmp_path / name).mkdir()
        folder = unpacked(name, tmp_path / name)
        events, options = events_by_seq(folder, KEY), (folder, "--events", "--key-file", key_file)
        assert [TEXT_IDS.sub("", line) for line in dump(*options, "--json")] == lines_by_python(folder, events), name
        text = [line.partition("→  ")[2] for line in dump(*options, "--count", 10**6) if "→" in line]
        assert text == [event_text(event) for each in events.values() for event in each], name
        kinds |= {type(event) for each in events.values() for event in each}
    assert kinds == set(Event.__args__)


def test_any_bytes_in_any_message_of_any_version_are_dumped_as_python_decodes_them(tmp_path: Path):
    rng, frames = random.Random(1), []
    for template in sbe.TEMPLATES.values():
        for attempt in range(40):
            length = max(template.BLOCK_LENGTH + rng.choice((0, 0, 0, 8, -1)), 0)
            alphabet = (b"\1", b"\0\1\2", b'\0\1\1"\\\n\x7f', b"\1\xff", b"\1\x80\0", bytes(range(256)))[attempt % 6]
            header = sbe.MessageHeader(
                block_length=length, template_id=template.TEMPLATE_ID, schema_id=sbe.SCHEMA.id, version=rng.randrange(8)
            )
            body = bytes(header) + bytes(rng.choices(alphabet, k=length))
            body += sbe.Origin(next_in=7, key=bytes(16), key_life=0).encode()[: rng.choice((0, 0, 12, 99))]
            fields = {"number": 1, "acked_through": 0, "session": 1, "session_epoch": 1, "crc": 0}
            frames.append(sbe.Command(**fields, body_length=len(body)).encode() + body)
    with open_writer(tmp_path, **SCHEMA) as writer:
        writer.append(1, Block.build(1, 1, [*frames, b"", sbe.Tick().encode()]).data)
    lines = dump(tmp_path, "--json")
    assert lines == lines_by_python(tmp_path, {})
    assert 500 < sum('"error"' in line for line in lines) < len(lines) - 1500


def test_valid_commands_never_fall_back_to_the_python_decoder(tmp_path: Path):
    folder = trading_day(200).write(tmp_path)
    decoder, native = (
        CommandDecoder(folder),
        Dump(first_seq=1, last_seq=999, count=999, include_idle_ticks=True, is_raw=False),
    )
    with JournalReader(folder) as reader:
        while (run := reader.run()) is not None:
            for header in native.new_headers(run.data):
                native.add_layout(header, *layout_of(decoder.message(header.to_bytes(8, "little") + bytes(999))))
            native.write(run.data, None)
    assert (native.written > 200, native.take()[1]) == (True, [])


def test_the_names_of_enum_values_have_no_digits_or_acronyms():
    """The native writer derives these names from the Rust variants, and starts a word at every capital."""
    names = re.findall(r'validValue name="(\w+)"', (Path(sbe.__file__).parent / "types.xml").read_text())
    assert len(names) > 100
    assert [name for name in names if not re.fullmatch("([A-Z][a-z]+)+", name)] == []


def test_sizes_are_written_as_python_writes_decimals(tmp_path: Path):
    script = Script()
    for number, size in enumerate(("1E-8", "0.000001", "2.5E-7", "5E+1", "125E+3", "12.5", "0.25", "7"), 2):
        script.send(OPERATOR, Instrument(number, f'S"\\{number}', Decimal(size), Decimal(size)))
    folder = script.write(tmp_path)
    assert dump(folder, "--events", "--json") == lines_by_python(folder, events_by_seq(folder, b""))


def test_gateway_ids_are_shown_as_text_with_control_characters_escaped(tmp_path: Path):
    script, name = Script(), 'Müller "😀"\x1b[2J\n'
    session = script.log_on("bob", "DESK")
    script.send(session, NewOrder(2**63, 1, Side.BUY, 1, 100), {11: name, 554: "secret"})
    script.send(session, CancelOrder(2**63), {11: "c-1", 41: name})
    folder = script.write(tmp_path)
    order, cancel = (json.loads(line)["body"] for line in dump(folder, "--json")[-2:])
    assert (order["client_order_id"], cancel["client_order_id"], cancel["orig_client_order_id"]) == (name, "c-1", name)
    text = output_of("journal", "dump", folder, "--events")
    assert r' client_order_id=Müller "😀"\x1b[2J\n  [block=' in text
    assert "secret" not in text + output_of("journal", "dump", folder, "--events", "--json")


@pytest.mark.system
@pytest.mark.parametrize("options", [(), ("--events",), ("--salvage",), ("--raw",)])
def test_since_and_until_are_inclusive_and_exact_to_the_command(tmp_path: Path, options: tuple[str, ...]):
    script = trading_day(300)
    folder = script.write(tmp_path)
    whole = dump(folder, "--json", *options)
    start_ns = script.frames[0][0] + 45 * 60 * 10**9
    by_time = [seq for seq, (time_ns, _) in enumerate(script.frames, 1) if 0 <= time_ns - start_ns <= 300 * 10**9]
    for since, until, wanted in ((45, 130, range(45, 131)), ("5:15", "5:20 New York", by_time), (7, 7, [7])):
        lines = dump(folder, "--json", "--since", since, "--until", until, *options)
        assert lines == [line for line, seq in zip(whole, seqs(whole), strict=True) if seq in wanted] != []
    assert "give only one" in error_of("journal", "dump", folder, "--since", 1, "--from-seq", 1, code=2)


def test_a_dump_omits_blocks_appended_after_it_started(tmp_path: Path):
    with open_writer(tmp_path) as writer:
        fill(writer, 4)
        with intact(tmp_path, None, None, b"", events=False) as selected:
            fill(writer, 4)
            assert seqs("".join(JsonLines(tmp_path, selected.seqs, raw=True).of(selected.runs))) == list(range(1, 13))
        assert seqs(dump(tmp_path, "--json", "--raw")) == list(range(1, 25))


@pytest.mark.system
@pytest.mark.parametrize("options", [(), ("--events",)])
@pytest.mark.parametrize("index", [1, 2, 4, 7, 8])
def test_a_dump_prints_all_before_a_damaged_block_and_continues_after_it(tmp_path: Path, index: int, options: tuple):
    script = trading_day(300)
    folder = script.write(tmp_path)
    whole, first_lost = dump(folder, "--json", *options), (index - 1) * 40 + 1
    command, path = script.frames[first_lost + 2][1], segment_path(folder, 1)
    path.write_bytes(path.read_bytes().replace(command, command[:-1] + bytes([command[-1] ^ 1])))
    stopped = run_main("journal", "dump", folder, "--json", *options)
    assert stopped.returncode == 1
    assert stopped.stdout.splitlines() == [line for line in whole if json.loads(line)["seq"] < first_lost]
    if index == 8:
        assert "no later message" in stopped.stderr
    else:
        assert f"continue with --from-seq {first_lost + 40}" in stopped.stderr
        assert seqs(dump(folder, "--json", "--from-seq", first_lost + 40)) == list(
            range(first_lost + 40, script.seq + 1)
        )
    assert run_main("journal", "dump", folder, "--json", "--from-seq", first_lost + 5).returncode == 1
    assert seqs(dump(folder, "--json", "--until", first_lost - 1)) == list(range(1, first_lost))


def test_a_dump_continues_after_a_missing_segment(tmp_path: Path):
    for _ in range(3):
        write_blocks(tmp_path, 2)
    segment_path(tmp_path, scan(tmp_path).segments[1]).unlink()
    stopped = run_main("journal", "dump", tmp_path, "--json", "--raw")
    assert (stopped.returncode, seqs(stopped.stdout)) == (1, list(range(1, 7)))
    assert "seq 6: continue with --from-seq 13" in stopped.stderr
    continued = run_main("journal", "dump", tmp_path, "--json", "--raw", "--from-seq", 13)
    assert (continued.returncode, seqs(continued.stdout)) == (1, list(range(13, 19)))
    assert "blocks 3 to 4 are missing" in continued.stderr
    assert "continue with" not in continued.stderr
    assert seqs(dump(tmp_path, "--json", "--raw", "--from-seq", 13, "--salvage")) == list(range(13, 19))
