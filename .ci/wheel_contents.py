"""Checks that a wheel can be shipped: it has the licences of what is compiled in, and runs on an old enough glibc.

Usage: python wheel_contents.py FILE.whl
"""

import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from zipfile import ZipFile

GLIBC_MAX = 2, 34
"""That of Red Hat Enterprise Linux 9 and Amazon Linux 2023."""
LICENCE_FILES = "LICENSE", "THIRD-PARTY-NOTICES", "RUST-STANDARD-LIBRARY.html"
CRATE_PATH = re.compile(rb"/registry/src/[\w.-]+/([\w-]+)-(\d+\.\d+\.\d+)[\w.+-]*/src/")
"""A crate's source file, as a panic names it. This finds most linked crates without asking Cargo."""


def glibc_faults(name: str, library: bytes) -> Iterator[str]:
    with tempfile.NamedTemporaryFile() as file:
        Path(file.name).write_bytes(library)
        symbols = subprocess.check_output(["nm", "--dynamic", "--undefined-only", file.name], text=True)
    for symbol, major, minor in re.findall(r"(\w+)@GLIBC_(\d+)\.(\d+)", symbols):
        if (int(major), int(minor)) > GLIBC_MAX:
            yield f"{name} needs glibc {major}.{minor} for {symbol}. Avoid that symbol, or build on an older system."


def faults(wheel: ZipFile) -> Iterator[str]:
    files = {name: wheel.read(name) for name in wheel.namelist()}
    licences = {name.partition(".dist-info/licenses/")[2]: content for name, content in files.items()}
    libraries = {name: content for name, content in files.items() if content.startswith(b"\x7fELF")}
    if not libraries:
        yield "The wheel has no native library."
    yield from (f"The wheel lacks the licence file {name}." for name in LICENCE_FILES if not licences.get(name))
    components = {"Aeron"}
    for name, library in libraries.items():
        yield from glibc_faults(name, library)
        components |= {f"{crate.decode()} v{version.decode()}" for crate, version in CRATE_PATH.findall(library)}
    notices = licences.get("THIRD-PARTY-NOTICES", b"").decode(errors="replace")
    yield from (f"The notices lack {name}." for name in sorted(components) if f"\n======== {name}" not in notices)


if __name__ == "__main__":
    sys.exit("\n".join(faults(ZipFile(sys.argv[1]))) or None)
