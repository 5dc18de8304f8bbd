"""Puts a FIX and an HTTP gateway on each machine of the drill's cluster, with a media driver of their own."""

import secrets
from typing import NamedTuple

from seriatim.cluster.admin.addresses import LOOPBACK
from seriatim.gateways.http.keys import hash_of
from seriatim.tools.drill.failover.site import Site
from seriatim.venue.local_cluster import VENUE_TABLE
from seriatim.venue.supervisor.driver import SupervisedDriver
from seriatim.venue.supervisor.helpers import free_port
from seriatim.venue.supervisor.services import GatewayProcess

FIX_SETTINGS = """listen-beyond-loopback = true
market-data = []
{venue}
[client.DRILL]
password = "{secret}"
"""
HTTP_SETTINGS = """listen-beyond-loopback = true
market-listen = "127.0.0.1:{market_port}"
{venue}
[key.drill]
hash = "{hash}"
[tls]
certificate = "member-{id}/{member.certificate.name}"
key = "member-{id}/{member.key.name}"
"""


class GatewayAccess(NamedTuple):
    """The gateways' addresses, starting with the leader's machine, and the secret used as password and API key."""

    fix: list[tuple[str, int]]
    http: list[tuple[str, int]]
    secret: str


def add_gateways(site: Site) -> GatewayAccess:
    """Add the gateways to the site's venue."""
    cluster, access = site.cluster, GatewayAccess([], [], secrets.token_hex())
    leader = cluster.leader()
    for member in sorted(cluster.config.members, key=lambda member: member.id != leader.id):
        host = site.network.address(member.id) if site.network else LOOPBACK
        driver = site.venue.add(f"driver {member.id}", SupervisedDriver())
        site.place(member.id, driver)
        values = {"venue": VENUE_TABLE, "secret": access.secret, "hash": hash_of(access.secret), "id": member.id}
        for protocol, text, addresses in (("fix", FIX_SETTINGS, access.fix), ("http", HTTP_SETTINGS, access.http)):
            file = cluster.file.with_name(f"{protocol}-{member.id}.toml")
            file.write_text(text.format(**values, member=member, market_port=free_port()))
            gateway = GatewayProcess(driver.aeron_dir, "--config", str(file), protocol=protocol, host=host)
            site.place(member.id, site.venue.add(f"{protocol} {member.id}", gateway))
            addresses.append((host, gateway.port))
    return access
