"""Loads and checks the certificates that encrypt clients' UDP."""

import os
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path

from seriatim._core.certificates import parse
from seriatim._core.tls import ServerCertificate, Tunnel, generate_authority
from seriatim.auth.certificates import first_expiry, matching_key, read_pem
from seriatim.errors import ConfigError

KEYGEN = "`seriatim keygen --tls DIR`"
HANDSHAKE_BYTES_MAX = 256 << 10
DEFECTS = {
    "CaUsedAsEndEntity": "it is a CA certificate; issue it with basicConstraints=CA:FALSE",
    "extended key usage": "it is not a server certificate; issue it with extendedKeyUsage=serverAuth",
    "not valid yet": "it is not valid yet; wait until it is, or correct this machine's clock",
}
"""Defects that make every client refuse a certificate, keyed by a fragment of the rustls error message."""


def resolve_ca(ca: bytes | None, ca_file: Path | str | None) -> bytes | None:
    """A client's certificate authorities, given as PEM or as a file; None for no encryption. Raises ConfigError."""
    if ca_file is not None:
        if not isinstance(ca_file, str | os.PathLike) or ca_file == "":
            raise ConfigError(f"tls_ca_file is {ca_file!r}; it must be a path")
        if ca is not None:
            raise ConfigError(f"both tls_ca and tls_ca_file ({ca_file}) are set; use only one")
        ca = read_pem(ca_file)
    if ca is None:
        return None
    if not isinstance(ca, bytes):
        raise ConfigError(f"tls_ca is of type {type(ca).__name__}; pass PEM as bytes, or its file as tls_ca_file")
    try:
        Tunnel.connect(ca, "", 0)
    except ValueError as error:
        raise ConfigError(f"{ca_file or 'tls_ca'} cannot be used: {error}. Use the ca.pem from {KEYGEN}") from None
    return ca


def check_server_tls(certificate: Path | None, key: Path | None, is_required: bool) -> None:
    """Raise ConfigError unless the TLS settings of a node or a recorder are complete."""
    if (certificate or key or is_required) and not (certificate and key):
        raise ConfigError(
            f"encryption needs both tls_certificate (--tls-certificate) and tls_key (--tls-key); {KEYGEN} creates them"
        )


def read_server_certificate(certificate: Path | None, key: Path | None) -> ServerCertificate | None:
    """Load the certificate of a node or a recorder, if it has one. Raises ConfigError."""
    if certificate is None or key is None:
        return None
    chain_pem, key_pem = read_pem(certificate), read_pem(key)
    with suppress(ValueError):
        key_pem = matching_key(chain_pem, key_pem)
    try:
        loaded = ServerCertificate(chain_pem, key_pem)
    except ValueError as error:
        raise ConfigError(
            f"{certificate} cannot be used with {key}: {error}. Use the server.pem and server.key from {KEYGEN}"
        ) from None
    # Only a running cluster can replace a self-renewing certificate's issuer, so its expiry must not prevent a start.
    is_self_renewing = any(leaf.renewal for leaf in parse(chain_pem)[:1])
    if not is_self_renewing and (expiry := first_expiry(certificate)) and expiry.not_after < datetime.now(UTC):
        raise ConfigError(f"{certificate} expired on {expiry.not_after:%Y-%m-%d}, so clients would refuse it; renew it")
    # The clients' authority is unknown here. Any CA will do: rustls checks for these defects before the issuer.
    refusal = handshake_error(generate_authority()[0].encode(), loaded)
    for fragment, defect in DEFECTS.items():
        if fragment in refusal:
            raise ConfigError(f"clients would refuse {certificate}: {defect}")
    return loaded


def handshake_error(ca: bytes, certificate: ServerCertificate) -> str:
    """The reason for which a client that trusts `ca` refuses a certificate; empty if the certificate is accepted."""
    try:
        client = Tunnel.connect(ca, "", 0)
        client.offer(b"", HANDSHAKE_BYTES_MAX)
        server = Tunnel.accept(certificate, client.packet(HANDSHAKE_BYTES_MAX) or b"")
        client.receive(server.packet(HANDSHAKE_BYTES_MAX) or b"")
    except ValueError as error:
        return str(error)
    return ""


def reload_server_certificate(current: ServerCertificate | None, certificate: Path | None, key: Path | None) -> None:
    """Reload the certificate and key for future handshakes. On ConfigError, `current` is unchanged."""
    if current is not None and (new := read_server_certificate(certificate, key)) is not None:
        current.replace(new)
