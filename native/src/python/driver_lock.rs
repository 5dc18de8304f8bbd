//! `seriatim._core.driver_lock`: the lock file by which others know that a driver's process is alive.

use pyo3::prelude::*;

#[pymodule(submodule)]
pub mod driver_lock {
    use pyo3::prelude::*;
    use std::os::fd::{IntoRawFd, RawFd};
    use std::path::PathBuf;

    #[pyfunction]
    fn lock(path: PathBuf) -> PyResult<RawFd> {
        Ok(aeron_io::driver_lock::lock(&path)?.into_raw_fd())
    }

    #[pyfunction]
    fn is_locked(path: PathBuf) -> Option<bool> {
        aeron_io::driver_lock::is_locked(&path)
    }

    #[pyfunction]
    fn remove_dead(py: Python<'_>, parent: PathBuf, prefix: &str) {
        py.detach(|| aeron_io::driver_lock::remove_dead(&parent, prefix));
    }
}
