"""The parameters of `drill failover`."""

from dataclasses import dataclass
from enum import StrEnum


class Fault(StrEnum):
    """A kind of fault. Its value is its name in `--faults` and in the drill's result."""

    LEADER_KILL = "leader_kill"
    FOLLOWER_KILL = "follower_kill"
    MAJORITY_KILL = "majority_kill"
    """Kills the leader, and then so many followers that no majority is left."""
    MACHINE_LOSS = "machine_loss"
    """All processes on the leader's machine go silent, as in a power cut: no socket closes, no packet is refused."""
    TRANSFER = "transfer"
    """A planned change of leader, as by `seriatim cluster transfer`."""
    PAUSE = "pause"
    PARTITION = "partition"
    CLIENT_PARTITION = "client_partition"
    """The leader loses its link to the clients, and keeps those to its peers."""
    LARGE_PACKET_LOSS = "large_packet_loss"
    """The leader's large packets are lost, so that its heartbeats arrive but its blocks do not."""
    TCP_RESET = "tcp_reset"
    """The peers' TCP connections to the leader are reset."""
    WRONG_CLOCK = "wrong_clock"
    DAMAGED_RECORD = "damaged_record"
    DAMAGED_BLOCKS = "damaged_blocks"


@dataclass(frozen=True, slots=True, kw_only=True)
class FailoverSettings:
    """The options of `seriatim drill failover`; its `--help` describes each."""

    seed: int
    nodes: int = 3
    kills: int = 10
    faults: tuple[Fault, ...] = ()
    clients: int = 4
    sessions: int | None = None
    rate: int = 1_000
    election_timeout_ms: int | None = None
    delay_ms: float = 0.0
    loss_percent: float = 0.0
    attach: bool = False
    postgres: str | None = None

    def summary(self) -> dict[str, float]:
        """The settings printed at the top of the drill's result."""
        return {
            "nodes": self.nodes,
            "clients": self.clients,
            "sessions": self.sessions or self.clients,
            "commands_per_second": self.clients * self.rate,
            "delay_ms": self.delay_ms,
            "loss_percent": self.loss_percent,
            "seed": self.seed,
        }

    def sessions_of(self, client: int) -> int:
        """The number of sessions of the client with this index."""
        return len(range(client, self.sessions or self.clients, self.clients))
