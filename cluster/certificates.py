"""Creates a cluster's certificates, and loads a member's certificate for TLS over TCP."""

import codecs
import ssl
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from seriatim._core import certificates
from seriatim.cluster.config import ClusterConfig
from seriatim.errors import ConfigError


@dataclass(frozen=True, slots=True)
class Identity:
    """A certificate and its private key, as PEM."""

    certificate: str
    key: str = field(repr=False)


def generate(cluster_id: bytes, member_ids: Sequence[int]) -> tuple[Identity, list[Identity]]:
    """Create a certificate authority, and for each member an identity that holds its `certificate_name`."""
    authority, *members = (Identity(*pem) for pem in certificates.generate(cluster_id, member_ids))
    return authority, members


def issue(cluster_id: bytes, member_id: int, ca: Path, ca_key: Path) -> Identity:
    """Create a further identity with the authority that `generate` created. Raises ConfigError."""
    if (pem := certificates.issue(cluster_id, member_id, read_pem(ca), read_pem(ca_key))) is None:
        raise ConfigError(f"{ca_key} is not the key of {ca}; use the ca.key that `seriatim cluster init` wrote")
    return Identity(*pem)


def tls_context(certificate: Path, key: Path, ca: Path, *, is_server: bool) -> ssl.SSLContext:
    """A context for mutual TLS 1.3 with a member's certificate. Raises ConfigError."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER if is_server else ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    context.verify_mode = ssl.CERT_REQUIRED
    if is_server:
        context.num_tickets = 0
    with _as_config_error(str(ca)):
        context.load_verify_locations(ca)
    with _as_config_error(f"{certificate} with {key}"):
        context.load_cert_chain(certificate, key, password="")
    return context


class MemberCredentials:
    """The checked contents of a member's certificate files. Raises ConfigError."""

    def __init__(self, cluster: ClusterConfig, member_id: int) -> None:
        own = cluster.node(member_id)
        self.cluster_id, self.member_id = cluster.cluster_id, member_id
        self.pems = [read_pem(file) for file in (cluster.ca, own.certificate, own.key)]
        certificates.check_member(self.cluster_id, member_id, self.pems)
        self.client_context = tls_context(own.certificate, own.key, cluster.ca, is_server=False)


def read_pem(path: Path) -> bytes:
    """A PEM file without the byte-order mark that an editor may have added. Raises ConfigError."""
    with _as_config_error(str(path)):
        return path.read_bytes().removeprefix(codecs.BOM_UTF8)


@contextmanager
def _as_config_error(files: str) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise ConfigError(
            f"cannot use {files}: {error.strerror or error}. Use the files that `seriatim cluster init` wrote"
        ) from None
