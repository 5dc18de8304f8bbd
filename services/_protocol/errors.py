"""The exceptions that end a runner, a machine or a whole copy."""

from seriatim.errors import ServiceFailed
from seriatim.recorder.service_table import DENIED_OUTPUT, Callback
from seriatim.services._execution.executor import Executor, Failure
from seriatim.services._execution.snapshot_format import ServiceSnapshot


class Reread(Exception):
    """The machine needs a new runner, and the log from its `position` on."""


class Restart(Exception):
    """The copy must start again, with a newer table and with what it has found in the log."""

    def __init__(self, *, snapshot: ServiceSnapshot | None = None, skip: Callback | None = None, stop: int = 0) -> None:
        super().__init__()
        self.snapshot, self.skip, self.stop = snapshot, skip, stop
        self.needs_table = not (snapshot or skip or stop)


def replaced(machine: Executor, newer: int, seq: int) -> ServiceFailed:
    """The error of a copy whose version may no longer send."""
    return ServiceFailed(
        f"version {newer} of service {machine.name} has taken over after seq {seq}, and this copy has version "
        f"{machine.version}. Start it with the new code. To roll back, give the old code the logic_version "
        f"{newer + 1}",
        seq,
    )


def drops_snapshot(machine: Executor) -> ServiceFailed:
    """The error of a candidate that would inherit a state, and could not store it."""
    return ServiceFailed(
        f"version {machine.version} of service {machine.name} needs `snapshot` and `restore`, because the old version "
        'has a state. They may ignore it, and return b""',
        machine.seq,
    )


def retired(machine: Executor) -> ServiceFailed:
    """The error of a copy of a retired service."""
    text = f"service {machine.name} is retired. Stop starting it, or let it run again with `seriatim service admit`"
    return ServiceFailed(text, machine.seq)


def skippable(machine: Executor, failure: Failure) -> ServiceFailed:
    """The error for a failure that the log has."""
    if failure.callback[1] == DENIED_OUTPUT:
        return failure.error
    of_user = f" --of {machine.user}" if machine.user else ""
    command = f"seriatim service skip {machine.name} {failure.callback[0]}{of_user}"
    error = ServiceFailed(f"{failure.error}. Or skip that input, with `{command}`", failure.error.seq)
    error.__cause__ = failure.error.__cause__
    return error


def lacks_snapshot(machine: Executor) -> ServiceFailed:
    """The error of a candidate whose timers would be computed again."""
    return ServiceFailed(
        f"version {machine.version} of service {machine.name} cannot take over: with timers it needs a snapshot. "
        'First give the running version a `snapshot`, which may return b"", without a higher logic_version',
        machine.seq,
    )
