from typing import Any, TypeAlias, final

from numpy.typing import NDArray

__all__ = ["Heads", "find", "scan"]

_Position: TypeAlias = tuple[int, int]
_Entry: TypeAlias = tuple[int, int, int, str, int, list[tuple[str, int, str, int, int, int]]]

@final
class Heads:
    """The seq and index of each owner's newest statement entry. See `recorder/src/statements.rs`."""

    @staticmethod
    def after(seq: int, funds: str | None) -> Heads: ...
    @staticmethod
    def decode(data: bytes) -> Heads: ...
    def encode(self) -> bytes: ...
    def of(self, owner: str) -> _Position: ...
    def replay(self, attribution: bytes) -> None: ...
    def append(self, attribution: bytes, rows: NDArray[Any]) -> list[tuple[_Position, bytes]]: ...

def find(chunk: bytes, owner: str, position: _Position) -> tuple[_Entry, _Position] | None:
    """The owner's entry at `position` if the chunk has it, with the position of the previous one."""

def scan(attribution: bytes, rows: NDArray[Any], owner: str) -> list[tuple[_Position, _Entry]]:
    """An owner's entries in a record, oldest first."""
