"""Runs a member's peer service in a child process, so that serving a peer never competes for the member's
interpreter, and a corrupt page cannot crash the member.
"""

import contextlib
import json
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from dataclasses import asdict, dataclass
from typing import Any

from seriatim._common.closeable import Closeable
from seriatim._common.log import Log
from seriatim._common.spares import start_process
from seriatim.cluster.certificates import tls_context
from seriatim.cluster.config import ClusterConfig, MemberConfig, StandbyConfig, certificate_name
from seriatim.cluster.listening import local_address
from seriatim.cluster.peer_addresses import PeerAddresses
from seriatim.cluster.peer_service.calls import Call, Caller, Handler, is_administrator, serve_calls
from seriatim.cluster.peer_service.listener import listen
from seriatim.cluster.peer_service.protocol import Fields
from seriatim.cluster.peer_service.watchers import Watchers
from seriatim.errors import ConfigError

MESSAGE_BYTES_MAX = 1 << 16
"""Maximum size of a message between the member and its child process."""
BIND_TIMEOUT_S = 10.0
"""How long to retry the bind: on a busy machine, a killed member's child may still hold the address."""
RESTART_INTERVAL_S = 1.0
FOREIGN_CALLS = "another cluster keeps calling; if this host was its member, stop this second venue"
SERVER_MODULE = "seriatim.cluster.peer_service.server"
SERVER_OPTIONS: dict[str, Any] = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "process_group": 0}
"""A separate process group shields the child from Ctrl-C. `setsid` would too, but the kernel's autogrouping would then
cancel the effect of its niceness.
"""

OperatorRequestHandler = Callable[[str, int], tuple[str, bool] | None]
"""See `MemberRun.operate`."""


@dataclass(frozen=True, slots=True)
class ServerSettings:
    """The child's settings."""

    journal: str
    ca: str
    certificate: str
    key: str
    names: dict[str, Caller]
    """The certificate names in the cluster file, mapped to their owners."""
    listener_fd: int
    parent_fd: int
    calls_fd: int


class PeerService(Closeable):
    """Serves this member's segments, snapshots and status to the other members. It also holds a retention claim for
    each of them, so that journal truncation keeps the blocks that they have not stored yet.

    A context manager. The child exits when this process does. Raises ConfigError if the member's address or certificate
    cannot be used.
    """

    def __init__(self, cluster: ClusterConfig, member_id: int) -> None:
        self.addresses = PeerAddresses(cluster, member_id)
        self._member = cluster.node(member_id)
        self._log = Log("seriatim.cluster")
        tls_context(self._member.certificate, self._member.key, cluster.ca, is_server=True)
        self.reloads = 0
        """Increment it to make the child read its certificate files again."""
        self.status: Fields = {}
        """The last status that was published."""
        self.handlers = {"operate": Handler(self._serve_operation, is_administrator)}
        """The handlers of calls, by name."""
        self.host_reports: dict[str, Callable[[], Any]] = {}
        """Further fields for `cluster status`, which are computed on request."""
        self.foreign_calls: str | None = None
        """A description of another cluster's calls, if the last `set_status` has received one."""
        self.file_reports: list[Callable[[], list[dict[str, Any]]]] = []
        """Each returns the differences of some files from the log."""
        self._operate: OperatorRequestHandler | None = None
        self._operation_lock = threading.Lock()
        self._watchers = Watchers()
        self._listener = _listen(self._member)
        try:
            self._start()
        except BaseException:
            self._listener.close()
            raise

    @property
    def cluster(self) -> ClusterConfig:
        """The members and standbys as of the last `set_status`."""
        return self.addresses.cluster

    def _names(self) -> dict[str, Caller]:
        cluster = self.cluster
        callers = (Caller("member" if node in cluster.members else "standby", node.id) for node in cluster.nodes)
        return {certificate_name(cluster.cluster_id, caller.node_id): caller for caller in callers}

    def _start(self) -> None:
        cluster, member = self.cluster, self._member
        self._channel, child_end = socket.socketpair(type=socket.SOCK_SEQPACKET)
        self._channel.setblocking(False)
        self._started_at = time.monotonic()
        calls, calls_end = socket.socketpair(type=socket.SOCK_SEQPACKET)
        threading.Thread(target=serve_calls, args=(calls, self.handlers), name="seriatim-calls", daemon=True).start()
        with child_end, calls_end:
            fds = self._listener.fileno(), child_end.fileno(), calls_end.fileno()
            settings = ServerSettings(
                journal=str(member.journal),
                ca=str(cluster.ca),
                certificate=str(member.certificate),
                key=str(member.key),
                names=self._names(),
                listener_fd=fds[0],
                parent_fd=fds[1],
                calls_fd=fds[2],
            )
            command = [sys.executable, "-m", SERVER_MODULE, json.dumps(asdict(settings))]
            self._child = start_process(command, pass_fds=fds, **SERVER_OPTIONS)

    def set_status(self, status: dict[str, Any], operate: OperatorRequestHandler | None = None) -> None:
        """Publish the member's status. The progress of its `peers` advances their retention claims. Call it several
        times a second; it never waits for the child.

        It also forwards the child's log, passes an operator's requests to `operate`, reads a changed cluster file,
        takes over the connections of failure detectors, and restarts a child that has died.
        """
        self.status, self._operate, self.foreign_calls = status, operate, None
        self.addresses.update(status)
        with contextlib.suppress(OSError):
            while (received := socket.recv_fds(self._channel, MESSAGE_BYTES_MAX, 1))[0]:
                details, fds = json.loads(received[0]), received[1]
                if details.get("event") == FOREIGN_CALLS:
                    self.foreign_calls = details["calls"]
                if "event" in details:
                    self._log.warning(details.pop("event"), **details)
                elif fds:
                    self._watchers.add(details["watcher"], fds[0])
        self._watchers.drain()
        if self._child.poll() is not None and time.monotonic() - self._started_at > RESTART_INTERVAL_S:
            self._log.warning("peer service exited; restarting it", exit_code=self._child.returncode)
            self._channel.close()
            with contextlib.suppress(OSError):  # tried again after the interval
                self._start()
        with contextlib.suppress(OSError):  # the next status replaces one that is dropped
            latest = {"status": status, "at": time.monotonic(), "names": self._names(), "reloads": self.reloads}
            self._channel.send(json.dumps(latest | {"removed": self.addresses.removed_ids}).encode())

    def _serve_operation(self, call: Call) -> Fields:
        operation, member_id = call.fields["do"], call.fields["member"]
        with self._operation_lock:
            if (operate := self._operate) is None:
                return {"refused": "the leader has changed or is hung; try again", "temporary": True}
            reason, is_temporary = operate(operation, member_id) or (None, False)
        if reason is None:
            self._log.info("operator's request accepted", request=operation, member=member_id)
        return {"refused": reason, "temporary": is_temporary}

    def close(self) -> None:
        """Stop the child. Killing it is safe, because none of its writes can be torn."""
        self._child.kill()
        self._child.wait()
        self._channel.close()
        self._listener.close()
        self._watchers.close()


def _listen(member: MemberConfig | StandbyConfig) -> socket.socket:
    local = local_address(member.listen, member.peer)
    try:
        return listen(local, BIND_TIMEOUT_S)
    except OSError as error:
        raise ConfigError(
            f"member {member.id} cannot listen on {local}: {error.strerror}. Check that it is an address "
            "of this machine (or else set `listen`), and that the member is not running already"
        ) from None
