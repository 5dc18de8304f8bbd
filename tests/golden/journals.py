"""The golden journals, and the results that were recorded with them."""

import tarfile
from pathlib import Path

HERE = Path(__file__).parent
KEY = b"golden"
NAMES = sorted(path.name.removesuffix(".tar.xz") for path in HERE.glob("*.tar.xz"))


def unpacked(name: str, into: Path) -> Path:
    return unpack(HERE / f"{name}.tar.xz", into / "journal")


def unpack(file: Path, folder: Path) -> Path:
    folder.mkdir()
    with tarfile.open(file) as archive:
        for member in archive:
            content = archive.extractfile(member)
            assert content is not None
            (folder / member.name).write_bytes(content.read())
    return folder


def recorded_results(name: str) -> dict[str, str]:
    """Return the results recorded when the journal was written."""
    return dict(line.split() for line in (HERE / f"{name}.txt").read_text().splitlines())
