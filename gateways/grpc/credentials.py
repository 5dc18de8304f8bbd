"""The gRPC server's certificate and authorities, which a reload replaces."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import grpc

from seriatim.errors import SeriatimError
from seriatim.gateways.settings import Tls
from seriatim.gateways.tls import LoadedTls

REVOKED = "this client's certificate is no longer trusted; ask the operator for another"


class CertificateRevoked(SeriatimError):
    """A reload has removed the authority of a client's certificate."""


class ServerCredentials:
    """Supplies gRPC with the current certificates, and ends calls that are no longer trusted. Raises ConfigError."""

    def __init__(self, tls: Tls) -> None:
        self._loaded = self._in_use = LoadedTls(tls)
        self._chains: dict[asyncio.Timeout, bytes] = {}
        """The client certificate chain of each call, keyed by the timeout that can interrupt that call."""

    def for_port(self) -> Any:
        """Return the credentials for `add_secure_port`."""
        needs_certificate = self._loaded.authorities is not None
        return grpc.dynamic_ssl_server_credentials(_configuration(self._loaded), self._fetch, needs_certificate)

    def _fetch(self) -> Any:
        """Return the new certificates, or None if they are unchanged. A gRPC thread calls it before each handshake."""
        previous, self._in_use = self._in_use, self._loaded
        return None if previous is self._in_use else _configuration(self._in_use)

    def reload(self, tls: Tls) -> None:
        """Read the files again, in the event loop. Nothing changes if it raises ConfigError."""
        self._loaded = LoadedTls(tls, self._loaded)
        for timeout, chain in self._chains.items():
            if not timeout.expired() and self._loaded.refuses(chain):
                timeout.reschedule(0)

    @asynccontextmanager
    async def while_trusted(self, context: Any) -> AsyncIterator[None]:
        """Raise CertificateRevoked in the block as soon as the client's certificate is no longer trusted. That is also
        checked on entry, because the call's connection may predate a reload.
        """
        peer = context.auth_context()
        chain = b"".join([*peer.get("x509_pem_cert", ()), *peer.get("x509_pem_cert_chain", ())])
        if self._loaded.refuses(chain):
            raise CertificateRevoked(REVOKED)
        timeout = asyncio.timeout(None)
        self._chains[timeout] = chain
        try:
            async with timeout:
                yield
        except TimeoutError:
            if timeout.expired():
                raise CertificateRevoked(REVOKED) from None
            raise
        finally:
            del self._chains[timeout]


def _configuration(loaded: LoadedTls) -> Any:
    return grpc.ssl_server_certificate_configuration([(loaded.key, loaded.chain)], loaded.authorities)
