"""A private network that can be partitioned: one network namespace per member, and one with a bridge for the clients.

For faults of single packets, `switch.py` takes the place of the bridge. The network has no link to the machine's own
network, and vanishes with the processes in it.
"""

import ctypes
import json
import os
import subprocess
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager

from seriatim.errors import ConfigError
from seriatim.tools.network.switch import ALL_PACKETS, PacketFault
from seriatim.venue.supervisor.helpers import python_process

CLIENTS = 0
"""The host that clients run on. The other hosts are numbered by member id."""
NO_SUCH_MAC = "02:00:00:00:00:00"
"""A packet for this address is dropped silently, whereas a blackhole route would give its sender an error."""
TAP_QUEUE_PACKETS = 10_000
CLONE_NEWNET = 0x4000_0000

Link = tuple[int, int]
"""A sending and a receiving host."""


class Network:
    """The namespaces of `CLIENTS` and `member_ids`, which last as long as `stack`. Raises ConfigError if they cannot be
    made, for example without CAP_SYS_ADMIN. With a `fault` for all packets, even an empty one, it has a switch.
    """

    def __init__(
        self, stack: ExitStack, member_ids: Iterable[int], fault: PacketFault | None = None, seed: int = 1
    ) -> None:
        self._pids = {host: _hold_namespace(stack) for host in (CLIENTS, *member_ids)}
        self._switch = None if fault is None else self._start_switch(stack, seed)
        if fault is not None:  # first, because a link sends packets as soon as it is up
            self.inject(ALL_PACKETS, fault)
        for host, pid in self._pids.items():
            device = f"name eth0 address {_mac(host)}"
            if self._switch:
                self.ip(CLIENTS, [f"link set port{host} netns {pid}"])
                self.ip(host, [f"link set port{host} {device} txqueuelen {TAP_QUEUE_PACKETS}"])
            elif host == CLIENTS:
                self.ip(host, [f"link add {device} type bridge"])
            else:
                pair = f"link add name port{host} type veth peer {device} netns {pid}"
                self.ip(CLIENTS, [pair, f"link set port{host} master eth0 up"])
            setup = ["link set lo up", f"address add {self.address(host)}/24 dev eth0", "link set eth0 up"]
            self.ip(host, setup + [self._neighbour(other, _mac(other)) for other in self._pids if other != host])

    @staticmethod
    def address(host: int) -> str:
        """The host's IP address."""
        return f"10.0.0.{100 + host}"

    def launcher(self, host: int) -> list[str]:
        """The prefix that runs a command on a host, without changing its PID."""
        return ["nsenter", f"--net=/proc/{self._pids[host]}/ns/net"]

    @contextmanager
    def inside(self, host: int) -> Iterator[None]:
        """Move this thread to a host, so that the sockets and processes that it creates belong there. Raises
        ConfigError if it could not return, as in a user namespace; `run_on` works there too.
        """
        with open("/proc/thread-self/ns/net", "rb") as own, open(f"/proc/{self._pids[host]}/ns/net", "rb") as target:
            _enter(own.fileno())
            _enter(target.fileno())
            try:
                yield
            finally:
                _enter(own.fileno())

    def run_on(self, host: int, function: Callable[[], object]) -> None:
        """Call `function` in a thread that has entered the host's network namespace."""

        def enter_and_call() -> None:
            with open(f"/proc/{self._pids[host]}/ns/net", "rb") as namespace:
                _enter(namespace.fileno())
            function()

        with ThreadPoolExecutor(1) as thread:
            thread.submit(enter_and_call).result()

    @contextmanager
    def dropping(self, links: Iterable[Link]) -> Iterator[None]:
        """Drop all packets on these links until the context ends."""
        with ExitStack() as heal:
            for sender, receiver in links:
                self.ip(sender, [self._neighbour(receiver, NO_SUCH_MAC)])
                heal.callback(self.ip, sender, [self._neighbour(receiver, _mac(receiver))])
            yield

    @contextmanager
    def dropping_large(self, host: int, frame_bytes_max: int) -> Iterator[Callable[[], int]]:
        """Silently drop the larger frames that a host sends, until the context ends. Yields a function that counts
        them. Raises ConfigError, for example if the kernel has no token bucket filter.
        """
        # The filter drops a frame that exceeds its bucket.
        self._run(host, f"tc qdisc add dev eth0 root tbf rate 200mbit burst {frame_bytes_max} limit 8mb")
        try:
            yield lambda: json.loads(self._run(host, "tc -statistics -json qdisc show dev eth0"))[0]["drops"]
        finally:
            self._run(host, "tc qdisc delete dev eth0 root")

    def reset_connections(self, host: int, port: int) -> int:
        """Reset the TCP connections that a host has accepted on a port. Return their number, which is 0 if the kernel
        cannot destroy sockets. Raises ConfigError.
        """
        return len(self._run(host, f"ss --kill -Hnt state established sport = :{port}").splitlines())

    def inject(self, port: int, fault: PacketFault) -> None:
        """Set the fault of the packets to or from a TCP port, or of `ALL_UDP` or `ALL_PACKETS`. Needs the switch."""
        self._request([(port, fault)])

    def packet_counts(self) -> dict[str, float]:
        """The packets that were `forwarded` and `dropped`, and their `mean_delay_ms`; empty without the switch."""
        return self._request([]) if self._switch else {}

    def _request(self, faults: list[tuple[int, PacketFault]]) -> dict[str, float]:
        assert self._switch is not None
        assert self._switch.stdout is not None
        print(json.dumps(faults), file=self._switch.stdin, flush=True)
        return json.loads(self._switch.stdout.readline())

    def _start_switch(self, stack: ExitStack, seed: int) -> subprocess.Popen[str]:
        arguments, pipe = ("-m", "seriatim.tools.network.switch", seed, *self._pids), subprocess.PIPE
        options = {"stdin": pipe, "stdout": pipe, "stderr": pipe, "start_new_session": True}
        switch = stack.enter_context(python_process(*arguments, launcher=self.launcher(CLIENTS), **options))
        assert switch.stdout is not None
        if not switch.stdout.readline():
            raise ConfigError(switch.communicate()[1].strip())
        return switch

    def _neighbour(self, host: int, mac: str) -> str:
        return f"neighbour replace {self.address(host)} dev eth0 nud permanent lladdr {mac}"

    def ip(self, host: int, commands: list[str]) -> None:
        """Run commands of ip(8) on a host. Raises ConfigError."""
        self._run(host, "ip -batch -", "\n".join(commands))

    def _run(self, host: int, command: str, text: str = "") -> str:
        words = [*self.launcher(host), *command.split()]
        # Debian has tc(8) outside an ordinary user's path.
        environment = {**os.environ, "PATH": f"{os.environ.get('PATH', os.defpath)}:/usr/sbin:/sbin"}
        try:
            result = subprocess.run(words, input=text, env=environment, capture_output=True, text=True, check=False)
        except FileNotFoundError:
            raise ConfigError("nsenter is not installed") from None
        if result.returncode:
            raise ConfigError(f"`{command.partition(' ')[0]}` failed: {' '.join(result.stderr.split())}")
        return result.stdout


def _enter(namespace: int) -> None:
    if ctypes.CDLL(None, use_errno=True).setns(namespace, CLONE_NEWNET):
        raise ConfigError(f"cannot enter a network namespace: {os.strerror(ctypes.get_errno())}")


def _mac(host: int) -> str:
    return f"02:00:00:00:01:{host:02x}"


def _hold_namespace(stack: ExitStack) -> int:
    """Start a process in a new network namespace, and return its PID. It ends when its standard input closes."""
    command, pipe = ["unshare", "--net", "sh", "-c", "echo; read -r _"], subprocess.PIPE
    try:
        holder = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, text=True, start_new_session=True)
    except FileNotFoundError:
        raise ConfigError("unshare is not installed") from None
    stack.enter_context(holder)
    assert holder.stdout is not None
    assert holder.stderr is not None
    if not holder.stdout.readline():  # the holder prints a line once it is in the new namespace
        raise ConfigError(holder.stderr.read().strip())
    return holder.pid
