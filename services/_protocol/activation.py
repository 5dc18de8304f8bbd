"""The steps between a copy's logon to the service's session and its first output."""

from seriatim.errors import Disconnected, ServiceDiverged
from seriatim.schemas import ServiceStarted
from seriatim.services._execution.records import encode_record
from seriatim.services._protocol.machine import ServiceMachine
from seriatim.services._protocol.sender import Sender


def can_record(machine: ServiceMachine, sender: Sender) -> bool:
    """True if the venue takes records, and the copy would read its own: it reads none before its `from_seq`."""
    return machine.read_seq >= machine.service.from_seq and sender.has_records


class Activation:
    """Verifies the earlier outputs of the session that `sender` claims, and logs the copy's start under `label`."""

    def __init__(self, machine: ServiceMachine, sender: Sender, label: str) -> None:
        self._machine, self._sender, self._label = machine, sender, label
        self._logged_before_claim = machine.outputs.logged
        self.has_announced = False
        """True once its start is sent, or is in `queue`."""
        self.queue: list[bytes] = []
        """The records that must precede its outputs."""

    def step(self) -> bool:
        """Continue after the machine has read up to the sender's probe. Return True if the copy may send, and False
        if it must read up to another probe. Raises ConfigError, Disconnected and ServiceDiverged.
        """
        machine, sender = self._machine, self._sender
        if machine.is_overtaken:
            raise Disconnected("another copy has handled later inputs")
        if not self._has_verified_outputs():
            return False
        machine.check_new(can_admit=sender.has_records)
        if can_record(machine, sender) and not self.has_announced:
            start, self.has_announced = self._start_record(), True
            if not self._is_routine_start:
                sender.probe(start)
                return False
            self.queue.append(start)
        return True

    def _has_verified_outputs(self) -> bool:
        machine, sender = self._machine, self._sender
        if sender.next_output <= self._logged_before_claim:
            raise ServiceDiverged(
                f"service {machine.name} counts {self._logged_before_claim} outputs, but the log has only "
                f"{sender.next_output - 1}. Its snapshot may be from a copy of release 0.4.0 that exceeded a rate "
                "limit: remove the snapshots that are newer than that reject",
                machine.seq,
            )
        if sender.next_output <= machine.outputs.logged:
            raise Disconnected("another copy has taken over")
        if sender.next_output > machine.outputs.logged + 1 and sender.probes == 1:
            # A crash of a `relaxed` node may have lost the logon and the outputs that it reported. If so, this fails.
            sender.probe()
            return False
        machine.outputs.check_number(sender.next_output, machine.seq)
        return True

    def _start_record(self) -> bytes:
        machine = self._machine
        fields = ServiceStarted(
            logic_version=machine.version,
            seq=machine.restored_seq or machine.recorded.settled.seq,
            outputs=machine.outputs.logged,
            from_seq=machine.service.from_seq,
            holder=self._label,
        )
        return encode_record(fields, "".join(f"{topic}\0" for topic in machine.reserved).encode())

    @property
    def _is_routine_start(self) -> bool:
        """True if outputs may follow the start at once. Otherwise a reject, or a skip before it, may come."""
        machine, recorded = self._machine, self._machine.recorded
        is_unusual = machine.is_frozen or recorded.failure is not None or recorded.hand_over_request is not None
        return machine.log_version == machine.version and not is_unusual
