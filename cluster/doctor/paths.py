"""Checks the path from this machine to one node: its ports, the packet size and the offset of its clock."""

import ipaddress
import time
from collections.abc import Callable, Iterator
from contextlib import suppress

from seriatim._common.limits import UDP_MTU_BYTES
from seriatim.cluster.config import MemberConfig, StandbyConfig
from seriatim.cluster.doctor.datagrams import FRAME_ALIGNMENT, Probe, Response
from seriatim.cluster.doctor.finding import Finding
from seriatim.cluster.doctor.machine import configured_size
from seriatim.cluster.doctor.ports import FEED, INGRESS, RAFT, Channels, Port, peer_port, udp_port
from seriatim.cluster.peer_service.dial import dial, resolve
from seriatim.cluster.peer_service.protocol import NotSupplied, PeerError
from seriatim.cluster.peer_service.source import Source
from seriatim.errors import SeriatimError

TIMEOUT_S = 3.0
CLOCK_SAMPLES = 5
OFFSET_NS_MAX = 250_000_000
"""The limit of the alert MemberClocksDiffer."""
REPEAT_WHEN_RUNNING = "repeat this when that node runs"

Connect = Callable[[int, float], Source]
"""Connects to the node with an id, with a timeout."""


def check_path(
    node: MemberConfig | StandbyConfig, channels: Channels, connect: Connect, *, is_sending: bool = False
) -> list[Finding]:
    """Check a node's peer service, and these of its channels. If this machine `is_sending` to a stopped node anyway,
    that uses up the few reports of closed ports which a host sends, and a probe's loss means nothing.
    """
    tcp, is_running = peer_port(node), False
    findings = [Finding("clock", "unchecked", f"no connection to {node.peer}", "repeat this when its port responds")]
    try:
        resolve(tcp.host, TIMEOUT_S)
    except OSError as error:
        return [Finding("port", "fault", str(error), "correct the name, or this machine's name service", node.id)]
    if (response := dial_port(tcp)) == Response.SERVED:
        try:
            with connect(node.id, TIMEOUT_S) as source:
                is_running = source.status().get("state") == "running"
                findings = [_check_clock(source, node.peer)]
        except (PeerError, SeriatimError) as error:
            remedy = "check the certificates, keys and clocks at both ends; after a timeout, the path's MTU"
            findings.insert(0, Finding("certificate", "fault", f"no TLS session with {node.peer}: {error}", remedy))
    findings[:0] = check_channels(channels, tcp.host, {tcp: response}, is_running=is_running, is_sending=is_sending)
    return [finding._replace(peer=node.id) for finding in findings]


def dial_port(port: Port) -> Response:
    """Open a TCP connection, and close it."""
    try:
        dial(port.host, port.number, TIMEOUT_S).close()
    except OSError as error:
        return Response.REFUSED if isinstance(error, ConnectionRefusedError) else Response.NONE
    return Response.SERVED


def check_channels(
    channels: Channels, host: str, known: dict[Port, Response], *, is_running: bool, is_sending: bool = False
) -> Iterator[Finding]:
    """Probe the channels of the node on `host`, and report their ports together with the `known` ones."""
    responses, probes = dict(known), list[tuple[int, Probe]]()
    for use, channel in channels:
        if (port := _remote_port(use, channel, host)) is None:
            remedy = "try it with a client"
            yield Finding("port", "unchecked", f"{channel} ({use}) has no unicast port to probe from here", remedy)
            continue
        responses[port], probe = _probe(port)
        if probe and use != FEED:
            probes.append((configured_size(channel, "mtu", "AERON_MTU_LENGTH", UDP_MTU_BYTES), probe))
    if Response.REFUSED in known.values():  # if the node itself serves, a firewall has refused
        is_running = any(port.use in (RAFT, INGRESS) and each == Response.SERVED for port, each in responses.items())
        if is_sending and not is_running:
            yield from (_judge(port, response, is_running=False) for port, response in known.items())
            if channels:
                yield Finding("port", "unchecked", f"no node responds to UDP on {host}", REPEAT_WHEN_RUNNING)
            return
    yield from (_judge(port, response, is_running=is_running) for port, response in responses.items())
    if probes:
        yield _check_packet_size(*max(probes, key=lambda pair: pair[0]), host)
    elif channels:
        yield Finding("packet size", "unchecked", f"no UDP port of {host} responds", "repeat this when one does")


def _remote_port(use: str, channel: str, host: str) -> Port | None:
    """The port at which other machines reach a channel of the node on `host`."""
    if (port := udp_port(use, channel)) is None or "control-mode=manual" in channel:
        return None
    if port.host in ("0.0.0.0", "::"):
        return port._replace(address=f"[{host}]:{port.number}" if ":" in host else f"{host}:{port.number}")
    return None if _is_loopback(port.host) and not _is_loopback(host) else port


def _is_loopback(host: str) -> bool:
    with suppress(ValueError):
        return ipaddress.ip_address(host).is_loopback
    return host == "localhost"


def _probe(port: Port) -> tuple[Response, Probe | None]:
    """Try the host's addresses in turn, IPv4 first, as members and clients do."""
    best = Response.NONE, None
    with suppress(OSError):
        for ip in sorted(resolve(port.host, TIMEOUT_S), key=lambda ip: ":" in ip):
            if (response := (probe := Probe(port, ip)).send()) == Response.SERVED:
                return response, probe
            if response == Response.REFUSED:
                best = response, probe
    return best


def _judge(port: Port, response: Response, *, is_running: bool) -> Finding:
    detail, allow = f"{port} {response.value}", f"allow {port.protocol} port {port.number} in each firewall on the path"
    if response == Response.SERVED:
        return Finding("port", "ok", detail)
    if is_running:
        return Finding("port", "fault", detail, f"{allow}, and check that its process runs")
    if response == Response.REFUSED:
        detail += ": nothing listens yet, or a firewall rejects it"
        return Finding("port", "unchecked", detail, REPEAT_WHEN_RUNNING)
    if port.protocol == "TCP":
        return Finding("port", "fault", detail, f"{allow}, and check that the host is up and has a route")
    return Finding("port", "warning", f"{detail}, not even as a closed port", f"{allow}, and {REPEAT_WHEN_RUNNING}")


def _check_packet_size(needed: int, probe: Probe, host: str) -> Finding:
    def remedy(size: int) -> str:
        return f"raise the path's MTU, or restart both ends with AERON_MTU_LENGTH={size - size % FRAME_ALIGNMENT}"

    if not (largest := probe.largest_payload(needed)):
        return Finding("packet size", "unchecked", f"{host} has stopped responding", REPEAT_WHEN_RUNNING)
    if largest < needed:
        detail = f"datagrams of {needed:,} bytes to {host} are lost; {largest:,} bytes arrive"
        return Finding("packet size", "fault", detail, remedy(largest))
    detail = f"datagrams of {needed:,} bytes reach {host}"
    with suppress(OSError):
        if (whole := probe.unfragmented_payload()) < needed:
            return Finding("packet size", "warning", f"{detail} only in fragments", remedy(whole))
    return Finding("packet size", "ok", detail)


def _check_clock(source: Source, address: str) -> Finding:
    """Compare the clocks as NTP does: the fastest exchange bounds the error by half of its round trip."""

    def sample() -> tuple[int, int]:
        start_ns = time.monotonic_ns()
        remote_ns = source.call("clock")["time_ns"]
        local_ns, error_ns = time.time_ns(), (time.monotonic_ns() - start_ns) // 2
        return error_ns, remote_ns + error_ns - local_ns

    try:
        error_ns, offset_ns = min(sample() for _ in range(CLOCK_SAMPLES))
    except NotSupplied:
        return Finding("clock", "unchecked", f"{address} does not report its time", "install this release there")
    except PeerError as error:
        return Finding("clock", "unchecked", f"{address}: {error}", "see `seriatim cluster status`")
    direction = "ahead" if offset_ns > 0 else "behind"
    detail = f"{address} is {abs(offset_ns) / 1e6:,.1f} ms {direction}, within {error_ns / 1e6:,.1f} ms"
    if abs(offset_ns) - error_ns > OFFSET_NS_MAX:
        return Finding("clock", "fault", detail, "synchronise both machines with the same time servers")
    if abs(offset_ns) + error_ns > OFFSET_NS_MAX:
        return Finding("clock", "unchecked", detail, "repeat this when the round trip is shorter")
    return Finding("clock", "ok", detail)
