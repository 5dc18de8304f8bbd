"""The entry `authority/current`: the key with which members and standbys sign certificates, and what they trust."""

import secrets
import time
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Literal

from seriatim._core import certificates
from seriatim.auth.certificates import as_pem, read_pem
from seriatim.cluster.certificates import Identity, generate, read_issuer, sign
from seriatim.cluster.config import CLUSTER_ID_BYTES
from seriatim.cluster.settings.table import Changes, Settings
from seriatim.errors import ConfigError

ENTRY = "authority/current"
LIFETIME_S = 90 * 86_400


@dataclass(frozen=True, slots=True, kw_only=True)
class Authority:
    """A cluster's authority. Certificates and keys are PEM."""

    ca: str
    """The trust anchors, without those that a rotation is retiring."""
    chain: str
    """The signing certificate, and its intermediates."""
    key: str = field(repr=False)
    epoch: int = 1
    """Grows with each step of a rotation. A node's certificate records the epoch that its files have reached."""
    step: Literal["trust", "switch", "done"] = "done"
    former: list[str] = field(default_factory=list[str])
    """The `ca` of each earlier authority whose clients still work."""
    cross_certificates: str = ""
    """The links from `ca` to those."""
    retiring: str = ""
    """The previous trust anchors, during a rotation."""
    previous_issuer: list[str] = field(default_factory=list[str], repr=False)
    """The chain and key that still sign in the step "trust". Empty if the previous authority was not online."""
    missed: list[int] = field(default_factory=list[int])
    """The nodes that have missed a step, and not caught up since."""

    @property
    def trusted(self) -> str:
        """The contents of `ca.pem`."""
        return as_pem(*dict.fromkeys(each.der for each in certificates.parse((self.ca + self.retiring).encode())))

    @property
    def issuer(self) -> Identity | None:
        """The identity that signs now. There is none until all nodes trust a cluster's first online authority."""
        if self.step == "trust":
            return Identity(*self.previous_issuer) if self.previous_issuer else None
        return Identity(self.chain + self.cross_certificates, self.key)

    def entries(self) -> Changes:
        """The changes that make this the cluster's authority."""
        return {ENTRY: asdict(self)}

    def sign_node(self, cluster_id: bytes, node_id: int, request_pem: str) -> str:
        """Return the chain of a new member or standby. Raises ConfigError."""
        return self.sign_at(cluster_id, node_id, request_pem, now_s := int(time.time()), now_s)

    def sign_at(self, cluster_id: bytes, node_id: int, request_pem: str, issued_s: int, previous_s: int) -> str:
        """Like `sign_node`, with the Unix times of this certificate's issue and of its predecessor's."""
        if (issuer := self.issuer) is None:
            raise ConfigError("the cluster is changing its authority; try again in a moment")
        # Peers must outlast an intermediate's expiry, because only a running cluster can replace it.
        chain = certificates.parse(issuer.certificate.encode())
        cutoff_s = min([previous_s, *(each.not_after_s for each in chain if not each.is_root)])
        return sign(issuer, cluster_id, node_id, request_pem, (issued_s + LIFETIME_S, (self.epoch, cutoff_s)))


def new_authority(
    ca: Path | None = None, ca_key: Path | None = None, cluster_id: bytes = bytes(CLUSTER_ID_BYTES)
) -> Authority:
    """A built-in authority, or a company's from its trust anchors and a signing key. Raises ConfigError, also if its
    name constraints exclude this cluster.
    """
    if ca is None and ca_key is None:
        root, _ = generate(secrets.token_bytes(CLUSTER_ID_BYTES), [])  # its name must differ from its predecessors'
        return Authority(ca=root.certificate, chain=root.certificate, key=root.key)
    if ca is None or ca_key is None:
        raise ConfigError("your own authority needs both its root (--ca) and the key that signs (--ca-key)")
    issuer, anchors = read_issuer(cluster_id, ca, ca_key), certificates.parse(read_pem(ca))
    return Authority(ca=as_pem(*(each.der for each in anchors)), chain=issuer.certificate, key=issuer.key)


def authority_of(settings: Settings) -> Authority | None:
    """The cluster's online authority, if it has one."""
    return Authority(**entry) if (entry := settings.entries.get(ENTRY)) else None
