"""Stream ids and settings of publishers and receivers."""

from dataclasses import InitVar, dataclass, field
from pathlib import Path
from typing import Annotated

from seriatim._common.limits import SNAPSHOT_EVERY
from seriatim._common.pickles import loads_older_pickles
from seriatim._common.validation import Range, check_types
from seriatim.aeron import Channel
from seriatim.auth.keys import check_channel, check_reach, resolve_key
from seriatim.cluster.config import ClusterConfig, load_cluster
from seriatim.config import IPC, RetentionPolicy, check_time, default_aeron_dir, driver_folder
from seriatim.errors import ConfigError

MARKET_STREAM = 103
"""Stream id of public messages, on each of a publisher's channels."""
SNAPSHOT_STREAM = 104
"""Stream id of the snapshot cycle, on the same channels."""
REQUEST_STREAM = 105
"""Stream id on which a publisher receives requests."""
HISTORY_STREAM = 106
"""Stream id of the price history for gateways, on the same channels as the messages."""
PROTOCOL_VERSION = 1

REQUESTER_MIB_PER_S = 128
NO_PUBLISHER = (
    'give each member lines such as market-channel = "aeron:udp?control=HOST:9601|control-mode=dynamic" and '
    'market-requests = "aeron:udp?endpoint=HOST:9602"'
)
"""Advice for a cluster file that lacks publishers."""

MESSAGES_PER_REQUEST_MAX = 262_144
"""Maximum number of messages in one response. A receiver requests a longer gap in pages."""


def feed_of(cluster_id: bytes) -> int:
    """Return the id of a journal's first public feed."""
    return int.from_bytes(cluster_id[:8], "little")


def check_fixed_port_channel(what: str, text: str) -> None:
    """Raise ConfigError for an invalid channel, or one with an ephemeral port, which no peer could know."""
    check_channel(what, text)
    parameters = Channel.parse(text).parameters
    address = parameters.get("control", parameters.get("endpoint", ""))
    if address.endswith(":0"):
        raise ConfigError(
            f"{what} is {text!r}, whose port would be ephemeral and so unknown to the other side; name a port"
        )


@dataclass(frozen=True, slots=True)
class PublisherChannels:
    """The channels at which a receiver reaches one of several publishers."""

    channel: str
    """The channel on which the publisher sends the feed."""
    requests: str | None = None
    """The channel on which the publisher receives requests; by default IPC if `channel` is IPC, and otherwise none."""


def publishers_of(cluster: ClusterConfig | Path | str) -> tuple[PublisherChannels, ...]:
    """Return the publishers of a cluster, or of the cluster in a file; there may be none. Raises ConfigError."""
    members = (cluster if isinstance(cluster, ClusterConfig) else load_cluster(cluster)).members
    return tuple(
        PublisherChannels(each.market_channel, each.market_requests) for each in members if each.market_channel
    )


@dataclass(frozen=True, slots=True)
class ReceiverChannels:
    """The channels of a receiver's line to one publisher."""

    channel: str
    """The channel on which to subscribe to the publisher's feed."""
    requests: str | None = None
    """The publisher's request channel; None to send no requests."""
    response: str | None = None
    """The channel for responses; None for the flow of the requests."""

    def __post_init__(self) -> None:
        check_fixed_port_channel("channel", self.channel)
        if self.requests is not None:
            check_fixed_port_channel("requests", self.requests)
        if self.response is not None:
            check_channel("response_channel", self.response)


@loads_older_pickles
@dataclass(frozen=True, slots=True, kw_only=True)
class PublisherConfig:
    """Settings of one publisher.

    journal: Directory of the journal that it follows.
    log: Directory of the public log that it writes; created if missing.
    aeron_dir: Directory of the media driver, which may start later or restart.
    channels: Aeron channels on which it publishes: IPC, UDP unicast, multicast, or UDP with a control address.
    requests: Aeron channels on which it receives requests; empty to disable the request service.
    snapshot_interval_s: Interval between the starts of two snapshot cycles.
    heartbeat_interval_s: Interval between heartbeats; at most 0.1 s while there are messages. A heartbeat carries the
        feed's lag, and the next number, so that receivers notice the loss of the last message.
    low_latency: Spin when idle, which gives the lowest latency and occupies one core.
    key: The operator's key, which authenticates overrides in the journal. Receivers need none: the data is public.
    key_file: A file that holds the key, instead of `key`.
    listen_beyond_loopback: Allow addresses other than loopback for publishing, requests and responses.
    requester_bytes_per_s: Maximum response rate per requester. A receiver catches up only if this exceeds the feed's
        rate. The default is twice that of 500,000 orders/s.
    requesters_max: Maximum number of requesters served at once.
    segment_bytes: Size of a segment of the public log.
    snapshot_every: Number of commands between snapshots of the publisher's own state, which are stored beside the
        public log and shorten the replay at startup; 0 for none. The default adapts as a recorder's does.
    keep_bytes: Remove the oldest segments of the public log, as long as this much remains. None for no limit.
    keep_ns: Also remove those that are older than this. None for no limit.
    archive: Directory of a public log that receives segments before they are removed.
    cluster: The cluster file, if the journal is a member's. A publisher whose journal begins too late to compute the
        feed's numbers then copies them from another member, instead of beginning a feed of its own.
    back_pressure: While this publisher works but falls behind, the node on its driver slows the heaviest senders.
    """

    journal: Path
    log: Path
    aeron_dir: str = field(default_factory=default_aeron_dir)
    channels: tuple[str, ...] = (IPC,)
    requests: tuple[str, ...] = (IPC,)
    snapshot_interval_s: float = 1.0
    heartbeat_interval_s: float = 0.1
    low_latency: bool = False
    key: bytes = field(default=b"", repr=False)
    key_file: InitVar[Path | str | None] = None
    listen_beyond_loopback: bool = False
    requester_bytes_per_s: Annotated[int, Range(1 << 16)] = REQUESTER_MIB_PER_S << 20
    requesters_max: Annotated[int, Range(1, hint="an empty `requests` disables the service")] = 64
    segment_bytes: int = 256 << 20
    snapshot_every: int = SNAPSHOT_EVERY
    keep_bytes: Annotated[int, Range(0, hint="None for no size limit")] | None = None
    keep_ns: Annotated[int, Range(0, hint="None for no age limit")] | None = None
    archive: Path | None = None
    cluster: Path | None = None
    back_pressure: bool = False

    def __post_init__(self, key_file: Path | str | None) -> None:
        object.__setattr__(self, "key", resolve_key(self.key, key_file))
        object.__setattr__(self, "aeron_dir", driver_folder(self.aeron_dir))
        check_types(self)
        if not self.channels:
            raise ConfigError("channels (--channel) is empty; name at least one Aeron channel, such as aeron:ipc")
        for name, channels in (("channels (--channel)", self.channels), ("requests (--requests)", self.requests)):
            for channel in channels:
                check_fixed_port_channel(name, channel)
            if len(set(channels)) < len(channels):
                raise ConfigError(f"{name} names a channel twice; name it once")
            check_reach(channels, self.listen_beyond_loopback)
        check_time("snapshot_interval_s (--snapshot-interval)", self.snapshot_interval_s)
        check_time("heartbeat_interval_s", self.heartbeat_interval_s)
        journal, log = Path(self.journal).resolve(), Path(self.log).resolve()
        if log == journal or journal in log.parents:
            raise ConfigError(f"the public log {self.log} is inside the journal's directory; use a separate one")
        self.retention.check(journal, log)

    @property
    def retention(self) -> RetentionPolicy:
        """The retention policy of the public log."""
        return RetentionPolicy(self.keep_bytes, self.keep_ns, self.archive)
