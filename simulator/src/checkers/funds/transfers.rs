//! Checks that each transfer is decided once and in the order of its source, and that every retry gets that decision.

use super::ledger::{Ledger, Name, text};
use super::terms::Terms;
use engine::Engine;
use engine::command::{Transfer, TransferAction, WalletId, WideDecimal};
use engine::event::{Event, RejectReason};
use engine::funds::EXTERNAL_OWNER;
use messages::{deposit_codec, transfer_codec};
use sequencer::replica::generation::FIRST_GENERATION;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// The commands that need the treasury role.
pub const TRANSFER_TEMPLATES: RangeInclusive<u16> = deposit_codec::SBE_TEMPLATE_ID..=transfer_codec::SBE_TEMPLATE_ID;
/// A source promises the results of this many transfers.
const REMEMBERED: u64 = 4_096;

/// The id of the ack, which is 1 for a repeat, or the reject reason.
type Response = Result<u32, RejectReason>;

/// An action in which equal amounts compare equal.
#[derive(Clone, Copy, PartialEq)]
enum Request {
    Deposit(Leg),
    Withdraw(Leg),
    Settle { withdrawal: u64, paid: bool },
    Move(Leg, WalletId),
}

impl From<TransferAction> for Request {
    fn from(action: TransferAction) -> Self {
        match action {
            TransferAction::Deposit { wallet, amount } => Self::Deposit(Leg::new(wallet, amount)),
            TransferAction::Withdraw { wallet, amount } => Self::Withdraw(Leg::new(wallet, amount)),
            TransferAction::Settle { withdrawal, paid } => Self::Settle { withdrawal, paid },
            TransferAction::Move { wallet, amount, to_owner: owner, to_account: account } => {
                Self::Move(Leg::new(wallet, amount), WalletId { owner, account, ..wallet })
            }
        }
    }
}

/// A wallet, and an amount as a mantissa without trailing zeros and an exponent.
#[derive(Clone, Copy, PartialEq)]
struct Leg(WalletId, i128, i32);

impl Leg {
    fn new(wallet: WalletId, amount: WideDecimal) -> Self {
        let (mut mantissa, mut exponent) = (amount.mantissa(), i32::from(amount.exponent()));
        while mantissa != 0 && mantissa % 10 == 0 {
            (mantissa, exponent) = (mantissa / 10, exponent + 1);
        }
        Self(wallet, mantissa, if mantissa == 0 { 0 } else { exponent })
    }
}

#[derive(Default)]
struct Source {
    /// The first has number 1.
    decided: Vec<(Request, Response)>,
    /// Its last number at the latest restore.
    restored_after: u64,
}

/// Model of the sources and the pending withdrawals.
#[derive(Default)]
pub struct TransferChecker {
    sources: BTreeMap<Name, Source>,
    pending: BTreeMap<(Name, u64), (WalletId, i128)>,
    generation: u32,
}

impl TransferChecker {
    /// Iterates over the wallets and units of the pending withdrawals.
    pub fn pending_withdrawals(&self) -> impl Iterator<Item = (WalletId, i128)> {
        self.pending.values().copied()
    }

    /// Notes a restore, if the log's generation has changed.
    pub fn set_generation(&mut self, generation: u32) {
        if std::mem::replace(&mut self.generation, generation) != generation {
            self.sources.values_mut().for_each(|source| source.restored_after = source.decided.len() as u64);
        }
    }

    /// Checks the response to a transfer, and posts it as `resolved` if it is new and accepted.
    pub fn executed(
        &mut self,
        transfer: &Transfer,
        resolved: TransferAction,
        response: &Event,
        terms: &Terms,
        ledger: &mut Ledger,
    ) -> Result<(), String> {
        use RejectReason::{InsufficientFunds, InvalidSource, TransferGap, TransferNumberReused, TransferTooOld};
        let response = match response {
            Event::Administered(ack) => Ok(ack.id),
            // The earlier reasons, such as a missing role, stop a command before it reaches its source.
            Event::Rejected(it) if it.reason as u8 >= InsufficientFunds as u8 => Err(it.reason),
            _ => return Ok(()),
        };
        let (name, number, request) = (transfer.source, transfer.number, Request::from(transfer.action));
        let decided = self.sources.get(&name).map_or(&[][..], |source| &source.decided);
        let last = decided.len() as u64;
        let expected = match response {
            Err(InvalidSource) if last == 0 => response,
            _ if number == 0 => Err(InvalidSource),
            _ if number > last + 1 => Err(TransferGap),
            _ if number + REMEMBERED <= last => Err(TransferTooOld),
            _ if number <= last => match decided[number as usize - 1] {
                (original, decision) if original == request => decision.and(Ok(1)),
                _ => Err(TransferNumberReused),
            },
            Ok(1..) | Err(InvalidSource | TransferGap | TransferNumberReused | TransferTooOld) => Ok(0),
            _ => {
                self.sources.entry(name).or_default().decided.push((request, response));
                return if response.is_ok() {
                    self.post((name, number), resolved.into(), terms, ledger)
                } else {
                    Ok(())
                };
            }
        };
        (response == expected).then_some(()).ok_or_else(|| {
            format!("transfer {number} of {:?}, whose last is {last}, got {response:?}, not {expected:?}", text(&name))
        })
    }

    fn post(&mut self, id: (Name, u64), request: Request, terms: &Terms, ledger: &mut Ledger) -> Result<(), String> {
        let units = |Leg(wallet, mantissa, exponent)| terms.units(wallet.asset, mantissa, exponent);
        let external = |wallet: WalletId| WalletId { owner: EXTERNAL_OWNER, account: 0, ..wallet };
        let (from, to, units) = match request {
            Request::Deposit(leg) => (external(leg.0), leg.0, units(leg)?),
            Request::Move(leg, to) => (leg.0, to, units(leg)?),
            Request::Withdraw(leg) => {
                self.pending.insert(id, (leg.0, units(leg)?));
                return Ok(());
            }
            Request::Settle { withdrawal, paid } => {
                let unknown = || format!("withdrawal {withdrawal} of {:?} was settled but not pending", text(&id.0));
                let (wallet, units) = self.pending.remove(&(id.0, withdrawal)).ok_or_else(unknown)?;
                (wallet, external(wallet), if paid { units } else { 0 })
            }
        };
        ledger.post(from, -units);
        ledger.post(to, units);
        Ok(())
    }

    /// Checks the numbers from which a treasury learns where to continue, and what a restore has lost.
    pub fn audit(&self, engine: &Engine) -> Result<(), String> {
        for (name, source) in &self.sources {
            let restored_after = (self.generation != FIRST_GENERATION).then_some(source.restored_after);
            let expected = (source.decided.len() as u64, restored_after);
            let actual = (engine.last_transfer_number(name), engine.restored_after(name));
            if actual != expected {
                let name = text(name);
                return Err(format!("the last and the restored number of {name:?} are {actual:?}, not {expected:?}"));
            }
        }
        Ok(())
    }
}
