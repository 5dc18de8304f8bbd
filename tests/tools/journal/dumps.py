"""Runs `journal dump`, and computes its lines in Python."""

import json
from collections import defaultdict
from dataclasses import asdict
from pathlib import Path

from seriatim.engine import Event
from seriatim.journal import JournalReader
from seriatim.recorder.follow.sources import ReplicaSource
from seriatim.schemas.plain import plain
from seriatim.tools.commands.journal.decode import CommandDecoder
from tests.command_line import output_of


def dump(*arguments: object) -> list[str]:
    return output_of("journal", "dump", *arguments).splitlines()


def events_by_seq(folder: Path, key: bytes) -> dict[int, list[Event]]:
    """The events as the recorder's replica and the event classes give them."""
    source, events = ReplicaSource(folder, 1, key=key), defaultdict(list)
    while (batch := source.poll()) is not None:
        for each in batch.objects():
            events[each.seq].append(each.event)
    source.close()
    return events


def lines_by_python(folder: Path, events: dict[int, list[Event]]) -> list[str]:
    decoder, lines = CommandDecoder(folder), []
    with JournalReader(folder) as reader:
        for block in reader:
            for frame in block.frames():
                stamp = {"seq": frame.seq, "time_ns": frame.time_ns, "epoch": frame.epoch}
                body = decoder.command(bytes(frame.body))
                lines.append(json.dumps({**stamp, "index": block.index, "term": block.term, "body": body}))
                for event in events.get(frame.seq, ()):
                    fields = {"seq": frame.seq, "event": type(event).__name__, **plain(asdict(event))}
                    fields |= {
                        name: f"{fee:f}"
                        for name in ("fee", "contra_fee")
                        if (fee := fields.pop(name, None)) is not None
                    }
                    lines.append(json.dumps(fields, default=str))
    return lines
