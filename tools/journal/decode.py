"""Decodes a journal's commands with the schemas stored in that journal, not those of this release."""

import json
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

from seriatim.journal import Meta
from seriatim.schemas import CodecError, Origin, Tick
from seriatim.schemas.dynamic import load
from seriatim.schemas.json_text import json_text, json_writer
from seriatim.schemas.schema import Schema

SBE_HEADER_BYTES, SBE_TEMPLATE, SBE_VERSION = 8, slice(2, 4), slice(6, 8)


def command_decoder(folder: Path) -> Callable[[memoryview], dict[str, Any]]:
    """Return a decoder of command frames.

    It returns the fields of `Command`, the body's name as `message`, its values as `fields` and, if a gateway added
    one, `origin`. An undecodable frame gives `error` and its bytes in hexadecimal, so that a dump can continue. Raises
    `JournalError` if there is no journal, `CodecError` if one of its schemas is unreadable.
    """
    write = command_writer(folder)
    return lambda frame: json.loads(write(frame))


def command_writer(folder: Path) -> Callable[[memoryview], str]:
    """Like `command_decoder`, but the returned function gives JSON text."""
    with Meta(folder) as meta:
        irs = meta.schemas()
    return CommandWriter({version: load(ir) for version, ir in irs.items()}).write


def is_tick(frame: memoryview) -> bool:
    """True if the command frame is a Tick. An idle venue's log consists mostly of those."""
    body_offset = SBE_HEADER_BYTES + int.from_bytes(frame[:2], "little")
    return int.from_bytes(frame[body_offset + 2 : body_offset + 4], "little") == Tick.TEMPLATE_ID


def hexadecimal_json(frame: memoryview) -> str:
    """The frame's bytes in hexadecimal, as a JSON string."""
    return f'"{frame.hex()}"'


class CommandWriter:
    """Writes command frames as JSON text. Caches a writer per SBE header, so each message type is resolved once."""

    def __init__(self, schemas: dict[int, Schema]) -> None:
        self._schemas = schemas
        self._cache: dict[bytes, tuple[str, int, Callable[[Any, int], str]]] = {}
        """By SBE header: name, length and writer of the message."""

    def write(self, frame: memoryview) -> str:
        """The fields of `Command` and of the body as JSON, or the decoding error."""
        data = bytes(frame)
        try:
            name, length, fields = self._message(data)
            if name != "Command":
                raise CodecError("not a command frame", message=name)
        except CodecError as error:
            return _undecoded(error, data)
        return f"{fields[:-1]}, {self._body(data[length:])[1:]}"

    def _body(self, data: bytes) -> str:
        try:
            name, length, fields = self._message(data)
        except CodecError as error:
            return _undecoded(error, data)
        return f'{{"message": "{name}", "fields": {fields}{self._origin(data[length:])}}}'

    def _origin(self, trailer: bytes) -> str:
        """The `origin` member, if a gateway appended an Origin to the command."""
        if int.from_bytes(trailer[SBE_TEMPLATE], "little") == Origin.TEMPLATE_ID:
            with suppress(CodecError):
                return f', "origin": {self._message(trailer)[2]}'
        return ""

    def _message(self, data: bytes) -> tuple[str, int, str]:
        """Name, length and fields of the message at the start of the bytes."""
        head = data[:SBE_HEADER_BYTES]
        name, length, write = self._cache.get(head, ("", 0, None))
        if write is not None and len(data) >= length:
            with suppress(ValueError, KeyError):  # the slow path below names the invalid field
                return name, length, write(data, SBE_HEADER_BYTES)
        version = int.from_bytes(head[SBE_VERSION], "little")
        message = (self._schemas.get(version) or self._schemas[max(self._schemas)]).decode(data)
        name, length = type(message).__qualname__, message.encoded_length
        if (write := json_writer(type(message), message.acting_version)) is not None:
            self._cache[head] = name, length, write
        return name, length, json_text(message)


def _undecoded(error: CodecError, data: bytes) -> str:
    return json.dumps({"error": str(error), "bytes": data.hex()})
