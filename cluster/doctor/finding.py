"""The result of one check."""

from typing import Literal, NamedTuple

Result = Literal["ok", "warning", "fault", "unchecked"]


class Finding(NamedTuple):
    """A measurement, and what to change unless it is ok."""

    check: str
    result: Result
    detail: str
    remedy: str = ""
    peer: int | None = None
    """The node at the far end of the path that was measured."""
