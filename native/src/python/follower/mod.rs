//! `seriatim._core.follower`: the classes of [`recorder_io::follower`]. A method that may wait for the execution of
//! blocks releases the GIL.

mod agent;
mod capture;
mod outputs;
mod records;
mod senders;

use pyo3::prelude::*;

#[pymodule(submodule)]
pub mod follower {
    #[pymodule_export]
    use super::agent::AgentHandle;
    #[pymodule_export]
    use super::capture::CaptureHandle;
    #[pymodule_export]
    use super::outputs::{EventOutputHandle, MarketOutputHandle};
    #[pymodule_export]
    use super::records::{BacklogHandle, SealedRecordFields};
    #[pymodule_export]
    use super::senders::{LiveStreamHandle, OutboxHandle};
}
