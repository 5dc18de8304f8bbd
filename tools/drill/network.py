"""A private network that can be partitioned: one network namespace per member, and one with a bridge for the clients.

It has no link to the machine's own network, and vanishes with the processes in it.
"""

import subprocess
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager

from seriatim.errors import ConfigError

CLIENTS = 0
"""The host that clients run on. The other hosts are numbered by member id."""
NO_SUCH_MAC = "02:00:00:00:00:00"
"""A packet for this address is dropped silently, whereas a blackhole route would give its sender an error."""

Link = tuple[int, int]
"""A sending and a receiving host."""


class Network:
    """The namespaces of `CLIENTS` and `member_ids`, which last as long as `stack`. Raises ConfigError if they cannot be
    made, as without CAP_SYS_ADMIN.
    """

    def __init__(self, stack: ExitStack, member_ids: Iterable[int]) -> None:
        self._pids = {host: _hold_namespace(stack) for host in (CLIENTS, *member_ids)}
        for host, pid in self._pids.items():
            if host == CLIENTS:
                self._ip(host, [f"link add name eth0 address {_mac(host)} type bridge"])
            else:
                pair = f"link add name port{host} type veth peer name eth0 address {_mac(host)} netns {pid}"
                self._ip(CLIENTS, [pair, f"link set port{host} master eth0 up"])
            self._ip(host, ["link set lo up", f"address add {self.address(host)}/24 dev eth0", "link set eth0 up"])

    @staticmethod
    def address(host: int) -> str:
        """The host's IP address."""
        return f"10.0.0.{100 + host}"

    def launcher(self, host: int) -> list[str]:
        """The prefix that runs a command on a host, without changing its PID."""
        return ["nsenter", f"--net=/proc/{self._pids[host]}/ns/net"]

    @contextmanager
    def dropping(self, links: Iterable[Link]) -> Iterator[None]:
        """Drop all packets on these links until the context ends."""
        with ExitStack() as heal:
            for sender, receiver in links:
                entry = f"neighbour replace {self.address(receiver)} dev eth0 nud permanent lladdr"
                self._ip(sender, [f"{entry} {NO_SUCH_MAC}"])
                heal.callback(self._ip, sender, [f"{entry} {_mac(receiver)}"])
            yield

    def _ip(self, host: int, commands: list[str]) -> None:
        command = [*self.launcher(host), "ip", "-batch", "-"]
        try:
            result = subprocess.run(command, input="\n".join(commands), capture_output=True, text=True, check=False)
        except FileNotFoundError:
            raise ConfigError("nsenter is not installed") from None
        if result.returncode:
            raise ConfigError(f"`ip` failed: {' '.join(result.stderr.split())}")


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
    if not holder.stdout.readline():  # only after this line is the PID's namespace the new one
        raise ConfigError(holder.stderr.read().strip())
    return holder.pid
