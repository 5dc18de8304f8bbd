from collections.abc import Callable
from typing import Any, Self, TypeAlias, final

from seriatim._core.client import Link
from seriatim._core.http_orders import OrderCodec, OrderTracker

__all__ = ["BODY_BYTES_MAX", "Dispatcher", "Strangers", "Throttle", "message_key"]

BODY_BYTES_MAX: int

_Route: TypeAlias = tuple[bytes, int]
"""The SHA-256 hash of an API key, and the slot of its session."""

_Refusal: TypeAlias = tuple[tuple[int, str, str], float]
"""An HTTP status with its code and message, and the seconds until a retry can succeed, or 0."""

def message_key(secret: str) -> bytes:
    """Return the hash of an API key in a WebSocket message."""

@final
class Throttle:
    """A token bucket whose burst size equals its rate per second; 0 for no limit."""

    def __new__(cls, per_second: int) -> Self: ...
    def take(self, count: int = 1) -> float:
        """Take `count` tokens and return 0, or take none and return the seconds to wait."""

@final
class Strangers:
    """The connections of a port that have not authenticated. A lower number is an older connection."""

    def __new__(cls, capacity: int) -> Self: ...
    def add(self, connection: int, host: str) -> int | None:
        """Add a connection. Above the capacity, remove and return the oldest of the address that has the most."""

    def remove(self, connection: int) -> None: ...

@final
class Dispatcher:
    """Serves the connections of the main port, in one event loop. Only `run` and `on_link_readable` write or call back;
    the other methods schedule `run`.

    `poll` must poll the sessions in the given slots, and then the link. `on_results` follows events that concern
    Python, with a slot and what `OrderTracker.apply_events` would have returned.
    """

    link_connection: int | None
    """The link's connection that the dispatcher may use. While it is None, all requests go to the application."""

    def __new__(
        cls,
        link: Link,
        codec: OrderCodec,
        call_soon: Callable[[Callable[[], None]], object],
        poll: Callable[[list[int]], None],
        on_results: Callable[[int, Any], None],
    ) -> Self: ...
    def run(self) -> None: ...
    def on_link_readable(self) -> None: ...
    def set_silence(self, silence_s: float) -> None: ...
    def tick(self) -> None:
        """Check the timeouts, renew the header Date, and pass stalled orders to the application."""

    def take_drops(self) -> list[tuple[int, str, str]]:
        """For each kind of reason: the connections dropped since the last call, and the last's reason and address."""

    def set_latency_bounds(self, bounds_ns: list[int]) -> None: ...
    def take_counts(self) -> dict[tuple[int, int], tuple[int, int]]:
        """By status and latency bucket: the number of native responses, and the sum of their nanoseconds."""

    def shut_down(self) -> None:
        """Close each connection once it has no request in progress."""

    def is_settled(self) -> bool:
        """Return True if all connections are closed, and their clients have the output and have stopped sending."""

    def close(self) -> None: ...
    def set_key(self, api_key: bytes, scopes: list[str], requests_per_second: int, orders_per_second: int) -> None:
        """Accept the key with this hash, or replace its permissions."""

    def remove_key(self, api_key: bytes) -> None: ...
    def authenticate(self, api_key: bytes | None) -> _Refusal | None: ...
    def check_scope(self, api_key: bytes, scope: str) -> _Refusal | None: ...
    def take_request(self, api_key: bytes) -> _Refusal | None: ...
    def take_orders(self, api_key: bytes, count: int) -> _Refusal | None: ...
    def add_session(self, slot: int, tracker: OrderTracker) -> None: ...
    def remove_session(self, slot: int) -> None: ...
    def watch(self, slot: int) -> None:
        """Call `on_results` after the session's next events."""

    def grant(self, route: _Route) -> None:
        """Let a key's orders bypass the application, as far as its permissions admit them."""

    def take_used(self) -> list[int]:
        """The slots of the sessions whose grants have sent commands since the last call."""
    def revoke_grants(self) -> None: ...
    def send_batch(self, slot: int, tracker: OrderTracker, batch: int) -> tuple[int, int]:
        """Return the number of commands sent, and the number left. Raises SeriatimError."""

    def send_follow_ups(self, slot: int, tracker: OrderTracker) -> None:
        """Send the tracker's follow-up commands, and refuse those that the link does not take. Raises SeriatimError."""

    def deliver(self, tracker: OrderTracker) -> None:
        """Respond to the tracker's complete batches."""

    def add_client(self, protocol: object, socket: int, host: str, port: int) -> int:
        """Begin the life cycle of an accepted socket, and return its id. It may be evicted until it is trusted."""

    def set_transport(self, client: int, write: Callable[[bytes], None], is_closing: Callable[[], bool]) -> None: ...
    def trust(self, client: int) -> None:
        """Record that a client has shown a valid key."""

    def report(self, client: int, reason: str) -> None:
        """Record why a connection is about to be dropped."""

    def receive(self, client: int, data: bytes) -> None: ...
    def end_input(self, client: int) -> None:
        """Close the connection once its complete requests have their responses."""

    def pause_writing(self, client: int, is_paused: bool) -> None: ...
    def disconnect(self, client: int, is_released: bool) -> None:
        """Record the end of a connection. Until it is released, a WebSocket's remaining messages are processed."""

    def relay(self, client: int, is_ready: bool) -> None:
        """Pass all input to `on_body`, from the start of the current request. It is held back unless `is_ready`."""

    def end_relay(self, client: int) -> None:
        """Close a relayed connection, which may be evicted again."""

    def request_body(self, client: int) -> None: ...
    def respond(self, client: int, status: int, headers: list[tuple[bytes, bytes]], body: bytes) -> None: ...
    def upgrade(self, client: int, ping_s: float) -> None:
        """Accept a WebSocket. A client is pinged after `ping_s` of silence, and dropped after twice that."""

    def set_receiving(self, client: int, is_receiving: bool) -> None:
        """Start or stop processing a WebSocket's messages. It stops by itself at one that needs the application."""

    def set_route(self, client: int, route: _Route) -> None:
        """Treat a WebSocket's messages as order entry requests."""

    def expect(self, client: int, batch: int) -> None:
        """Give a batch the next position among a WebSocket's responses."""

    def send_text(self, client: int, text: str) -> None: ...
    def send_close(self, client: int, code: int, reason: str) -> None: ...
