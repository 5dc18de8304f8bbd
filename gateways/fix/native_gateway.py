"""Creation of a gateway's native loops from its settings."""

import socket
from typing import NamedTuple

from seriatim._common.log import Log
from seriatim._core.fix import Gateway
from seriatim._core.waiter import Waiter
from seriatim._transport.link_settings import link_settings
from seriatim.aeron.liveness import check_access
from seriatim.errors import ConfigError
from seriatim.gateways.fix.quickfix_dictionary import dictionary_text
from seriatim.gateways.fix.settings import LISTEN, MARKET_DATA, Counterparty, FixConfig
from seriatim.gateways.sockets import nonblocking_listener, raise_open_file_limit, tls_pems

log = Log("seriatim.fix")

UNLISTED = Counterparty(comp_id="unlisted")
"""The default settings of a client."""


class Admission(NamedTuple):
    """The settings with which a client is admitted."""

    day_began_ns: int
    """Time of today's sequence number reset; 0 without daily resets."""
    cancel_after_ns: int
    """Cancel-on-disconnect grace period; 0 disables it."""
    messages_per_s: int
    """Rate limit, beyond which input waits; 0 for no limit."""
    dictionary: int | None
    """Index among the configured dictionaries; None for the standard one of its FIX version."""
    takeover_wait_ns: int
    """How long the logon may wait for the session's previous logon at the venue to end."""
    is_drop_copy: bool
    keeps_good_till: bool
    keeps_on_logout: bool
    has_microseconds: bool
    gets_session_status: bool
    credential: bytes | None = None
    """The credential that its logon to a cluster names."""

    @classmethod
    def of(cls, counterparty: Counterparty | None, dictionary: int | None, takeover_wait_ns: int) -> "Admission":
        """Return the order entry settings of a listed or an unlisted client, without a daily reset or a credential."""
        party = counterparty or UNLISTED
        return cls(
            day_began_ns=0,
            cancel_after_ns=party.cancel_after_ns,
            messages_per_s=party.messages_per_second,
            dictionary=dictionary,
            takeover_wait_ns=takeover_wait_ns,
            is_drop_copy=not party.may_trade,
            keeps_good_till=party.keep_good_till,
            keeps_on_logout=party.keep_on_logout,
            has_microseconds=party.microseconds,
            gets_session_status=party.trading_session_status,
        )


def read_dictionaries(config: FixConfig) -> dict[str, str]:
    """Return the texts of the clients' own dictionaries, by CompID. Raises ConfigError."""
    return {
        counterparty.comp_id: dictionary_text(counterparty.dictionary, counterparty.transport_dictionary)
        for counterparty in config.counterparties
        if counterparty.dictionary is not None
    }


def create_gateway(config: FixConfig, conductor: Waiter) -> tuple[Gateway, list[int], list[int]]:
    """Return the native gateway, and its order entry and market data ports. Raises ConfigError."""
    pems = None if config.tls is None else tls_pems(config.tls)
    check_access(config.venue.aeron_dir)
    raise_open_file_limit()
    sockets = [nonblocking_listener(text) for text in config.listen], _market_sockets(config)
    orders_ports, market_ports = ([listener.getsockname()[1] for listener in listeners] for listeners in sockets)
    order_fds, market_fds = ([listener.detach() for listener in listeners] for listeners in sockets)
    venue = link_settings(config.venue, is_shared=True)
    gateway = Gateway(venue, order_fds, market_fds, pems, config.messages is not None, conductor)
    return gateway, orders_ports, market_ports


def _market_sockets(config: FixConfig) -> list[socket.socket]:
    """Open the market data listeners. The default address is used only if order entry also uses its default."""
    if config.market_data is not None:
        return [nonblocking_listener(text) for text in config.market_data]
    if config.listen != (LISTEN,):
        return []
    try:
        return [nonblocking_listener(MARKET_DATA)]
    except ConfigError as error:  # order entry works even if that port is in use
        log.warning("this gateway has no market data", why=str(error))
        return []
