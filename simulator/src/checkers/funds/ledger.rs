//! The totals that transfers, fills and busts imply, and the invariants of an engine's wallets.

use engine::Engine;
use engine::command::WalletId;
use engine::funds::EXTERNAL_OWNER;
use std::collections::BTreeMap;
use std::fmt;

/// The name of an asset, an owner or a source.
pub type Name = [u8; 16];

/// Returns a name without its padding.
pub fn text(name: &Name) -> String {
    String::from_utf8_lossy(name).trim_end_matches('\0').into()
}

/// Identifies a wallet. The names are integers, which compare faster.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    asset: u128,
    owner: u128,
    account: u32,
}

impl From<WalletId> for Key {
    fn from(WalletId { owner, account, asset }: WalletId) -> Self {
        Self { asset: u128::from_le_bytes(asset), owner: u128::from_le_bytes(owner), account }
    }
}

impl fmt::Display for Key {
    fn fmt(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        let [asset, owner] = [self.asset, self.owner].map(|name| text(&name.to_le_bytes()));
        write!(formatter, "the {asset} wallet of {owner:?} in account {}", self.account)
    }
}

#[derive(Default)]
struct Entry {
    total: i128,
    /// The excess of the holds over the total at the last audit. Only a bust may increase it.
    deficit: i128,
    /// Debited by busts since then.
    busted: i128,
    /// During an audit: the recount of the holds if anything needs the wallet, and its total and held amount if it is
    /// open in the engine.
    recount: Option<i128>,
    actual: Option<(i128, i128)>,
}

/// The expected state of every wallet, in units.
#[derive(Default)]
pub struct Ledger(BTreeMap<Key, Entry>);

impl Ledger {
    pub fn wallet_count(&self) -> u64 {
        self.0.len() as u64
    }

    pub fn has_funds(&self, owner: Name) -> bool {
        let owner = Key::from(WalletId { owner, account: 0, asset: Name::default() }).owner;
        self.0.iter().any(|(key, entry)| key.owner == owner && entry.total != 0)
    }

    pub fn post(&mut self, wallet: WalletId, units: i128) {
        self.0.entry(wallet.into()).or_default().total += units;
    }

    /// Undoes a posting of a busted trade.
    pub fn reverse(&mut self, wallet: WalletId, units: i128) {
        let entry = self.0.entry(wallet.into()).or_default();
        entry.total -= units;
        entry.busted += units.max(0);
    }

    /// Checks that no order holds funds of a wallet that was in deficit at the last audit.
    pub fn check_covered(&self, order_holds: &[(WalletId, i128)]) -> Result<(), String> {
        let mut spent = order_holds.iter().filter(|(_, units)| *units > 0).map(|&(wallet, _)| Key::from(wallet));
        spent.find(|id| self.0[id].deficit > 0).map_or(Ok(()), |id| Err(format!("{id} does not cover its orders")))
    }

    /// Checks the engine's wallets, given every hold. Returns the number of wallets that are newly in deficit.
    pub fn audit(&mut self, engine: &Engine, holds: &[(WalletId, i128)]) -> Result<u64, String> {
        for &(wallet, units) in holds {
            *self.0.entry(wallet.into()).or_default().recount.get_or_insert(0) += units;
        }
        let mut sums = BTreeMap::<u128, i128>::new();
        for balance in engine.wallets() {
            let id = Key::from(balance.wallet);
            self.0.entry(id).or_default().actual = Some((balance.total.units, balance.held.units));
            *sums.entry(id.asset).or_default() += balance.total.units;
        }
        if let Some((asset, sum)) = sums.into_iter().find(|(_, sum)| *sum != 0) {
            return Err(format!("the wallets of {} sum to {sum} units", text(&asset.to_le_bytes())));
        }
        let mut new_deficits = 0;
        for (id, entry) in &mut self.0 {
            let Entry { total: expected, recount, actual, .. } = *entry;
            if recount.is_some() && actual.is_none() {
                return Err(format!("{id} is closed, but an order or a withdrawal needs it"));
            }
            let (recount, (total, held)) = (recount.unwrap_or(0), actual.unwrap_or_default());
            if total != expected {
                return Err(format!("{id} has {total} units, but its transfers, fills and fees give {expected}"));
            }
            if held != recount {
                return Err(format!("{id} holds {held} units, but its orders and withdrawals need {recount}"));
            }
            let deficit = if id.owner.to_le_bytes() == EXTERNAL_OWNER { 0 } else { (held - total).max(0) };
            let explained = entry.deficit + entry.busted;
            if deficit > explained {
                return Err(format!("{id} is overdrawn by {deficit} units, of which busts explain {explained}"));
            }
            new_deficits += u64::from(deficit > 0 && entry.deficit == 0);
            *entry = Entry { total, deficit, ..Entry::default() };
        }
        Ok(new_deficits)
    }
}
