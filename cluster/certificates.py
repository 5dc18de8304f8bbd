"""Creates, loads and checks the certificates of members and standbys."""

import hashlib
import os
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import ClassVar

from seriatim._core import certificates
from seriatim._core.peer_tls import Credentials
from seriatim.auth.certificates import as_pem, matching_key, read_pem
from seriatim.cluster.config import ClusterConfig, certificate_name
from seriatim.errors import ConfigError

SERVER_NAME = "venue.seriatim.invalid"
"""The name that clients verify, as in `aeron/tls/src/settings.rs`."""
IGNORE_EXPIRY = 0
"""The expiry cutoff under which no certificate has expired."""


@dataclass(frozen=True, slots=True)
class Identity:
    """A certificate, followed by any intermediates, and its private key, as PEM."""

    certificate: str
    key: str = field(repr=False)


@dataclass(frozen=True, slots=True)
class Request:
    """A certificate signing request and its private key, as PEM."""

    pem: str
    key: str = field(repr=False)


def generate(cluster_id: bytes, member_ids: Sequence[int]) -> tuple[Identity, list[Identity]]:
    """Create a certificate authority, and for each member an identity that holds its `certificate_name`."""
    authority, *members = (Identity(*pem) for pem in certificates.generate(cluster_id, member_ids))
    return authority, members


def new_request(*names: str) -> Request:
    """Create a key, and a request for these DNS names. A cluster's online authority chooses the names itself."""
    return Request(*certificates.request("Seriatim member", names))


def sign(
    issuer: Identity, cluster_id: bytes, node_id: int, request: str, renewal: tuple[int, tuple[int, int]] | None = None
) -> str:
    """Return the chain with which a node serves its peers and its clients. Raises ConfigError."""
    names, pair = [certificate_name(cluster_id, node_id), SERVER_NAME], (issuer.certificate, issuer.key)
    try:
        leaf = certificates.sign(pair, request, f"Seriatim member {node_id}", names, renewal)
    except ValueError as error:
        raise ConfigError(f"cannot sign a certificate: {error}") from None
    return as_pem(leaf) + intermediates(issuer.certificate)


def intermediates(chain: str) -> str:
    """A chain without its roots."""
    return as_pem(*(each.der for each in certificates.parse(chain.encode()) if not each.is_root))


def read_issuer(cluster_id: bytes, ca: Path, ca_key: Path, chains: Sequence[Path] = ()) -> Identity:
    """The key of an authority with its certificates, which may be in its file, beside it, in `ca` or in `chains`."""
    texts = [key := read_pem(ca_key), read_pem(ca)]
    try:
        public_key = certificates.public_key(key)
    except ValueError as error:
        advice = f"; decrypt it, as in --ca-key <(openssl pkey -in {ca_key})" if b"ENCRYPTED" in key else ""
        raise ConfigError(f"{ca_key} is not the key of an authority: {error}{advice}") from None
    for file in (ca_key.with_suffix(".pem"), ca_key.with_suffix(".crt"), *chains):
        if os.path.isfile(file):
            with suppress(ConfigError):
                texts.append(read_pem(file))
    known = [*{each.der: each for text in texts for each in certificates.parse(text)}.values()]
    known.sort(key=lambda each: -each.not_after_s)
    reasons = list[str]()
    for path in (path for each in known if each.public_key == public_key for path in _paths([each], known)):
        issuer = Identity(as_pem(*(each.der for each in path)), key.decode())
        if not (reason := issuer_refusal(cluster_id, texts[1].decode(), issuer)):
            return issuer
        reasons.append(reason)
    if not reasons:
        raise ConfigError(
            f"{ca_key} is not the key of {ca}; use that key, or append an intermediate's certificate to its key"
        )
    raise ConfigError(
        f"{ca_key} is not the key of {ca} or of a usable intermediate. A certificate from it is refused: {reasons[0]}"
    )


def _paths(
    start: list[certificates.Certificate], known: list[certificates.Certificate]
) -> Iterator[list[certificates.Certificate]]:
    """The continuations of a chain, judged by names alone. A bundle may hold several generations of one authority."""
    keys, last = {each.public_key for each in start}, start[-1]
    parents = [each for each in known if each.subject == last.issuer and each.public_key not in keys]
    if last.is_root or not parents:
        yield start
        return
    for parent in parents:
        yield from _paths([*start, parent], known)


def issuer_refusal(cluster_id: bytes, ca: str, issuer: Identity) -> str | None:
    """The reason for which this issuer's certificates for a cluster would be refused under `ca`."""
    return certificates.refusal(ca.encode(), sign(issuer, cluster_id, 1, new_request().pem).encode(), SERVER_NAME, None)


def issue(cluster_id: bytes, member_id: int, ca: Path, ca_key: Path, chains: Sequence[Path] = ()) -> Identity:
    """Create an identity that does not expire, with the authority of `read_issuer`. Raises ConfigError."""
    request, issuer = new_request(), read_issuer(cluster_id, ca, ca_key, chains)
    return Identity(sign(issuer, cluster_id, member_id, request.pem), request.key)


def check_certificate(cluster_id: bytes, node_id: int, ca: str, identity: Identity, *more_names: str) -> None:
    """Raise ConfigError unless peers that trust `ca` would accept this identity."""
    chain = identity.certificate.encode()
    is_self_renewing = any(leaf.renewal for leaf in certificates.parse(chain)[:1])
    try:
        matching_key(chain, identity.key.encode())
        for name in (certificate_name(cluster_id, node_id), *more_names):
            if reason := certificates.refusal(ca.encode(), chain, name, IGNORE_EXPIRY if is_self_renewing else None):
                raise ValueError(reason)
    except ValueError as error:
        raise ConfigError(f"the certificate given for member {node_id} cannot be used: {error}") from None


class TlsContext:
    """The contents of a node's certificate files. Raises ConfigError."""

    in_use: ClassVar[dict[tuple[Path, Path, Path], "TlsContext"]] = {}
    """What the nodes of this process have accepted last. All their new connections use it, whatever the files hold."""

    def __init__(self, certificate: Path, key: Path, ca: Path, *, is_server: bool = False) -> None:
        self.files = certificate, key, ca
        self.chain, keys, self.ca = map(read_pem, self.files)
        try:
            self.key = matching_key(self.chain, keys)
            self.leaf = certificates.parse(self.chain)[0]
            # A client that has only a pin needs the authority's certificate.
            self.native = Credentials(self.ca, self.chain + (as_pem(*self.anchors()).encode() * is_server), self.key)
        except ValueError as error:
            raise ConfigError(f"cannot use {certificate} with {key} and {ca}: {error}") from None

    def anchors(self) -> list[bytes]:
        """The authorities in the CA file that accept the certificate, as DER."""
        issuers = {each.issuer for each in certificates.parse(self.chain)}
        found = [each.der for each in certificates.parse(self.ca) if each.subject in issuers]
        name = next((name for name in self.leaf.names if name.startswith("member-")), SERVER_NAME)
        return [der for der in found if not certificates.refusal(as_pem(der).encode(), self.chain, name, IGNORE_EXPIRY)]

    def latest(self) -> "TlsContext":
        """The contents with which to open a connection now."""
        return self.in_use.get(self.files, self)


def tls_context(certificate: Path, key: Path, ca: Path, *, is_server: bool) -> TlsContext:
    """A context for mutual TLS 1.3. In a running node, a client's context follows the reloads. Raises ConfigError."""
    in_use = None if is_server else TlsContext.in_use.get((certificate, key, ca))
    return in_use or TlsContext(certificate, key, ca, is_server=is_server)


def pin_of(cluster_id: bytes, authority_der: bytes) -> bytes:
    """The fingerprint of a cluster's authority. It covers the id, because a company's authority serves others too."""
    return hashlib.sha256(cluster_id + authority_der).digest()


def authority_pin(cluster: ClusterConfig, node_id: int) -> bytes:
    """The `pin_of` the authority of a node on this machine. Raises ConfigError."""
    own = cluster.node(node_id)
    if not (anchors := tls_context(own.certificate, own.key, cluster.ca, is_server=False).anchors()):
        raise ConfigError(f"{own.certificate} is not from an authority in {cluster.ca}; restore this node's files")
    return pin_of(cluster.cluster_id, anchors[0])
