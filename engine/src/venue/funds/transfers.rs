//! The sources of transfers, and the pending withdrawals.

use crate::limits::TRANSFERS_KEPT;
use crate::protocol::command::{SourceName, WalletId};
use crate::protocol::event::RejectReason;
use crate::protocol::fees::Amount;
use crate::venue::users::UserName;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// A system that numbers its transfers.
#[derive(Debug, Default)]
pub(crate) struct Source {
    pub last_number: u64,
    /// The last number at the latest restore; 0 if the source has seen none.
    pub restored_after: u64,
    /// Digest and result of the latest transfers, oldest first.
    pub results: VecDeque<(u64, Result<(), RejectReason>)>,
}

impl Source {
    /// Consumes the next number.
    pub fn record(&mut self, digest: u64, result: Result<(), RejectReason>) {
        if self.results.len() == TRANSFERS_KEPT {
            self.results.pop_front();
        }
        self.results.push_back((digest, result));
        self.last_number += 1;
    }

    /// Returns the result for a transfer whose number is already consumed.
    pub fn repeat(&self, number: u64, digests: [u64; 2]) -> Result<(), RejectReason> {
        match self.results.iter().nth_back((self.last_number - number) as usize) {
            Some(&(original, result)) if digests.contains(&original) => result,
            Some(_) => Err(RejectReason::TransferNumberReused),
            None => Err(RejectReason::TransferTooOld),
        }
    }
}

/// The source and the number of a withdrawal.
type WithdrawalId = (SourceName, u64);

/// A withdrawal whose amount is held.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Withdrawal {
    pub wallet: WalletId,
    pub amount: Amount,
}

#[derive(Debug, Default)]
pub(crate) struct Withdrawals {
    pending: BTreeMap<WithdrawalId, Withdrawal>,
    by_owner: BTreeSet<(UserName, WithdrawalId)>,
}

impl Withdrawals {
    pub fn count(&self) -> usize {
        self.pending.len()
    }

    pub fn get(&self, id: WithdrawalId) -> Option<Withdrawal> {
        self.pending.get(&id).copied()
    }

    pub fn add(&mut self, id: WithdrawalId, withdrawal: Withdrawal) {
        self.pending.insert(id, withdrawal);
        self.by_owner.insert((withdrawal.wallet.owner, id));
    }

    pub fn remove(&mut self, id: WithdrawalId) -> Option<Withdrawal> {
        let withdrawal = self.pending.remove(&id)?;
        self.by_owner.remove(&(withdrawal.wallet.owner, id));
        Some(withdrawal)
    }

    /// Returns all withdrawals by id.
    pub fn all(&self) -> impl Iterator<Item = (WithdrawalId, Withdrawal)> {
        self.pending.iter().map(|(id, withdrawal)| (*id, *withdrawal))
    }

    /// Returns an owner's withdrawals by id.
    pub fn of(&self, owner: UserName) -> impl Iterator<Item = (WithdrawalId, Withdrawal)> {
        let own = self.by_owner.range((owner, WithdrawalId::default())..).take_while(move |entry| entry.0 == owner);
        own.map(|(_, id)| (*id, self.pending[id]))
    }
}
