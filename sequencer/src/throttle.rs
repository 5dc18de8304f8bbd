//! Back pressure before the journal. It acts before commands are stamped, so it changes no replay.
//!
//! [`reader_pace`] derives a limit for the whole intake from the progress of the venue's own readers. `shares`
//! divides that limit among the senders. [`throttler`] slows their sessions, and any that is far above its rate limit.
//! A throttled session gets a [`message`] with the last command number that it may use, so its backlog stays in its own
//! program, and its cancels need not queue behind it.

pub mod logon;
pub mod message;
pub mod reader_pace;
mod shares;
pub mod throttler;
