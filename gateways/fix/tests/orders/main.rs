//! Orders and their reports, against the real engine.

mod accounts;
mod addressing;
mod busts;
mod echo;
mod fees;
mod harness;
mod instructions;
mod log;
mod matrices;
mod random;
mod rejects;
mod resends;
mod resets;
mod routing;
mod schema_5;
mod securities;
mod versions;
