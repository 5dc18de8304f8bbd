from typing import Self, final

__all__ = ["Waiter"]

@final
class Waiter:
    """Lets one thread wait until a subscription of an Aeron client has data, or an image comes or goes. While a sender
    wakes nobody, waits end within a millisecond. The end of back pressure wakes nobody.
    """

    def __new__(cls) -> Self: ...
    def attach(self, counter_gate: int) -> None:
        """See `seriatim.aeron._waiter.attach_waiter`."""

    def wait(self, timeout_s: float | None) -> None:
        """Block until there has been a wake-up since the last wait, or a signal arrives. Poll until the subscriptions
        are empty before the next wait.
        """

    def wake(self) -> None:
        """End the current wait, or else the next. Any thread may call this."""

    def fileno(self) -> int:
        """Return a descriptor for an event loop. When it is readable: `clear`, poll until empty, and `arm`."""

    def clear(self) -> None:
        """Make the descriptor unreadable until the next wake-up."""

    def arm(self, timeout_s: float | None) -> None:
        """Make the descriptor readable after `timeout_s` at the latest, in place of an earlier timeout."""
