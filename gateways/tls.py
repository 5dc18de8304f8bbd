"""Replaceable TLS settings for the ports that are not native: HTTP's and gRPC's. Their TLS libraries check a client's
chain first, and then the verifier of the native ports does. Where that lacks a feature, their result stands.
"""

import ssl
from typing import Any

from seriatim._core import certificates
from seriatim.errors import ConfigError
from seriatim.gateways.settings import Tls
from seriatim.gateways.sockets import tls_pems


class LoadedTls:
    """The checked contents of the files in [tls]. On a reload, `previous` is the old contents. Raises ConfigError."""

    def __init__(self, tls: Tls, previous: "LoadedTls | None" = None) -> None:
        self.pems = self.chain, self.key, self.authorities = tls_pems(tls)
        if previous is not None and (previous.authorities is None) != (self.authorities is None):
            raise ConfigError("adding or removing the setting authorities in [tls] needs a restart")
        self.context = _server_context(tls, self.authorities)
        trusted = {each.der for each in certificates.parse(self.authorities or b"")}
        self._ever_trusted: set[bytes] = trusted | (previous._ever_trusted if previous else set())
        self._has_revocations = trusted != self._ever_trusted

    def refuses(self, chain: bytes, *, is_own: bool = False) -> bool:
        """True if a client with this PEM chain is not trusted now. `is_own` if its handshake used these contents."""
        is_trusted = self.authorities is None or certificates.trusts(self.authorities, chain)
        return self._has_revocations and not is_own if is_trusted is None else not is_trusted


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
            context.options |= ssl.OP_NO_TICKET  # a ticket omits the intermediates, which `refuses` needs
    except (OSError, ValueError) as error:
        raise ConfigError(f"{files} cannot be used for TLS: {error}") from None
    return context


class SwitchingContext(ssl.SSLContext):
    """Gives each new connection the `current` settings, because an asyncio server's context cannot be replaced."""

    current: LoadedTls

    def switch_to(self, loaded: LoadedTls) -> None:
        """Use these settings from now on."""
        refuses = self.refuses

        class CheckedObject(ssl.SSLObject):
            def do_handshake(self) -> None:
                super().do_handshake()
                if refuses(self):
                    raise ssl.SSLError("the client's certificate is not trusted")

        loaded.context.sslobject_class = CheckedObject
        self.current = loaded

    def wrap_bio(self, *arguments: Any, **options: Any) -> ssl.SSLObject:
        """Begin a connection."""
        return self.current.context.wrap_bio(*arguments, **options)

    def refuses(self, connection: Any) -> bool:
        """True if the client of this `ssl.SSLObject` is not trusted now."""
        if self.current.authorities is None:
            return False
        chain = connection._sslobj.get_unverified_chain() or ()  # public only from Python 3.13
        pem = "".join(certificate.public_bytes() for certificate in chain).encode()
        return self.current.refuses(pem, is_own=connection.context is self.current.context)
