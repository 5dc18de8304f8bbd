"""Checks this machine for the venue that `seriatim up` runs in a directory. It writes nothing there."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

from seriatim._common.validation import path_in, read_toml
from seriatim._transport.control import local_processes
from seriatim.cluster.doctor.datagrams import Response
from seriatim.cluster.doctor.finding import Finding
from seriatim.cluster.doctor.machine import NODE_MEMORY_BYTES, check_expiry, check_machine
from seriatim.cluster.doctor.paths import check_channels, dial_port
from seriatim.cluster.doctor.ports import FEED, INGRESS, RECORDER, REQUESTS, Port, check_free, udp_ports
from seriatim.cluster.settings import reports
from seriatim.gateways.fix import settings as fix
from seriatim.gateways.grpc import settings as grpc
from seriatim.gateways.http import settings as http
from seriatim.gateways.settings import address_of
from seriatim.metrics.counters import node_counts
from seriatim.venue.file import VENUE_FILE, VenueFile

CHANNEL_OPTIONS = {"--ingress": INGRESS, "--serve": RECORDER, "--channel": FEED, "--requests": REQUESTS}
GATEWAY_ADDRESSES = {
    "http": {"listen": http.LISTEN, "market-listen": http.MARKET_LISTEN},
    "fix": {"listen": fix.LISTEN, "market-data": fix.MARKET_DATA},
    "grpc": {"listen": grpc.LISTEN},
}
"""The address settings of each gateway, with their defaults."""


def check_single_node(directory: Path, venue: VenueFile, aeron_dir: str) -> Iterator[Finding]:
    """Check a venue without a cluster. Raises ConfigError."""
    journal = directory / "journal"
    supervisor = next((process for process in local_processes() if process.reads(directory / VENUE_FILE)), None)
    is_running = bool(supervisor or (journal.exists() and node_counts(aeron_dir)))
    udp = [(name, value) for name, value in _options(venue) if value.startswith("aeron:udp")]
    channels = [(CHANNEL_OPTIONS[name], value) for name, value in udp if name in CHANNEL_OPTIONS]
    yield from check_machine(journal, supervisor.aeron_dir if supervisor else aeron_dir, channels, NODE_MEMORY_BYTES)
    if is_running:
        findings = check_channels(channels, "localhost", {}, is_running=True)
        yield from (finding for finding in findings if finding.check == "port")
    else:
        yield from map(check_free, udp_ports(channels))
    yield from check_gateways(directory, venue, is_running=is_running)
    if metrics := venue.top_level.get("metrics"):
        yield check_listener("metrics", metrics, is_running=is_running)
    if supervisor:
        yield from reports.findings([reports.venue_file_report(supervisor)])
    if channels:
        yield Finding("packet size", "unchecked", "the paths to clients are unknown", "they must carry 1,280 bytes")


def check_gateways(directory: Path, venue: VenueFile, *, is_running: bool) -> Iterator[Finding]:
    """Check the gateways' ports, and the certificates that the venue's files name. Raises ConfigError."""
    certificates = [Path(value) for name, value in _options(venue) if name == "--tls-certificate"]
    for gateway, defaults in GATEWAY_ADDRESSES.items():
        if gateway == "grpc" and gateway not in venue.embedded:
            continue
        file = directory / f"{gateway}.toml"
        table: Any = venue.embedded.get(gateway) or (read_toml(file, dict) if file.exists() else {})
        for key, default in defaults.items():
            for address in given if isinstance(given := table.get(key, default), list) else [given]:
                yield check_listener(f"{gateway} {key}", address, is_running=is_running)
        match table:
            case {"tls": {"certificate": str(name)}}:
                certificates.append(path_in(directory, "certificate", name))
            case _:
                pass
    yield from map(check_expiry, dict.fromkeys(certificates))


def _options(venue: VenueFile) -> list[tuple[str, str]]:
    parts = (option.partition("=") for options in venue.options.values() for option in options)
    return [(name, value) for name, _, value in parts]


def check_listener(use: str, address: str, *, is_running: bool) -> Finding:
    """Check that a TCP port is free before the start, and responds afterwards. Raises ConfigError."""
    address_of(address)
    port = Port(use, "TCP", address)
    if not is_running:
        return check_free(port)
    if (response := dial_port(port)) == Response.SERVED:
        return Finding("port", "ok", f"{port} responds")
    remedy = "see the venue's log, unless an option has given it another address"
    return Finding("port", "warning", f"{port} {response.value}", remedy)
