"""The log of a running venue, as subscribers and services read it: from a journal, an event log or a recorder."""

import time
from contextlib import closing
from pathlib import Path

from seriatim._transport.state_query import NodeState, query_node
from seriatim.config import ClientConfig, check_settings
from seriatim.errors import ConfigError
from seriatim.journal import JournalReader
from seriatim.journal.storage.bounds import journal_end
from seriatim.recorder.builder.live_node import LiveNode
from seriatim.recorder.event_log import Events
from seriatim.recorder.event_log.position import LogHistory, LogPosition, seq_near
from seriatim.recorder.event_log.reader import CommittedLog
from seriatim.recorder.follow.arguments import check_sources, check_start
from seriatim.recorder.follow.bus_request import BusRequest
from seriatim.recorder.follow.commands import Commands
from seriatim.recorder.follow.follower import Follower
from seriatim.recorder.follow.journal_history import JournalHistory
from seriatim.recorder.follow.remote import RemoteSource
from seriatim.recorder.follow.sources import LogSource, ReplicaSource


class BusFollower(Follower):
    """A follower of `Events` with their `commands` and `attribution`. Its batches end with whole commands."""

    def __init__(self, source: LogSource | ReplicaSource | RemoteSource, after: LogPosition | None) -> None:
        super().__init__(source, after=after)
        self._bus_source = source

    @property
    def journal_id(self) -> str:
        """The id of the journal that it reads; empty if it is unknown."""
        return self._bus_source.origin[0]

    @property
    def read_position(self) -> LogPosition | None:
        """Like `position`, but it also advances over commands without events, such as ticks."""
        return self._bus_source.read_position or self.position

    def wait(self, timeout_s: float) -> Events | None:
        batch = super().wait(timeout_s)
        assert not isinstance(batch, Commands)
        return batch


class VenueBus:
    """Reads the event `log`, or else the `journal`, or else the recorders of `config`. Raises ConfigError."""

    def __init__(self, journal: Path | str | None, log: Path | str | None, config: ClientConfig | None) -> None:
        check_sources(journal, log, None)
        self._journal, self._log = (None if folder is None else Path(folder) for folder in (journal, log))
        self._has_config, self._config = config is not None, ClientConfig() if config is None else config
        check_settings(self._config, ClientConfig)
        if self._config.fallback is not None:
            raise ConfigError("a subscription does not support a fallback; leave it out")

    def monotonic(self) -> float:
        """The clock for timeouts, in seconds."""
        return time.monotonic()

    def end(self) -> NodeState:
        """The end of the log. It is never taken from a recorder, which may lag."""
        if not self._has_config and self._journal is not None:
            seq = journal_end(self._journal)
            with JournalReader(self._journal) as reader:
                last = JournalHistory(reader).span(seq) if seq else None
            return NodeState(seq, stamp=None if last is None else (last.epoch, last.time_ns))
        if not self._has_config and self._log is not None and not self._is_default_venue(self._log):
            raise ConfigError(
                f'start="now" needs the end of the log, and the event log in {self._log} may lag: '
                "also pass the node's `journal`, or a client's `config`"
            )
        return query_node(self._config, 'the end of the log, for the start "now"')

    def _is_default_venue(self, folder: Path) -> bool:
        with CommittedLog(folder) as log:
            journal_id = bytes.fromhex(LogHistory(log).journal_id())
        with closing(LiveNode(self._config.aeron_dir, journal_id)) as node:
            node.poll()
            return node.persisted_seq is not None

    def follow(self, from_seq: int, after: LogPosition | None, wanted: BusRequest) -> BusFollower:
        """Open a follower `after` a position, or else near the wanted time, or else at `from_seq`."""
        seq, index, after = check_start(from_seq if after is None else 1, 0, None, after, "events")
        config, time_ns = self._config, wanted.from_time_ns
        if self._log is not None:
            if time_ns:
                with CommittedLog(self._log) as log:
                    seq = seq_near(LogHistory(log), time_ns)
            selection = wanted.selection() if wanted.is_selective else None
            source = LogSource(
                CommittedLog(self._log), seq, index, after, owned=True, with_messages=True, selection=selection
            )
        elif self._journal is not None:
            if time_ns:
                with JournalReader(self._journal) as reader:
                    seq = seq_near(JournalHistory(reader), time_ns)
            source = ReplicaSource(
                self._journal, seq, index, after, key=config.key, reconnect_s=config.reconnect_s, with_messages=True
            )
        else:
            source = RemoteSource.subscribing(config, (seq, index, after), wanted)
        return BusFollower(source, after)
