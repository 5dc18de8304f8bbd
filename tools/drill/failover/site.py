"""The drill's cluster: one machine per member, each with the member and the services that run beside it."""

import json
import signal
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, nullcontext
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Any

from seriatim.cluster.admin.init import init_cluster
from seriatim.cluster.admin.operations import transfer
from seriatim.errors import ConfigError, NodeFailed
from seriatim.tools.drill.failover.settings import FailoverSettings
from seriatim.tools.drill.network import CLIENTS, Impairment, Network
from seriatim.venue.supervisor.cluster import SupervisedCluster, SupervisedMember
from seriatim.venue.supervisor.helpers import freeze
from seriatim.venue.supervisor.process import SupervisedProcess, start_together

SEGMENT_MIB = 2
SNAPSHOT_EVERY = 20_000
TRANSFER_TIMEOUT_S = 60.0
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
        impairment = Impairment(settings.delay_ms, settings.loss_percent / 100, settings.seed) if is_impaired else None
        try:
            self.network = Network(stack, ids, impairment)
        except ConfigError as error:
            if impairment:
                raise ConfigError(f"delay and loss need {NAMESPACES} ({error})") from None
            self.network_problem = str(error)
        self.listen_options = ("--listen-beyond-loopback",) if self.network else ()
        options: dict[str, Any] = {"segment_bytes": SEGMENT_MIB << 20, "with_recorders": True}
        options["with_publishers"] = settings.attach
        if settings.election_timeout_ms is not None:
            options["election_timeout_ms"] = settings.election_timeout_ms
        hosts = [self.network.address(member_id) for member_id in ids] if self.network else []
        file = init_cluster(folder / "cluster", settings.nodes, hosts=hosts, **options)
        self.cluster = SupervisedCluster(file, ["--segment-mib", str(SEGMENT_MIB), *self.listen_options])
        self.leaders: dict[int, int] = {}
        """The leader's id by term, as of the last `repair`."""
        self._stack = stack
        self._services: dict[int, list[SupervisedProcess]] = {member_id: [] for member_id in ids}
        self._stages: tuple[list[SupervisedProcess], ...] = [], []
        stack.callback(self.cluster.close)
        for member in self.cluster.members:
            member.command[:0] = self.launcher(member.id)
        recorder_options = "--segment-mib", "4", "--snapshot-every", str(SNAPSHOT_EVERY), *self.listen_options
        self.recorders = self.cluster.recorders(*recorder_options)
        for member_id, recorder in self.recorders.items():
            self.add_service(member_id, recorder)

    def launcher(self, host: int) -> list[str]:
        """The prefix that runs a command on a member's machine, or on the clients' machine if `host` is `CLIENTS`."""
        return self.network.launcher(host) if self.network else []

    def add_service(self, member_id: int, service: SupervisedProcess, *, needs_services: bool = False) -> None:
        """Add a process to a member's machine, for `repair` to start. Processes with `needs_services` start last."""
        service.command[:0] = self.launcher(member_id)
        self._stack.callback(service.close)
        self._services[member_id].append(service)
        self._stages[needs_services].append(service)

    def repair(self) -> None:
        """Start the processes that are not running. Raises NodeFailed if one has exited by itself."""
        self.cluster.check_running()
        self._record_leaders()
        for service in chain(*self._stages):
            if service.process is not None and service.process.poll() not in (None, -signal.SIGKILL):
                raise NodeFailed(f"a service has exited: {service.exit_reason()}\n{service.log_tail()}")
        self.cluster.start()
        for stage in self._stages:
            start_together(service for service in stage if not service.is_running)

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
        processes = member, *self._services[member.id]
        for supervised in processes:
            assert supervised.process is not None
            freeze(supervised.process)
        others = [CLIENTS, *(other.id for other in self.cluster.members if other is not member)]
        with self.network.dropping((member.id, other) for other in others) if self.network else nullcontext():
            yield
            for supervised in processes:
                supervised.kill()

    def _record_leaders(self) -> None:
        for member in self.cluster.members:
            self.leaders |= {
                json.loads(line)["term"]: member.id for line in list(member.log) if LEADER_LOG_EVENT in line
            }
