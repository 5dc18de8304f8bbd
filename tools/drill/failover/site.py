"""The drill's cluster: one machine per member, each with the member and the services that run beside it."""

import json
import socket
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, nullcontext
from functools import partial
from pathlib import Path
from typing import Any

from seriatim.cluster.admin.init import init_cluster
from seriatim.cluster.admin.operations import transfer
from seriatim.errors import ConfigError, NoAnswer
from seriatim.tools.drill.failover.settings import FailoverSettings, Fault
from seriatim.tools.network.namespaces import CLIENTS, Network
from seriatim.tools.network.switch import PacketFault
from seriatim.venue.supervisor.cluster import SupervisedCluster, SupervisedMember
from seriatim.venue.supervisor.helpers import freeze
from seriatim.venue.supervisor.process import SupervisedProcess
from seriatim.venue.supervisor.venue import SupervisedVenue

SEGMENT_MIB = 2
SNAPSHOT_EVERY = 20_000
TRANSFER_TIMEOUT_S = 60.0
WAIT_TIMEOUT_S, POLL_S = 120.0, 0.05
SMALL_FRAME_BYTES = 1_000
"""More than a heartbeat or a vote takes, and less than a full packet."""
NAMESPACES = "network namespaces; run as root or under `unshare -Ur`"
LEADER_LOG_EVENT = '"serving clients as the leader"'


class Site:
    """A cluster in `folder` that lasts as long as `stack`, not started yet. If possible, each machine and the clients
    have a network namespace.
    """

    def __init__(self, stack: ExitStack, folder: Path, settings: FailoverSettings) -> None:
        ids = range(1, settings.nodes + 1)
        self.network: Network | None = None
        self.network_problem: str | None = None
        """The reason why there is no `network`."""
        is_impaired = settings.delay_ms or settings.loss_percent
        fault = PacketFault(settings.loss_percent / 100, settings.delay_ms / 1e3) if is_impaired else None
        try:
            self.network = Network(stack, ids, fault, settings.seed)
        except ConfigError as error:
            if is_impaired:
                raise ConfigError(f"delay and loss need {NAMESPACES} ({error})") from None
            self.network_problem = str(error)
        self.listen_options = ("--listen-beyond-loopback",) if self.network else ()
        options: dict[str, Any] = {"segment_bytes": SEGMENT_MIB << 20, "with_recorders": True, "with_publishers": True}
        if settings.election_timeout_ms is not None:
            options["election_timeout_ms"] = settings.election_timeout_ms
        hosts = [self.network.address(member_id) for member_id in ids] if self.network else []
        file = init_cluster(folder / "cluster", settings.nodes, hosts=hosts, **options)
        self.venue = stack.enter_context(SupervisedVenue(folder))
        self.venue.add_driver(launcher=self.launcher(CLIENTS))
        self.cluster = SupervisedCluster(file, ["--segment-mib", str(SEGMENT_MIB), *self.listen_options])
        self.venue.add_cluster(self.cluster)
        self.leaders: dict[int, int] = {}
        """The leader's id by term, as of the last `repair`."""
        self._machines: dict[int, list[SupervisedProcess]] = {member_id: [] for member_id in ids}
        publisher = "--segment-mib", "16", *self.listen_options
        self.recorders = self.venue.add_recorders(
            "--segment-mib", "4", "--snapshot-every", str(SNAPSHOT_EVERY), *self.listen_options, marketdata=publisher
        )
        for member, recorder in zip(self.cluster.members, self.recorders, strict=True):
            self.place(member.id, member, recorder)

    def launcher(self, host: int) -> list[str]:
        """The prefix that runs a command on a member's machine, or on the clients' machine if `host` is `CLIENTS`."""
        return self.network.launcher(host) if self.network else []

    def place(self, member_id: int, *processes: SupervisedProcess) -> None:
        """Put processes of the venue on a member's machine."""
        for process in processes:
            process.command[:0] = self.launcher(member_id)
        self._machines[member_id] += processes

    def repair(self) -> None:
        """Start the processes that are not running. Raises NodeFailed if one has exited by itself."""
        self.venue.check_running(excused=[process for process in self.venue.processes.values() if process.was_killed])
        self._record_leaders()
        self.venue.start()

    def unsupported_faults(self) -> dict[Fault, str]:
        """The network's faults that this kernel or its tools cannot inject, each with the reason."""
        unsupported: dict[Fault, str] = {}
        for fault, attempt in (Fault.LARGE_PACKET_LOSS, _try_packet_loss), (Fault.TCP_RESET, _try_reset):
            try:
                if self.network:
                    self.network.run_on(CLIENTS, partial(attempt, self.network))
            except ConfigError as error:
                unsupported[fault] = str(error)
        return unsupported

    def wait_until(self, condition: Callable[[], object], what: str) -> None:
        """Wait for a condition. Raises NoAnswer on timeout, and NodeFailed if a member has exited by itself."""
        deadline = time.monotonic() + WAIT_TIMEOUT_S
        while not condition():
            self.cluster.check_running()
            if time.monotonic() > deadline:
                raise NoAnswer(f"waited {WAIT_TIMEOUT_S:g} s for {what}\n{self.cluster.log_tails()}")
            time.sleep(POLL_S)

    def kill_machine(self, member: SupervisedMember) -> None:
        """Kill a member and the services beside it."""
        for supervised in self._machines[member.id]:
            supervised.kill()

    def transfer(self) -> None:
        """Move the leadership, as an operator on the clients' machine would."""
        operation = partial(transfer, self.cluster.config, timeout_s=TRANSFER_TIMEOUT_S)
        if self.network:
            self.network.run_on(CLIENTS, operation)
        else:
            operation()

    @contextmanager
    def powered_off(self, member: SupervisedMember) -> Iterator[None]:
        """Freeze everything on a member's machine, and cut it off. The processes are killed when the context ends."""
        processes = self._machines[member.id]
        for supervised in processes:
            assert supervised.process is not None
            freeze(supervised.process)
        others = [CLIENTS, *(other.id for other in self.cluster.members if other is not member)]
        with self.network.dropping((member.id, other) for other in others) if self.network else nullcontext():
            yield
            self.kill_machine(member)

    def _record_leaders(self) -> None:
        for member in self.cluster.members:
            self.leaders |= {
                json.loads(line)["term"]: member.id for line in list(member.log) if LEADER_LOG_EVENT in line
            }


def _try_packet_loss(network: Network) -> None:
    with network.dropping_large(CLIENTS, SMALL_FRAME_BYTES) as dropped:
        dropped()


def _try_reset(network: Network) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server, socket.create_connection(server.getsockname()):
        with server.accept()[0]:
            resets = network.reset_connections(CLIENTS, server.getsockname()[1])
        if not resets:
            raise ConfigError("`ss --kill` has no effect: the kernel lacks CONFIG_INET_DIAG_DESTROY")
