//! The treasury of a funded run. Its record of transfers outlives every client and every restore, so that any session
//! can retry any transfer, however late.

use crate::actors::markets::{ASSETS, account_name, any_owner, funded_account, padded};
use crate::environment::random::Random;
use engine::command::{CustomerAction, CustomerCommand, FundsCommand, Transfer, TransferAction, WalletId, WideDecimal};
use engine::extensions::Extensions;
use sequencer::replica::Replica;

const SOURCES: [[u8; 16]; 2] = [padded("bank"), padded("chain")];
/// The names that the treasury opens, freezes and closes. They never log on.
pub const CUSTOMERS: [[u8; 16]; 3] = [padded("ann"), padded("ben"), padded("cy")];
/// A source runs at most this many numbers ahead of the committed log.
const WINDOW: u64 = 12;

/// The transfers of all sources.
#[derive(Default)]
pub struct Treasury([Source; SOURCES.len()]);

#[derive(Default)]
struct Source {
    /// The first has number 1.
    transfers: Vec<Vec<u8>>,
    last_sent: u64,
    unsettled_withdrawals: Vec<u64>,
}

impl Treasury {
    /// Returns a source's next transfer, a retry of an earlier one, another transfer under a used number, or a change
    /// of a customer.
    pub fn next(&mut self, random: &mut Random, committed: &Replica) -> Vec<u8> {
        if random.one_in(12) {
            use CustomerAction::{Close, Freeze, Open, Unfreeze};
            let action = [Open, Open, Freeze, Unfreeze, Close][random.below(5) as usize];
            return CustomerCommand::SetStatus(any_customer(random), action).encode();
        }
        let index = random.below(SOURCES.len() as u64) as usize;
        let (name, source) = (&SOURCES[index], &mut self.0[index]);
        let last = committed.engine().last_transfer_number(name).min(source.transfers.len() as u64);
        if last > 0 && random.one_in(5) {
            let number = 1 + random.below(last);
            return match random.one_in(4) {
                true => source.create(name, number, random, committed),
                false => source.transfers[number as usize - 1].clone(),
            };
        }
        // Going back resends whatever a client has discarded, or a crash or a restore has lost.
        if !(last..last + WINDOW).contains(&source.last_sent) || random.one_in(WINDOW) {
            source.last_sent = last;
        }
        source.last_sent += 1;
        if source.last_sent > source.transfers.len() as u64 {
            let transfer = source.create(name, source.last_sent, random, committed);
            source.transfers.push(transfer);
        }
        source.transfers[source.last_sent as usize - 1].clone()
    }
}

fn any_customer(random: &mut Random) -> [u8; 16] {
    CUSTOMERS[random.below(CUSTOMERS.len() as u64) as usize]
}

impl Source {
    fn create(&mut self, name: &[u8; 16], number: u64, random: &mut Random, committed: &Replica) -> Vec<u8> {
        let (asset, decimals, whole_max) = ASSETS[random.below(ASSETS.len() as u64) as usize];
        let [wallet, to] = [(); 2].map(|()| {
            let is_customer = number > WINDOW && random.one_in(6);
            let owner = if is_customer { any_customer(random) } else { any_owner(random, committed) };
            WalletId { owner, account: funded_account(random), asset }
        });
        let places = decimals + u8::from(random.one_in(30)); // occasionally inexact
        let one = 10_u64.pow(places.into());
        let mantissa = i128::from(random.below(whole_max)) * i128::from(one) + i128::from(random.below(one));
        let [amount, half] = [mantissa, mantissa / 2].map(|mantissa| WideDecimal::new(mantissa, -(places as i8)));
        let action = match random.below(if number <= WINDOW { 1 } else { 8 }) {
            0..=2 => TransferAction::Deposit { wallet, amount },
            3..=4 => {
                self.unsettled_withdrawals.push(number);
                TransferAction::Withdraw { wallet, amount: half }
            }
            5..=6 => {
                let withdrawal = self.unsettled_withdrawals.pop().unwrap_or_else(|| random.below(number));
                TransferAction::Settle { withdrawal, paid: !random.one_in(3) }
            }
            _ => TransferAction::Move { wallet, amount: half, to_owner: to.owner, to_account: to.account },
        };
        let mut body = FundsCommand::Transfer(Transfer { source: *name, number, action }).encode();
        if number > WINDOW && number.is_multiple_of(4) && !matches!(action, TransferAction::Settle { .. }) {
            let to_account = account_name(to.account).filter(|_| matches!(action, TransferAction::Move { .. }));
            Extensions { account: account_name(wallet.account), to_account, known_busts: None }.append_to(&mut body);
        }
        body
    }
}
