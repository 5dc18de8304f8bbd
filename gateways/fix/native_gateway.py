"""Creation of a gateway's native loops from its settings."""

import socket
from enum import IntEnum
from typing import Any

from seriatim._common.log import Log
from seriatim._common.native_results import error_message
from seriatim._native import ffi, lib
from seriatim.errors import ConfigError
from seriatim.gateways.fix.quickfix_dictionary import dictionary_text
from seriatim.gateways.fix.settings import LISTEN, MARKET_DATA, FixConfig
from seriatim.gateways.sockets import native_tls, nonblocking_listener, raise_open_file_limit

log = Log("seriatim.fix")


class RequestKind(IntEnum):
    """Kinds of request from the native loops to Python: the `kind` of a `seriatim_fix_wish_t`."""

    CONNECT = 1
    ADMIT = 2
    RESUME = 3
    EVENTS = 4
    INSTRUMENTS = 5
    LOGGED_ON = 6
    GONE = 7
    LOG_MESSAGES = 8
    ADMIT_SUBSCRIBER = 9


def create_gateway(config: FixConfig) -> tuple[Any, list[int], list[int]]:
    """Return the native handle, which must be released, and the order and market data ports. Raises ConfigError."""
    dictionaries = [
        ffi.new("char[]", dictionary_text(counterparty.dictionary, counterparty.transport_dictionary).encode())
        for counterparty in config.counterparties
        if counterparty.dictionary is not None
    ]
    tls, _pems = native_tls(config.tls)
    raise_open_file_limit()
    sockets = [nonblocking_listener(text) for text in config.listen], _market_sockets(config)
    orders_ports, market_ports = ([listener.getsockname()[1] for listener in listeners] for listeners in sockets)
    order_fds, market_fds = ([listener.detach() for listener in listeners] for listeners in sockets)
    gateway, logs_messages = ffi.new("seriatim_fix_t **"), config.messages is not None
    listeners = order_fds, len(order_fds), market_fds, len(market_fds)
    if lib.seriatim_fix_new(*listeners, tls, dictionaries, len(dictionaries), logs_messages, gateway) < 0:
        raise ConfigError(error_message())
    return ffi.gc(gateway[0], lib.seriatim_fix_free), orders_ports, market_ports


def _market_sockets(config: FixConfig) -> list[socket.socket]:
    """The configured market data listeners. Without any, the default one, if order entry has its default address."""
    if config.market_data is not None:
        return [nonblocking_listener(text) for text in config.market_data]
    if config.listen != (LISTEN,):
        return []
    try:
        return [nonblocking_listener(MARKET_DATA)]
    except ConfigError as error:  # order entry works even if that port is in use
        log.warning("this gateway has no market data", why=str(error))
        return []
