"""Replaceable TLS settings for the ports that are not native: HTTP's and gRPC's."""

import re
import ssl
from typing import Any

from seriatim._core import certificates
from seriatim.errors import ConfigError
from seriatim.gateways.settings import Tls
from seriatim.gateways.sockets import tls_pems

CERTIFICATE = re.compile(rb"-----BEGIN CERTIFICATE-----([^-]+)")


class LoadedTls:
    """The checked contents of the files in [tls]. On a reload, `previous` is the old contents. Raises ConfigError."""

    def __init__(self, tls: Tls, previous: "LoadedTls | None" = None) -> None:
        self.pems = self.chain, self.key, self.authorities = tls_pems(tls)
        if previous is not None and (previous.authorities is None) != (self.authorities is None):
            raise ConfigError("adding or removing the setting authorities in [tls] needs a restart")
        self.context = _server_context(tls, self.authorities)
        self._trusted: set[bytes] = set(CERTIFICATE.findall(self.authorities or b""))
        self._ever_trusted: set[bytes] = self._trusted | (previous._ever_trusted if previous else set())

    @property
    def has_revocations(self) -> bool:
        """True if a reload has removed an authority."""
        return self._trusted != self._ever_trusted

    def is_revoked(self, chain: bytes) -> bool:
        """True if a client that was accepted with this PEM chain is no longer trusted."""
        return self.has_revocations and not certificates.trusts(self.authorities or b"", chain)


def _server_context(tls: Tls, authorities: bytes | None) -> ssl.SSLContext:
    context, files = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), f"{tls.certificate} with {tls.key}"
    context.num_tickets = 0  # a ticket can make a threaded OpenSSL client lose its first request
    try:
        context.load_cert_chain(tls.certificate, tls.key, password="")
        if authorities is not None:
            files = str(tls.authorities)
            context.load_verify_locations(cadata=authorities.decode())
            context.verify_mode = ssl.CERT_REQUIRED
            context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN  # as on the native ports, the CA need not be a root
            context.options |= ssl.OP_NO_TICKET  # a ticket omits the intermediates, which a reload needs
    except (OSError, ValueError) as error:
        raise ConfigError(f"{files} cannot be used for TLS: {error}") from None
    return context


class SwitchingContext(ssl.SSLContext):
    """Gives each new connection the `current` settings, because an asyncio server's context cannot be replaced."""

    current: LoadedTls

    def switch_to(self, loaded: LoadedTls) -> None:
        """Use these settings from now on."""
        is_revoked = self.is_revoked

        class CheckedObject(ssl.SSLObject):
            def do_handshake(self) -> None:
                super().do_handshake()
                if is_revoked(self):  # a reload came during the handshake
                    raise ssl.SSLError("the client's certificate is no longer trusted")

        loaded.context.sslobject_class = CheckedObject
        self.current = loaded

    def wrap_bio(self, *arguments: Any, **options: Any) -> ssl.SSLObject:
        """Begin a connection."""
        return self.current.context.wrap_bio(*arguments, **options)

    def is_revoked(self, connection: Any) -> bool:
        """True if the client of this `ssl.SSLObject` was accepted by an authority that has been removed."""
        if connection.context is self.current.context or not self.current.has_revocations:
            return False
        chain = connection._sslobj.get_unverified_chain() or ()  # public only from Python 3.13
        return self.current.is_revoked("".join(certificate.public_bytes() for certificate in chain).encode())
