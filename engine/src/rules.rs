//! Validation and execution of each command. A rejected command changes nothing.
//!
//! Each file implements one feature: the commands that configure it and the checks that it applies to orders. The
//! features' state is in `venue`. `controls` runs the pre-trade checks in sequence, and `time` drives everything that
//! happens without a command.

mod account_names;
mod addressing;
mod busts;
mod calendars;
mod changes;
pub(crate) mod check;
mod controls;
mod credentials;
mod customers;
mod end_of_day;
mod expiry;
mod extensions;
mod funding;
mod funds_check;
mod instrument_rules;
mod instruments;
mod kill_switch;
mod life_cycle;
mod limits;
mod mass_cancel;
mod orders;
pub(crate) mod owner_names;
mod ownership;
mod phases;
mod release;
mod reports;
mod risk;
mod schedule;
mod session_end;
mod stops;
mod tasks;
mod tenants;
mod time;
mod trades;
mod transfers;
mod uncross;
mod user_status;

use crate::engine::Engine;
use crate::protocol::event::{Administered, Event, RejectReason};

pub(crate) type CommandResult = Result<(), RejectReason>;

impl Engine {
    /// Acknowledges an administrative command; see [`Administered::id`] for `id`.
    pub(crate) fn administered(&mut self, session: u32, template: u16, id: u32, events: &mut Vec<Event>) {
        self.sink(events).emit(Event::Administered(Administered { template, id, session }));
    }
}
