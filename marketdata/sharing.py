"""Moves a publisher between its own replica and that of a recorder in the same process.

Each service recovers on its own replica, because their logs and snapshots end at different blocks. Once both have
caught up, one replica serves both. If either log's disk is full, the publisher continues on a copy, so that the other
service need not stop.
"""

from seriatim._common.log import Log
from seriatim._core.follower import MarketOutput
from seriatim.journal import JournalReader
from seriatim.recorder.builder.journal_follower import JournalFollower
from seriatim.sequencer.recovery.overrides import OverrideWatcher
from seriatim.sequencer.replica import NativeReplica

log = Log("seriatim.publisher")


class ReplicaSharing:
    """Attaches `output` to the publisher's `own` follower, or to a host's. `reader` and `key` are the publisher's."""

    def __init__(self, own: JournalFollower, output: MarketOutput, reader: JournalReader, key: bytes) -> None:
        self._own, self._output, self._reader, self._key = own, output, reader, key
        self._host: JournalFollower | None = None
        self._seq_counter = 0
        own.agent.set_market_output(output)

    def set_seq_counter(self, address: int) -> None:
        """Report the progress of the publisher's own follower here. A host reports its own."""
        self._seq_counter = address
        self._own.agent.set_seq_counter(address)

    @property
    def is_joined(self) -> bool:
        """True while a host executes the log for the publisher."""
        return self._host is not None

    def join(self, host: JournalFollower) -> JournalFollower:
        """Move to the host's replica if both are at the end of the log. Return the follower that has the output."""
        own = self._own
        if self._host is None and own.is_caught_up and host.is_caught_up:
            own.leave_ring()
            own.read_journal(host.index)
            with host.paused():
                own.read_journal(host.index)
                if not own.index or own.replica.state != host.replica.state:
                    return own
                host.agent.set_market_output(self._output)
                self._host = host
            own.release_journal()
            unused, own.replica._native = own.replica.release(), host.replica.release()
            unused.close()
            log.info("the publisher shares the recorder's replica")
        return self._host or own

    def separate(self) -> JournalFollower:
        """Continue on a copy of the host's replica. Return the publisher's own follower."""
        if (host := self._host) is not None:
            replica, cluster_id = self._own.replica, self._reader.meta.cluster_id
            with host.paused():
                snapshot = replica.release().save(cluster_id)
                self.stop()
            replica._native = NativeReplica.load(snapshot, cluster_id)
            OverrideWatcher(lambda: self._reader, self._key).attach(replica)
            self._own, self._host = JournalFollower(self._reader, replica, self._own.wake), None
            self._own.agent.set_market_output(self._output)
            self.set_seq_counter(self._seq_counter)
            log.info("the publisher continues on its own replica while a log cannot be written")
        return self._own

    def stop(self) -> None:
        """Stop producing packets, and raise the error of the publisher's own follower if it has failed."""
        if self._host is not None:
            self._host.agent.set_market_output(None)
            self._host.wake()
        self._own.leave_ring()
