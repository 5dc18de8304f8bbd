from typing import Self, final

__all__ = ["SHARES_SOCKETS_TYPE_ID", "Resolver", "Route", "channel_to_source", "on_same_flow", "response_channel"]

SHARES_SOCKETS_TYPE_ID: int
"""Type of the counter of a driver whose publications can send from a subscription's socket."""

@final
class Route:
    """A server's channel after the lookup of its names."""

    @property
    def channel(self) -> str: ...
    @property
    def responses(self) -> str:
        """The default response channel."""
    @property
    def can_share_socket(self) -> bool:
        """True if requests may be sent from the socket of `responses`."""

@final
class Resolver:
    """Finds a channel's route in the background. No method blocks. A process shares the last known routes."""

    def __new__(cls, channel: str) -> Self: ...
    def route(self) -> Route | None:
        """Return the route for a new connection, or None if it must wait. Raises LookupError if none was ever found."""
    @property
    def is_slow(self) -> bool: ...
    def confirm(self, in_use: Route | None) -> None:
        """Record that the server responds on this route, so that new connections begin with it."""
    def has_changed(self, in_use: Route | None) -> bool:
        """Repeat the lookup at intervals, and return True once the route differs from the one in use."""

def response_channel(request_channel: str, /) -> str:
    """Return the default response channel: IPC for IPC requests, and for UDP an ephemeral port on the local address
    that requests leave from. A host name makes it block, and may raise LookupError.
    """

def on_same_flow(response_channel: str) -> str:
    """Return a response channel that asks for responses at the source of the requests."""

def channel_to_source(response_channel: str, source_identity: str) -> str | None:
    """Return the channel to a request image's source, if `response_channel` asks for responses there."""
