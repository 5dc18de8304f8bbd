"""Public market data derived from the log: the publisher, and receivers that build books from its feed."""

from typing import TYPE_CHECKING

from seriatim._aliases import add_aliases
from seriatim._common.deferred import lazy_exports
from seriatim.engine import NO_PRICE
from seriatim.marketdata.books import Books, Gap, Indication, ReceiverState, Statistics
from seriatim.marketdata.receiver import Receiver
from seriatim.marketdata.replica import MarketReplica, Packets
from seriatim.marketdata.rows import RESTING, UPDATE, UpdateKind
from seriatim.marketdata.settings import PublisherChannels, PublisherConfig, publishers_of

if TYPE_CHECKING:
    from seriatim.marketdata.async_receiver import AsyncReceiver
    from seriatim.marketdata.journal_books import JournalBooks
    from seriatim.marketdata.public_log import PublicLog
    from seriatim.marketdata.publisher import Publisher

__all__ = [
    "NO_PRICE",
    "RESTING",
    "UPDATE",
    "AsyncReceiver",
    "Books",
    "Gap",
    "Indication",
    "JournalBooks",
    "MarketReplica",
    "Packets",
    "PublicLog",
    "Publisher",
    "PublisherChannels",
    "PublisherConfig",
    "Receiver",
    "ReceiverState",
    "Statistics",
    "UpdateKind",
    "publishers_of",
]

__getattr__, __dir__ = lazy_exports(  # a receiver needs neither asyncio, the journal nor the recorder
    globals(),
    {
        "AsyncReceiver": "seriatim.marketdata.async_receiver",
        "JournalBooks": "seriatim.marketdata.journal_books",
        "PublicLog": "seriatim.marketdata.public_log",
        "Publisher": "seriatim.marketdata.publisher",
    },
)
add_aliases(globals())
