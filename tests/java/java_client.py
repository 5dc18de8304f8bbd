"""Builds the Java client's jar, and runs Java programs against it. `tests/conftest.py` has the fixture `java`.

with JavaProgram(HERE / "Example.java", "an argument") as program:
    program.expect("ready")
    program.send("go")
    lines = program.finish()
"""

import fcntl
import hashlib
import os
import shutil
import subprocess
import tempfile
import threading
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from queue import Empty, SimpleQueue
from typing import Self

import pytest

from tests.cargo import JAVA_CRATE, ROOT
from tests.java_programs import BUILD, require_jdk
from tests.waiting import TIMEOUT_S

PROJECT = ROOT / "client/java"
BUILD_TIMEOUT_S = 2_400
"""A plain `pytest` may have to compile the Rust crates and Aeron."""
CHECKED = ("-ea", "-Xcheck:jni", "-XX:+UseSerialGC")
"""The JVM's options in tests. It prints a warning for each misuse of JNI."""


@contextmanager
def build_lock() -> Iterator[None]:
    """Exclude the other workers from Maven's directory and the cache. Skips the test without a JDK or Maven."""
    require_jdk()
    BUILD.mkdir(parents=True, exist_ok=True)
    with (BUILD / "client.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def build(*command: str | Path, folder: Path = ROOT) -> None:
    """Run a build tool. Cargo would compile crates again if `CC` differed: see tests/cargo.py."""
    result = subprocess.run(["env", "--unset=CC", *command], cwd=folder, capture_output=True, text=True, check=False)
    if result.returncode and "Could not transfer" in result.stdout:
        pytest.skip(f"Maven cannot get the jars: {result.stdout.strip()[:300]}")
    assert result.returncode == 0, result.stdout + result.stderr


def cargo_build(profile: str, *targets: str) -> Path:
    """Build targets of the JNI crate as Maven does, and return the directory of the results."""
    build("cargo", "build", "--locked", "--profile", profile, "--package", JAVA_CRATE, "--target-dir=target", *targets)
    return ROOT / "target" / profile


@cache
def jar(profile: str = "quick") -> Path:
    """Return the client's jar. It is cached for all workers and runs, until one of its inputs changes."""
    with build_lock():
        library = cargo_build(profile) / "libseriatim_java.so"
        sources = (*sorted((PROJECT / "src").rglob("*.java")), *sorted((ROOT / "schemas").glob("*.xml")))
        cached = BUILD / f"client-{profile}-{_digest(library, PROJECT / 'pom.xml', *sources)}.jar"
        if not cached.exists():
            for stale in (*BUILD.glob(f"client-{profile}-*.jar"), *(PROJECT / "target").glob("*.jar")):
                stale.unlink()
            build("mvn", "-q", "-B", f"-Dcargo.profile={profile}", "package", folder=PROJECT)
            [built] = (PROJECT / "target").glob("*.jar")
            Path(shutil.copy(built, BUILD / "client.new")).rename(cached)
        return cached


@cache
def class_path(source: Path, profile: str = "quick", jars: tuple[Path, ...] = ()) -> str:
    """Compile a source file, with those beside it that it uses, and return the class path that runs it."""
    libraries = ":".join(map(str, (jar(profile), *jars)))
    with build_lock():
        classes = BUILD / f"{source.stem}-{_digest(jar(profile), *sorted(source.parent.glob('*.java')))}"
        if not classes.exists():
            partial = tempfile.mkdtemp(dir=BUILD)
            build(
                "javac",
                "-Xlint:all,-try",
                "-Werror",
                "-cp",
                libraries,
                "-sourcepath",
                source.parent,
                "-d",
                partial,
                source,
            )
            Path(partial).rename(classes)
    return f"{classes}:{libraries}"


def _digest(*files: Path) -> str:
    return hashlib.sha256(b"".join(map(Path.read_bytes, files))).hexdigest()[:16]


class JavaProgram:
    """The class of a source file in a JVM, with the client's jar. Leaving the `with` block kills it."""

    def __init__(
        self,
        source: Path,
        *arguments: object,
        environment: Mapping[str, str] | None = None,
        jars: Sequence[Path] = (),
        options: Sequence[str] = CHECKED,
        profile: str = "quick",
    ) -> None:
        command = ["java", *options, "-cp", class_path(source, profile, tuple(jars)), source.stem, *map(str, arguments)]
        self._errors = tempfile.TemporaryFile("w+")  # noqa: SIM115
        self._lines: SimpleQueue[str | None] = SimpleQueue()
        self.process = subprocess.Popen(
            command,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=self._errors,
            env={**os.environ, **(environment or {})},
            text=True,
        )
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def line(self) -> str:
        """Return the next line of its output."""
        line = self._next_line()
        assert line is not None, f"the program has ended:\n{self._error_output()}"
        return line

    def expect(self, line: str) -> None:
        """Fail unless this is the next line of its output."""
        assert self.line() == line

    def send(self, line: object = "") -> None:
        """Write a line to its input."""
        print(line, file=self.process.stdin, flush=True)

    def finish(self) -> list[str]:
        """Wait until it has exited with status 0, and return its remaining lines."""
        lines = list(iter(self._next_line, None))
        assert self.process.wait(TIMEOUT_S) == 0, "\n".join((*lines, self._error_output()))
        return lines

    def _next_line(self) -> str | None:
        try:
            return self._lines.get(timeout=2 * TIMEOUT_S)  # the program's own waits end first, and say more
        except Empty:
            raise AssertionError(f"the program hangs:\n{self._error_output()}") from None

    def _read(self) -> None:
        for line in self.process.stdout or ():
            self._lines.put(line.rstrip("\n"))
        self._lines.put(None)

    def _error_output(self) -> str:
        return os.pread(self._errors.fileno(), 20_000, 0).decode(errors="replace")

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self._reader.join(TIMEOUT_S)
        with self.process, self._errors:
            pass
