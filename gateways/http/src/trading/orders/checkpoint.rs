//! Starts an [`OrderTracker`] from a recorder's checkpoint of the session.

use super::{Execution, OrderTracker, TrackedOrder};
use crate::trading::client_order_id::from_trailer;
use crate::trading::timeline::{Cursor, Timeline};
use recorder::checkpoint::SessionCheckpoint;
use recorder::holdings::Holdings;

impl OrderTracker {
    /// Returns the state after the checkpoint's last event. Epochs from `restored_epoch` on follow a restore.
    pub fn from_checkpoint(checkpoint: &SessionCheckpoint, restored_epoch: u32) -> Self {
        let cursor = |event, time_ns, epoch| Cursor::new(event, time_ns, epoch >= restored_epoch);
        let last = match checkpoint.last_event {
            0 => Cursor::default(),
            event => cursor(event, checkpoint.time_ns, checkpoint.epoch),
        };
        let mut orders = Self {
            timeline: Timeline::after(checkpoint.last_event, last),
            last_cl_ord_id: checkpoint.last_cl_ord_id,
            is_partial: checkpoint.is_partial,
            holdings: Holdings::resume(checkpoint),
            ..Self::default()
        };
        let fees = std::mem::take(&mut orders.holdings.fees);
        for order in &checkpoint.orders {
            let tracked = TrackedOrder {
                now: order.now,
                entered: order.entered.as_deref().copied().unwrap_or(order.now),
                time_ns: order.time_ns,
                end_ns: 0,
                client_order_id: from_trailer(&order.fields).map(Into::into),
                fees: fees.orders.get(&order.now.order_id).copied().map(Box::new),
                seq: order.seq,
                end_seq: 0,
            };
            orders.add_live(tracked);
        }
        for position in &checkpoint.positions {
            *orders.positions.entry(position.instrument).or_default() += position.lots;
        }
        for (later, execution) in checkpoint.executions.iter().rev().enumerate().rev() {
            orders.push_execution(Execution {
                cursor: cursor(execution.number, execution.time_ns, execution.epoch),
                order_id: execution.order_id,
                trade_id: execution.trade_id,
                instrument: execution.instrument,
                side: execution.side,
                price: execution.price,
                quantity: execution.quantity,
                client_order_id: from_trailer(&execution.fields).map(Into::into),
                liquidity: execution.liquidity.into(),
                is_busted: execution.is_bust,
                fees: fees.of_execution(later),
            });
        }
        if checkpoint.last_evicted != 0 {
            // The checkpoint has no cursor for the last evicted execution, so the next one stands in for it.
            orders.evicted = orders.executions.front().map_or(last, |execution| execution.cursor);
        }
        orders
    }
}
