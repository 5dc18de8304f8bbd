//! `seriatim._core.formats`: the newest version of each format that Rust writes.

use pyo3::prelude::*;

#[pymodule(submodule)]
pub mod formats {
    #[pymodule_export]
    const WRITE_AHEAD_LOG: u8 = journal::record::FORMAT_VERSION;

    #[pymodule_export]
    const SNAPSHOT: u32 = engine::snapshot::FORMAT_VERSION;

    #[pymodule_export]
    const PUBLISHER_SNAPSHOT: u32 = marketdata::SNAPSHOT_FORMAT_VERSION;

    #[pymodule_export]
    const CHECKPOINT: u8 = recorder::checkpoint::FORMAT_VERSION;

    #[pymodule_export]
    const PEER_WIRE: u8 = cluster_io::peers::envelope::VERSION;
}
