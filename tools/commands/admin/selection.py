"""Filters a venue's settings for `seriatim admin show`."""

from collections.abc import Iterator
from dataclasses import dataclass, replace

from seriatim.engine import RiskScope
from seriatim.engine.accounts import hashed_number, parse_account
from seriatim.engine.open_orders import LiveOrders
from seriatim.engine.settings import OwnerSettings
from seriatim.errors import ConfigError
from seriatim.sequencer.settings import VenueSettings


@dataclass(frozen=True, slots=True)
class Selection:
    """Selected instrument, session and account IDs. An empty selection means everything."""

    instruments: frozenset[int] = frozenset()
    sessions: frozenset[int] = frozenset()
    accounts: frozenset[int] = frozenset()

    @property
    def everything(self) -> bool:
        """True if nothing was selected."""
        return not (self.instruments or self.sessions or self.accounts)

    @property
    def owners(self) -> set[tuple[RiskScope, int]]:
        """The selected sessions and accounts."""
        sessions = {(RiskScope.SESSION, selected_id) for selected_id in self.sessions}
        return sessions | {(RiskScope.ACCOUNT, selected_id) for selected_id in self.accounts}


def numbers_of(account: int | str, settings: VenueSettings) -> set[int]:
    """The numbers that an account has with any owner. Raises ConfigError for a name whose hash is another's."""
    if isinstance(name := parse_account("account", str(account)), int):
        return {name}
    if numbers := {number for _, other, number in settings.account_names if other == name}:
        return numbers
    if (hashed := hashed_number(name)) in {number for *_, number in settings.account_names}:
        raise ConfigError(f"no owner has an account named {account!r}")
    return {hashed}


def selected(settings: VenueSettings, selection: Selection) -> VenueSettings:
    """Reduce the settings to the selected instruments, sessions and accounts.

    If no session or account is selected, those with a position or orders in a selected instrument are kept.
    """
    if selection.everything:
        return settings
    engine = settings.engine
    narrowed = replace(
        engine,
        instruments=tuple(entry for entry in engine.instruments if entry.terms.id in selection.instruments),
        owners=tuple(_narrowed(entry, selection) for entry in engine.owners if _owner_selected(entry, selection)),
    )
    followed = {entry.calendar for entry in narrowed.instruments}
    narrowed = replace(narrowed, calendars=tuple(entry for entry in engine.calendars if entry.name in followed))
    sessions = tuple(entry for entry in settings.sessions if entry.id in selection.sessions)
    live = tuple(entry for entry in settings.live_orders if _orders_selected(entry, selection))
    return replace(settings, sessions=sessions, engine=narrowed, live_orders=live)


def _orders_selected(live: LiveOrders, selection: Selection) -> bool:
    owner_matches = live.session in selection.sessions or live.account in selection.accounts
    instrument_matches = not selection.instruments or live.instrument in selection.instruments
    return instrument_matches and (owner_matches or not selection.owners)


def _owner_selected(owner: OwnerSettings, selection: Selection) -> bool:
    if selection.owners:
        return (owner.scope, owner.id) in selection.owners
    return any(holding.instrument in selection.instruments for holding in owner.holdings)


def _narrowed(owner: OwnerSettings, selection: Selection) -> OwnerSettings:
    if not selection.instruments:
        return owner
    return replace(
        owner, holdings=tuple(entry for entry in owner.holdings if entry.instrument in selection.instruments)
    )


def unknown_id_errors(settings: VenueSettings, selection: Selection) -> Iterator[str]:
    """Yield a message for each selected ID that does not exist."""
    defined = {entry.terms.id for entry in settings.engine.instruments}
    opened = {entry.id for entry in settings.sessions}
    known = {(entry.scope, entry.id) for entry in settings.engine.owners}
    known |= {(RiskScope.ACCOUNT, entry.account) for entry in (*settings.live_orders, *settings.funds.balances)}
    for selected_id in sorted(selection.instruments - defined):
        yield f"instrument {selected_id} is not defined"
    for scope, selected_id in sorted(selection.owners - known):
        if scope == RiskScope.ACCOUNT:
            yield f"account {selected_id} has no settings and no live orders"
        elif selected_id not in opened:
            yield f"session {selected_id} was never opened and has no settings"
