"""Listening sockets and TLS settings for the gateways' native I/O loops."""

import resource
import socket

from seriatim.auth.certificates import read_pem
from seriatim.gateways.settings import Tls, open_listening_socket


def nonblocking_listener(text: str) -> socket.socket:
    """Open a non-blocking listening socket. Raises ConfigError."""
    listener = open_listening_socket(text)
    listener.setblocking(False)
    return listener


def tls_pems(tls: Tls) -> tuple[bytes, bytes, bytes | None]:
    """Read the certificate chain, the key, and the clients' authorities. Raises ConfigError."""
    return read_pem(tls.certificate), read_pem(tls.key), None if tls.authorities is None else read_pem(tls.authorities)


def raise_open_file_limit() -> None:
    """Raise the limit on open files to the hard limit. The usual default of 1,024 allows too few clients."""
    _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))
