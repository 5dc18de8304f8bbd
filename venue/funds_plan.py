"""Plans the commands that give a running venue the assets and fees of its venue file."""

from collections.abc import Callable, Collection, Iterable, Iterator
from functools import cached_property
from pathlib import Path

from seriatim._common.log import Log
from seriatim.engine import AmendInstrument, Asset, Command, FundedInstrument, Funds, Instrument, SetFees, SetHalt
from seriatim.errors import ConfigError
from seriatim.journal import JournalReader
from seriatim.sequencer.recovery.replay import remaining_blocks, replay
from seriatim.sequencer.recovery.snapshot_store import restore_replica
from seriatim.sequencer.settings import VenueSettings, venue_settings
from seriatim.venue.funding import Funding, asset_named, check_sizes
from seriatim.venue.values import rate_text

log = Log("seriatim.up")

Step = tuple[str, Command]
"""A command, preceded by the name of the TOML table that it comes from."""


def journal_settings(journal: Path, key: bytes) -> VenueSettings:
    """The settings at the end of a journal, for what no query returns."""
    with JournalReader(journal) as reader, restore_replica(reader, key, log) as replica:
        replay(remaining_blocks(reader), replica)
        return venue_settings(replica)


class FundsPlanner:
    """Compares tables with the venue's `funds`. It calls `read_settings` only if a change depends on live orders. All
    methods raise ConfigError.
    """

    def __init__(self, funds: Funds, read_settings: Callable[[], VenueSettings]) -> None:
        self.funds, self._read_settings = funds, read_settings
        self.instruments = {each.terms.id: each for each in funds.instruments}
        self.user_rates = {each.owner: each for each in funds.fees if each.instrument is None}
        self.deferred: set[str] = set()
        """The symbols whose fees a start could not change. They remain edits for the next reload."""

    @cached_property
    def settings(self) -> VenueSettings:
        """The venue's settings and live orders."""
        return self._read_settings()

    def asset_steps(self, assets: Iterable[Asset]) -> Iterator[Step]:
        """Define the new assets."""
        decimals = {asset.name: asset.decimals for asset in self.funds.assets}
        for asset in assets:
            table_name = f"[asset.{asset.name}]"
            if asset.name not in decimals:
                yield table_name, asset
            elif (defined := decimals[asset.name]) != asset.decimals:
                raise ConfigError(f"{table_name} has {defined} decimals for good; for others, name a new asset")

    def user_steps(self, edited: Iterable[SetFees], without_rates: Collection[str]) -> Iterator[Step]:
        """Set or clear the `edited` rates, and warn of those that the users `without_rates` in the file have."""
        for fees in edited:
            if fees != self.user_rates.get(fees.owner, SetFees(None, None, owner=fees.owner)):
                yield f"[user.{fees.owner}]", fees
        if kept := ", ".join(user for user in without_rates if user in self.user_rates):
            log.warning("users keep rates that their tables lack, until `seriatim admin fees clear`", users=kept)

    def amend(self, instrument: int, terms: Instrument, funding: Funding | None) -> list[Command]:
        """Amend an instrument, and then apply `funding`."""
        amendment, current = AmendInstrument(instrument, terms), self.instruments.get(instrument)
        wanted = funding and _checked(funding, terms, current)
        if current:
            check_sizes(terms, *(asset_named(name, self.funds.assets) for name in (current.base, current.quote)))
        if wanted is None:
            return [amendment]
        if current and current.fee_cap == wanted.fee_cap:
            return [amendment, wanted]
        if (settings := self.settings.engine.instrument(instrument)) and settings.under_halt is not None:
            return [amendment, wanted]
        # The successor inherits the halt, so no order can enter before it has its assets and cap.
        return [SetHalt(instrument, on=True), amendment, wanted, SetHalt(terms.id, on=False)]

    def update(self, terms: Instrument, funding: Funding, *, is_start: bool) -> list[Command]:
        """Apply `funding` to a listed instrument. An outdated cap must not keep a venue from starting."""
        current = self.instruments.get(terms.id)
        if (wanted := _checked(funding, terms, current)) == current:
            return []
        needs_empty_book = current is None or current.fee_cap != wanted.fee_cap
        if needs_empty_book and any(live.instrument == terms.id for live in self.settings.live_orders):
            if current is None:
                raise ConfigError("it has live orders, which hold no funds; cancel them before you add base and quote")
            cause = (
                f"its live orders hold fees of {rate_text(current.fee_cap)}, so fee-cap cannot become "
                f"{rate_text(wanted.fee_cap)}; keep the rates within the cap, or cancel the orders first"
            )
            if not is_start:
                raise ConfigError(cause)
            log.error("an instrument keeps its fees", instrument=terms.symbol, cause=cause)
            self.deferred.add(terms.symbol)
            return []
        if current and is_start:
            log.warning("the venue file replaces an instrument's fees", instrument=terms.symbol)
        return [wanted]


def _checked(funding: Funding, terms: Instrument, current: FundedInstrument | None) -> FundedInstrument:
    if current and (current.base, current.quote) != (funding.base, funding.quote):
        raise ConfigError(f"it trades {current.base} for {current.quote} for good; for other assets, list a new symbol")
    return funding.command(terms, current)
