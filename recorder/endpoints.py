"""The recorder's resources on a media driver: its counters and its replay service."""

from contextlib import ExitStack

from seriatim._common.log import Log
from seriatim._core.tls import ServerCertificate
from seriatim.aeron import Aeron, Counter
from seriatim.config import FOLLOW_STREAM, RecorderConfig
from seriatim.errors import ServiceTaken
from seriatim.metrics.counters import RECORDER
from seriatim.recorder.replay.context import RecorderContext
from seriatim.recorder.replay.service import ReplayService
from seriatim.sequencer.service.channel_lock import ChannelUse, lock_channels
from seriatim.sequencer.service.lag import Lag
from seriatim.sequencer.service.opening import ChannelOpenGuard

log = Log("seriatim.recorder")

COUNTERS = ("recorder seq", "recorder behind seq", "recorder behind ns", "recorder hashes agreed", "followers")
"""Labels of the counters. Their key identifies the journal, and they live as long as the Aeron client."""
FOLLOWERS = ChannelUse(
    FOLLOW_STREAM,
    "service",
    ServiceTaken,
    "process {holder} already serves followers on {place}, and followers could not distinguish the two. Stop that "
    "recorder, or give this one another channel (--serve) or driver",
)


class Endpoints:
    """The counters and the replay service on one connection to a driver."""

    def __init__(self, counters: list[Counter], replay: ReplayService | None) -> None:
        self._counters = counters
        self._replay = replay

    @property
    def followers(self) -> int:
        """Number of connected followers."""
        return self._replay.count if self._replay is not None else 0

    @property
    def has_unsent(self) -> bool:
        """True if messages wait for a follower's connection, quota or window."""
        return self._replay is not None and self._replay.has_unsent

    def do_work(self) -> bool:
        """Serve followers. Return True if any work was done."""
        return self._replay is not None and self._replay.do_work()

    def set_users(self, config: RecorderConfig) -> None:
        """Accept the keys in `config`."""
        if self._replay is not None:
            self._replay.set_users(config)

    def close_removed_segments(self) -> None:
        """Free the disk space of truncated segments."""
        if self._replay is not None:
            self._replay.close_removed_segments()

    def update_counters(self, lag: Lag, agreed: int) -> None:
        """Update the counters. `agreed` is the number of state hash comparisons that matched."""
        values = (lag.seq, lag.behind_seq, lag.behind_ns, agreed, self.followers)
        for counter, value in zip(self._counters, values, strict=True):
            counter.value = value


class EndpointOpener:
    """Opens the endpoints on each new driver. Raises ServiceTaken if another recorder serves one of the channels, and
    ConfigError if one is unusable.
    """

    def __init__(
        self,
        config: RecorderConfig,
        cluster_id: bytes,
        context: RecorderContext,
        certificate: ServerCertificate | None,
    ) -> None:
        self._certificate = certificate
        self._config = config
        self._context = context
        self._cluster_id = cluster_id
        self._open_guard = ChannelOpenGuard(f"followers cannot be served on {', '.join(config.serve)}")

    def set_users(self, config: RecorderConfig) -> None:
        """Use the keys in `config` for endpoints that are opened later."""
        self._config = config

    def __call__(self, aeron: Aeron, stack: ExitStack) -> Endpoints:
        counters = aeron.add_counters(RECORDER, COUNTERS, self._cluster_id)
        endpoints = Endpoints(counters, self._serve(aeron, stack) if self._config.serve else None)
        log.info("recorder found the media driver", aeron_dir=aeron.dir)
        return endpoints

    def _serve(self, aeron: Aeron, stack: ExitStack) -> ReplayService:
        lock_channels(stack, FOLLOWERS, self._config.aeron_dir, self._config.serve)
        with self._open_guard.attempt():
            service = ReplayService(aeron, self._config, self._cluster_id, self._context, certificate=self._certificate)
            return stack.enter_context(service)
