"""A remote follower's wait for its next poll."""

from collections.abc import Callable

from seriatim._core.waiter import Waiter


class RemoteWakeup:
    """The `Wakeup` of a remote follower. A poll is due when `waiter` is woken, or in `due_s()` seconds."""

    def __init__(self, waiter: Waiter, due_s: Callable[[], float]) -> None:
        self._waiter, self._due_s = waiter, due_s

    def wait(self, timeout_s: float) -> None:
        self._waiter.wait(max(min(timeout_s, self._due_s()), 0.0))

    def wake(self) -> None:
        self._waiter.wake()

    def fileno(self) -> int:
        return self._waiter.fileno()

    def clear(self) -> None:
        self._waiter.clear()

    def arm(self) -> None:
        self._waiter.arm(self._due_s())

    def close(self) -> None:
        """Do nothing: the waiter is closed with its last reference."""
