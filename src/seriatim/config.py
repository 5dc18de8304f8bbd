"""Configuration classes of node, client and recorder. The defaults work on one machine."""

import os
from abc import ABC, abstractmethod
from dataclasses import InitVar, dataclass, field
from numbers import Real
from pathlib import Path
from typing import Annotated, Any

from seriatim._common.limits import (
    CLIENT_TIMEOUT_S,
    IDEMPOTENCY_KEYS_DEFAULT,
    IDEMPOTENCY_KEYS_MAX,
    IDEMPOTENCY_KEYS_MIN,
    KEY_LIFE_S,
    NODE_SEGMENT_BYTES_MIN,
    ORDERS_MAX,
    SNAPSHOT_EVERY,
)
from seriatim._common.pickles import loads_older_pickles
from seriatim._common.validation import Range, check_types
from seriatim.auth._tls import check_server_tls, resolve_ca
from seriatim.auth.keys import check_channel, check_listening, resolve_key, strip_key
from seriatim.auth.users import User, check_owned, check_user_name, check_users
from seriatim.errors import ConfigError

INGRESS_STREAM = 101
"""Stream id on which a node receives commands, on each ingress channel."""

FOLLOW_STREAM = 102
"""Stream id on which a recorder receives replay requests."""

IPC = "aeron:ipc"

CNC_FILE = "cnc.dat"
"""The command-and-control file that marks a media driver's directory."""

KEY_LIMITS_LOGIC_VERSION = 9
DURABILITIES = {"relaxed": 1, "fsync": 2}
"""Values of the schema's Durability that a single node supports."""

TICK_INTERVAL_NS_MIN = 1_000_000
PORT_MAX = 65_535
BACKLOG_BYTES_MIN = 64 << 10


def default_aeron_dir() -> str:
    """The default media driver directory: `AERON_DIR`, or else this user's directory in shared memory."""
    if configured := os.environ.get("AERON_DIR"):
        return configured
    return memory_folder()


def memory_folder() -> str:
    """This user's directory in `/dev/shm`, or in `/tmp` if there is no `/dev/shm`."""
    base = "/dev/shm" if os.path.isdir("/dev/shm") else "/tmp"
    return f"{base}/seriatim-{os.getuid()}"


def check_settings(given: Any, kind: type) -> None:
    """Raise ConfigError unless `given` is an instance of the configuration class `kind`."""
    if not isinstance(given, kind):
        raise ConfigError(f"expected settings of type {kind.__name__}(…), not {given!r}")


def check_time(name: str, time_s: float, *, positive: bool = True) -> None:
    """Raise ConfigError unless `time_s` is a valid duration in seconds."""
    if not isinstance(time_s, Real) or not (time_s > 0 if positive else time_s >= 0):
        raise ConfigError(f"{name} is {time_s!r}; it must be a number of seconds{', more than 0' if positive else ''}")


def driver_folder(aeron_dir: str | Path) -> str:
    """Resolve `aeron_dir` to the absolute path of a media driver directory.

    A name without a slash refers to a directory in shared memory, so that it means the same in every working directory.
    The exception is a name that matches an existing driver directory in the working directory.

    Raises ConfigError if the name is empty (for example from an unset shell variable) or not UTF-8.
    """
    if not isinstance(aeron_dir, str | Path):
        raise ConfigError(f"aeron_dir is {aeron_dir!r}; it must be the name of a directory")
    path = os.path.expanduser(aeron_dir)
    if not path:
        raise ConfigError("aeron_dir (--aeron-dir) is empty; name the driver's directory, or omit the option")
    try:
        path.encode()
    except UnicodeEncodeError:
        raise ConfigError(f"aeron_dir (--aeron-dir) is {aeron_dir!r}, which is not UTF-8; name another") from None
    is_path = os.sep in path or path in (os.curdir, os.pardir) or os.path.exists(os.path.join(path, CNC_FILE))
    return os.path.abspath(path) if is_path else f"{memory_folder()}-{path}"


@dataclass(frozen=True, slots=True)
class RetentionPolicy:
    """The limits of a journal, event log or public log. Its oldest segments are removed once they exceed either limit
    and no reader needs them.

    Attributes:
        keep_bytes: A segment may be removed if the later ones total this size. None for no size limit.
        keep_ns: A segment may be removed if it ends this long before the log does. None for no age limit.
        archive: Directory that receives segments before they are removed.
    """

    keep_bytes: int | None = None
    keep_ns: int | None = None
    archive: Path | None = None

    @property
    def keeps_all(self) -> bool:
        """True if there is no limit."""
        return self.keep_bytes is None and self.keep_ns is None

    def check(self, *folders: Path) -> None:
        """Raise ConfigError if an archive is set without a limit, or lies in one of `folders`."""
        if self.archive is None:
            return
        if self.keeps_all:
            raise ConfigError(
                "archive (--archive) receives truncated segments, so it needs keep_bytes (--keep) or keep_ns "
                "(--keep-days)"
            )
        for folder in folders:
            if self.archive.resolve().is_relative_to(folder.resolve()):
                raise ConfigError(f"the archive {self.archive} is inside {folder}; give it a directory of its own")

    def check_journal(self, journal: Path) -> str | None:
        """Like `check`, for a journal's archive. Earlier releases accepted one inside the journal, and created it
        only at the first truncation. So if the journal is in use already, return a warning instead.
        """
        self.check()
        if self.archive is None or not self.archive.resolve().is_relative_to(journal.resolve()):
            return None
        if self.archive.resolve() == journal.resolve():
            raise ConfigError(f"the archive {self.archive} is the journal itself; give it a directory of its own")
        if not any(journal.glob("*")):
            self.check(journal)
        return f"the archive {self.archive} is inside the journal, and a restore would move it away; move it out"


KEEP_ALL = RetentionPolicy()


@loads_older_pickles
@dataclass(frozen=True, slots=True, kw_only=True)
class NodeConfig:
    """Settings of a node.

    Attributes:
        journal: Directory of the journal; created if missing.
        durability: `fsync` sends events once their commands are on disk. `relaxed` sends them at once, and a crash may
            lose the newest commands.
        ingress: Aeron channels on which commands are received.
        aeron_dir: Directory of the media driver.
        own_driver: Run an embedded media driver that stops with the node. If false, use the one that is running.
        key: The operator's key, which grants every role. Required for any channel other than IPC.
        key_file: File that holds the key, in place of `key`.
        retiring_key: The operator's old key, which is also accepted during a rotation.
        users: Other users, each with a key and roles; `read_users` loads them from a file.
        listen_beyond_loopback: Allow ingress and response channels on addresses other than loopback.
        low_latency: Busy-spin when idle: the lowest latency, at the cost of one core.
        tick_interval_ns: Idle time after which the node appends a `Tick`.
        session_expiry_ns: Time without a logon after which a session expires, unless it has a name, a live order, a
            position or a kill switch; 0 for never.
        park_max_ns: Maximum park time of an idle node if a client's messages cannot wake it, as with a
            third-party client or media driver. Otherwise it parks until its next deadline, for up to 100 ms.
        room_orders: Number of live orders (64 bytes each) to allocate at start. Beyond it memory grows by 2 MiB at a
            time, which delays one command by a quarter of a millisecond.
        backlog_bytes: Unread events that the node buffers per client. Any excess goes to a shared pool of 16 times this
            size. A client that needs more is disconnected, and logs on again.
        segment_bytes: Size up to which journal segments grow; at least 2 MiB.
        logic_version: Logic version to run, not older than the log's; by default the newest. Setting it also stops the
            node from upgrading the journal's format.
        keep_bytes: Remove the oldest segments that no reader needs, as long as this much remains. None for no limit.
        keep_ns: Also remove those that are older than this. None for no limit.
        archive: Directory of a backup that receives segments before they are removed.
        core: Pin the agent thread to this core, and keep the node's other threads off it.
        listed_users_only: Refuse a gateway's logon on behalf of a name that is not in `users`.
        tls_certificate: PEM file of the certificate for clients that encrypt their UDP (`seriatim keygen --tls`).
        tls_key: PEM file of that certificate's private key.
        require_tls: Refuse UDP clients that do not encrypt.
        time_jump_max_ns: Refuse to start, with `TimeJump`, if the wall clock is further than this ahead of the log's
            last timestamp. None for no limit.
        idempotency_keys: Capacity for idempotency keys, of which one user can take half. Each takes about 64 bytes
            while it lives.
        idempotency_key_life_ns: Lifetime of a key whose sender states none, as over HTTP.
    """

    journal: Path
    durability: str = "fsync"
    ingress: tuple[str, ...] = (IPC,)
    aeron_dir: str = field(default_factory=default_aeron_dir)
    own_driver: bool = True
    key: bytes = field(default=b"", repr=False)
    key_file: InitVar[Path | str | None] = None
    retiring_key: bytes = field(default=b"", repr=False)
    users: tuple[User, ...] = ()
    listen_beyond_loopback: bool = False
    low_latency: bool = False
    tick_interval_ns: Annotated[int, Range(TICK_INTERVAL_NS_MIN)] = 1_000_000_000
    session_expiry_ns: Annotated[int, Range(0, hint="0 for never")] = 7 * 24 * 3_600 * 1_000_000_000
    park_max_ns: Annotated[int, Range(1_000, hint="or set low_latency")] = 1_000_000
    room_orders: Annotated[int, Range(0, ORDERS_MAX)] = 1 << 16
    backlog_bytes: Annotated[int, Range(BACKLOG_BYTES_MIN)] = 64 << 20
    segment_bytes: Annotated[int, Range(NODE_SEGMENT_BYTES_MIN)] = 256 << 20
    logic_version: int | None = None
    keep_bytes: Annotated[int, Range(0, hint="None for no size limit")] | None = None
    keep_ns: Annotated[int, Range(0, hint="None for no age limit")] | None = None
    archive: Path | None = None
    core: Annotated[int, Range(0, hint="None for any core")] | None = None
    listed_users_only: bool = False
    tls_certificate: Path | None = None
    tls_key: Path | None = None
    require_tls: bool = False
    time_jump_max_ns: Annotated[int, Range(1_000_000_000, hint="None for no limit")] | None = None
    idempotency_keys: Annotated[int, Range(IDEMPOTENCY_KEYS_MIN, IDEMPOTENCY_KEYS_MAX)] = IDEMPOTENCY_KEYS_DEFAULT
    idempotency_key_life_ns: Annotated[int, Range(1)] = KEY_LIFE_S * 1_000_000_000

    def __post_init__(self, key_file: Path | str | None) -> None:
        object.__setattr__(self, "key", resolve_key(self.key, key_file))
        object.__setattr__(self, "aeron_dir", driver_folder(self.aeron_dir))
        check_types(self)
        if self.durability not in DURABILITIES:
            raise ConfigError(f"durability is {self.durability!r}; a single node supports {' or '.join(DURABILITIES)}")
        if not self.ingress:
            raise ConfigError("ingress is empty; name at least one Aeron channel, such as aeron:ipc")
        object.__setattr__(self, "retiring_key", strip_key(self.retiring_key))
        check_users(self.users, self.key, self.retiring_key)
        check_owned(self.users, self.logic_version)  # assigned accounts and groups need a recent logic version
        if (self.logic_version or KEY_LIMITS_LOGIC_VERSION) < KEY_LIMITS_LOGIC_VERSION and self._has_key_limits:
            raise ConfigError(
                f"logic version {self.logic_version} has a fixed number and life of idempotency keys; omit "
                f"--logic-version, or set it to at least {KEY_LIMITS_LOGIC_VERSION}"
            )
        check_listening(self.ingress, self.key, self.listen_beyond_loopback)
        check_server_tls(self.tls_certificate, self.tls_key, self.require_tls)
        self.retention.check_journal(self.journal)

    @property
    def _has_key_limits(self) -> bool:
        """True unless the number and the life of idempotency keys are the defaults."""
        return (self.idempotency_keys, self.idempotency_key_life_ns) != (IDEMPOTENCY_KEYS_DEFAULT, KEY_LIFE_S * 10**9)

    @property
    def retention(self) -> RetentionPolicy:
        """The retention policy of the journal."""
        return RetentionPolicy(self.keep_bytes, self.keep_ns, self.archive)


@dataclass(frozen=True, slots=True)
class Fallback:
    """A fallback transport to a node, through `seriatim gateway grpc`.

    Attributes:
        address: The gateway's address, as HOST:PORT.
        authorities: PEM file of the CAs that may have signed the gateway's certificate. Setting it enables TLS.
        certificate: PEM file of the client certificate, if the gateway requires one.
        key: PEM file of that certificate's private key.
    """

    address: str
    authorities: Path | str | None = None
    certificate: Path | str | None = None
    key: Path | str | None = None

    def __post_init__(self) -> None:
        host, _, port = self.address.rpartition(":") if isinstance(self.address, str) else ("", "", "")
        if not host or not port.isdecimal() or not 0 < int(port) <= PORT_MAX:
            raise ConfigError(f"{self.address!r} is not a gateway address; use HOST:PORT, such as 127.0.0.1:9321")
        check_types(self)
        if (self.certificate is None) != (self.key is None):
            raise ConfigError("a fallback needs both a certificate and its key, or neither")
        if self.certificate is not None and self.authorities is None:
            raise ConfigError("a fallback with a certificate needs authorities, to verify the gateway")


class MemberSource(ABC):
    """A source of the members that join a cluster while a client runs."""

    @abstractmethod
    def extend(self, config: "ClientConfig") -> "ClientConfig":
        """Return `config` itself, or a copy with the current `members` and `recorders`."""

    def supplies_recorders(self, config: "ClientConfig") -> bool:
        """True unless the program has chosen the `recorders` in `config`."""
        return not config.recorders


@loads_older_pickles
@dataclass(frozen=True, slots=True, kw_only=True)
class ClientConfig:
    """Settings of a client, such as `ClientConfig(user="alice", key_file="alice.key")`.

    Attributes:
        aeron_dir: Directory of the media driver.
        ingress: Aeron channel on which the node receives commands.
        egress: Aeron channel for responses; by default they return the way that requests go, also through NAT.
        key: Key shared with the node, which authenticates logons.
        key_file: File that holds the key, as `seriatim keygen` writes it, in place of `key`.
        user: Owner of that key; empty for the operator.
        timeout_s: Timeout for a connection, a logon or a response.
        reconnect_s: How long to keep trying to reconnect to a node.
        recorder: Aeron channel of a recorder, from which the client replays events that it missed. By default a local
            client looks for one on `aeron:ipc` for two seconds, and longer while one is subscribed; "" for none.
        fallback: Transport to the node and its recorder for when UDP is blocked: a `Fallback`, or its address.
        members: For a cluster, in place of `ingress`: ingress channels of one or more members. It learns the others.
        recorders: For a cluster, in place of `recorder`: the channels of several recorders, which are tried in turn.
            Without either, the client uses those that the members advertise.
        member_source: Follows a cluster file; `seriatim.cluster.clients` sets it.
        tls_ca: The venue's certificate authorities, as PEM. With them all UDP to nodes and recorders is encrypted.
        tls_ca_file: File that holds them, as `seriatim keygen --tls` writes it, in place of `tls_ca`.
    """

    aeron_dir: str = field(default_factory=default_aeron_dir)
    ingress: str = IPC
    egress: str | None = None
    key: bytes = field(default=b"", repr=False)
    key_file: InitVar[Path | str | None] = None
    user: str = ""
    timeout_s: float = CLIENT_TIMEOUT_S
    reconnect_s: float = 30.0
    recorder: str | None = None
    fallback: Fallback | str | None = None
    members: tuple[str, ...] = ()
    recorders: tuple[str, ...] = ()
    member_source: MemberSource | None = field(default=None, repr=False, compare=False)
    tls_ca: bytes | None = field(default=None, repr=False)
    tls_ca_file: InitVar[Path | str | None] = None

    def __post_init__(self, key_file: Path | str | None, tls_ca_file: Path | str | None) -> None:
        object.__setattr__(self, "tls_ca", resolve_ca(self.tls_ca, tls_ca_file))
        object.__setattr__(self, "aeron_dir", driver_folder(self.aeron_dir))
        object.__setattr__(self, "key", resolve_key(self.key, key_file))
        if not isinstance(self.fallback, Fallback | None):
            object.__setattr__(self, "fallback", Fallback(self.fallback))
        if self.tls_ca and isinstance(self.fallback, Fallback) and self.fallback.authorities is None:
            raise ConfigError("an encrypted client needs an encrypted fallback; use Fallback(address, authorities=…)")
        check_user_name(self.user)
        check_time("timeout_s", self.timeout_s)
        check_time("reconnect_s", self.reconnect_s, positive=False)
        for name, text in (("ingress", self.ingress), ("egress", self.egress or ""), ("recorder", self.recorder or "")):
            if not isinstance(text, str):
                raise ConfigError(f"{name} is {text!r}; it must be an Aeron channel, such as aeron:ipc")
        check_types(self)
        if self.members and self.ingress != IPC:
            raise ConfigError("both ingress and members are set; use ingress for a single node, members for a cluster")
        if self.recorders and self.recorder is not None:
            raise ConfigError("both recorder and recorders are set; name all recorders in recorders")
        for name, channels in (("members", self.members), ("recorders", self.recorders)):
            for channel in channels:
                check_channel(name, channel)
            if len(set(channels)) < len(channels):
                raise ConfigError(f"{name} names a channel twice; name it once")

    @property
    def ingress_channels(self) -> tuple[str, ...]:
        """The channels on which the venue may receive commands: `members`, or else `ingress`."""
        return self.members or (self.ingress,)

    def current(self) -> "ClientConfig":
        """Return these settings, or a copy with the members and recorders that their cluster file has now."""
        return self if self.member_source is None else self.member_source.extend(self)


FIX_HOLD_NS = 7 * 24 * 3_600 * 1_000_000_000
"""Default of `RecorderConfig.fix_hold_ns`: a week, long enough for a firm that is away over a holiday."""


@loads_older_pickles
@dataclass(frozen=True, slots=True, kw_only=True)
class RecorderConfig:
    """Settings of a recorder.

    Attributes:
        journal: Directory of the journal to follow.
        log: Directory of the event log; created if missing.
        aeron_dir: Directory of the media driver that node and followers use. The driver may restart.
        serve: Aeron channels of the replay service; empty to disable it.
        key: The operator's key, shared with followers. Required for any channel other than IPC.
        key_file: File that holds the key, in place of `key`.
        retiring_key: The operator's old key, which is also accepted during a rotation.
        users: Other users; those with the role `observe` may follow.
        listen_beyond_loopback: Allow request and response channels on addresses other than loopback.
        follower_bytes_per_s: Rate limit per follower.
        followers_max: Maximum number of concurrent followers, and that of concurrent queries.
        segment_bytes: Size of an event log segment.
        snapshot_every: Commands between snapshots, which are written to the journal's directory for a node to start
            from; 0 for none. The default adapts to the size of the snapshots and of the commands.
        keep_bytes: Remove the oldest segments that no reader needs, as long as this much remains. None for no limit.
        keep_ns: Also remove those that are older than this. None for no limit.
        archive: Directory of an event log that receives segments before they are removed.
        fix_hold_ns: Time for which reports that a FIX client has not confirmed are exempt from removal.
        tls_certificate: PEM file of the certificate for clients that encrypt their UDP (`seriatim keygen --tls`).
        tls_key: PEM file of that certificate's private key.
        require_tls: Refuse UDP clients that do not encrypt.
        back_pressure: While this recorder works but falls behind, the node on its driver slows the heaviest senders.
    """

    journal: Path
    log: Path
    aeron_dir: str = field(default_factory=default_aeron_dir)
    serve: tuple[str, ...] = (IPC,)
    key: bytes = field(default=b"", repr=False)
    key_file: InitVar[Path | str | None] = None
    retiring_key: bytes = field(default=b"", repr=False)
    users: tuple[User, ...] = ()
    listen_beyond_loopback: bool = False
    follower_bytes_per_s: Annotated[int, Range(1 << 20)] = 64 << 20
    followers_max: Annotated[int, Range(1, hint="an empty `serve` disables the service")] = 64
    segment_bytes: int = 256 << 20
    snapshot_every: Annotated[int, Range(0, hint="0 for no snapshots")] = SNAPSHOT_EVERY
    keep_bytes: Annotated[int, Range(0, hint="None for no size limit")] | None = None
    keep_ns: Annotated[int, Range(0, hint="None for no age limit")] | None = None
    archive: Path | None = None
    fix_hold_ns: Annotated[int, Range(0, hint="0 for no exemption")] = FIX_HOLD_NS
    tls_certificate: Path | None = None
    tls_key: Path | None = None
    require_tls: bool = False
    back_pressure: bool = False

    def __post_init__(self, key_file: Path | str | None) -> None:
        object.__setattr__(self, "key", resolve_key(self.key, key_file))
        object.__setattr__(self, "aeron_dir", driver_folder(self.aeron_dir))
        check_types(self)
        object.__setattr__(self, "retiring_key", strip_key(self.retiring_key))
        check_users(self.users, self.key, self.retiring_key)
        for channel in self.serve:
            check_channel("serve (--serve)", channel)
        if len(set(self.serve)) < len(self.serve):
            raise ConfigError("serve (--serve) names a channel twice; name it once")
        check_listening(self.serve, self.key, self.listen_beyond_loopback)
        check_server_tls(self.tls_certificate, self.tls_key, self.require_tls)
        journal, log = Path(self.journal).resolve(), Path(self.log).resolve()
        if log != journal and journal in log.parents:
            raise ConfigError(f"the event log {self.log} is inside the journal's directory; choose another directory")
        self.retention.check(journal, log)

    @property
    def retention(self) -> RetentionPolicy:
        """The retention policy of the event log."""
        return RetentionPolicy(self.keep_bytes, self.keep_ns, self.archive)
