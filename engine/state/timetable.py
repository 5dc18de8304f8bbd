"""The entries of a trading calendar or of its draft, and their validation."""

import re
from dataclasses import dataclass, field

from seriatim.engine.calendar_commands import DraftCalendarOffset, DraftCalendarPhase
from seriatim.engine.state.enum_sets import is_member
from seriatim.engine.state.limits import CALENDAR_DATE_MAX, CALENDAR_ENTRIES_MAX, SCHEDULE_MAX
from seriatim.schemas import TradingPhase

DAY_S = 86_400


def is_valid_name(text: str) -> bool:
    """Return True for a valid name of a calendar or a time zone, of any length."""
    return re.fullmatch("[!-~]+", text) is not None


def name_of(padded: bytes) -> str:
    """Decode a zero-padded name without validating it."""
    return padded.rstrip(b"\0").decode("latin-1")


@dataclass
class Timetable:
    """A calendar's UTC offsets and phase changes, both sorted."""

    offsets: list[DraftCalendarOffset] = field(default_factory=list)
    phases: list[DraftCalendarPhase] = field(default_factory=list)
    zone: str = ""
    """Empty in a draft."""

    @property
    def entries(self) -> int:
        """Number of offsets and phase changes."""
        return len(self.offsets) + len(self.phases)

    @property
    def is_complete(self) -> bool:
        """True if there is a weekly change."""
        return any(entry.weekday for entry in self.phases)

    def append(self, entry: DraftCalendarOffset | DraftCalendarPhase) -> bool:
        """Append an entry. Return False if it is invalid, out of order or exceeds the capacity."""
        before = self.entries
        if before < CALENDAR_ENTRIES_MAX:
            if isinstance(entry, DraftCalendarOffset) and self._accepts_offset(entry):
                self.offsets.append(entry)
            if isinstance(entry, DraftCalendarPhase) and self._accepts_phase(entry):
                self.phases.append(entry)
        return self.entries > before

    def _accepts_offset(self, entry: DraftCalendarOffset) -> bool:
        is_next = entry.since_seconds > self.offsets[-1].since_seconds if self.offsets else entry.since_seconds == 0
        return is_next and abs(entry.offset_seconds) < DAY_S

    def _accepts_phase(self, entry: DraftCalendarPhase) -> bool:
        day = entry.date, entry.weekday
        return (
            (entry.date == 0) != (entry.weekday == 0)
            and entry.date <= CALENDAR_DATE_MAX
            and entry.weekday in range(8)
            and entry.second < DAY_S
            and is_member(entry.phase, TradingPhase)
            and all((last.date, last.weekday, last.second) < (*day, entry.second) for last in self.phases[-1:])
            and sum((other.date, other.weekday) == day for other in self.phases[-SCHEDULE_MAX:]) < SCHEDULE_MAX
        )
