//! A list of several orders under one key. Its commands are sent in stages, each after the results of the last.
//!
//! Normally the stages are the reservation and then the orders. If the key is in use for another digest, the list may
//! still be the retry of one in the old encoding. That is checked for its first order, then for its length, and then
//! for the other orders. They are sent only under keys that are in use, so nothing new is executed. The first order
//! goes alone, because a probe could take a key from a different list that is racing with this one.

use super::{Attempt, CommandKey, Key, KeyedOrder, Step, command_of};
use crate::trading::body::{OrderBody, digest};
use crate::trading::commands::{self, NewOrderCommand};
use gateways::instruments::Instruments;
use std::sync::Arc;

enum Stage {
    Reserving,
    Reused,
    OldFirst,
    OldEnd,
}

/// The orders that are held back, each with its index.
pub struct KeyedList {
    key: Key,
    held: Vec<(usize, Attempt)>,
    stage: Stage,
}

impl KeyedList {
    /// Returns the list, and the reservation that is its first stage.
    pub fn new(orders: &[OrderBody], key: &Key, instruments: &Instruments) -> (Self, Attempt) {
        let attempt = |(index, body): (usize, &OrderBody)| {
            let command = NewOrderCommand::new(body, Some(key), index, instruments);
            let (command, refusal) = command_of(command.map(|command| command.encode_keyed()));
            let (is_no_op, json) = (refusal.is_some(), body.json.into());
            let step = Step::Order(KeyedOrder { key: Arc::clone(key), json, index, refusal });
            (index, Attempt::new(command, Some(CommandKey::scoped(key, index)), is_no_op, step))
        };
        let held = orders.iter().enumerate().map(attempt).collect();
        let reservation = [&commands::no_op()[..], b"list=", &digest(orders)].concat();
        let reservation = Attempt::new(reservation, Some(CommandKey::new(key)), true, Step::Reservation);
        (Self { key: Arc::clone(key), held, stage: Stage::Reserving }, reservation)
    }

    /// Returns the commands that are held back.
    pub fn held(&self) -> impl Iterator<Item = &Attempt> {
        self.held.iter().map(|(_, attempt)| attempt)
    }

    /// Like [`Self::held`], for changes.
    pub fn held_mut(&mut self) -> impl Iterator<Item = &mut Attempt> {
        self.held.iter_mut().map(|(_, attempt)| attempt)
    }

    /// Records that the reservation has found the key in use.
    pub fn mark_reused(&mut self) {
        self.stage = Stage::Reused;
    }

    /// Returns the commands of the next stage, each with the index of its order; none after the last stage.
    pub fn next_stage(&mut self) -> Vec<(usize, Attempt)> {
        match self.stage {
            Stage::Reserving => std::mem::take(&mut self.held),
            Stage::Reused => {
                self.stage = Stage::OldFirst;
                vec![(0, old_order(self.held.remove(0).1, CommandKey::new(&self.key)))]
            }
            Stage::OldFirst => {
                self.stage = Stage::OldEnd;
                vec![(0, Attempt::probe_of(CommandKey::scoped(&self.key, self.held.len() + 1), Step::OldEnd))]
            }
            Stage::OldEnd => {
                let probe = |(index, attempt)| (index, old_order(attempt, CommandKey::scoped(&self.key, index)));
                self.held.drain(..).map(probe).collect()
            }
        }
    }
}

/// Replaces a held order with the probe of the key that it had in the old encoding.
fn old_order(held: Attempt, key: CommandKey) -> Attempt {
    let Some(Step::Order(order) | Step::Unverified(order)) = held.purpose.map(|purpose| purpose.step) else {
        unreachable!("a list holds only orders")
    };
    Attempt::probe_of(key, Step::OldOrder(order))
}
