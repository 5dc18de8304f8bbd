"""Public market data derived from the log: the publisher, and receivers that build books from its feed."""

from seriatim._aliases import add_aliases
from seriatim.engine import NO_PRICE
from seriatim.marketdata.books import Books, Gap, Indication, ReceiverState, Statistics
from seriatim.marketdata.journal_books import JournalBooks
from seriatim.marketdata.public_log import PublicLog
from seriatim.marketdata.publisher import Publisher
from seriatim.marketdata.receiver import Receiver
from seriatim.marketdata.replica import MarketReplica, Packets
from seriatim.marketdata.rows import RESTING, UPDATE, UpdateKind
from seriatim.marketdata.settings import PublisherConfig

__all__ = [
    "NO_PRICE",
    "RESTING",
    "UPDATE",
    "Books",
    "Gap",
    "Indication",
    "JournalBooks",
    "MarketReplica",
    "Packets",
    "PublicLog",
    "Publisher",
    "PublisherConfig",
    "Receiver",
    "ReceiverState",
    "Statistics",
    "UpdateKind",
]

add_aliases(globals())
