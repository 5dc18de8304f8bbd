"""The cluster file: the members of a cluster, with their addresses and files."""

import ipaddress
import os
import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Annotated, Any

from seriatim._common.validation import Range, check_types, from_table, named_tables, path_in, read_toml
from seriatim.aeron import Channel
from seriatim.auth.keys import check_channel
from seriatim.cluster.listening import bound_address, check_listen
from seriatim.config import PORT_MAX, driver_folder
from seriatim.errors import ConfigError

CLUSTER_SIZES = (3, 5)
"""The sizes of a new cluster."""
MEMBERS_MAX = 7
"""Maximum number of voters and learners together, as in `journal/src/membership.rs`."""
CLUSTER_ID_BYTES = 16
MEMBER_ID_MAX = 65_535
FIRST_STANDBY_ID = 101
"""The lowest id of a new standby. Lower ids are left to members."""
TIMEOUT_MS = Range(20, 60_000)
"""The minimum leaves two duty cycles per Raft tick: a cycle runs about once per millisecond, and Raft ticks ten times
per election timeout.
"""
TIMEOUT_NS = Range(TIMEOUT_MS.minimum * 1_000_000, TIMEOUT_MS.maximum * 1_000_000)
ADDRESS = re.compile(r"(?:\[(?P<ipv6>[0-9A-Fa-f:.]+)\]|(?P<host>[A-Za-z0-9_.-]+)):(?P<port>[0-9]{1,5})")


@dataclass(frozen=True, slots=True, kw_only=True)
class MemberConfig:
    """Settings of one member.

    Attributes:
        id: The member's id, which its journal and its certificate also hold.
        peer: Address at which the other members reach it, as HOST:PORT: UDP for Raft, TCP for the peer service.
        ingress: Aeron channels on which it receives commands.
        journal: Directory of its journal.
        certificate: PEM file of its certificate.
        key: PEM file of that certificate's private key.
        aeron_dir: Directory of its media driver; None for the default.
        recorder: Aeron channel on which its co-located recorder serves clients; None if there is none.
        market_channel: Aeron channel on which its co-located publisher sends market data; None if there is none.
        market_requests: Aeron channel on which that publisher receives requests for gaps and snapshots.
        listen: Addresses to bind in place of the advertised ones above: a host for all ports, or PORT=HOST:PORT.
    """

    id: Annotated[int, Range(1, MEMBER_ID_MAX)]
    peer: str
    ingress: tuple[str, ...]
    journal: Path
    certificate: Path
    key: Path
    aeron_dir: str | None = None
    recorder: str | None = None
    market_channel: str | None = None
    market_requests: str | None = None
    listen: tuple[str, ...] = ()

    def __post_init__(self) -> None:
        table = f"[member.{self.id}]"
        check_types(self, table)
        split_address(self.peer, f"{table}: peer")
        if not self.ingress:
            raise ConfigError(f"{table}: ingress is empty; name at least one Aeron channel")
        for channel in self.ingress:
            check_channel(f"{table}: ingress", channel)
        for name in ("recorder", "market_channel", "market_requests"):
            if (channel := getattr(self, name)) is not None:
                check_channel(f"{table}: {name.replace('_', '-')}", channel)
        if (self.market_channel is None) != (self.market_requests is None):
            raise ConfigError(
                f"{table}: a publisher needs both market-channel and market-requests; name both or neither"
            )
        requests = filter(None, (*self.ingress, self.recorder, self.market_requests))
        bound = [bound_address(channel, "endpoint") for channel in requests]
        bound += [self.peer, bound_address(self.market_channel or "", "control")]
        check_listen(self.listen, list(filter(None, bound)), table)
        if self.aeron_dir is not None:
            object.__setattr__(self, "aeron_dir", driver_folder(self.aeron_dir))

    @property
    def address(self) -> tuple[str, int]:
        """Host and port of `peer`."""
        return split_address(self.peer, "peer")


@dataclass(frozen=True, slots=True, kw_only=True)
class StandbyConfig:
    """Settings of a standby, which copies the committed log without a vote.

    Attributes:
        id: The standby's id, which its journal and its certificate also hold. It differs from all member ids.
        peer: Address at which it responds to status queries, as HOST:PORT, over TCP.
        journal: Directory of its journal.
        certificate: PEM file of its certificate.
        key: PEM file of that certificate's private key.
        listen: Address to bind in place of `peer`, as for a member.
    """

    id: Annotated[int, Range(1, MEMBER_ID_MAX)]
    peer: str
    journal: Path
    certificate: Path
    key: Path
    listen: tuple[str, ...] = ()

    def __post_init__(self) -> None:
        check_types(self, f"[standby.{self.id}]")
        split_address(self.peer, f"[standby.{self.id}]: peer")
        check_listen(self.listen, [self.peer], f"[standby.{self.id}]")

    @property
    def address(self) -> tuple[str, int]:
        """Host and port of `peer`."""
        return split_address(self.peer, "peer")


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterConfig:
    """Settings that all members of a cluster share.

    Attributes:
        cluster_id: The cluster's id, which its journals and certificates also hold.
        ca: PEM file of the certificate authority that signed the members' certificates.
        members: The members, in the order of their ids. The cluster itself knows which of them vote.
        election_timeout_ns: Time without a leader after which a follower is willing to vote.
        stall_timeout_ns: Time for which a leader's disk may hang before it hands over.
        file: The file that the settings were read from, which a running member reads again when it changes.
        standbys: The standbys, in the order of their ids.
        require_tls: True if members and recorders refuse plain UDP clients. By default they then present the
            member's certificate, and clients trust `ca`.
    """

    cluster_id: bytes
    ca: Path
    members: tuple[MemberConfig, ...]
    election_timeout_ns: Annotated[int, TIMEOUT_NS] = 500_000_000
    stall_timeout_ns: Annotated[int, TIMEOUT_NS] = 1_000_000_000
    file: Path | None = field(default=None, compare=False)
    standbys: tuple[StandbyConfig, ...] = ()
    require_tls: bool = False

    def __post_init__(self) -> None:
        check_types(self)
        object.__setattr__(self, "members", tuple(sorted(self.members, key=lambda member: member.id)))
        object.__setattr__(self, "standbys", tuple(sorted(self.standbys, key=lambda standby: standby.id)))
        if len(self.cluster_id) != CLUSTER_ID_BYTES:
            raise ConfigError(f"cluster_id has {len(self.cluster_id)} bytes; it must have {CLUSTER_ID_BYTES}")
        if not 1 <= len(self.members) <= MEMBERS_MAX:
            raise ConfigError(f"a cluster has 1 to {MEMBERS_MAX} members, not {len(self.members)}")
        _check_distinct([f"the id {node.id}" for node in self.nodes])
        _check_distinct([resource for node in self.nodes for resource in _exclusive_resources(node)])

    @property
    def nodes(self) -> tuple[MemberConfig | StandbyConfig, ...]:
        """The members, and then the standbys."""
        return *self.members, *self.standbys

    def addresses(self) -> set[tuple[str, int]]:
        """The host and port of every listening socket in the cluster."""
        return {address for node in self.nodes for address in node_addresses(node)}

    def node(self, node_id: int) -> MemberConfig | StandbyConfig:
        """Return the member or standby with this id. Raises ConfigError if there is none."""
        return next((standby for standby in self.standbys if standby.id == node_id), None) or self.member(node_id)

    def member(self, member_id: int) -> MemberConfig:
        """Return the member with this id. Raises ConfigError if there is none."""
        for member in self.members:
            if member.id == member_id:
                return member
        ids = ", ".join(str(member.id) for member in self.members)
        raise ConfigError(f"the cluster has no member {member_id!r}; use one of {ids}")


def certificate_name(cluster_id: bytes, member_id: int) -> str:
    """The DNS name in a member's certificate. It is never resolved."""
    return f"member-{member_id}.{cluster_id.hex()}.seriatim.invalid"


def check_size(members: int) -> None:
    """Raise ConfigError unless a new cluster can have this many members."""
    if members not in CLUSTER_SIZES:
        raise ConfigError(f"a cluster has three or five members, not {members}")


def split_address(address: str, what: str) -> tuple[str, int]:
    """Split HOST:PORT, with an IPv6 host in brackets. Raises ConfigError; `what` names the setting in it."""
    match = ADDRESS.fullmatch(address)
    if not match or not 0 < int(match["port"]) <= PORT_MAX:
        raise ConfigError(f"{what} is {address!r}; it must be HOST:PORT, such as 10.0.0.1:9401 or [::1]:9401")
    host = match["ipv6"] or match["host"]
    try:
        ip = ipaddress.ip_address(host)
    except ValueError:
        if match["ipv6"]:
            raise ConfigError(f"{what} is {address!r}; the brackets must hold an IPv6 address") from None
        return host.lower(), int(match["port"])
    if ip.is_unspecified or ip.is_multicast:
        raise ConfigError(
            f"{what} is {address!r}; it must be the address at which the others reach this member. To bind another, "
            "set `listen`"
        )
    return str(ip), int(match["port"])


def load_cluster(path: Path | str) -> ClusterConfig:
    """Read a cluster file. Relative paths in it start at its directory. Raises ConfigError, which names the file."""
    file = Path(path).expanduser()
    return read_toml(file, lambda table: read_cluster(table, file.absolute()))


@dataclass(frozen=True, slots=True, kw_only=True)
class _TopLevel:
    """The keys of a cluster file outside the members' tables."""

    id: str
    ca: Path
    election_timeout_ms: Annotated[int, TIMEOUT_MS] = 500
    stall_timeout_ms: Annotated[int, TIMEOUT_MS] = 1_000
    require_tls: bool = False

    def __post_init__(self) -> None:
        check_types(self, "")
        if not re.fullmatch(f"[0-9A-Fa-f]{{{2 * CLUSTER_ID_BYTES}}}", self.id):
            raise ConfigError(
                f"id is {self.id!r}; it must be the 32 hexadecimal digits that the cluster was created with"
            )


def read_cluster(table: dict[str, Any], file: Path) -> ClusterConfig:
    """Build the settings from `table`, the parsed TOML of `file` (an absolute path). Raises ConfigError."""
    folder = file.parent
    top = from_table(_TopLevel, table, "the file", folder, tables=["member", "standby"])
    return ClusterConfig(
        cluster_id=bytes.fromhex(top.id),
        ca=top.ca,
        members=tuple(_read_member(name, member, folder) for name, member in named_tables(table, "member")),
        election_timeout_ns=top.election_timeout_ms * 1_000_000,
        stall_timeout_ns=top.stall_timeout_ms * 1_000_000,
        file=file,
        require_tls=top.require_tls,
        standbys=tuple(_read_standby(name, standby, folder) for name, standby in named_tables(table, "standby")),
    )


def _read_member(name: str, table: dict[str, Any], folder: Path) -> MemberConfig:
    what = f"[member.{name}]"
    if not re.fullmatch("[0-9]{1,9}", name):
        raise ConfigError(f"{what} must be named by the member's id, such as [member.1]")
    if isinstance(aeron_dir := table.get("aeron-dir"), str) and os.sep in aeron_dir:
        table = table | {"aeron-dir": str(path_in(folder, f"{what}: aeron-dir", aeron_dir))}
    return from_table(MemberConfig, table, what, folder, id=int(name))


def _read_standby(name: str, table: dict[str, Any], folder: Path) -> StandbyConfig:
    if not re.fullmatch("[0-9]{1,9}", name):
        raise ConfigError(f"[standby.{name}] must be named by the standby's id, such as [standby.101]")
    return from_table(StandbyConfig, table, f"[standby.{name}]", folder, id=int(name))


def _exclusive_resources(member: MemberConfig | StandbyConfig) -> list[str]:
    """Descriptions of the node's addresses and journal, each of which must be unique in the cluster."""
    journal = f"the journal {os.path.normpath(member.journal)} on {member.address[0]}"
    return [*(f"the address {host}:{port}" for host, port in node_addresses(member)), journal]


def node_addresses(member: MemberConfig | StandbyConfig) -> Iterator[tuple[str, int]]:
    """The host and port of each socket on which a node listens."""
    yield member.address
    if isinstance(member, StandbyConfig):
        return
    for channel in filter(None, (*member.ingress, member.recorder, member.market_channel, member.market_requests)):
        parameters = Channel.parse(channel).parameters
        host, _, port = parameters.get("control", parameters.get("endpoint", "")).rpartition(":")
        if host not in ("", "0.0.0.0", "[::]") and port.isdecimal():
            yield host.strip("[]").lower(), int(port)


def _check_distinct(resources: list[str]) -> None:
    if repeated := [resource for resource, count in Counter(resources).items() if count > 1]:
        raise ConfigError(f"{repeated[0]} is used twice; give each member its own")
