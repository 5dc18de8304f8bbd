"""Settings of a FIX gateway and of its clients."""

import os
import re
from collections import Counter
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Annotated, Any, BinaryIO

from seriatim._common.deltas import DerivedTable
from seriatim._common.numbers import UNITS_NS
from seriatim._common.pickles import loads_older_pickles
from seriatim._common.validation import Range, check_types, from_table, read_toml, typed_tables
from seriatim.auth.users import check_user_name
from seriatim.config import IPC, ClientConfig, check_settings
from seriatim.engine.state.limits import GRACE_MAX_NS
from seriatim.errors import ConfigError
from seriatim.gateways.fix.hours import Hours, read_hours
from seriatim.gateways.settings import (
    OutageTimeout,
    Tls,
    address_of,
    check_distinct,
    check_market_source,
    is_beyond_loopback,
    read_publishers,
    read_tls,
    read_venue,
)
from seriatim.marketdata.settings import PublisherChannels

LISTEN = "127.0.0.1:9878"
MARKET_DATA = "127.0.0.1:9978"
"""The default market data address. It avoids port 9879, which a second gateway often uses for order entry."""
VERSIONS = "FIX.4.2", "FIX.4.4", "FIXT.1.1"
SEQUENCE_NUMBER_MAX = 2**31 - 1
"""The highest sequence number that an operator may set. Many FIX engines hold them in 32 bits."""
RELOADABLE = frozenset({"counterparties", "tls"})
"""The fields of `FixConfig` that may change while the gateway runs."""


@loads_older_pickles
@dataclass(frozen=True, slots=True, kw_only=True)
class Counterparty:
    """A firm that may log on.

    comp_id: Its `SenderCompID` (49).
    user: The venue user that owns its orders; by default the gateway's own.
    password: The required `Password` (554), or `RawData` (96) in FIX 4.2; empty accepts any.
    version: The only `BeginString` (8) that it may use, such as `FIX.4.4`; empty allows all.
    dictionary: A QuickFIX data dictionary that includes its custom fields.
    transport_dictionary: The FIXT 1.1 dictionary that goes with a `dictionary` for FIX 5.0 SP2.
    cancel_on_disconnect: Cancel its orders after it has been disconnected for this long, such as `10s`; `0s` means
        at once. By default they stay.
    keep_good_till: Exempt GoodTillCancel and GoodTillDate orders from `cancel_on_disconnect`.
    keep_on_logout: Do not apply `cancel_on_disconnect` after an orderly logout.
    drop_copy_of: CompIDs of the clients whose execution reports it receives. It then cannot trade.
    microseconds: Report `TransactTime` (60) in microseconds instead of milliseconds.
    trading_session_status: Send `TradingSessionStatus` (h) after each order entry logon and whenever it changes.
    disabled: Refuse its logons.
    messages_per_second: Inbound rate limit, and also the burst size. Excess messages wait. 0 means no limit.
    read_only: It is a drop copy even if `drop_copy_of` is empty. In a file, that is `drop-copy-of = []`.
    """

    comp_id: str
    user: str = ""
    password: str = field(default="", repr=False)
    version: str = ""
    dictionary: Path | None = None
    transport_dictionary: Path | None = None
    messages_per_second: Annotated[int, Range(0, 999_999)] = 0
    cancel_on_disconnect: str = ""
    keep_good_till: bool = False
    keep_on_logout: bool = False
    drop_copy_of: tuple[str, ...] = ()
    microseconds: bool = False
    trading_session_status: bool = False
    disabled: bool = False
    read_only: bool = False

    def __post_init__(self) -> None:
        check_comp_id(self.comp_id)
        check_user_name(self.user)
        if self.transport_dictionary is not None and self.dictionary is None:
            raise ConfigError(
                f"client {self.comp_id!r} has a transport-dictionary and lacks the dictionary for 5.0 SP2"
            )
        if self.cancel_on_disconnect != "" and not 0 < self.cancel_after_ns <= GRACE_MAX_NS:
            raise ConfigError(
                f"client {self.comp_id!r}: cancel-on-disconnect is {self.cancel_on_disconnect!r}; expected a duration "
                "of at most a day, such as 500ms, 10s, 5min or 1h"
            )
        check_types(self, f"[client.{self.comp_id}]")
        if (self.keep_good_till or self.keep_on_logout) and not self.cancel_on_disconnect:
            raise ConfigError(f"client {self.comp_id!r}: keep-good-till and keep-on-logout need cancel-on-disconnect")
        if not self.may_trade and self.cancel_on_disconnect:
            raise ConfigError(f"client {self.comp_id!r} is a drop copy and has no orders; remove cancel-on-disconnect")
        if self.version and self.version not in VERSIONS:
            raise ConfigError(
                f"client {self.comp_id!r}: version is {self.version!r}; expected one of {', '.join(VERSIONS)}"
            )

    @property
    def may_trade(self) -> bool:
        """False for a drop copy."""
        return not (self.drop_copy_of or self.read_only)

    @property
    def cancel_after_ns(self) -> int:
        """`cancel_on_disconnect` in nanoseconds, at least 1; 0 if it is unset or invalid."""
        match = re.fullmatch(r"(\d{1,9})(ms|s|min|h)", str(self.cancel_on_disconnect), re.ASCII)
        return max(int(match[1]) * UNITS_NS[match[2]], 1) if match else 0


@loads_older_pickles
@dataclass(frozen=True, slots=True, kw_only=True)
class FixConfig:
    """Settings of one FIX gateway.

    venue: The connection to the node and a recorder. If counterparties have their own users, its user needs the role
        `gateway`.
    listen: Order entry addresses, as HOST:PORT.
    market_data: Market data addresses. None means local port 9978 if that is free and `listen` has its default, and
        otherwise no address.
    market_channel: The market data feed, as a channel of `seriatim.marketdata.Receiver`.
    publishers: In place of `market_channel`: a cluster's publishers, any one of which is enough. A settings file takes
        them from its cluster file.
    comp_id: The venue's CompID, which clients send as `TargetCompID` (56).
    counterparties: Firms that may log on. If there are none, any client may, but only over loopback.
    listen_beyond_loopback: Allow addresses other than loopback.
    tls: Require TLS from all clients.
    hours: The session schedule; by default clients may always be logged on.
    messages: The message log: a file with one line per message, without passwords and market data.
    outage_timeout_s: Time without the venue after which order entry connections are closed, so that clients try
        another gateway. By default 10 for a cluster, and no limit for a single node.
    """

    venue: ClientConfig = field(default_factory=ClientConfig)
    listen: tuple[str, ...] = (LISTEN,)
    market_data: tuple[str, ...] | None = None
    market_channel: str = IPC
    publishers: tuple[PublisherChannels, ...] = ()
    comp_id: str = "SERIATIM"
    counterparties: tuple[Counterparty, ...] = ()
    listen_beyond_loopback: bool = False
    tls: Tls | None = None
    hours: Hours | None = None
    messages: Path | None = None
    outage_timeout_s: OutageTimeout = None

    def owner_of(self, counterparty: Counterparty) -> str:
        """Return the venue user that owns a client's sessions."""
        return counterparty.user or self.venue.user

    def open_messages(self) -> BinaryIO | None:
        """Open the message log for appending. Raises ConfigError."""
        if self.messages is None:
            return None
        try:
            return open(os.open(self.messages, os.O_CREAT | os.O_WRONLY | os.O_APPEND, 0o600), "ab", buffering=0)
        except OSError as error:
            raise ConfigError(f"messages cannot be logged to {self.messages}: {error.strerror}") from error

    def __post_init__(self) -> None:
        check_settings(self.venue, ClientConfig)
        check_comp_id(self.comp_id)
        check_types(self, "")
        check_market_source(self.market_channel, self.publishers)
        if not self.listen:
            raise ConfigError(f"listen is empty; name an address for clients, such as {LISTEN}")
        names = Counter(counterparty.comp_id for counterparty in self.counterparties)
        if duplicate := next((name for name, count in names.items() if count > 1), None):
            raise ConfigError(f"two clients have the CompID {duplicate!r}")
        _check_drop_copies(self.counterparties)
        is_authenticated = bool(self.counterparties) and all(
            counterparty.password or counterparty.disabled for counterparty in self.counterparties
        )
        for text in (*self.listen, *(self.market_data or ())):
            if is_beyond_loopback(text, self.listen_beyond_loopback) and not is_authenticated:
                raise ConfigError(f"{text} can be reached from other machines; list each client, with a password")
        check_distinct(*self.listen, *(self.market_data or ()))


def _check_drop_copies(counterparties: tuple[Counterparty, ...]) -> None:
    copies = {party.comp_id for party in counterparties if not party.may_trade}
    for party in (each for each in counterparties if each.drop_copy_of):
        if invalid := [source for source in party.drop_copy_of if source in copies]:
            raise ConfigError(
                f"client {party.comp_id!r}: drop-copy-of names {invalid[0]!r}, which is not a trading client. Remove "
                "the name"
            )


def unlisted_sources(config: FixConfig) -> set[str]:
    """Return the names in `drop_copy_of` that are not clients: removed ones, or misspellings."""
    sources = {source for party in config.counterparties for source in party.drop_copy_of}
    return sources - {party.comp_id for party in config.counterparties}


def check_still_closed(old: FixConfig, new: FixConfig) -> None:
    """Raise ConfigError if a reload removes the last client."""
    if old.counterparties and not new.counterparties:
        raise ConfigError("without any [client.NAME], anyone could log on; keep one, with disabled = true")


def check_new_drop_copies(old: FixConfig, new: FixConfig, others: Collection[str] = ()) -> None:
    """Raise ConfigError for an unlisted source or an empty list, unless the removal of a client explains it."""
    known = {party.comp_id for party in old.counterparties}.union(others)
    if unknown := unlisted_sources(new) - unlisted_sources(old) - known:
        raise ConfigError(f"drop-copy-of names {min(unknown)!r}, which is not a trading client; check the spelling")
    for party in new.counterparties:
        if party.read_only and not party.drop_copy_of and party.comp_id not in known:
            raise ConfigError(f"[client.{party.comp_id}]: drop-copy-of is empty; list a client, or remove the table")


def check_comp_id(name: str) -> None:
    """Raise ConfigError if `name` is not a valid CompID."""
    if not isinstance(name, str) or not name or not name.isprintable():
        raise ConfigError(f"{name!r} is not a valid CompID: expected text without control characters")


def read_clients(path: Path, table: Mapping[str, Any]) -> list[Counterparty]:
    """Read the tables `[client.NAME]` of the file at `path`. Raises ConfigError."""
    return [*_clients(typed_tables(table, "client", str(path.parent))).values()]


@DerivedTable
def _clients(name: str, typed: tuple[Any, ...]) -> Counterparty:
    table, folder, *_ = typed
    is_read_only = table.get("drop-copy-of") == []
    return from_table(Counterparty, table, f"[client.{name}]", Path(folder), comp_id=name, read_only=is_read_only)


def read_config(path: Path, aeron_dir: str) -> FixConfig:
    """Read a TOML file. Raises ConfigError, which names the file.

    `aeron_dir` is the media driver's directory if the file names none.
    """

    def read(table: dict[str, Any]) -> FixConfig:
        for name in ("listen", "market-data"):
            if not isinstance(table.get(name, []), list):
                address_of(table[name])  # Raises ConfigError for an invalid single address.
        counterparties = read_clients(path, table)
        return from_table(
            FixConfig,
            table,
            "the file",
            path.parent,
            tables=("venue", "client", "tls", "hours"),
            venue=read_venue(path, table, aeron_dir),
            publishers=read_publishers(path, table),
            hours=read_hours(table["hours"]) if "hours" in table else None,
            tls=read_tls(path, table),
            counterparties=counterparties,
        )

    return read_toml(path, read)
