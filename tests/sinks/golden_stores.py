"""Unpacks the stores that released versions wrote."""

import tarfile
from pathlib import Path


def unpack(name: str, folder: Path) -> Path:
    with tarfile.open(Path(__file__).with_name("golden") / f"{name}.tar.xz") as archive:
        for member in filter(tarfile.TarInfo.isfile, archive):
            content = archive.extractfile(member)
            assert content is not None
            (folder / member.name).parent.mkdir(parents=True, exist_ok=True)
            (folder / member.name).write_bytes(content.read())
    return folder
