from collections.abc import Callable, Sequence
from typing import Any, Final, Self, final

from numpy.typing import NDArray
from typing_extensions import Buffer, disjoint_base

from seriatim._core.marketdata import Books
from seriatim._core.waiter import Waiter

__all__ = ["Gateway", "Request", "load_orders", "time_tcp_echo"]

@final
class Gateway:
    """One thread runs the order entry loop, one the market data loop, and a third serves their requests."""

    def __new__(
        cls,
        venue: Any,
        order_sockets: Sequence[int],
        market_sockets: Sequence[int],
        tls: tuple[bytes, bytes, bytes | None] | None,
        logs_messages: bool,
        conductor: Waiter,
    ) -> Self:
        """Take over the descriptors of non-blocking listeners, even on failure.

        `tls` is the certificate chain, the key and the clients' authorities, as PEM.
        """

    def run_orders(self) -> None:
        """Run in the calling thread until the gateway is stopped."""

    def run_market(self, on_failure: Callable[[str], object]) -> None:
        """Like `run_orders`. After a failure it calls `on_failure`, and then starts again."""

    def replace_tls(self, pems: tuple[bytes, bytes, bytes | None]) -> None:
        """Use these certificates from now on, and close connections that are no longer trusted. Raises ConfigError."""

    def stop(self) -> None: ...
    def next_request(self) -> Request | None:
        """Take a loop's request; each wakes `conductor`. Raises LogonRefused if the node refuses the connection."""

    def latencies(self) -> list[tuple[str, int]]:
        """The labels and values of the latency histograms."""

    def serve(self, connection: int) -> None:
        """Serve clients over the connection of a `Request.VenueConnected`."""

    def update_routes(self, venue: tuple[Any, ...]) -> None:
        """Adopt the certificate authorities of `venue`, and the members that it adds to the previous settings."""

    def log_on(self, client: int, admission: Any, claim: Any) -> None: ...
    def renumber(self, claim: Any, next_in: int | None, next_out: int | None) -> None:
        """Set a session's sequence numbers. A `Request.Renumbered` follows within 16 seconds."""

    def add_dictionary(self, text: str) -> None:
        """Append a dictionary in the format of `gateways/fix/src/session/dictionary.rs` to the configured ones."""

    def admit_subscriber(self, client: int, admission: Any) -> None: ...
    def log_out(self, client: int, reason: str) -> None:
        """Send the client a Logout with this text."""

    def refuse(self, client: int, reason: str) -> None:
        """Close the connection without a Logout. `reason` is for the gateway's log."""

    def deliver_events(self, client: int, session: int, first: int, epoch: int, rows: Buffer, commands: Buffer) -> None:
        """Supply a session's events of one epoch and its own commands, both in a recorder's format."""

    def report_events_gone(self, client: int, session: int, first: int) -> None:
        """Report that the recorder lacks events of the `Request.Events` that began with `first`."""

    def deliver_checkpoint(self, client: int, session: int, event: int, checkpoint: bytes) -> None:
        """Supply the result of a `Request.Checkpoint`. Raises a SeriatimError if it cannot be decoded."""

    def deliver_sources(self, client: int, sources: Sequence[Any], newest_session: int) -> None:
        """Supply the sources of a drop copy session, and the highest id of any FIX session."""

    def update_instruments(self, rows: NDArray[Any], quote_assets: list[tuple[int, str]]) -> None:
        """Merge a LISTING_WITH_MINIMUMS array into the instrument table of order entry."""

    def finish_lookup(self, has_failed: bool) -> None:
        """Complete the `Request.Instruments`, after any update. It has failed if no recorder has responded."""

    def set_market_minimums(self, rows: NDArray[Any] | None) -> None:
        """Set the minimums that the market data port lists. After None, its security lists wait for the next call."""

    def set_books(self, books: Books) -> None:
        """Replace the books that are served. Another thread feeds them, and leaves their updates to the gateway."""

    def books_changed(self) -> None: ...

@disjoint_base
class Request:
    """A request or notification from a loop; `gateways/fix/io/src/conductor.rs` describes each."""

    @final
    class VenueAddresses(Request):
        __match_args__ = ("fields",)
        def __new__(cls, fields: tuple[Any, ...]) -> Self: ...
        fields: Final[tuple[Any, ...]]

    @final
    class VenueConnected(Request):
        __match_args__ = ("connection",)
        def __new__(cls, connection: int) -> Self: ...
        connection: Final[int]

    @final
    class VenueLost(Request):
        __match_args__ = ()
        def __new__(cls) -> Self: ...

    @final
    class VenueUnreachable(Request):
        __match_args__ = ("reason",)
        def __new__(cls, reason: str) -> Self: ...
        reason: Final[str]

    @final
    class Admit(Request):
        __match_args__ = ("client", "logon", "address")
        def __new__(cls, client: int, logon: bytes, address: str) -> Self: ...
        client: Final[int]
        logon: Final[bytes]
        address: Final[str]

    @final
    class AdmitSubscriber(Request):
        __match_args__ = ("client", "logon", "address")
        def __new__(cls, client: int, logon: bytes, address: str) -> Self: ...
        client: Final[int]
        logon: Final[bytes]
        address: Final[str]

    @final
    class Events(Request):
        __match_args__ = ("client", "session", "first", "last")
        def __new__(cls, client: int, session: int, first: int, last: int) -> Self: ...
        client: Final[int]
        session: Final[int]
        first: Final[int]
        last: Final[int]

    @final
    class Checkpoint(Request):
        __match_args__ = ("client", "session", "event")
        def __new__(cls, client: int, session: int, event: int) -> Self: ...
        client: Final[int]
        session: Final[int]
        event: Final[int]

    @final
    class Instruments(Request):
        __match_args__ = ()
        def __new__(cls) -> Self: ...

    @final
    class LogLines(Request):
        __match_args__ = ("lines",)
        def __new__(cls, lines: bytes) -> Self: ...
        lines: Final[bytes]

    @final
    class SessionOpen(Request):
        __match_args__ = ("client", "session", "is_accepted")
        def __new__(cls, client: int, session: int, is_accepted: bool) -> Self: ...
        client: Final[int]
        session: Final[int]
        is_accepted: Final[bool]

    @final
    class Renumbered(Request):
        __match_args__ = ("error",)
        def __new__(cls, error: str | None) -> Self: ...
        error: Final[str | None]

    @final
    class Closed(Request):
        __match_args__ = ("client", "reason", "unauthenticated")
        def __new__(cls, client: int, reason: str, unauthenticated: str | None) -> Self: ...
        client: Final[int]
        reason: Final[str]
        unauthenticated: Final[str | None]

def load_orders(
    port: int, comp_ids: tuple[str, str], symbol: str, window: int, duration_ns: int, latencies_ns: NDArray[Any]
) -> tuple[int, int, int, int]:
    """Log on to a local port with (SenderCompID, TargetCompID), and send orders that rest, up to `window` at once.

    Returns the numbers of reports and of fills, the nanoseconds elapsed, and the number of latencies.
    """

def time_tcp_echo(duration_ns: int) -> list[int]:
    """Time a bare echo over loopback TCP, and return each round trip in nanoseconds."""
