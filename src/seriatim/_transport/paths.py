"""The ways of a client to its node: Aeron's UDP, and gRPC while that does not get through.

Both carry the same messages of the same session. UDP is judged by what comes of it: a node that says nothing cannot be
reached, and Aeron counts what had to be sent again. While a client goes by gRPC, a thread looks whether UDP is good
again.
"""

import math
import threading
import time
from collections import Counter, deque
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace
from enum import StrEnum

from seriatim._common.log import Log
from seriatim._transport.connection import Connection, reaching
from seriatim._transport.connector import Connector
from seriatim._transport.grpc_relay import Relay, load_grpc
from seriatim.aeron import AeronError
from seriatim.config import ClientConfig, Fallback
from seriatim.errors import NoAnswer, SeriatimError

log = Log("seriatim.client")

UDP_SILENCE_S = 2.5
"""A node that said nothing by UDP for so long is tried by gRPC. It sends a heartbeat every second."""
UDP_PATIENCE_S, GRPC_PATIENCE_S = 2.0, 5.0
"""How long one way is tried before the other. By gRPC there are a relay and a gateway on it."""

LOOK_INTERVAL_S = 1.0
LOOKS = 5
LOOKS_WITH_LOSS = 3
"""Something was lost in so many of the last `LOOKS` seconds: one burst is no reason to leave."""
LOSS_SHARE = 0.05
"""And so much of what was sent, if all packets were full. Small ones are more than that counts: of them one in a
hundred is enough."""
PACKET_BYTES = 1_408

TRY_INTERVAL_S = 5.0
WAIT_MIN_S, WAIT_MAX_S = 5.0, 300.0
"""How long a client goes by gRPC before UDP is tried: twice as long each time that it was bad again soon."""
SOON_S = 60.0
TRIAL_S = 5.0
"""UDP must be without a fault for so long to be good again."""
TRIAL_STEP_S = 0.05


class Path(StrEnum):
    """What carries a client's messages."""

    IPC = "ipc"
    UDP = "udp"
    GRPC = "grpc"


@dataclass(frozen=True, slots=True, eq=False)
class Way:
    """A connection to the node, and what it goes over."""

    path: Path
    config: ClientConfig
    """With the channels of this way."""
    connection: Connection
    relay: Relay | None = None

    def leave(self) -> None:
        """Lets go of what carries the connection, which is closed by now."""
        if self.relay is not None:
            self.relay.retire()

    def close(self) -> None:
        """Lets go of all of it, and waits until what was sent is carried."""
        self.connection.close()
        if self.relay is not None:
            self.relay.close()


def by_udp(config: ClientConfig, deadline: float = math.inf) -> Way:
    """A connection by UDP. Raises what a Connection raises."""
    deadline = min(deadline, time.monotonic() + UDP_PATIENCE_S)
    return Way(Path.UDP, config, Connector(config).connect(deadline))


def by_grpc(config: ClientConfig, deadline: float = math.inf) -> Way:
    """A connection by gRPC. Raises the same."""
    deadline = min(deadline, time.monotonic() + GRPC_PATIENCE_S)
    assert isinstance(config.fallback, Fallback)
    with reaching():
        relay = Relay(config.fallback, config.aeron_dir)
    recorder = relay.channel if config.recorder else config.recorder
    relayed = replace(config, ingress=relay.channel, egress=None, recorder=recorder)
    try:
        return Way(Path.GRPC, relayed, Connector(relayed).connect(deadline), relay)
    except BaseException:
        relay.retire()
        raise


class Losses:
    """Whether a connection over UDP loses too much."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._look_at = 0.0
        self._seen: tuple[int, int] | None = None
        self._looks: deque[tuple[int, int]] = deque(maxlen=LOOKS)

    def are_too_many(self) -> bool:
        """Looks once a second; between two looks it says no."""
        now = time.monotonic()
        if now < self._look_at:
            return False
        self._look_at = now + LOOK_INTERVAL_S
        times, moved_bytes = self._connection.sent_again()
        if self._seen is not None:
            self._looks.append((times - self._seen[0], moved_bytes - self._seen[1]))
        self._seen = times, moved_bytes
        lost = sum(times for times, _ in self._looks)
        packets = lost + sum(moved_bytes for _, moved_bytes in self._looks) / PACKET_BYTES
        return sum(times > 0 for times, _ in self._looks) >= LOOKS_WITH_LOSS and lost >= LOSS_SHARE * packets


class Scout:
    """Tries a way, in a thread, after `wait_s` and then again and again, while the client goes another one. `take`
    gives it once it was good for `trial_s`: a connection over which nobody is logged on."""

    def __init__(self, try_way: Callable[[], Way], wait_s: float, trial_s: float) -> None:
        self._try_way, self._wait_s, self._trial_s = try_way, wait_s, trial_s
        self._found: Way | None = None
        self._is_taken = False
        self._lock = threading.Lock()
        self._is_over = threading.Event()
        self._thread = threading.Thread(target=self._run, name="seriatim-scout", daemon=True)
        self._thread.start()

    def take(self) -> Way | None:
        """The way, if it is good by now."""
        if self._found is None:
            return None
        with self._lock:
            self._is_taken = self._found is not None
            return self._found

    def retire(self) -> None:
        """Ends it; does not wait."""
        self._is_over.set()

    def _run(self) -> None:
        wait_s = self._wait_s
        while not (self._is_taken or self._is_over.wait(wait_s)):
            wait_s = TRY_INTERVAL_S
            with suppress(SeriatimError, AeronError):
                self._watch(self._try_way())

    def _watch(self, way: Way) -> None:
        """Until somebody takes it, or it is no longer good."""
        trial = Trial(way.connection, self._trial_s)
        while True:
            with self._lock:
                if self._is_taken:
                    return
                if self._is_over.is_set() or not trial.goes_well():
                    self._found = None
                    break
                self._found = way if trial.is_passed else None
            self._is_over.wait(TRIAL_STEP_S)
        way.close()


class Trial:
    """Whether a connection over which nobody is logged on is without a fault for some time."""

    def __init__(self, connection: Connection, time_s: float) -> None:
        self._connection = connection
        self._heard_at = time.monotonic()
        self._until = self._heard_at + time_s
        self._lost: int | None = None

    @property
    def is_passed(self) -> bool:
        """Whether it was so long enough."""
        return time.monotonic() >= self._until

    def goes_well(self) -> bool:
        """Sends something, and looks whether all has come, on both sides."""
        now = time.monotonic()
        try:
            if self._connection.try_out():
                self._heard_at = now
            lost, _ = self._connection.sent_again()
        except AeronError:
            return False
        self._lost = lost if self._lost is None else self._lost
        return lost == self._lost and now - self._heard_at < UDP_SILENCE_S


class Paths:
    """Which way a client takes. Raises ConfigError if gRPC is not installed: before it is needed."""

    def __init__(self, config: ClientConfig) -> None:
        load_grpc()
        self._config = config
        self._way: Way | None = None
        """That over which the session is logged on, or was last."""
        self._next: Way | None = None
        """That over which it is about to log on."""
        self._scout: Scout | None = None
        self._losses: Losses | None = None
        self._wait_s = WAIT_MIN_S
        self._returned_at = -SOON_S
        self._commands: Counter[str] = Counter()
        self._numbered = 0

    @property
    def path(self) -> Path:
        """What carries the session now."""
        return Path.UDP if self._way is None else self._way.path

    @property
    def config(self) -> ClientConfig:
        """How the venue is reached over that."""
        return self._config if self._way is None else self._way.config

    def commands(self, next_number: int) -> dict[str, int]:
        """How many commands were numbered on each path, up to this number."""
        return dict(self._commands + Counter({self.path.value: next_number - self._numbered}))

    def reach(self, deadline: float) -> Connection:
        """The first connection, or one after the last was lost: that way is tried last. Raises NoAnswer, which says why
        neither leads to the node."""
        self._let_go()
        whys = []
        for way in (by_udp, by_grpc) if self._way is None else (by_grpc, by_udp):
            try:
                return self._take(way(self._config, deadline))
            except SeriatimError as error:
                whys.append(str(error))
        raise NoAnswer("; ".join(whys))

    def better(self) -> Connection | None:
        """A connection by the other way, if that is the better one by now."""
        if self._scout is not None:
            found = self._scout.take()
            return None if found is None else self._take(found)
        with suppress(AeronError):  # the client's next call finds out what is wrong
            if self._losses is not None and self._losses.are_too_many():
                self._scout = Scout(lambda: by_grpc(self._config), wait_s=0.0, trial_s=0.0)
        return None

    def logged_on(self, next_number: int) -> None:
        """The session is logged on over the connection that was given last."""
        before, way = self._way, self._next
        assert way is not None
        if before is not None:
            self._commands = Counter(self.commands(next_number))
            before.leave()
        self._numbered, self._way, self._next = next_number, way, None
        self._let_go()
        now = time.monotonic()
        if way.path is Path.UDP:
            self._losses = Losses(way.connection)
            if before is not None and before.path is Path.GRPC:
                self._returned_at = now
                log.info("UDP is good again: a client is back on it")
            return
        if before is None or before.path is Path.UDP:
            self._wait_s = min(2 * self._wait_s, WAIT_MAX_S) if now - self._returned_at < SOON_S else WAIT_MIN_S
            log.warning("UDP does not get through: a client goes by gRPC", tries_udp_in_s=self._wait_s)
        self._scout = Scout(lambda: by_udp(self._config), self._wait_s, TRIAL_S)

    def close(self) -> None:
        """The client has closed its connection."""
        self._let_go()
        if self._way is not None and self._way.relay is not None:
            self._way.relay.close()
        self._way = None
        self._commands.clear()

    def _take(self, way: Way) -> Connection:
        way.connection.renew()
        self._next = way
        return way.connection

    def _let_go(self) -> None:
        """Ends the search for a better way, and leaves one over which no logon came about."""
        if self._next is not None:
            self._next.leave()
        if self._scout is not None:
            self._scout.retire()
        self._next = self._scout = self._losses = None
