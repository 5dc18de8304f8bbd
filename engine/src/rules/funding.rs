//! Defining assets and funded instruments, and setting fee rates.

use super::{CommandResult, check};
use crate::engine::Engine;
use crate::limits::{ASSET_DECIMALS_MAX, ASSETS_MAX, FEE_RATE_MAX, OWNER_RATES_MAX};
use crate::logic::owner_limit;
use crate::protocol::command::{Asset, FeeRates, FundedInstrument, FundsCommand, SetFees};
use crate::protocol::event::{Event, RejectReason};
use crate::venue::funds::{AssetEntry, is_trading_owner};
use crate::venue::users::UserName;

impl Engine {
    #[cold]
    pub(crate) fn apply_funds_command(
        &mut self,
        session: u32,
        command: &FundsCommand,
        events: &mut Vec<Event>,
    ) -> CommandResult {
        let id = match command {
            FundsCommand::DefineInstrument(instrument) => return self.define_funded(session, instrument, events),
            FundsCommand::DefineAsset(asset) => self.define_asset(*asset).map(|()| 0),
            FundsCommand::SetFees(set) => self.set_fees(set).map(|()| set.instrument.unwrap_or(0)),
            FundsCommand::Transfer(transfer) => self.transfer(transfer, &Default::default()).map(u32::from),
        }?;
        self.administered(session, command.template(), id, events);
        Ok(())
    }

    /// Defines an asset and opens the venue's own wallets for it.
    pub(crate) fn define_asset(&mut self, asset: Asset) -> CommandResult {
        let funds = &mut self.funds;
        let is_valid = check::is_valid_symbol(&asset.name) && asset.decimals <= ASSET_DECIMALS_MAX;
        match funds.assets.get(&asset.name) {
            Some(existing) if existing.definition == asset => return Ok(()),
            None if is_valid && funds.assets.len() < ASSETS_MAX => {}
            _ => return Err(RejectReason::InvalidAsset),
        }
        funds.assets.insert(asset.name, AssetEntry { definition: asset, number: funds.assets.len() as u32 });
        let opened = funds.open_wallets([asset.external_wallet(), asset.fees_wallet()]);
        for wallet in opened.inspect_err(|_| _ = funds.assets.remove(&asset.name))? {
            funds.wallets.pin(wallet);
        }
        if funds.reserved_slots > 0 {
            // The outcome must not depend on memory. If this fails, the arrays grow on demand.
            _ = funds.preallocate(funds.reserved_slots);
        }
        Ok(())
    }

    fn define_funded(&mut self, session: u32, instrument: &FundedInstrument, events: &mut Vec<Event>) -> CommandResult {
        let existing = self.check_definition(&instrument.terms)?;
        let market = self.funds.new_market(instrument)?;
        if let Some(book) = existing {
            let old = self.funds.markets.get(book);
            if old.is_some_and(|old| old.assets != market.assets) {
                return Err(RejectReason::InstrumentExists);
            }
            let changes_holds = old.is_none_or(|old| old.funding.fee_cap != instrument.fee_cap);
            if changes_holds && self.first_order(book).is_some() {
                return Err(RejectReason::InstrumentHasOrders);
            }
        }
        let book = self.open_book(session, &instrument.terms, events);
        self.funds.set_market(book, market);
        Ok(())
    }

    /// Resolves the owner of a `SetFees`. Rates that were set for a name that leads to nobody can still be removed.
    fn rated_owner(&self, name: UserName, set: &SetFees) -> Result<UserName, RejectReason> {
        let is_removal = set.maker.is_none() && self.funds.rates.contains(&(name, set.instrument));
        if is_removal { Ok(name) } else { self.existing_owner(name) }
    }

    fn set_fees(&mut self, set: &SetFees) -> CommandResult {
        let book = set.instrument.map(|instrument| self.listed_book(instrument)).transpose()?;
        let set = &SetFees { owner: set.owner.map(|name| self.rated_owner(name, set)).transpose()?, ..*set };
        if set.owner.is_some_and(|owner| !is_trading_owner(&owner)) {
            return Err(RejectReason::InvalidOwner);
        }
        let funds = &mut self.funds;
        let market = book.map(|book| funds.markets.get(book).copied().ok_or(RejectReason::InvalidFees)).transpose()?;
        let cap = market.map_or(FEE_RATE_MAX, |market| market.funding.fee_cap);
        let rates = set.maker.zip(set.taker).map(|(maker, taker)| FeeRates { maker, taker });
        if set.maker.is_some() != set.taker.is_some() || rates.is_some_and(|rates| !rates.are_within(cap)) {
            return Err(RejectReason::InvalidFees);
        }
        if let Some(owner) = set.owner {
            let key = (owner, set.instrument);
            let is_full = funds.rates.count() >= owner_limit(OWNER_RATES_MAX, self.logic_version);
            if rates.is_some() && is_full && !funds.rates.contains(&key) {
                return Err(RejectReason::InvalidFees);
            }
            funds.set_rates(key, rates);
        } else {
            let ((book, mut market), rates) = book.zip(market).zip(rates).ok_or(RejectReason::InvalidFees)?;
            market.funding.rates = rates;
            funds.set_market(book, market);
        }
        Ok(())
    }
}
