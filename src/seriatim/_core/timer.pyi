from typing import Self, final

__all__ = ["PollTimer"]

@final
class PollTimer:
    """Owns a descriptor that is readable when the next poll is due. The first poll is due immediately."""

    def __new__(cls) -> Self: ...
    def fileno(self) -> int: ...
    def rearm(self, has_worked: bool) -> None:
        """Schedule the next poll: at once after work, and otherwise after a delay that doubles up to 1 ms."""
