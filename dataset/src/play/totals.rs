//! The total quantities of the recorded orders in the target.
//!
//! They can differ from the recording's, because lots may be matched in one and reported in the other, and only matched
//! lots stay part of the total. So a replace changes the total by as much as it did in the recording.

use super::Step;
use engine::command::{ExtendedOrder, ReduceOrder, TimeInForce};
use std::collections::BTreeMap;

/// The total quantity of each order that may be resting, by recorded order id.
#[derive(Default)]
pub struct OrderTotals(BTreeMap<u64, i64>);

impl OrderTotals {
    /// Notes a step that is about to be sent, and gives a replace its new total.
    pub fn resolve(&mut self, step: &mut Step) {
        match step {
            Step::New(ExtendedOrder { order, .. }, _)
                if order.price.is_some() && order.time_in_force == TimeInForce::GoodTillCancel =>
            {
                self.0.insert(order.cl_ord_id, order.quantity);
            }
            Step::Replace(replace, _) => replace.quantity = self.change(replace.orig_cl_ord_id, replace.quantity),
            Step::Reduce(ReduceOrder { orig_cl_ord_id, quantity })
            | Step::Execute(ReduceOrder { orig_cl_ord_id, quantity }) => _ = self.change(*orig_cl_ord_id, -*quantity),
            Step::Cancel(cancel) | Step::End(cancel) => _ = self.0.remove(&cancel.orig_cl_ord_id),
            _ => {}
        }
    }

    /// Returns the new total. It is at least 1, so that a replace of an order that has gone is rejected as such.
    fn change(&mut self, id: u64, lots: i64) -> i64 {
        self.0.get_mut(&id).map_or(1, |total| {
            *total += lots;
            (*total).max(1)
        })
    }
}
