"""Creates a cluster's certificates, and loads a member's for TLS over TCP."""

import ssl
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

from seriatim._native import ffi, lib
from seriatim.errors import ConfigError, check

IDENTITY_BYTES_MAX = 4_096


@dataclass(frozen=True, slots=True)
class Identity:
    """A certificate and its private key, as PEM."""

    certificate: str
    key: str = field(repr=False)


def generate(cluster_id: bytes, member_ids: Sequence[int]) -> tuple[Identity, list[Identity]]:
    """Create a certificate authority, and for each member an identity that holds its `certificate_name`."""
    out = ffi.new("uint8_t[]", (1 + len(member_ids)) * IDENTITY_BYTES_MAX)
    cluster = ffi.new("uint8_t[16]", cluster_id)
    length = check(lib.seriatim_cluster_certificates(cluster, list(member_ids), len(member_ids), out, len(out)))
    texts = ffi.buffer(out, length)[:].decode().split("\0")
    authority, *members = map(Identity, texts[::2], texts[1::2])
    return authority, members


def tls_context(certificate: Path, key: Path, ca: Path, *, is_server: bool) -> ssl.SSLContext:
    """A context for mutual TLS 1.3 with a member's certificate. Raises ConfigError."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER if is_server else ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    context.verify_mode = ssl.CERT_REQUIRED
    if is_server:
        context.num_tickets = 0
    try:
        context.load_verify_locations(ca)
        context.load_cert_chain(certificate, key, password="")
    except OSError as error:
        raise ConfigError(
            f"cannot use {ca}, {certificate} and {key}: {error.strerror or error}. Use the files that "
            "`seriatim cluster init` wrote"
        ) from None
    return context
