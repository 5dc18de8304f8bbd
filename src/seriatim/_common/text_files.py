"""Reads text files in common encodings: plain or compressed, UTF-8 or UTF-16, with or without a byte-order mark.

The format is detected from the first bytes, never from the file name.
"""

import codecs
import io
import lzma
import sys
import zlib
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from importlib import import_module
from pathlib import Path
from typing import Any, BinaryIO, TextIO

from seriatim._common.deferred import zipfile
from seriatim.errors import ConfigError

PEEK_BYTES = 8
NAMES_SHOWN = 5
ENCRYPTED = 1
"""Encryption bit in the flags of a zip member."""
NESTING_MAX = 4
"""Maximum nesting of compressed files."""

BYTE_ORDER_MARKS = {codecs.BOM_UTF8: "utf-8-sig", codecs.BOM_UTF16_LE: "utf-16", codecs.BOM_UTF16_BE: "utf-16"}
ZSTD = "compression.zstd" if sys.version_info >= (3, 14) else "backports.zstd"
DECOMPRESSORS = {b"\x1f\x8b": "gzip", b"BZh": "bz2", b"\xfd7zXZ\0": "lzma", b"\x28\xb5\x2f\xfd": ZSTD}
"""Decompression module by magic number; each has an `open`."""
ZIP = b"PK\x03\x04"
UNSUPPORTED_FORMATS = {
    b"7z\xbc\xaf\x27\x1c": "a 7z archive: unpack it (`7z x FILE`), and use the extracted file",
    b"Rar!": "a RAR archive: unpack it, and use the extracted file",
    b"PAR1": "a Parquet file: save it as CSV, and use that file",
    b"\xd0\xcf\x11\xe0": "an Excel workbook: save it as CSV, and use that file",
}


OpenCallback = Callable[[BinaryIO], None]
"""Called with the raw file, before any decompression. The file's offset shows how much has been read."""


@contextmanager
def open_text(
    path: Path, *, errors: str = "strict", wanted: str = "", on_open: OpenCallback | None = None
) -> Iterator[TextIO]:
    """Open a file like `open_binary`, as text with universal newlines. `errors` is passed to the decoder.

    Raises ConfigError, also during reading, if the file is not text or is corrupt or truncated.
    """
    with open_binary(path, wanted=wanted, on_open=on_open) as file:
        try:
            with io.TextIOWrapper(file, encoding=encoding_of(file.peek(PEEK_BYTES)), errors=errors) as text:
                yield text
        except UnicodeDecodeError as error:
            line = error.object[: error.start].count(b"\n") + 1
            raise ConfigError(f"{path} is not UTF-8 text: save it as UTF-8 (line {line}: {error.reason})") from None


@contextmanager
def open_binary(path: Path, *, wanted: str = "", on_open: OpenCallback | None = None) -> Iterator[io.BufferedReader]:
    """Open a file for sequential reading, and decompress it. If a zip archive has several files, the one with `wanted`
    in its name is read.

    Raises ConfigError, also during reading, if the file is corrupt or truncated.
    """
    with ExitStack() as stack:
        try:
            file = stack.enter_context(path.open("rb"))
            if on_open is not None:
                on_open(file)
            yield _decompressed(path, file, wanted, stack)
        except _corruption_errors() as error:
            if isinstance(error, OSError) and error.errno is not None:
                raise  # an I/O error, not corrupt content
            raise ConfigError(f"{path} is a corrupt or truncated compressed file: {error}") from error


def encoding_of(first: bytes) -> str:
    """Detect the encoding from the first bytes of a text."""
    if first[1:4:2] == b"\0\0" and first[0]:
        return "utf-16-le"  # some programs omit the byte-order mark
    return next((encoding for mark, encoding in BYTE_ORDER_MARKS.items() if first.startswith(mark)), "utf-8")


def _decompressed(path: Path, file: Any, wanted: str, stack: ExitStack) -> Any:
    for _ in range(NESTING_MAX):
        head = file.peek(PEEK_BYTES)
        for magic, advice in UNSUPPORTED_FORMATS.items():
            if head.startswith(magic):
                raise ConfigError(f"{path} is {advice}")
        if head.startswith(ZIP):
            if not file.seekable():
                raise ConfigError(f"{path} is a zip archive read from a pipe: save it, and use that file")
            archive = stack.enter_context(zipfile.ZipFile(file))
            file = stack.enter_context(archive.open(_member(path, archive, wanted)))
            continue
        module = next((module for magic, module in DECOMPRESSORS.items() if head.startswith(magic)), None)
        if module is None:
            break
        file = stack.enter_context(import_module(module).open(file))
    return file


def _member(path: Path, archive: "zipfile.ZipFile", wanted: str) -> "zipfile.ZipInfo":
    """Select the member to read. Raises ConfigError if the choice is ambiguous."""
    files = [
        member for member in archive.infolist() if not member.is_dir() and not member.filename.startswith("__MACOSX/")
    ]
    if any(member.filename == "[Content_Types].xml" for member in files):
        raise ConfigError(f"{path} is an Excel workbook: save it as CSV, and use that file")
    if len(files) > 1:
        files = [member for member in files if wanted and wanted in member.filename.lower()]
    if len(files) != 1:
        names = ", ".join(archive.namelist()[:NAMES_SHOWN])
        raise ConfigError(f"{path} holds several files: unpack it, and use one of them (it has {names})")
    if files[0].flag_bits & ENCRYPTED:
        raise ConfigError(f"{path} is a zip archive with a password: unpack it, and use the extracted file")
    return files[0]


def _corruption_errors() -> tuple[type[Exception], ...]:
    """The exceptions that decompressors raise for corrupt or truncated input."""
    zstd = sys.modules.get(ZSTD)
    return EOFError, OSError, zlib.error, lzma.LZMAError, zipfile.BadZipFile, *((zstd.ZstdError,) if zstd else ())


def read_text(file: Path) -> str:
    """The text of a file, whatever its encoding and line ends. Raises ConfigError, OSError."""
    with open_text(file) as stream:
        return stream.read()
