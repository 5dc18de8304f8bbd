//! The venue's state besides its books: users, phases, schedules, instrument rules, risk limits, recent trades and
//! unfinished tasks. The logic that uses it is in `rules`.

pub mod account_names;
pub mod busts;
pub mod calendars;
pub mod credentials;
pub mod customers;
pub mod funds;
pub mod grace_periods;
pub mod instrument_rules;
pub mod ladder_ids;
pub mod life_cycles;
pub mod phases;
pub mod risk;
pub mod schedule;
pub mod statuses;
pub mod tasks;
pub mod timetable;
pub mod trades;
pub mod users;
