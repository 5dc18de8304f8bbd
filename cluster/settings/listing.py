"""Reads the assets, calendars, instruments and users' fees of a journal as the planner's entries.

The engine holds them, and its commands change them. As a program, this module prints them for a member.
"""

import json
import sys
import time
from decimal import Decimal
from pathlib import Path
from typing import NamedTuple

from seriatim._common.log import Log
from seriatim.cluster.settings.planner import Value, without_defaults
from seriatim.engine import Calendar, Instrument
from seriatim.engine.amounts import EXACT, rate_text
from seriatim.errors import NoAnswer
from seriatim.journal import JournalReader
from seriatim.sequencer.recovery.replay import remaining_blocks, replay
from seriatim.sequencer.recovery.snapshot_store import restore_replica
from seriatim.sequencer.settings import VenueSettings, venue_settings

log = Log("seriatim.settings")

LISTING_KINDS = "asset", "fees", "calendar", "instrument"
"""In the order in which they depend on each other."""
DAYS = "mon", "tue", "wed", "thu", "fri", "sat", "sun"
LAG_TIMEOUT_S, POLL_S = 5.0, 0.01


class Listed(NamedTuple):
    """A venue's listing, as JSON."""

    seq: int
    values: dict[str, Value]
    ids: dict[str, int]
    """The instruments' ids, by entry name."""
    retired: dict[str, list[Value]]
    """The sizes that each symbol had before it was amended or delisted."""
    next_id: int
    with_orders: list[int]
    halted: list[int]
    logic_version: int
    stopped: dict[str, Value]
    """The users that are disabled or killed."""


def sizes_value(terms: Instrument) -> Value:
    """An instrument's tick and lot size."""
    return {"tick-size": f"{terms.tick_size.normalize(EXACT):f}", "lot-size": f"{terms.lot_size.normalize(EXACT):f}"}


def rates_value(source: object) -> Value:
    """The assets, rates and cap of an instrument, or a user's rates, as far as `source` has them."""
    names = "base", "quote", "maker_fee", "taker_fee", "fee_cap"
    fields = {name.replace("_", "-"): getattr(source, name, None) for name in names}
    return without_defaults({it: rate_text(each) if isinstance(each, Decimal) else each for it, each in fields.items()})


def calendar_value(calendar: Calendar) -> Value:
    """A calendar, with a field for each weekday and date."""
    days = {DAYS[day - 1]: hours for day, hours in sorted(calendar.weekdays.items())}
    days |= {str(day): hours for day, hours in sorted(calendar.dates.items())}
    phases = {day: [f"{at} {phase.name}" for at, phase in sorted(hours.items())] for day, hours in days.items()}
    return {"timezone": calendar.zone, **phases}


def listed_in(settings: VenueSettings) -> Listed:
    """The listing of a replica."""
    engine, funds = settings.engine, settings.funds
    values: dict[str, Value] = {f"asset/{asset.name}": {"decimals": asset.decimals} for asset in funds.assets}
    users = (each for each in funds.fees if each.instrument is None and each.owner and " " not in each.owner)
    values |= {f"fees/{each.owner}": rates_value(each) for each in users}
    values |= {f"calendar/{calendar.name}": calendar_value(calendar) for calendar in engine.calendars}
    funded, ids, retired = (
        {each.terms.id: each for each in funds.instruments},
        dict[str, int](),
        dict[str, list[Value]](),
    )
    for each in engine.instruments:
        name, number = f"instrument/{each.terms.symbol}", each.terms.id
        if number in engine.retired:
            retired.setdefault(name, []).append(sizes_value(each.terms))
        else:
            fields = sizes_value(each.terms) | {"calendar": each.calendar} | rates_value(funded.get(number))
            values[name], ids[name] = without_defaults(fields), number
    with_orders = sorted({each.instrument for each in settings.live_orders})
    halted = [each.terms.id for each in engine.instruments if each.under_halt is not None]
    statuses = (each for each in engine.users if each.disabled or each.killed)
    stopped = {each.name: without_defaults({"disabled": each.disabled, "killed": each.killed}) for each in statuses}
    next_id = engine.instrument_table().next_id
    return Listed(settings.seq, values, ids, retired, next_id, with_orders, halted, engine.logic_version, stopped)


def read_listed(journal: Path, key: bytes, seq: int) -> Listed:
    """The listing at the end of a journal, which is to reach `seq`. Raises NoAnswer and the journal's errors."""
    with JournalReader(journal) as reader, restore_replica(reader, key, log) as replica:
        replay(remaining_blocks(reader), replica)
        deadline = time.monotonic() + LAG_TIMEOUT_S
        while replica.state.seq < seq:
            if time.monotonic() > deadline:
                raise NoAnswer(f"{journal} has not caught up with the leader; try again")
            time.sleep(POLL_S)
            replay(remaining_blocks(reader), replica)
        return listed_in(venue_settings(replica))


if __name__ == "__main__":
    print(json.dumps(read_listed(Path(sys.argv[1]), sys.stdin.buffer.read(), int(sys.argv[2]))._asdict()))
