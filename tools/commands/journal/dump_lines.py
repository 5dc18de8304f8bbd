"""The output of `seriatim journal dump`: JSON lines from the native writer, and their conversion to text."""

import json
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

from seriatim._core.dump import Dump
from seriatim.journal.format.run import Run
from seriatim.schemas import CodecError
from seriatim.sequencer.replica import Replica
from seriatim.tools.commands.journal.decode import CommandDecoder
from seriatim.tools.commands.journal.layouts import layout_of
from seriatim.tools.output.labels import printable, utc

LINE_HEADER = f"{'seq':>10}  {'time, UTC':<29}  message  [block and frame]"
BARE_KEYS = ("message", "fields")
"""Parts of a decoded message that are printed without their names."""
MESSAGE_KEYS = (*BARE_KEYS, "origin", "record", "client_order_id", "orig_client_order_id", "error", "bytes")
"""Keys of a decoded command that describe the message. The others describe the frame and are printed last."""
LAYOUTS_MAX = 1024
"""Limit on native layouts, one per distinct SBE header. Beyond it, messages with new headers are decoded in Python."""
EMPTY_VAR_DATA = bytes(16)
"""Enough lengths of 0 to complete any command after its block."""
UNLIMITED = 2**64 - 1


class JsonLines:
    """Writes up to `count` of the messages in `seqs` as JSON lines. A tick without events is omitted, unless it is
    the first message or `ticks` is set. `raw` writes bytes instead of fields.
    """

    def __init__(
        self, folder: Path, seqs: range, count: int | None = None, *, ticks: bool = True, raw: bool = False
    ) -> None:
        self._decoder = None if raw else CommandDecoder(folder)
        self._count = UNLIMITED if count is None else min(count, UNLIMITED)
        self._layouts = 0
        self._native = Dump(
            first_seq=seqs.start, last_seq=seqs.stop - 1, count=self._count, include_idle_ticks=ticks, is_raw=raw
        )

    @property
    def is_full(self) -> bool:
        """True once `count` messages are written."""
        return self._native.written == self._count

    @property
    def last_seq(self) -> int:
        """The seq of the last message written; 0 before the first."""
        return self._native.last_written

    def of(self, runs: Iterable[Run], replica: Replica | None = None) -> Iterator[str]:
        """Yield the lines of each run, with events from `replica`. Lines before an error are still yielded."""
        for run in () if self.is_full else runs:
            self._add_layouts(run)
            failure = None
            try:
                self._native.write(run.data, None if replica is None else replica.release())
            except Exception as error:
                failure = error
            yield self._take()
            if self.is_full:
                return
            if failure is not None:
                raise failure

    def _add_layouts(self, run: Run) -> None:
        if self._decoder is None:
            return
        for header in self._native.new_headers(run.data)[: LAYOUTS_MAX - self._layouts]:
            with suppress(CodecError):
                blank = header.to_bytes(8, "little") + bytes(header & 0xFFFF) + EMPTY_VAR_DATA
                if layout := layout_of(self._decoder.message(blank)):
                    self._native.add_layout(header, *layout)
                    self._layouts += 1

    def _take(self) -> str:
        data, undecoded = self._native.take()
        text, start, pieces = data.decode("ascii"), 0, []
        for offset, command in undecoded:
            assert self._decoder is not None
            pieces += text[start:offset], json.dumps(self._decoder.command(command))
            start = offset
        return "".join([*pieces, text[start:]])


def text_lines(json_lines: str) -> str:
    """Convert JSON lines to text. A message has its seq, time, name and fields, then its block, epoch and frame."""
    records = json.loads(f"[{','.join(json_lines.splitlines())}]")
    return "".join(f"{printable(_event(record) if 'event' in record else _message(record))}\n" for record in records)


def _message(message: dict[str, Any]) -> str:
    body, frame = message["body"], {"block": message["index"], "epoch": message["epoch"]}
    if isinstance(body, dict):
        frame |= {name: value for name, value in body.items() if name not in MESSAGE_KEYS}
        body = {name: value for name, value in body.items() if name in MESSAGE_KEYS}
        if body.get("message") == "Publish" and body["fields"]["payload"] is not None:
            body["fields"]["payload"] = _payload(body["fields"]["payload"])
    return f"{message['seq']:>10}  {utc(message['time_ns'])}  {_text(body)}  [{_text(frame)}]"


def _payload(digits: str) -> str:
    """A payload in quotes if it is printable text, or else its hexadecimal digits."""
    with suppress(UnicodeDecodeError):
        if (text := bytes.fromhex(digits).decode()).rstrip("\r\n").isprintable():
            return repr(text)
    return digits


def _event(event: dict[str, Any]) -> str:
    fields = {name: value for name, value in event.items() if name not in ("seq", "event") and value is not None}
    return f"{'→':>10}  {event['event']} {_text(fields)}"


def _text(body: Any) -> str:
    """Format fields as `name=value`, recursively. The message name is printed bare."""
    if not isinstance(body, dict):
        return str(body)
    parts = [_text(value) if name in BARE_KEYS else f"{name}={_value(value)}" for name, value in body.items()]
    return " ".join(filter(None, parts))


def _value(value: Any) -> Any:
    if isinstance(value, list):
        return "[" + ", ".join(map(str, map(_value, value))) + "]"
    return "{" + _text(value) + "}" if isinstance(value, dict) else value
