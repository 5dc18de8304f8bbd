"""Distinguishes a dead peer from a slow one, by TCP probes that the peer's kernel acknowledges.

A member keeps a TCP connection to each peer's process, and sends a byte on it at short intervals. The peer's kernel
closes the connection at once if the process dies, and acknowledges the bytes however slow the process is. If it does
neither, the machine or the link is dead. Raft uses this only to begin an election early.

A proxy or a firewall can close the connection too. Raft therefore probes the peer over UDP, and waits for its response
unless the peer's kernel reports that the UDP port is closed as well.
"""

import socket
import struct
import threading
from collections.abc import Callable
from contextlib import suppress

from seriatim._common.closeable import Closeable
from seriatim._core.member import Prober
from seriatim.cluster.certificates import tls_context
from seriatim.cluster.config import ClusterConfig
from seriatim.cluster.peer_service.protocol import PeerError
from seriatim.cluster.peer_service.source import Source, Stopped

PROBES_PER_ELECTION_TIMEOUT = 20
PROBE_INTERVAL_MIN_NS = 25_000_000
UNACKNOWLEDGED_PROBES = 6
"""Unacknowledged probes after which a machine counts as dead. They outlast a delayed ACK (40 ms) and a lost packet."""
RECONNECT_PROBES = 40
"""Unacknowledged probes after which the connection is replaced, because TCP backs off exponentially."""
SETTLE_NS = 2_000_000
"""Silence after which the last messages of a dead process are taken to have arrived."""
RESPONSE_INTERVALS = 3
"""Probe intervals, beyond two round trips, for which Raft waits for a peer whose connection was closed."""
PORT_TIMEOUTS_S = (0.001, 0.002, 0.004, 0.008, 0.016, 0.032)
"""Waits for the report of a closed UDP port. A dying process closes its sockets one after another."""
MIN_RTT_US = struct.Struct("148xI")
"""`tcpi_min_rtt` in Linux's `tcp_info`. The smoothed round trip includes delayed ACKs."""
CONNECT_TIMEOUT_S = 2.0
RESPONSE_TIMEOUT_S = 30.0
"""Time to wait for a peer service, which has low priority. Retried handshakes would add to a busy peer's load."""
RETRY_S = 0.2


class FailureDetector(Closeable):
    """Watches the peers of a member, each on a thread. A context manager.

    It calls `suspect(peer, silence_ns)` when a peer seems dead. The suspicion is confirmed if no Raft message has come
    from that peer for `silence_ns`.
    """

    def __init__(
        self, cluster: ClusterConfig, member_id: int, suspect: Callable[[int, int], None], prober: Prober | None = None
    ) -> None:
        own = cluster.member(member_id)
        self._tls = tls_context(own.certificate, own.key, cluster.ca, is_server=False)
        self._member_id, self._suspect, self._prober = member_id, suspect, prober or Prober()
        self._interval_ns = probe_interval_ns(cluster.election_timeout_ns)
        self._stops: dict[tuple[int, str], threading.Event] = {}
        """The event that ends each thread, by its peer's id and address."""
        self._lock = threading.Lock()
        self.set_peers(cluster)

    def set_peers(self, cluster: ClusterConfig) -> None:
        """Watch exactly the other members in `cluster`."""
        peers = {(member.id, member.peer) for member in cluster.members if member.id != self._member_id}
        for peer in self._stops.keys() - peers:
            self._stops.pop(peer).set()
        for peer in peers - self._stops.keys():
            stop = self._stops[peer] = threading.Event()
            threading.Thread(
                target=self._run, args=(cluster, peer[0], stop), name="seriatim-watch", daemon=True
            ).start()

    def close(self) -> None:
        """Stop calling `suspect`. Does not wait for a thread that is connecting."""
        with self._lock:
            while self._stops:
                self._stops.popitem()[1].set()

    def _run(self, cluster: ClusterConfig, peer: int, stop: threading.Event) -> None:
        while not stop.is_set():
            # A refused connection does not prove that the peer is dead: a firewall refuses in the same way.
            with suppress(PeerError, Stopped, OSError):
                with Source(
                    cluster, peer, self._tls, RESPONSE_TIMEOUT_S, stop, connect_timeout_s=CONNECT_TIMEOUT_S
                ) as source:
                    connection = source.watch(self._member_id)
                with connection:
                    # Raft prefers a name's IPv4 address, so the UDP port at its IPv6 address may always be closed.
                    is_raft_address = connection.family == socket.AF_INET or cluster.member(peer).peer.startswith("[")
                    self._watch(connection, peer, stop, is_raft_address=is_raft_address)
            stop.wait(RETRY_S)

    def _watch(self, connection: socket.socket, peer: int, stop: threading.Event, *, is_raft_address: bool) -> None:
        """Probe until the connection ends. Probes are counted, not timed, so that a pause of this process cannot make
        the peer look dead.
        """
        address, info = (
            connection.getpeername(),
            connection.getsockopt(socket.SOL_TCP, socket.TCP_INFO, MIN_RTT_US.size),
        )
        round_trip_ns = 1_000 * MIN_RTT_US.unpack(info.ljust(MIN_RTT_US.size, b"\0"))[0]
        while not stop.is_set():
            unacknowledged = self._prober.probe(connection.fileno(), peer, self._interval_ns // 1_000_000)
            if unacknowledged is None:
                self._report(peer, RESPONSE_INTERVALS * self._interval_ns + 2 * round_trip_ns, stop)
                if is_raft_address and _is_udp_port_closed(connection.family, address):
                    self._report(peer, SETTLE_NS + 2 * round_trip_ns, stop)
                return
            if unacknowledged >= RECONNECT_PROBES:
                return
            if unacknowledged >= UNACKNOWLEDGED_PROBES:
                self._report(peer, UNACKNOWLEDGED_PROBES * self._interval_ns, stop)

    def _report(self, peer: int, silence_ns: int, stop: threading.Event) -> None:
        with self._lock:
            if not stop.is_set():
                self._suspect(peer, silence_ns)


def probe_interval_ns(election_timeout_ns: int) -> int:
    """The interval between two probes of a leader."""
    return max(election_timeout_ns // PROBES_PER_ELECTION_TIMEOUT, PROBE_INTERVAL_MIN_NS)


def _is_udp_port_closed(family: int, address: tuple[str, int]) -> bool:
    """True if an empty datagram, which a media driver ignores, is refused. Raises OSError."""
    with socket.socket(family, socket.SOCK_DGRAM) as probe:
        probe.connect(address)
        try:
            for timeout_s in PORT_TIMEOUTS_S:
                probe.settimeout(timeout_s)
                with suppress(TimeoutError):
                    probe.send(b"")
                    probe.recv(1)
        except ConnectionRefusedError:
            return True
    return False
