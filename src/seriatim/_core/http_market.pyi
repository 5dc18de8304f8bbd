from collections.abc import Sequence
from typing import Self, final

from typing_extensions import Buffer

from seriatim._core.marketdata import Books
from seriatim._core.waiter import Waiter

__all__ = ["MarketGateway", "Subscribers"]

@final
class MarketGateway:
    """One thread runs the WebSocket loop, one maintains the books, and any other may query them.

    A query returns JSON, or None while market data are unavailable. It raises KeyError for an unknown symbol.
    """

    def __new__(
        cls,
        listener: int | None,
        tls: tuple[bytes, bytes, bytes | None] | None,
        key_hashes: Sequence[bytes],
        per_second: int,
        public: tuple[int, int] | None = None,
    ) -> Self:
        """Take over the descriptor of a non-blocking listening socket, even on failure. Raises ConfigError.

        `tls` is the certificate chain, the key, and the clients' authorities, as PEM. A client is sent `per_second`
        messages per instrument unless it requests another rate. `public` is the maximum number of clients without a
        key, in total and per address.
        """

    def run(self, feed: Waiter) -> None:
        """Run in the calling thread until the gateway is stopped."""

    def replace_keys(self, key_hashes: list[bytes]) -> None:
        """Accept only these keys, and close the WebSockets that use any other key."""

    def change_customer_keys(self, changes: list[tuple[bytes, bool]]) -> None:
        """Accept (True) or revoke the keys with these hashes, in this order."""

    def lookups(self) -> int:
        """Return the number of clients so far that have presented an unknown key. They wait for `end_lookups`."""

    def end_lookups(self, count: int) -> None:
        """Let the first `count` of those clients continue, with the keys that have been passed so far."""

    def replace_tls(self, pems: tuple[bytes, bytes, bytes | None]) -> None:
        """Use these certificates from now on, and close connections that are no longer trusted. Raises ConfigError."""

    def stop(self) -> None: ...
    def set_books(self, books: Books) -> None:
        """Replace the books that are served. Only the gateway may take their updates."""

    def books_changed(self) -> None: ...
    def needs_history(self) -> bool:
        """True if the books are current, but the bars are missing."""

    def load_history(self, snapshot: Buffer) -> None:
        """Load the publisher's price history, unless it is too old to be continued. Raises SnapshotRefused."""

    def subscriber_counts(self) -> tuple[int, int]:
        """The number of subscribers, and the number disconnected as slow consumers."""

    def take_drops(self) -> list[tuple[int, str, str]]:
        """Like `Dispatcher.take_drops`."""

    def book(self, symbol: bytes, depth: int) -> bytes | None: ...
    def trades(self, symbol: bytes, after: int) -> bytes | None: ...
    def bars(self, symbol: bytes, interval_s: int, after: int) -> bytes | None: ...
    def tickers(self) -> bytes | None: ...
    def statistics(self, symbol: bytes) -> bytes | None: ...
    def close(self) -> None:
        """Close the sockets."""

@final
class Subscribers:
    """Clients of a local port, for benchmarks. All subscribe to all instruments, and the slow consumers never read."""

    def __new__(cls, port: int, key: str, clients: int, slow_consumers: int) -> Self: ...
    def run(self, duration_ns: int) -> list[int]:
        """Read for a while. Return the totals of messages, bytes, clients served, slow consumers cut off, and other
        clients lost.
        """
