from typing import Self, final

__all__ = ["CopyPlanner"]

@final
class CopyPlanner:
    """The state machine in `cluster/src/catch_up.rs`. Its enums are passed as lower-case words."""

    def __new__(cls, purpose: str, timing_ns: list[int]) -> Self:
        """`timing_ns` has the fields of `Timing`, in their order."""

    def step(self, now_ns: int, first_index: int, last_index: int) -> tuple[str, int]:
        """The next step towards these missing blocks, and its argument or 0."""

    def surveyed(
        self, offers: list[tuple[int, str, int, int]], members: int, is_member: bool, own_snapshot: int
    ) -> None:
        """Begin a round. An offer has a peer's id, role, first block and newest snapshot."""

    def report(self, outcome: str) -> None: ...
