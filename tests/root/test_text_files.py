"""Text files are read whether they are compressed, have a byte order mark, or use Windows encodings."""

import bz2
import gzip
import io
import lzma
import os
import threading
import zipfile
from importlib import import_module
from pathlib import Path

import pytest

from seriatim._common.text_files import ZSTD, open_text
from seriatim.errors import ConfigError

TEXT = 'name = "Äpfel"\nsecond\n'


def zipped(files: dict[str, str]) -> bytes:
    content = io.BytesIO()
    with zipfile.ZipFile(content, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, text in files.items():
            archive.writestr(name, text)
    return content.getvalue()


COMPRESSORS = {"gzip": gzip.compress, "bzip2": bz2.compress, "xz": lzma.compress, "zstd": import_module(ZSTD).compress}
ENCODED = {
    "utf-8": TEXT.encode(),
    "utf-8 with a BOM": TEXT.encode("utf-8-sig"),
    "utf-16": TEXT.encode("utf-16"),
    "utf-16, big-endian": "\ufeff".encode("utf-16-be") + TEXT.encode("utf-16-be"),
    "utf-16 without a BOM": TEXT.encode("utf-16-le"),
    "windows line endings": TEXT.replace("\n", "\r\n").encode(),
    "old mac line endings": TEXT.replace("\n", "\r").encode(),
    "zip": zipped({"orders.csv": TEXT}),
    "zip from macOS": zipped({"orders.csv": TEXT, "__MACOSX/._orders.csv": "x"}),
    "zip in gzip": gzip.compress(zipped({"orders.csv": TEXT})),
    **{name: compress(TEXT.encode()) for name, compress in COMPRESSORS.items()},
    "utf-16 in xz": lzma.compress(TEXT.encode("utf-16")),
}


def read(path: Path, content: bytes, **options: str) -> str:
    path.write_bytes(content)
    with open_text(path, **options) as file:
        return file.read()


@pytest.mark.parametrize("form", ENCODED)
def test_the_same_text_is_read_in_every_format(tmp_path: Path, form: str):
    assert read(tmp_path / "any name", ENCODED[form]) == TEXT


@pytest.mark.parametrize("compressor", [*COMPRESSORS, "zip"])
def test_a_truncated_compressed_file_is_reported(tmp_path: Path, compressor: str):
    long_text = "".join(f"{number}\n" for number in range(9_999))
    content = zipped({"orders.csv": long_text}) if compressor == "zip" else COMPRESSORS[compressor](long_text.encode())
    with pytest.raises(ConfigError, match=r"cut .*corrupt or truncated"):
        read(tmp_path / "cut", content[:-99])


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (b"7z\xbc\xaf\x27\x1c\0\4", "7z archive.*`7z x FILE`"),
        (b"Rar!\x1a\7\1\0", "RAR archive"),
        (b"PAR1\x15\4\x15\x20", "Parquet .*CSV"),
        (zipped({"[Content_Types].xml": "<x/>", "xl/workbook.xml": "<x/>"}), "Excel .*CSV"),
        (zipped({"a.csv": "1", "b.csv": "2"}), "several files.* a.csv, b.csv"),
        ("Äpfel\nBirnen und Ä".encode("cp1252"), "not UTF-8"),
    ],
)
def test_an_unreadable_file_is_reported_with_a_remedy(tmp_path: Path, content: bytes, message: str):
    with pytest.raises(ConfigError, match=f"saved .*{message}"):
        read(tmp_path / "saved", content)


def test_the_wanted_file_is_read_from_an_archive_of_several(tmp_path: Path):
    content = zipped({"A_message_1.csv": "messages", "A_orderbook_1.csv": "book", "ReadMe.txt": "words"})
    assert read(tmp_path / "sample.zip", content, wanted="message") == "messages"


def test_an_os_error_is_not_reported_as_a_corrupt_file(tmp_path: Path):
    with pytest.raises(FileNotFoundError), open_text(tmp_path / "nowhere"):
        pytest.fail("there is no such file")


def test_a_pipe_is_read_as_a_file(tmp_path: Path):
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    writer = threading.Thread(target=pipe.write_bytes, args=(gzip.compress(TEXT.encode()),))
    writer.start()
    with open_text(pipe) as file:
        assert file.read() == TEXT
    writer.join()


def test_a_zip_archive_in_a_pipe_is_refused_with_a_clear_error(tmp_path: Path):
    """A zip archive's directory is at its end, so reading it requires seeking."""
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    writer = threading.Thread(target=pipe.write_bytes, args=(zipped({"orders.csv": TEXT}),))
    writer.start()
    with pytest.raises(ConfigError, match="from a pipe"), open_text(pipe):
        pytest.fail("it was opened")
    writer.join()
