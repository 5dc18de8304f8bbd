"""A real cluster in child processes, for failover tests."""

import resource
import socket
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from datetime import UTC, datetime
from functools import cached_property
from itertools import permutations
from pathlib import Path
from typing import Any, ClassVar, Self

from seriatim._common.limits import CLIENT_LIVENESS_NS
from seriatim.client import Client
from seriatim.cluster.admin.init import CLUSTER_FILE, OPERATOR_KEY_FILE, init_cluster
from seriatim.cluster.clients import client_config
from seriatim.config import ClientConfig
from seriatim.errors import ConfigError, NoAnswer, NodeFailed, SeriatimError
from seriatim.journal import JournalReader
from seriatim.journal.member import MEMBER_WAL_BYTES_MIN
from seriatim.marketdata import Books, Receiver
from seriatim.recorder.follow.messages import Item
from seriatim.recorder.follow.subscription import Start, Subscription, subscribe
from seriatim.sequencer.recovery.replay import remaining_blocks, replay
from seriatim.sequencer.replica import Replica, State
from seriatim.simulator import FailoverVenue, InvariantViolation
from seriatim.simulator.failover import MemberFault
from seriatim.simulator.simulation import CLUSTER_SIZES
from seriatim.tools.network.loopback import LOOPBACK, LoopbackNetwork
from seriatim.venue.local_cluster import VENUE_TABLE
from seriatim.venue.settings_files import CONFIG_FILE, FIX_FILE, api_key
from seriatim.venue.supervisor.cluster import POLL_S, SupervisedCluster, SupervisedMember
from seriatim.venue.supervisor.driver import fresh_aeron_dir
from seriatim.venue.supervisor.process import LOG_TAIL_LINES, SupervisedProcess, start_together
from seriatim.venue.supervisor.venue import SupervisedVenue

TIMEOUT_S = 60.0
"""Timeout of every wait, including those of clients. It is long, because a test machine may be busy."""
SEGMENT_MIB = 4
SMALL_SEGMENTS = ("--segment-mib", str(SEGMENT_MIB))
PAUSE_S_MAX = CLIENT_LIVENESS_NS / 1e9 - 1
"""After a longer pause, the media driver may time the member out, which makes the member exit."""
MEMBER_LOG_LINES = 25
"""Log lines per member in the timeline. Other processes get `LOG_TAIL_LINES`."""


class ClusterProcesses(FailoverVenue):
    """A cluster of 3 or 5 `nodes` on loopback, with its files in `folder`. Entering the context starts the members and
    their recorders, and waits for a leader; leaving it ends all processes. It needs no privileges.

    The publishers and each gateway start when their address is first read, which needs a leader. Every wait raises
    NodeFailed if a process has exited by itself.

    Members reach each other through relays, which a partition stops, and a full disk is a file size limit of zero.
    `heal` restarts a member that was paused for over 4 s, because its media driver drops it after 5 s.
    """

    running: ClassVar[list["ClusterProcesses"]] = []
    """The clusters that are running in this process. The plugin reports their timelines when a test fails."""

    def __init__(self, folder: Path | str, *, nodes: int = 3) -> None:
        if type(nodes) is not int or nodes not in CLUSTER_SIZES:
            raise ConfigError(f"the number of nodes must be 3 or 5, not {nodes!r}")
        super().__init__(nodes)
        self.folder = Path(folder).absolute()
        """The directory of the cluster's settings, journals and logs."""
        self.cluster_file = self.folder / CLUSTER_FILE
        """The cluster file, for clients and `--cluster`."""
        self.key_file = self.folder / OPERATOR_KEY_FILE
        """The operator's logon key."""
        self.aeron_dir = fresh_aeron_dir()
        """The directory of a media driver for clients, which no fault affects."""
        self._stack = ExitStack()
        self._supervised: SupervisedCluster | None = None
        self._venue = SupervisedVenue(self.folder, self.aeron_dir)
        self._clients: list[_LoggedOnClient] = []
        self._relay_ports: dict[tuple[int, int], int] = {}
        self._killed: set[SupervisedProcess] = set()
        self._paused_at: dict[SupervisedProcess, float] = {}
        self._actions: list[tuple[datetime, str, str]] = []

    def __enter__(self) -> Self:
        if self._venue.processes:
            raise ConfigError("this cluster was already started; create another, in a new folder")
        try:
            self._start()
        except BaseException as error:
            if isinstance(error, SeriatimError) and self._venue.processes:
                error.add_note("\n".join(self.timeline()))
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self._supervised = None
        self._stack.close()

    @property
    def fix_address(self) -> tuple[str, int]:
        """Host and port for FIX order entry. The TargetCompID (56) is `SERIATIM`; any SenderCompID (49) may log on."""
        return LOOPBACK, self._fix_gateway["ports"][0]

    @property
    def fix_market_data_address(self) -> tuple[str, int]:
        """Host and port for FIX market data."""
        return LOOPBACK, self._fix_gateway["market_ports"][0]

    @property
    def http_url(self) -> str:
        """The HTTP gateway's URL, such as `http://127.0.0.1:41234`."""
        return self._http_gateway["address"]

    @property
    def api_key(self) -> str:
        """The HTTP gateway's bearer token, with all scopes."""
        return api_key(self.folder)

    def client_config(self, **settings: Any) -> ClientConfig:
        """Return the operator's settings for a `Client`, `AsyncClient` or `Link`. `settings` override its fields."""
        defaults = {"aeron_dir": self.aeron_dir, "key": self._cluster.key, "timeout_s": TIMEOUT_S}
        return client_config(self._cluster.config, **defaults | {"reconnect_s": TIMEOUT_S} | settings)

    def client(self, **arguments: Any) -> Client:
        """Return a logged-on operator client that is closed with the cluster. The arguments select its session as
        in `seriatim.Client`; by default it is a new one.
        """
        client = _LoggedOnClient(self.client_config(), **arguments)
        self._clients.append(client)
        self._stack.callback(client.abort)
        client.connect()
        return client

    def receiver(self, *, books: Books | None = None) -> Receiver:
        """Return a receiver of the market data of all members. It is closed with the cluster."""
        self._start_publishers()
        return self._stack.enter_context(Receiver(cluster=self.cluster_file, aeron_dir=self.aeron_dir, books=books))

    def run_until(self, condition: Callable[[], object], what: str = "the condition was not met") -> None:
        """Wait until `condition()` is true. Raises NoAnswer with the text `what` after 60 s."""
        deadline = time.monotonic() + TIMEOUT_S
        while not condition():
            self._check_running()
            if time.monotonic() > deadline:
                raise NoAnswer(f"{what} within {TIMEOUT_S} s")
            time.sleep(POLL_S)

    def check(self) -> State:
        """Heal, wait until the commands of every `client` have their responses, and replay each member's journal.
        Return the state of the log. Raises InvariantViolation if the members' states differ.
        """
        self.heal()
        for client in self._clients:
            client.await_responses()
        self._check_running()
        seq = self._await_converged()
        first, *others = self._cluster.members
        state = self._replay(first, seq, None)
        for member in others:
            if (other := self._replay(member, state.seq, state.index)) != state:
                raise InvariantViolation(f"member {member.id} has {other}, but member {first.id} has {state}")
        return state

    def timeline(self) -> list[str]:
        """Return the test's faults and the last log lines of each process, sorted by UTC time."""
        entries = list(self._actions)
        for name, process in self._venue.processes.items():
            lines = MEMBER_LOG_LINES if isinstance(process, SupervisedMember) else LOG_TAIL_LINES
            entries += [(at, name, text) for at, text in process.timed_log()[-lines:]]
        entries.sort(key=lambda entry: entry[0])
        return [f"{at.time().isoformat('milliseconds')}  {name:<13} {text}" for at, name, text in entries]

    @property
    def _cluster(self) -> SupervisedCluster:
        if self._supervised is None:
            raise NodeFailed("this cluster is not running; use it only inside its `with` block")
        return self._supervised

    def _start(self) -> None:
        self._network = self._stack.enter_context(LoopbackNetwork())
        self._stack.enter_context(self._venue)
        sizes: dict[str, Any] = {"segment_bytes": SEGMENT_MIB << 20, "wal_bytes": MEMBER_WAL_BYTES_MIN}
        init_cluster(self.folder, len(self.members), with_recorders=True, with_publishers=True, **sizes)
        cluster = self._supervised = SupervisedCluster(self.cluster_file, (*SMALL_SEGMENTS, "--external-driver"))
        for aeron_dir in (self.aeron_dir, *(member.aeron_dir for member in cluster.members)):
            self._network.start_driver(aeron_dir)
        for sender, receiver in permutations(cluster.config.members, 2):
            self._relay_ports[sender.id, receiver.id] = self._network.add_relay(receiver.address[1])
        for member in cluster.members:
            member.command[member.command.index(str(self.cluster_file))] = str(
                self._write_member_cluster_file(member.id)
            )
        self._venue.add_cluster(cluster)
        self._venue.add_recorders(*SMALL_SEGMENTS)
        self._venue.start()
        self._await_converged()
        self.running.append(self)
        self._stack.callback(self.running.remove, self)

    def _write_member_cluster_file(self, member_id: int) -> Path:
        """Write a cluster file for this member, in which each peer's address is that of the relay to that peer."""
        text, file = self.cluster_file.read_text(), self.folder / f"cluster-of-member-{member_id}.toml"
        peers = {f'peer = "{peer.peer}"': peer.id for peer in self._cluster.config.members if peer.id != member_id}
        relays = {line: f'peer = "{LOOPBACK}:{self._relay_ports[member_id, peer]}"' for line, peer in peers.items()}
        file.write_text("\n".join(relays.get(line, line) for line in text.splitlines()))
        return file

    def _start_publishers(self) -> None:
        _ = self._cluster  # raises if the cluster is not running
        if "market data 1" not in self._venue.processes:
            start_together(self._venue.add_publishers(*SMALL_SEGMENTS))  # a killed member stays down

    @cached_property
    def _fix_gateway(self) -> dict[str, Any]:
        (self.folder / FIX_FILE).write_text(VENUE_TABLE)
        return self._start_gateway("fix", FIX_FILE)

    @cached_property
    def _http_gateway(self) -> dict[str, Any]:
        _ = self.api_key  # writes the settings file
        return self._start_gateway("http", CONFIG_FILE)

    def _start_gateway(self, protocol: str, settings_file: str) -> dict[str, Any]:
        """Start a gateway and return its addresses."""
        self._check_running()
        self.leader()
        self._start_publishers()
        any_ports = "--listen", f"{LOOPBACK}:0", "--market-data", f"{LOOPBACK}:0"
        gateway = self._venue.add_gateway(protocol, "--config", str(self.folder / settings_file), *any_ports, host=None)
        gateway.start()
        return gateway.ready_fields

    def _subscribe(self, topics: tuple[str, ...], start: Start, events: bool) -> Subscription[Item]:
        return self._stack.enter_context(subscribe(*topics, start=start, events=events, config=self.client_config()))

    def _current_leader(self) -> int | None:
        leader = self._cluster.current_leader()
        return None if leader is None else leader.id

    def _inject(self, fault: MemberFault, member: int) -> None:
        process = self._cluster.members[member - 1]
        self._check_running()
        if fault == "kill":
            self._record_action(f"kills member {member}")
            self._killed.add(process)
            process.kill()
        elif fault == "pause":
            self._record_action(f"pauses member {member}")
            self._paused_at.setdefault(process, time.monotonic())
            process.pause()
        else:
            self._record_action(f"fills the disk of member {member}")
            _limit_file_size(process, 0)

    def _cut(self, first: int, second: int) -> None:
        self._check_running()
        self._record_action(f"cuts member {first} off from {second}")
        cuts = self._cuts | {frozenset((first, second))}
        self._network.cut([port for pair, port in self._relay_ports.items() if frozenset(pair) in cuts])

    def _heal(self) -> None:
        self._check_running()
        self._record_action("clears the faults")
        self._network.cut([])
        for member in self._cluster.members:
            _limit_file_size(member, resource.RLIM_INFINITY)
            if member in self._paused_at and time.monotonic() - self._paused_at[member] > PAUSE_S_MAX:
                member.kill()
            member.resume()
        self._restart(self._cluster.members)
        self._killed.clear()
        self._await_converged()
        self._paused_at.clear()

    def _restart(self, members: list[SupervisedMember]) -> None:
        """Restart stopped members once their ports are free. A low-priority peer service may be slow to exit."""
        stopped = [member for member in members if not member.is_running]
        addresses = [self._cluster.config.member(member.id).address for member in stopped]
        self.run_until(lambda: all(map(_is_free, addresses)), "the port of a killed member was not released")
        start_together(stopped)

    def _await_converged(self) -> int:
        """Wait until all members are healthy, follow one leader and have reached its executed seq. Return that seq."""
        seq = 0

        def has_converged() -> bool:
            nonlocal seq
            self._restart([member for member in self._cluster.members if member in self._paused_at])
            leader, states = self._cluster.current_leader(), [member.counters() for member in self._cluster.members]
            if leader is None or any(state.get("leader id") != leader.id for state in states):
                return False
            seq = seq or max(state["executed seq"] for state in states)
            return all(state["member healthy"] and state["executed seq"] >= seq for state in states)

        self.run_until(has_converged, "the members did not catch up with a leader")
        return seq

    def _replay(self, member: SupervisedMember, seq: int, last_index: int | None) -> State:
        with JournalReader(member.journal) as reader, Replica() as replica:

            def has_reached_seq() -> bool:
                replay(remaining_blocks(reader, last_index), replica)
                return replica.state.seq >= seq or replica.state.index == last_index

            self.run_until(has_reached_seq, f"the journal of member {member.id} did not reach seq {seq}")
            return replica.state

    def _check_running(self) -> None:
        _ = self._cluster  # raises if the cluster is not running
        self._venue.check_running(excused={*self._killed, *self._paused_at})

    def _record_action(self, action: str) -> None:
        self._actions.append((datetime.now(UTC), "the test", action))


class _LoggedOnClient(Client):
    """A client that can be used in a `with` block while already connected, like a simulated client."""

    def connect(self) -> None:
        if self._session.is_closed:
            super().connect()

    def await_responses(self) -> None:
        """Wait like `wait_all`, but leave the events for `poll`."""
        if not self._session.is_closed:
            self._session.all_responses().wait()

    def abort(self) -> None:
        """Close without waiting for a cluster that may have no leader."""
        with suppress(SeriatimError):
            self._link.close()


def _is_free(address: tuple[str, int]) -> bool:
    with suppress(OSError), socket.create_server(address):
        return True
    return False


def _limit_file_size(member: SupervisedMember, size_bytes: int) -> None:
    """Set a member's file size limit. A write beyond it fails with EFBIG, which the member treats as a full disk."""
    if member.process is not None and member.is_running:
        _, hard_limit = resource.getrlimit(resource.RLIMIT_FSIZE)
        soft_limit = hard_limit if size_bytes == resource.RLIM_INFINITY else size_bytes
        resource.prlimit(member.process.pid, resource.RLIMIT_FSIZE, (soft_limit, hard_limit))
