"""A venue's settings as JSON, with prices in ticks and quantities in lots."""

from collections.abc import Mapping
from dataclasses import asdict
from typing import Any

from seriatim.engine import RiskScope
from seriatim.engine.settings import InstrumentSettings, OwnerSettings, UserSettings
from seriatim.schemas.plain import plain
from seriatim.sequencer.settings import VenueSettings
from seriatim.tools.commands.admin.calendar_text import calendar_json
from seriatim.tools.commands.admin.owner_names import OwnerNames


def as_json_object(settings: VenueSettings, names: OwnerNames) -> dict[str, Any]:
    """All settings as JSON values: enums by name, flags as lists of names, and decimal sizes as strings."""
    engine = settings.engine
    return plain(
        {
            "seq": settings.seq,
            "time_ns": settings.time_ns,
            "logic_version": engine.logic_version,
            "orders_max": engine.orders_max,
            "instruments": [_instrument(entry, engine.retired) for entry in engine.instruments],
            "limits": [_owner(entry, names) for entry in engine.owners],
            "sessions": [asdict(entry) for entry in settings.sessions],
            "live_orders": [asdict(entry) for entry in settings.live_orders],
            "assigned": [asdict(entry) for entry in engine.assigned],
            "users": [_user(entry, names) for entry in engine.users],
            "calendars": [calendar_json(entry, engine) for entry in engine.calendars],
        }
    )


def _instrument(settings: InstrumentSettings, retired: Mapping[int, int | None]) -> dict[str, Any]:
    rules = asdict(settings.rules)
    del rules["instrument"]
    return {
        **asdict(settings.terms),
        "tick_size": str(settings.terms.tick_size),
        "lot_size": str(settings.terms.lot_size),
        "phase": settings.phase,
        "under_halt": settings.under_halt,
        "last_price": settings.last_price,
        "rules": rules,
        "schedule": [asdict(entry) for entry in settings.schedule],
        **({"retired": True, "successor": retired[settings.terms.id]} if settings.terms.id in retired else {}),
    }


def _user(settings: UserSettings, names: OwnerNames) -> dict[str, Any]:
    status = {name: getattr(settings, name) for name in ("listed", "removed", "disabled", "killed", "sessions")}
    return {**names.of(settings.name)._asdict(), **status}


def _owner(settings: OwnerSettings, names: OwnerNames) -> dict[str, Any]:
    """An owner's limits, with the field names of `SetLimits`, followed by its usage."""
    session_fields = {"own_grace_ns": settings.own_grace_ns, "grace_until_ns": settings.grace_until_ns}
    return {
        **asdict(settings.limits),
        **(names.of(settings.user)._asdict() if settings.scope == RiskScope.ACCOUNT else session_fields),
        "killed": settings.killed,
        "own_cancel_on": settings.own_cancel_on,
        "open_orders": settings.open_orders,
        "messages": settings.messages,
        "window_start_ns": settings.window_start_ns,
        "holdings": [asdict(entry) for entry in settings.holdings],
    }
