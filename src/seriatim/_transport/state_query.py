"""Asks a single node or a cluster's leader for its seq, and for the instrument of a symbol. It opens no session."""

from typing import NamedTuple

from seriatim._core import client as core
from seriatim._transport.recorder_query import LinkRead
from seriatim.config import ClientConfig
from seriatim.schemas import StateQuery


class NodeState(NamedTuple):
    """A node's response."""

    seq: int
    """It covers all that was acknowledged before the query began."""
    instrument: int = 0
    matches: int | None = None
    """The number of listed instruments with the symbol; None if the node is too old to look it up."""
    stamp: tuple[int, int] | None = None
    """The epoch and the timestamp of the command `seq`; None if the node is too old to report them."""


def look_up_symbol(config: ClientConfig, symbol: str) -> NodeState:
    """Ask the node for a symbol, and block until it responds. Raises NoAnswer and LogonRefused, and CodecError for a
    text that is no symbol.
    """
    StateQuery(symbol=symbol).encode()
    return query_node(config, f"the symbol {symbol}", symbol)


def query_node(config: ClientConfig, what: str, symbol: str = "") -> NodeState:
    """Run a query, and block until the node responds. `what` names the requested data in errors."""
    return NodeState(
        *LinkRead(config, None, lambda link: core.Read.state(link, what, symbol, config.timeout_s)).result()
    )
