"""Decides whether a process is frozen. It does no I/O and reads no clock."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import NamedTuple

BLOCKED_S = 30.0
"""Time for which a process may be blocked. No watched thread waits this long without waking up."""
BUSY_S = 120.0
"""Processor time that a process may use while one of its loops waits, as for the GIL."""
STEP_MAX_S = 5.0
"""The most that the time between two samples counts. After a longer one, the supervisor itself was paused."""


class Pulse(NamedTuple):
    """A sign of life."""

    value: int
    """It changes at least every `park_s` in a healthy process."""
    park_s: float
    symptom: str
    """The description of a value that stays the same."""


class Activity(NamedTuple):
    """The state of all threads of a process and of its children."""

    awaits_disk: bool
    is_runnable: bool
    """True if a thread runs, or waits for a processor."""
    processor_s: float


class Freeze(NamedTuple):
    """The verdict on a frozen process."""

    reason: str
    is_busy: bool
    """True if it was running, and so might have finished a very long step."""


@dataclass(slots=True)
class _Silence:
    value: int
    quiet_s: float = 0.0
    blocked_s: float = 0.0
    busy_s: float = 0.0


class FreezeDetector:
    """Judges the samples of one process. While a pulse is overdue, the time since the last sample counts as follows:

    | The process | Counts |
    |---|---|
    | Waits for a disk | Nothing, because a restart would wait too |
    | Runs, or waits for a processor | Its processor time, towards `busy_s` |
    | Is asleep or stopped | That, and the elapsed time towards `BLOCKED_S` |
    """

    def __init__(self, busy_s: float) -> None:
        self._busy_s = busy_s
        self._silences: dict[str, _Silence] = {}
        self._sampled_at: float | None = None
        self._processor_s: float | None = None

    def sample(self, now_s: float, pulses: Mapping[str, Pulse], read_activity: Callable[[], Activity]) -> Freeze | None:
        """Take the current pulses, by any key. `read_activity` is slow, and is called only if one is overdue."""
        step_s = 0.0 if self._sampled_at is None else min(now_s - self._sampled_at, STEP_MAX_S)
        previous, self._silences, self._sampled_at = self._silences, {}, now_s
        for key, pulse in pulses.items():
            if (silence := previous.get(key)) is not None and silence.value == pulse.value:
                silence.quiet_s += step_s
            else:
                silence = _Silence(pulse.value)
            self._silences[key] = silence
        overdue = [(pulses[key], each) for key, each in self._silences.items() if each.quiet_s > pulses[key].park_s]
        if not overdue:
            self._processor_s = None
            return None
        activity = read_activity()
        used_s = 0.0 if self._processor_s is None else max(activity.processor_s - self._processor_s, 0.0)
        self._processor_s = activity.processor_s
        if activity.awaits_disk:
            return None
        for pulse, silence in overdue:
            silence.busy_s += used_s
            silence.blocked_s += 0.0 if activity.is_runnable else min(step_s, silence.quiet_s - pulse.park_s)
            if silence.blocked_s >= BLOCKED_S or silence.busy_s >= self._busy_s:
                return Freeze(f"{pulse.symptom} for {silence.quiet_s:.0f} s", is_busy=silence.blocked_s < BLOCKED_S)
        return None
