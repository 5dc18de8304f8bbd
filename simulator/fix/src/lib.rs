//! FIX gateways in a simulated venue. Each [`process`] runs the production order entry loop and link. Its clients
//! connect over [`tcp`], and its queries are served from the [`history`]. As in production, the conductor is in Python.
#![forbid(unsafe_code)]

pub mod gateways;
pub mod history;
pub mod process;
pub mod tcp;
