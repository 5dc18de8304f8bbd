"""How a command reaches a running cluster: its current addresses, and a key that it accepts."""

import os
import queue
import threading
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from functools import cached_property
from pathlib import Path
from typing import Self

from seriatim._common.text_files import read_text
from seriatim.auth.keys import read_key
from seriatim.cluster.admin.addresses import PEER_PORT, address
from seriatim.cluster.admin.file_edit import check_text
from seriatim.cluster.admin.init import CLUSTER_FILE, OPERATOR_KEY_FILE
from seriatim.cluster.config import ADDRESS, ClusterConfig, load_cluster, split_address
from seriatim.cluster.peer_service.protocol import AuthenticationFailed, Fields, PeerError
from seriatim.cluster.peer_service.source import Source
from seriatim.cluster.peer_service.tls import KeyLogon, PeerTls
from seriatim.cluster.settings.addresses.entries import Nodes, by_id, last_revision, listed_nodes, with_nodes
from seriatim.cluster.settings.addresses.text import file_revision
from seriatim.cluster.settings.addresses.view import FileEdits, Membership
from seriatim.cluster.status import Status, local_tls, query_members
from seriatim.errors import ConfigError, NoAnswer, SeriatimError

CONNECT_TIMEOUT_S = 10.0
LEARN_TIMEOUT_S = 3.0
"""Time for the nodes to report newer addresses. Those that are known apply otherwise."""


class CannotConnect(NoAnswer):
    """No node of the cluster was reached."""


class KeyRefused(ConfigError):
    """Every node that was reached has refused the key, or could not prove that it belongs to the cluster."""


class ClusterAccess:
    """Connects with a logon `key`. Without one it uses a member's key from this machine, or else the operator's key
    beside the cluster file. A command that `only_reads` can also use a standby's key.
    """

    def __init__(
        self, cluster: ClusterConfig, key: bytes | None = None, user: str = "", *, only_reads: bool = False
    ) -> None:
        self.cluster, self.key, self._user = cluster, key, user
        self.held: Nodes = {}
        """The cluster's entries, after `learn`. Empty if its log holds no settings."""
        self._description: Fields = {}
        self._errors: dict[int, Exception] = {}
        nodes = cluster.nodes if only_reads else cluster.members
        self._key_owners = [node for node in nodes if os.access(node.key, os.R_OK)]
        if key is None and not self._key_owners and (beside := operator_key_beside(cluster.file)):
            self.key = read_key(beside)

    @classmethod
    def at(cls, peer: str, key: bytes, user: str = "", timeout_s: float = CONNECT_TIMEOUT_S) -> Self:
        """Reach a cluster through the node at HOST:PORT. Raises CannotConnect and KeyRefused."""
        try:
            with Source.at(peer, KeyLogon(key, user), timeout_s) as source:
                description = source.call("describe")
        except PeerError as error:
            raise connection_error({peer: str(error)}, is_refused=isinstance(error, AuthenticationFailed)) from None
        access = cls(replace(check_text(Path(CLUSTER_FILE), description["text"]), file=None), key, user)
        access._apply(description)
        return access if description["is_current"] else access.learn(timeout_s)

    @cached_property
    def tls(self) -> PeerTls:
        """The credentials for a `Source`. Raises ConfigError if there are none."""
        return local_tls(self.cluster, self._key_owners) if self.key is None else KeyLogon(self.key, self._user)

    def use_key(self, key: bytes) -> None:
        """Connect with this logon key from now on."""
        self.key, self.tls = key, KeyLogon(key, self._user)

    def avoid_key_of(self, member_id: int) -> None:
        """Prefer the key of any other member, because this one's is about to be refused."""
        self._key_owners.sort(key=lambda node: node.id == member_id)
        vars(self).pop("tls", None)

    def connect(self, node_id: int, timeout_s: float) -> Source:
        """Connect to a node's peer service. Raises PeerError."""
        return Source(self.cluster, node_id, self.tls, timeout_s, threading.Event())

    def query(self, ids: list[int], timeout_s: float) -> list[Status]:
        """See `query_members`."""
        return query_members(self.cluster, ids, self.tls, timeout_s)

    def learn(self, timeout_s: float = LEARN_TIMEOUT_S) -> Self:
        """Update `cluster` from the leader, or else from the node with the newest addresses."""
        responses = queue.SimpleQueue[tuple[int, Fields | Exception]]()
        cluster, tls, stop = self.cluster, self.tls, threading.Event()

        def ask(node_id: int) -> None:
            try:
                with Source(cluster, node_id, tls, min(timeout_s, LEARN_TIMEOUT_S), stop) as source:
                    responses.put((node_id, source.call("describe")))
            except Exception as error:  # the caller waits for a response from each thread
                responses.put((node_id, error))

        for node in cluster.nodes:
            threading.Thread(target=ask, args=(node.id,), name="seriatim-learn", daemon=True).start()
        descriptions: list[Fields] = []
        for node_id, response in (responses.get() for _ in cluster.nodes):
            if isinstance(response, Exception):
                self._errors[node_id] = response
                continue
            descriptions.append(response)
            if response["is_current"]:
                break
        stop.set()
        if descriptions:
            self._apply(max(descriptions, key=lambda each: last_revision(by_id(each["nodes"]))))
        return self

    def authority(self) -> str:
        """The cluster's ca.pem. Raises CannotConnect and KeyRefused."""
        return self._described()["ca"]

    def client_file(self) -> str:
        """The text of a cluster file for a client. Raises CannotConnect and KeyRefused."""
        return self._described()["text"]

    def _described(self) -> Fields:
        if not (self._description or self._errors):
            self.learn()
        if not self._description:
            errors = {self.cluster.node(node_id).peer: str(error) for node_id, error in sorted(self._errors.items())}
            is_refused = any(isinstance(error, AuthenticationFailed) for error in self._errors.values())
            raise connection_error(errors, is_refused=is_refused)
        return self._description

    def _apply(self, description: Fields) -> None:
        self._description, self.held = description, by_id(description["nodes"])
        listed, file = listed_nodes(self.cluster), self.cluster.file
        with suppress(ConfigError, OSError):
            edits = FileEdits(0, listed, listed, file_revision(read_text(file)) if file else 0, Membership())
            self.cluster = with_nodes(self.cluster, edits.effective(self.held))


def cluster_file_of(target: str | Path) -> Path | None:
    """The cluster file that a command's argument names; None for HOST[:PORT]."""
    path = Path(target).expanduser()
    if path.is_dir():
        return path / CLUSTER_FILE
    return path if path.exists() or os.sep in str(target) or path.suffix == ".toml" else None


def operator_key_beside(cluster_file: Path | None) -> Path | None:
    """The operator's key file in the directory of a cluster file, if it can be read."""
    file = cluster_file and cluster_file.with_name(OPERATOR_KEY_FILE)
    return file if file and os.access(file, os.R_OK) else None


def open_cluster(
    target: str | Path,
    key: Path | bytes | None = None,
    user: str = "",
    *,
    only_reads: bool = False,
    timeout_s: float = CONNECT_TIMEOUT_S,
) -> ClusterAccess:
    """Reach the cluster in a file, in a host's directory, or at HOST[:PORT]. Raises ConfigError; for an address also
    CannotConnect and KeyRefused.
    """
    key = read_key(key) if isinstance(key, Path) else key
    if user and key is None:
        raise ConfigError(f"name the key of user {user!r} with --key-file")
    if file := cluster_file_of(target):
        return ClusterAccess(load_cluster(file), key, user, only_reads=only_reads).learn(timeout_s)
    if key is None:
        raise ConfigError(f"there is no file or directory {target}; if it is a host, add --key-file")
    return ClusterAccess.at(peer_address(str(target)), key, user, timeout_s)


def peer_address(target: str) -> str:
    """HOST:PORT for HOST[:PORT]. Raises ConfigError."""
    peer = target if ADDRESS.fullmatch(target) or target.count(":") == 1 else address(target, PEER_PORT)
    split_address(peer, "the cluster's address")
    return peer


def connection_error(errors: Mapping[str, str], *, is_refused: bool) -> SeriatimError:
    """The error for failed connections, whose reasons are given by address."""
    reasons = "; ".join(f"{peer}: {error}" for peer, error in errors.items())
    if is_refused:
        return KeyRefused(f"the cluster has refused the key ({reasons}); name the current one with --key-file")
    return CannotConnect(
        f"cannot connect to the cluster ({reasons}); check that it runs, and that TCP to its peer ports is allowed"
    )


def check_reached(statuses: list[Status]) -> None:
    """Raise CannotConnect or KeyRefused unless one of these queries has had a response."""
    if not any(status["responds"] for status in statuses):
        errors = {status["peer"]: status["error"] for status in statuses}
        raise connection_error(errors, is_refused=any(status["refused"] for status in statuses))
