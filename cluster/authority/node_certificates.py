"""The certificate files that a running member or standby has accepted."""

import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager
from functools import partial

from seriatim._common.closeable import Closeable
from seriatim.cluster.certificates import Identity, TlsContext, check_certificate
from seriatim.cluster.config import ClusterConfig
from seriatim.cluster.peer_service.protocol import PeerError
from seriatim.cluster.peer_service.service import PeerService
from seriatim.cluster.peer_service.source import Source
from seriatim.errors import ConfigError

PROBE_TIMEOUT_S = 2.0
SERVICE_DELAY_S = 0.5
"""Time within which a node's peer service follows its reload."""


class _Candidate(TlsContext):
    """Files on trial, for which those in use must not stand in."""

    def latest(self) -> TlsContext:
        return self


class NodeCertificates(Closeable):
    """Raises ConfigError if the files cannot be used. `on_change` passes new ones to the rest of the node."""

    def __init__(
        self,
        service: PeerService,
        node_id: int,
        lock: AbstractContextManager[object],
        on_change: Callable[[TlsContext], None] = lambda _: None,
    ) -> None:
        self._service, self._node_id, self._on_change = service, node_id, on_change
        self.lock = lock
        """Held from the writing or reading of the files until their use."""
        self.current = read_checked(service.cluster, node_id)
        TlsContext.in_use[self.current.files] = self.current

    def read(self) -> TlsContext:
        """Read the files. Raises ConfigError if they are invalid, or would cut this node off from a running member."""
        new, old = read_checked(cluster := self._service.cluster, self._node_id), self.current
        if (new.ca, new.chain) != (old.ca, old.chain):
            peers = [member.id for member in cluster.members if member.id != self._node_id]
            with ThreadPoolExecutor(len(peers) + 1) as pool:
                list(pool.map(partial(self._check_with, _Candidate(*new.files)), peers))
        return new

    def use(self, tls: TlsContext) -> None:
        """Open all further connections with these contents."""
        self._on_change(tls)
        self.current = TlsContext.in_use[tls.files] = tls
        self._service.reloads += 1

    def close(self) -> None:
        """Let this process go by the files again."""
        TlsContext.in_use.pop(self.current.files, None)

    def _check_with(self, new: TlsContext, peer: int) -> None:
        cluster = self._service.cluster
        if probe(cluster, new, peer) and not probe(cluster, self.current, peer):
            time.sleep(SERVICE_DELAY_S)
            if error := probe(cluster, new, peer):
                raise ConfigError(
                    f"the new certificate files would cut this node off from member {peer}: {error}. Reload every node "
                    f"with both authorities in {new.files[2].name}, and remove the old one after its last certificate"
                )


def probe(cluster: ClusterConfig, tls: TlsContext, peer: int) -> PeerError | None:
    """The error of a request to a peer, if it fails."""
    try:
        with Source(cluster, peer, tls, PROBE_TIMEOUT_S, threading.Event()) as source:
            source.status()
    except PeerError as error:
        return error
    return None


def read_checked(cluster: ClusterConfig, node_id: int) -> TlsContext:
    """A node's files. Raises ConfigError unless a peer with the same CA file would accept them."""
    own = cluster.node(node_id)
    tls = TlsContext(own.certificate, own.key, cluster.ca)
    check_certificate(cluster.cluster_id, node_id, tls.ca.decode(), Identity(tls.chain.decode(), tls.key.decode()))
    return tls
