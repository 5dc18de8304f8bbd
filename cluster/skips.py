"""Finds the skip of a poison command on which this member has failed, so that an operator stores it only once.

A member takes no skip for a command that it can execute, because clients may have seen the results.
"""

import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from seriatim._common.log import Log
from seriatim._common.throttled_log import ThrottledLog
from seriatim.cluster.catch_up.install import store_skips
from seriatim.cluster.certificates import tls_context
from seriatim.cluster.peer_service.protocol import PeerError
from seriatim.cluster.peer_service.service import PeerService
from seriatim.cluster.peer_service.source import Source, Stopped
from seriatim.config import NodeConfig
from seriatim.errors import PoisonMessage
from seriatim.journal import Meta
from seriatim.journal.storage.lock import is_locked

log = Log("seriatim.node")

WAIT_S = 10.0
"""Time for which a member looks for a skip before it exits. The member that has it may be starting too."""
RETRY_S, PEER_TIMEOUT_S = 0.25, 2.0


class SkipSearch:
    """Looks for skips in the journals of all members and standbys. `config` returns the member's current settings."""

    def __init__(
        self, service: PeerService, member_id: int, config: Callable[[], NodeConfig], stop: threading.Event
    ) -> None:
        self._service, self._member_id, self._config, self._stop = service, member_id, config, stop
        self._warnings = ThrottledLog("seriatim.node")

    def run(self, work: Callable[[], None]) -> None:
        """Call `work`, and again after each poison command for which a skip is found. Raises PoisonMessage for one
        without. `work` must close the journal's writer when it fails.
        """
        skipped_seq = 0
        while True:
            try:
                return work()
            except PoisonMessage as poison:
                if poison.seq <= skipped_seq or not self._await_skip(poison):
                    raise
                skipped_seq = poison.seq

    def _await_skip(self, poison: PoisonMessage) -> bool:
        log.warning("looking for a skip at the other members", seq=poison.seq, error=str(poison))
        journal, deadline = self._config().journal, time.monotonic() + WAIT_S
        with Meta(journal) as meta:
            while True:
                self._service.set_status({"state": "needs a skip", "needs_seq": poison.seq})
                if poison.seq not in meta.skips():
                    self._copy(meta, poison.seq)
                if poison.seq in meta.skips() and not is_locked(journal):  # `journal skip` may still hold the lock
                    log.info("skip found", seq=poison.seq)
                    return True
                if time.monotonic() > deadline or self._stop.wait(RETRY_S):
                    return False

    def _copy(self, meta: Meta, seq: int) -> None:
        cluster = self._service.cluster
        own = cluster.node(self._member_id)
        tls = tls_context(own.certificate, own.key, cluster.ca, is_server=False)

        def fetch(peer_id: int) -> bytes | None:
            with suppress(PeerError, Stopped), Source(cluster, peer_id, tls, PEER_TIMEOUT_S, self._stop) as source:
                return source.inventory().skips.get(seq)
            return None

        peers = [node.id for node in cluster.nodes if node is not own]
        with ThreadPoolExecutor(len(cluster.nodes)) as pool:
            for peer_id, skip in zip(peers, pool.map(fetch, peers), strict=True):
                try:
                    store_skips(meta, {seq: skip} if skip else {}, self._config().key, seq + 1)
                except PeerError as error:
                    self._warnings.warning(f"cannot copy from member {peer_id}", error=str(error))
