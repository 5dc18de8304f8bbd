"""Writes a host's directory so that an interrupted command can be repeated.

The cluster file comes last. Until it exists no member can have run, so a repetition may create the journal again.
"""

import json
import shutil
import socket
from collections.abc import Collection, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from ipaddress import ip_address
from pathlib import Path
from typing import Any

from seriatim._common.atomic_files import SECRET, write_file
from seriatim.cluster.admin.addresses import AddressPlan, Settings
from seriatim.cluster.admin.file_edit import locked_folder
from seriatim.cluster.admin.init import CLUSTER_FILE, create_journal, make_folders
from seriatim.cluster.certificates import Identity, check_certificate
from seriatim.cluster.config import ClusterConfig, StandbyConfig
from seriatim.cluster.hosts.directory import JOURNAL, Host, find_host
from seriatim.cluster.listening import local_address
from seriatim.cluster.peer_service.listener import await_foreign_calls
from seriatim.errors import ConfigError
from seriatim.journal import Meta
from seriatim.journal.format.layout import is_vacant, own_paths, sync_parent

STATE_FILE = ".setup.json"


@dataclass(frozen=True, slots=True, kw_only=True)
class HostOptions:
    """The operator's choices for a new host. Ports that are None have their defaults."""

    host: str | None = None
    peer_port: int | None = None
    ingress_port: int | None = None
    recorder_port: int | None = None
    publisher_port: int | None = None
    listen: Sequence[str] = ()
    certificate: Path | None = None
    """The file for a certificate that is issued elsewhere."""

    def addresses(self, host: str) -> Settings:
        """The address keys of a member's table. Raises ConfigError."""
        return self.plan(host).settings()[0]

    def plan(self, host: str) -> AddressPlan:
        """The plan for this one member. Raises ConfigError."""
        names = "peer_port", "ingress_port", "recorder_port", "publisher_port"
        ports = {f"{name}s": [port] for name in names if (port := getattr(self, name))}
        return AddressPlan(nodes=1, hosts=[host], with_recorders=True, with_publishers=True, **ports)

    def check_own(self, host: str) -> None:
        """Raise ConfigError unless this machine could listen as `host`."""
        name = local_address(self.listen, str(self.addresses(host)["peer"])).rpartition(":")[0].strip("[]")
        try:
            family, kind, *_, address = socket.getaddrinfo(name, 0, type=socket.SOCK_DGRAM)[0]
            with socket.socket(family, kind) as probe:
                probe.bind(address)
        except (OSError, UnicodeError):
            raise ConfigError(f"{name} is not an address of this machine; correct --host, or add --listen") from None
        if ip_address(address[0]).is_loopback and name != address[0] and "localhost" not in name.lower():
            raise ConfigError(
                f"{name} is {address[0]} on this machine, where no other host reaches it; correct /etc/hosts, or give "
                "--host an address"
            )

    def await_calls(self) -> str | None:
        """Listen at this host's peer address for a moment, and describe the calls of a cluster that expects it."""
        return await_foreign_calls(local_address(self.listen, str(self.addresses(self.host or "")["peer"])))

    @property
    def local(self) -> Settings:
        """The keys that only the host's own cluster file has."""
        return {"journal": JOURNAL, **({"listen": list(self.listen)} if self.listen else {})}


class Setup:
    """An unfinished directory. Its `state` lasts until `finish`."""

    def __init__(self, folder: Path) -> None:
        self.folder, self._file = folder, folder / STATE_FILE
        self.state: dict[str, Any] = json.loads(self._file.read_text()) if self._file.exists() else {}
        if self.is_writing and (folder / CLUSTER_FILE).exists():
            self.state = {}
        if not self.is_writing and not is_vacant(folder / JOURNAL):
            raise ConfigError(f"{folder / JOURNAL} is not empty, and is never overwritten; choose a new directory")

    @property
    def is_writing(self) -> bool:
        """True if the directory's files are those of an interrupted attempt."""
        return self.state.get("is_writing", False)

    def save(self, **values: Any) -> None:
        """Add to the state."""
        self.state |= values
        write_file(self._file, json.dumps(self.state), SECRET)

    def create_journal(self, host: Host, voters: Collection[int] = (), **sizes: int) -> None:
        """Create the journal in its directory, which may be a mount point."""
        assert self.is_writing
        for path in contents(host.node.journal):
            shutil.rmtree(path) if path.is_dir() else path.unlink()
        create_journal(host.cluster, host.node, voters, **sizes)
        if isinstance(host.node, StandbyConfig):
            with Meta(host.node.journal) as meta:
                meta.mark_standby()

    def finish(self, cluster_text: str) -> None:
        """Write the cluster file."""
        write_file(self.folder / CLUSTER_FILE, cluster_text)
        self._file.unlink()
        sync_parent(self._file)


@contextmanager
def setting_up(folder: Path) -> Iterator[Setup]:
    """Create and lock a directory. Raises ConfigError."""
    with ExitStack() as undo:
        make_folders(folder, undo)
        with locked_folder(folder):
            yield Setup(folder)


def reserve(folder: Path) -> None:
    """Mark a directory as a future host's, before anything can fail. Raises ConfigError."""
    with setting_up(folder) as setup:
        setup.save()


def check_not_reserved(folder: Path) -> None:
    """Raise ConfigError if a directory was to become a host's. A venue of its own there would trade apart."""
    if (folder / STATE_FILE).exists() and not (folder / CLUSTER_FILE).exists():
        raise ConfigError(
            f"`seriatim cluster join` or `create` has not finished in {folder}; repeat it. For a separate venue, "
            f"delete {folder / STATE_FILE}"
        )


def existing_host(folder: Path) -> Host | None:
    """Like `find_host`, but raises ConfigError for a cluster file that is not a host's."""
    if (host := find_host(folder)) is None and (folder / CLUSTER_FILE).exists():
        raise ConfigError(f"{folder / CLUSTER_FILE} exists, but is not that of one host; choose a new directory")
    return host


def contents(folder: Path) -> list[Path]:
    """The entries of a directory that may be missing, or a mount point."""
    return own_paths(folder) if folder.is_dir() else []


def write_certificate(cluster: ClusterConfig, node_id: int, ca: str, own: Identity) -> None:
    """Write the authority, and a node's certificate and key. Raises ConfigError."""
    check_certificate(cluster.cluster_id, node_id, ca, own)
    node = cluster.node(node_id)
    node.key.parent.mkdir(exist_ok=True)
    write_file(node.certificate, own.certificate)
    write_file(node.key, own.key, SECRET)
    write_file(cluster.ca, ca)
