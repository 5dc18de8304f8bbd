//! The recorder of a backtest. It replays the log only when the program asks for orders, funds or missed events.

use crate::log::Log;
use crate::node::is_program_session;
use engine::event::Event;
use engine::rows::LiveOrderRow;
use sequencer::log::block::SealedBlock;
use sequencer::replica::Replica;
use sequencer::replica::recipients::for_each_recipient;
use simulator::actors::recorder::query::order_row;
use simulator::actors::session_log::SessionLog;
use simulator::checkers::funds::FundsChecker;
use std::collections::BTreeMap;

#[derive(Default)]
pub struct LazyRecorder {
    replica: Replica,
    /// The value of each live order's fills in ticks times lots, by order id.
    traded_values: BTreeMap<u64, i128>,
    /// The program's events; `None` until it has missed some.
    events: Option<SessionLog>,
    funds: FundsChecker,
    /// The first violated invariant of the funds.
    pub violation: Option<String>,
}

impl LazyRecorder {
    /// Returns a session's orders and its last event at `time_ns`, which must not decrease between calls.
    pub fn orders(&mut self, log: &mut Log, time_ns: i64, session: u32) -> (Vec<LiveOrderRow>, u64) {
        self.follow(log, time_ns);
        let rows = self.replica.engine().live_orders_of(session).map(|order| order_row(order, &self.traded_values));
        (rows.collect(), self.replica.sessions().get(session).map_or(0, |session| session.event_count))
    }

    /// Returns the state at `time_ns`.
    pub fn replica(&mut self, log: &mut Log, time_ns: i64) -> &Replica {
        self.follow(log, time_ns);
        &self.replica
    }

    /// Returns the program's events through `time_ns`.
    pub fn events(&mut self, log: &mut Log, time_ns: i64) -> Option<&SessionLog> {
        if self.events.is_none() {
            *self = Self { events: Some(SessionLog::default()), ..Self::default() };
        }
        self.follow(log, time_ns);
        self.events.as_ref()
    }

    fn follow(&mut self, log: &mut Log, time_ns: i64) {
        for index in self.replica.log_position().index as usize..log.count() {
            let block = log.block(index);
            if SealedBlock::read(block).is_ok_and(|block| block.time_ns > time_ns) {
                return;
            }
            let applied = self.replica.apply_block(block, |frame, _, replica| {
                replica.events().iter().for_each(|event| add_value(&mut self.traded_values, event));
                if self.violation.is_none() {
                    self.violation = self.funds.executed(frame, replica).err();
                }
                let Some(events) = &mut self.events else { return };
                let mut concerns_program = false;
                for_each_recipient(replica.events(), frame.command.sender(), |session, _, _| {
                    concerns_program |= is_program_session(replica, session);
                });
                if concerns_program {
                    events.record(frame, replica);
                }
            });
            applied.expect("the node has executed the block");
        }
    }
}

fn add_value(values: &mut BTreeMap<u64, i128>, event: &Event) {
    match event {
        Event::Filled(fill) => [fill.taker, fill.maker].iter().for_each(|party| match party.leaves {
            0 => _ = values.remove(&party.order_id),
            _ => *values.entry(party.order_id).or_default() += i128::from(fill.price) * i128::from(fill.quantity),
        }),
        Event::Cancelled(order) => _ = values.remove(&order.order_id),
        _ => {}
    }
}
