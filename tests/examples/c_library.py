"""Builds the Rust and C clients, and calls the C library through its header."""

import os
import re
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Self

import cffi
import numpy as np

from seriatim.engine import COMMAND, EVENT
from tests import cargo

ROOT = Path(__file__).parents[2]
INCLUDE = ROOT / "client/c/include"


def build() -> tuple[Path, Path]:
    """Build the Rust example and the C library, and return their paths."""
    files = cargo.build("--example=trade", "--lib")
    return files["trade"], files["libseriatim_c.so"]


def compile_program(source: Path, library: Path, folder: Path) -> Path:
    """Compile a C program against the library, and return its path."""
    link = f"-L{library.parent}", "-lseriatim_c", f"-Wl,-rpath,{library.parent}", "-o", folder / source.stem
    strict = "-std=c11", "-Wall", "-Wextra", "-Wpedantic", "-Werror"
    subprocess.run(["cc", *strict, source, f"-I{INCLUDE}", *link], check=True)
    return folder / source.stem


class Failure(Exception):
    """A status other than OK, with its details."""

    def __init__(self, status: str, message: str, error: Any) -> None:
        super().__init__(f"{status}: {message}")
        self.reason, self.numbers = error.reason, (error.first, error.last)


class Library:
    """The C library in this process."""

    def __init__(self, path: Path) -> None:
        header = re.sub(r"#(include|pragma).*", "", (INCLUDE / "seriatim.h").read_text())
        self.ffi = cffi.FFI()
        self.ffi.cdef(subprocess.check_output(["cc", "-std=c11", "-E", "-P", "-"], input=header, text=True))
        self.lib: Any = self.ffi.dlopen(str(path))

    def constants(self, prefix: str) -> dict[str, int]:
        """The members of an enum, without their prefix."""
        return {name.removeprefix(prefix): getattr(self.lib, name) for name in dir(self.lib) if name.startswith(prefix)}

    def check(self, status: int) -> None:
        """Raise Failure unless the status is OK."""
        if status != self.lib.SERIATIM_STATUS_OK:
            error = self.lib.seriatim_last_error()
            assert error.status == status
            names = {value: name for name, value in self.constants("SERIATIM_STATUS_").items()}
            raise Failure(names[status], self.ffi.string(error.message).decode(), error)

    @contextmanager
    def config(self, **settings: Any) -> Iterator[Any]:
        """A `SeriatimConfig` with these fields."""
        ffi, buffers = self.ffi, []

        def to_c(value: Any) -> Any:
            match value:
                case str() | Path() | bytes():
                    buffers.append(ffi.new("char[]", os.fsencode(value)))
                case list():
                    buffers.append(ffi.new("char *[]", [*map(to_c, value), ffi.NULL]))
                case _:
                    return value
            return buffers[-1]

        config = ffi.new("SeriatimConfig *", self.lib.seriatim_default_config())
        for name, value in settings.items():
            setattr(config, name, to_c(value))
        yield config

    def connect(self, instance: int | None = None, **settings: Any) -> "CClient":
        """Connect, or resume an `instance`, with these fields of a `SeriatimConfig`."""
        client = self.ffi.new("SeriatimClient **")
        with self.config(**settings) as config:
            if instance is None:
                self.check(self.lib.seriatim_connect(config, client))
            else:
                self.check(self.lib.seriatim_resume(config, instance, client))
        return CClient(self, client[0])


class CClient:
    """A `SeriatimClient`. As a context manager it frees the client."""

    def __init__(self, library: Library, pointer: Any) -> None:
        self.library, self.ffi, self.pointer = library, library.ffi, pointer

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.run("free")

    def run(self, function: str, *arguments: Any) -> None:
        """Call `seriatim_<function>` on this client."""
        self.library.check(getattr(self.library.lib, f"seriatim_{function}")(self.pointer, *arguments))

    def get(self, function: str, result_type: str, *arguments: Any) -> Any:
        """Like `run`, and return the value that the function writes to its last argument."""
        result = self.ffi.new(f"{result_type} *")
        self.run(function, *arguments, result)
        return result[0]

    def rows(self, commands: np.ndarray) -> Any:
        """Return a C pointer to an array of COMMAND rows."""
        assert commands.dtype == COMMAND
        return self.ffi.from_buffer("SeriatimCommand[]", commands)

    def events(self, function: str, *arguments: Any, capacity: int = 1024) -> np.ndarray:
        """Return the events of `call`, `call_sbe` or `poll`."""
        events = np.zeros(capacity, EVENT)
        buffer = self.ffi.from_buffer("SeriatimEvent[]", events)
        return events[: self.get(function, "size_t", *arguments, buffer, capacity)]

    def send(self, commands: np.ndarray) -> range:
        """Send rows, and return the command numbers of those that were sent."""
        sent = self.ffi.new("size_t *")
        first = self.get("send", "uint64_t", self.rows(commands), len(commands), sent)
        return range(first, first + sent[0])

    def next_events(self) -> np.ndarray:
        """Wait for events, and return them."""
        assert self.get("wait", "bool", 60 * 10**9)
        return self.events("poll")
