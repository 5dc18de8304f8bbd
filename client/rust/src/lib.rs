//! The blocking client for Rust programs. Start at [`Client`] and [`Subscription`]; `examples/trade.rs` is a complete
//! program.

mod blocking;
mod command;
mod config;
#[cfg(feature = "driver")]
mod driver;
mod event;
mod key_file;
pub mod marketdata;
mod running_read;
mod subscription;

pub use blocking::Client;
pub use blocking::publish::{Key, PublishIncomplete};
pub use client::error::{Commands, Error, PublishError};
pub use client::publish::Progress;
pub use client::reader::tables::{Listing, SessionOrders};
pub use client::reader::{Message, ReadError};
pub use command::Command;
pub use config::Config;
#[cfg(feature = "driver")]
pub use driver::MediaDriver;
pub use engine::command::{
    Attributes, CancelOrder, Decimal, ExecInst, ExtendedOrder, MassCancel, NewOrder, Optional, OptionalSide, OrdType,
    ReduceOrder, ReplaceOrder, SelfTradePrevention, Side, TimeInForce,
};
pub use engine::fees::Amount;
pub use engine::rows::{ALL_INSTRUMENTS, CommandRow, EventRow, LiveOrderRow, NO_PRICE};
pub use engine::snapshot::WalletBalance;
pub use event::{Event, EventKind};
/// The SBE codecs and enums of all messages.
pub use messages;
pub use sequencer::client::missed::LastEvent;
pub use subscription::{LogPosition, Start, Subscription};
