from collections.abc import Sequence
from typing import Self, final

from typing_extensions import Buffer

from seriatim._core.replica import Replica

__all__ = ["Dump"]

@final
class Dump:
    """Writes the selected messages of blocks as JSON lines, for `seriatim journal dump`."""

    def __new__(cls, *, first_seq: int, last_seq: int, count: int, include_idle_ticks: bool, is_raw: bool) -> Self: ...
    def new_headers(self, blocks: Buffer) -> list[int]:
        """The SBE headers in these blocks that have no layout, as little-endian integers."""

    def add_layout(
        self,
        header: int,
        name: str,
        fields: Sequence[tuple[str, int, int, str, int | None, Sequence[str | None]]],
        suffix: str,
    ) -> None: ...
    def write(self, blocks: Buffer, replica: Replica | None) -> None:
        """Write the messages of the next blocks. A replica executes them, and their events are written too."""

    def take(self) -> tuple[bytes, list[tuple[int, bytes]]]:
        """Return the lines written since the last call, even if `write` has raised. Also return the commands that no
        layout could decode, each with the offset at which the caller must insert its JSON.
        """

    @property
    def written(self) -> int:
        """The number of messages written."""

    @property
    def last_written(self) -> int:
        """The seq of the last message written."""
