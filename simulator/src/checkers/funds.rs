//! Checks balances, holds and fees. It follows the committed log with a ledger of its own, and uses none of the
//! engine's arithmetic.

mod account_names;
mod customers;
mod ledger;
mod terms;
mod transfers;

use account_names::AccountNames;
use customers::CustomerChecker;
use engine::command::{Command, FundsCommand, Side, WalletId};
use engine::event::{Administered, Event, Fill, TradeBusted};
use engine::extensions::Extensions;
use engine::funds::FEES_OWNER;
use engine::limits::TRADES_KEPT;
use engine::logic::{COVERED_ORDERS, EXTENSIONS};
use engine::rows::EventRow;
use engine::{Engine, LOGIC_VERSION, Recipient, UserName};
use ledger::{Ledger, Name};
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::Replica;
use std::collections::{BTreeMap, BTreeSet};
use terms::{Terms, fee};
pub use transfers::TRANSFER_TEMPLATES;
use transfers::TransferChecker;

/// An audit visits every wallet and live order. Beyond this many, audits are spread out, so that the cost per frame
/// stays constant.
const AUDITED_PER_FRAME: u64 = 100;

/// A fee's units and decimals.
type Fee = Option<(i128, u8)>;

/// The effect of a trade.
struct Settlement {
    postings: [(WalletId, i128); 5],
    /// The taker's and the maker's.
    fees: [Fee; 2],
}

/// Model of a venue's funds.
#[derive(Default)]
pub struct FundsChecker {
    terms: Terms,
    ledger: Ledger,
    account_names: AccountNames,
    transfers: TransferChecker,
    customers: CustomerChecker,
    /// The owner and account with which each live funded order was entered, by order id.
    orders: BTreeMap<u64, (UserName, u32)>,
    /// The sessions that may have live funded orders.
    sessions: BTreeSet<u32>,
    /// The latest, by trade id. They include all that can be busted.
    settlements: BTreeMap<u64, Settlement>,
    unaudited_frames: u64,
    /// Audits since the caller last reset this.
    pub audits: u64,
    /// Wallets that a bust has left in deficit, likewise.
    pub deficits: u64,
}

impl FundsChecker {
    /// Checks a frame that `replica` has just executed.
    pub fn executed(&mut self, frame: &SequencedFrame, replica: &Replica) -> Result<(), String> {
        self.apply(frame, replica).map_err(|description| format!("at seq {} {description}", frame.seq))
    }

    fn apply(&mut self, frame: &SequencedFrame, replica: &Replica) -> Result<(), String> {
        let (engine, events) = (replica.engine(), replica.events());
        self.transfers.set_generation(replica.generation());
        let names = Extensions::of(frame.command.body).filter(|_| engine.logic_version() >= EXTENSIONS);
        let names = names.unwrap_or_default();
        if let (Some(Event::Accepted(order)), Some(name)) = (events.first(), names.account) {
            self.account_names.used(engine.owner_of(order.session), name, order.account)?;
        }
        if let Some(response @ (Event::Administered(_) | Event::InstrumentDefined(_) | Event::Rejected(_))) =
            events.first()
        {
            let command = engine::decode(frame.command.body, LOGIC_VERSION);
            if let (Ok(command), Event::Administered(Administered { id: 0, .. })) = (&command, response) {
                self.customers.accepted(command, &self.ledger)?;
            }
            match command {
                Ok(Command::Funds(FundsCommand::Transfer(transfer))) => {
                    let mut resolved = transfer.action;
                    // A repeat claims no name, and its original may have run under a logic version that ignores names.
                    if matches!(response, Event::Administered(Administered { id: 0, .. })) {
                        self.account_names.resolve(&mut resolved, names, engine)?;
                    }
                    self.transfers.executed(&transfer, resolved, response, &self.terms, &mut self.ledger)?
                }
                Ok(command) if !matches!(response, Event::Rejected(_)) => self.terms.accepted(&command)?,
                _ => {}
            }
        }
        if !self.terms.has_assets() {
            return Ok(());
        }
        for event in events {
            match event {
                Event::Accepted(it) => self.enter(it.order_id, it.instrument, it.session, it.account, replica),
                Event::AcceptedExtended(it) => self.enter(it.order_id, it.instrument, it.session, it.account, replica),
                Event::Cancelled(cancelled) => _ = self.orders.remove(&cancelled.order_id),
                Event::Filled(fill) => check_fees(event, self.settle(fill)?)?,
                Event::TradeBusted(bust) => check_fees(event, self.reverse(bust))?,
                _ => {}
            }
        }
        // If a reject changes a wallet, the next audit finds that.
        self.unaudited_frames += u64::from(!matches!(events, [] | [Event::Rejected(_)]));
        let is_bust = matches!(events.first(), Some(Event::TradeBusted(_)));
        if is_bust || self.unaudited_frames * AUDITED_PER_FRAME > self.ledger.wallet_count() + engine.live_orders() {
            self.audit(engine)?;
        }
        Ok(())
    }

    /// Compares the wallets of an engine at the same seq with the ledger, and their holds with a recount.
    pub fn audit(&mut self, engine: &Engine) -> Result<(), String> {
        self.unaudited_frames = 0;
        self.audits += u64::from(self.terms.has_assets());
        self.sessions.retain(|session| engine.has_orders(*session));
        let mut holds = Vec::from_iter(self.transfers.pending_withdrawals());
        let withdrawals = holds.len();
        for order in self.sessions.iter().flat_map(|session| engine.live_orders_of(*session)) {
            let Some(market) = self.terms.market(order.instrument) else { continue };
            let ((owner, account), leaves) = (self.entered_by(order.order_id)?, order.quantity - order.filled);
            let (asset, received, hold) = if order.side == Side::Buy {
                let value = market.value(order.price.unwrap_or(0), leaves);
                (market.quote, market.base, value + fee(value, market.fee_cap))
            } else {
                (market.base, market.quote, market.lot_units * i128::from(leaves))
            };
            holds.push((WalletId { owner, account, asset }, hold));
            holds.push((WalletId { owner, account, asset: received }, 0));
        }
        self.deficits += self.ledger.audit(engine, &holds)?;
        if engine.logic_version() >= COVERED_ORDERS {
            self.ledger.check_covered(&holds[withdrawals..])?;
        }
        self.transfers.audit(engine)
    }

    fn enter(&mut self, order_id: u64, instrument: u32, session: u32, account: u32, replica: &Replica) {
        if let (Some(_), Some(sender)) = (self.terms.market(instrument), replica.sessions().get(session)) {
            self.orders.insert(order_id, (sender.wallet_owner(), account));
            self.sessions.insert(session);
        }
    }

    fn entered_by(&self, order_id: u64) -> Result<(UserName, u32), String> {
        self.orders.get(&order_id).copied().ok_or_else(|| format!("order {order_id} has had no funds check"))
    }

    /// Posts a trade, and returns the fees that its parties must be sent.
    fn settle(&mut self, fill: &Fill) -> Result<[Fee; 2], String> {
        let Some(market) = self.terms.market(fill.instrument).filter(|_| !fill.is_reported()) else {
            return Ok([None; 2]);
        };
        let (taker, maker) = (self.entered_by(fill.taker.order_id)?, self.entered_by(fill.maker.order_id)?);
        let (value, size) = (market.value(fill.price, fill.quantity), market.lot_units * i128::from(fill.quantity));
        let (taker_rates, maker_rates) = (self.terms.rates(market, taker.0), self.terms.rates(market, maker.0));
        let taker_fee = fee(value, taker_rates.taker);
        let maker_fee = fee(value, if fill.auction { maker_rates.taker } else { maker_rates.maker }).max(-taker_fee);
        let bought = if fill.taker_side == Side::Buy { 1 } else { -1 };
        let wallet = |(owner, account), asset: Name| WalletId { owner, account, asset };
        let postings = [
            (wallet(taker, market.base), bought * size),
            (wallet(maker, market.base), -bought * size),
            (wallet(taker, market.quote), -bought * value - taker_fee),
            (wallet(maker, market.quote), bought * value - maker_fee),
            (wallet((FEES_OWNER, 0), market.quote), taker_fee + maker_fee),
        ];
        postings.iter().for_each(|&(wallet, units)| self.ledger.post(wallet, units));
        let fees = [taker_fee, maker_fee].map(|units| Some((units, market.quote_decimals)));
        self.settlements.insert(fill.trade_id, Settlement { postings, fees });
        if self.settlements.len() > TRADES_KEPT {
            self.settlements.pop_first();
        }
        for filled in [fill.taker, fill.maker].iter().filter(|party| party.leaves == 0) {
            self.orders.remove(&filled.order_id);
        }
        Ok(fees)
    }

    /// Reverses a trade's postings, and returns its fees.
    fn reverse(&mut self, bust: &TradeBusted) -> [Fee; 2] {
        let Some(Settlement { postings, fees }) = self.settlements.remove(&bust.trade_id) else { return [None; 2] };
        postings.iter().for_each(|&(wallet, units)| self.ledger.reverse(wallet, units));
        fees
    }
}

/// Checks the fees in the rows of a trade's parties. Each client's own checker shows that it receives those rows.
fn check_fees(event: &Event, expected: [Fee; 2]) -> Result<(), String> {
    let row = EventRow::from_event(event, 0, 0);
    let sent = [Recipient::Owner, Recipient::Maker].map(|party| row.for_recipient(party).fee());
    match sent.map(|fee| fee.map(|fee| (fee.units, fee.decimals))) {
        [Some((taker, _)), Some((maker, _))] if -maker > taker => {
            Err(format!("a rebate of {} units exceeds the taker's fee of {taker}", -maker))
        }
        sent if sent != expected => Err(format!("a trade's parties were sent the fees {sent:?}, not {expected:?}")),
        _ => Ok(()),
    }
}
