"""Decodes a journal's commands with the schemas stored in that journal, not those of this release."""

from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import Any

from seriatim.dataset._command_fields import command_fields
from seriatim.journal import Meta
from seriatim.schemas import CodecError
from seriatim.schemas._origin import split_origin
from seriatim.schemas.dynamic import load
from seriatim.schemas.schema import Message

SBE_VERSION = slice(6, 8)
_load = lru_cache(maxsize=8)(load)
"""A cached `load`, because loading a schema takes longer than a short dump."""


class CommandDecoder:
    """Decodes the command frames of the journal in `folder`. Raises `JournalError` if there is none, and `CodecError`
    if one of its schemas is unreadable.
    """

    def __init__(self, folder: Path) -> None:
        with Meta(folder) as meta:
            self._schemas = {version: _load(ir) for version, ir in meta.schemas().items()}

    def command(self, frame: bytes) -> dict[str, Any]:
        """The fields of `Command`, the body's name as `message`, its values as `fields` and, if a gateway added one,
        `origin`. A probe's service record is `record`, in place of its payload. An undecodable frame gives `error` and
        its bytes in hexadecimal, so that a dump can continue.
        """
        decoded: dict[str, Any] = {}
        rest = frame
        try:
            header = self.message(frame)
            if (name := type(header).__qualname__) != "Command":
                raise CodecError("not a command frame", message=name)
            decoded, rest = header.as_json(), frame[header.encoded_length :]
            command, origin = split_origin(rest)
            body = self.message(command)
            decoded |= {"message": type(body).__qualname__, "fields": command_fields(body)}
        except CodecError as error:
            return decoded | {"error": str(error), "bytes": rest.hex()}
        if origin:
            with suppress(CodecError):
                decoded["origin"] = self.message(origin).as_json()
        fields = decoded["fields"]
        if decoded["message"] == "Publish" and not fields["topic"] and fields["payload"]:
            with suppress(CodecError):
                decoded["record"] = self._service_record(bytes.fromhex(fields["payload"]))
                fields["payload"] = None
        return decoded

    def _service_record(self, payload: bytes) -> dict[str, Any]:
        record = self.message(payload)
        name, fields, rest = type(record).__qualname__, record.as_json(), payload[record.encoded_length :]
        if name == "ServiceStarted":
            fields["reserved"] = [topic for topic in rest.decode(errors="replace").split("\0") if topic]
        elif name == "ServiceFailure":
            fields["error"] = rest.decode(errors="replace")
        elif name == "ServiceState":
            fields["part_bytes"] = len(rest)
        elif name not in ("ServiceSettled", "ServiceMark", "ManageService"):
            raise CodecError("not a service record", message=name)
        return {"message": name, "fields": fields}

    def message(self, data: bytes) -> Message:
        """The message at the start of the bytes, in the oldest schema that covers its version, or else the newest."""
        version = int.from_bytes(data[SBE_VERSION], "little")
        nearest = min((stored for stored in self._schemas if stored >= version), default=max(self._schemas))
        return self._schemas[nearest].decode(data)
