"""Compares the live node's state hash with the recorder's."""

from pathlib import Path

from seriatim.errors import ReplicaDiffers
from seriatim.journal.storage.bounds import journal_end
from seriatim.recorder.builder.live_node import HashSample, LiveNode
from seriatim.recorder.replica import RecordingReplica


class HashChecker:
    """Compares the live node's state hash with a replica's, one sample at a time. A sample is kept until the replica
    reaches its seq, however far it lags.
    """

    def __init__(self, live: LiveNode) -> None:
        self._live = live
        self._pending_sample: HashSample | None = None
        self._last_seq = 0
        self.agreed = 0
        """Number of comparisons that matched."""
        self.agreed_seq = 0
        """Seq of the last match."""

    def skip_lost_sample(self, journal: Path) -> None:
        """Ignore a sample from beyond the journal's end: a killed node's counters may outlast a restore."""
        self._live.poll()
        if (sample := self._live.hash_sample) is not None and sample.seq > journal_end(journal):
            self._last_seq = sample.seq

    def compare(self, replica: RecordingReplica, recorded_seq: int) -> None:
        """Compare, if the replica has reached the pending sample's seq. Raises ReplicaDiffers."""
        if self._pending_sample is None:
            sample = self._live.hash_sample  # the node's latest sample
            if sample is None or sample.seq == self._last_seq:
                return
            self._pending_sample, self._last_seq = sample, sample.seq
        if self._pending_sample.seq > recorded_seq:
            return
        sample, self._pending_sample = self._pending_sample, None
        replica_hash = replica.hash_at(sample.seq)
        if replica_hash is None:
            return  # too old: before this recorder's start, or no longer in its history
        if replica_hash != sample.hash:
            raise ReplicaDiffers(sample.seq, sample.hash, replica_hash)
        self.agreed += 1
        self.agreed_seq = sample.seq
