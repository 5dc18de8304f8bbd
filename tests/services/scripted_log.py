"""A log with exact times, and a service's outputs, for tests without a node."""

from seriatim._core import bus
from seriatim.client._messages import PROBE
from seriatim.recorder.follow import LogPosition
from seriatim.recorder.follow.subscription import follow_bus
from seriatim.schemas import Publish
from seriatim.services._execution.records import encode_record
from tests.dataset.scripted_day import OPEN_NS, Script
from tests.waiting import TIMEOUT_S


class ScriptedLog(Script):
    """The operator's session 1 publishes, and session 2 belongs to the service `s`."""

    def __init__(self):
        super().__init__()
        self.service, self.outputs = self.log_on("", "service:s"), 0
        self._append(self.service, PROBE)

    def publish(self, topic, payload=b"", *, at_ns=None, reply=(0, 0), session=1):
        self.time_ns = self.time_ns if at_ns is None else OPEN_NS + at_ns
        self._append(session, bus.encode(topic, payload, *reply))
        return self.seq

    def probe(self, *, at_ns):
        self.time_ns = OPEN_NS + at_ns
        self._append(self.service, PROBE)

    def record(self, fields, trailer=b""):
        self._append(self.service, encode_record(fields, trailer))
        return self.seq

    def output(self, payload, *, command=None):
        self.outputs += 1
        self._append(self.service, *bus.number_outputs([command or bus.encode("out", payload, 0, 0)], self.outputs))
        return self.seq

    def batches(self, folder, size=1000):
        """Write the journal, and return its events in batches of this size, each with its position."""
        with follow_bus(1, journal=self.write(folder / "journal", self.seq)) as follower:
            events = follower.wait(TIMEOUT_S)
        parts = [events.where(slice(start, start + size)) for start in range(0, len(events), size)]
        ends = [part.rows[["seq", "time_ns", "index"]][-1].tolist() for part in parts]
        return [(part, LogPosition("", seq, 1, *rest)) for part, (seq, *rest) in zip(parts, ends, strict=True)]


def pending_payloads(machine):
    return [bytes(Publish.wrap(command).payload) for command in machine.outputs.pending().commands]
