"""The file of the message log. It is only diagnostic, so trading continues if it cannot be written."""

from datetime import UTC, datetime
from typing import BinaryIO

from seriatim._common.log import Log
from seriatim.gateways.fix.message import format_value

log = Log("seriatim.fix")


class MessageFile:
    """Appends lines to an unbuffered file. Lines that cannot be written are dropped; the gap is reported in the
    gateway's log, and marked in the file as soon as writing succeeds again."""

    def __init__(self, file: BinaryIO) -> None:
        self._file = file
        self._dropped = 0
        self._ends_mid_line = False

    def write(self, lines: bytes) -> None:
        """Append complete lines. Never raises OSError."""
        if self._dropped and not self._mark_gap():
            self._dropped += lines.count(b"\n")
            return
        rest, error = self._append(lines)
        if rest:
            self._dropped = rest.count(b"\n")
            log.error("message log write failed, leaving a gap; trading continues", error=error)

    def switch_to(self, file: BinaryIO) -> None:
        """Close the current file, and append to `file` from now on."""
        self.close()
        self._file = file

    def close(self) -> None:
        """Close the file."""
        if self._dropped and not self._mark_gap():
            log.error("the message log ends in a gap", messages=self._dropped)
        try:
            self._file.close()
        except OSError as error:  # network file systems report a full disk here
            log.error("the end of the message log may be missing", error=str(error))

    def _mark_gap(self) -> bool:
        start = "\n" if self._ends_mid_line else ""
        rest, _ = self._append(
            f"{start}{format_value(datetime.now(UTC))} ! {self._dropped} messages are missing\n".encode()
        )
        if not rest:
            log.warning("message log resumed after a gap", messages=self._dropped)
            self._dropped = 0
        return not rest

    def _append(self, data: bytes) -> tuple[bytes, str]:
        """Write `data`. Return the bytes that could not be written, and the error."""
        while data:
            try:
                count = self._file.write(data)
            except OSError as error:
                return data, str(error)
            if not count:
                return data, "the file accepts no data"
            self._ends_mid_line, data = data[count - 1 : count] != b"\n", data[count:]
        return b"", ""
