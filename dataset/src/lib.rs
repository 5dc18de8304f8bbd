//! A journal as a dataset: the commands and events of a replay, as tables and as text. It does no I/O.
//!
//! A [`scan::Scan`] passes each frame to one of the `tables`, whose rows a `writer` turns into the columns of a
//! [`batch::Batch`].
#![forbid(unsafe_code)]

pub mod attribution;
pub mod batch;
mod by_order;
mod client_ids;
pub mod comparison;
pub mod depth_samples;
pub mod dump;
pub mod encoding;
mod fix_fields;
pub mod funds_changes;
pub mod gateway_ids;
mod gateway_rejects;
mod identities;
pub mod import;
mod listings;
pub mod log_writer;
pub mod merkle;
mod names;
pub mod omission;
mod order_columns;
mod orders;
pub mod play;
mod proven_depth;
pub mod queue_watch;
mod requests;
mod scale;
pub mod scan;
mod tables;
pub mod totals;
mod writer;
