//! `seriatim._core.journal`: the journal's write-ahead log.
//!
//! Folders are passed as `str`, because converting a `Path` runs Python code; see [`super::callback`].

use super::blocks::{PositionFields, log_end, position_fields};
use super::buffer::{Buffer, lend};
use super::call::{Shared, catch_panic, detached};
use ::journal::rebuild::LostBlocks;
use journal_io::read::{checkpoint_batch, committed_blocks, logged_blocks, published_blocks, rebuilt_log};
use journal_io::{Appender, RetainedBlocks, WalFiles};
use pyo3::exceptions::PyOSError;
use pyo3::ffi;
use pyo3::prelude::*;
use sequencer::log::end::LogEnd;
use std::ffi::{OsString, c_int};
use std::io;
use std::sync::Arc;
use std::time::Duration;

/// The fields of [`LostBlocks`].
pub type LostFields = (u64, u64, u64);

/// Runs `body` without the GIL. Its failure is raised as `OSError`, with `EIO` unless a system call has failed.
pub fn file_call<T: Send>(py: Python<'_>, body: impl FnOnce() -> io::Result<T> + Send) -> PyResult<T> {
    let result = py.detach(|| catch_panic(|| Ok(body())).unwrap_or_else(|panic| Err(io::Error::other(panic.message))));
    result.or_else(|error| {
        let (errno, text) = match error.raw_os_error() {
            Some(errno) => (errno, py.import("os")?.call_method1("strerror", (errno,))?.extract()?),
            None => (libc::EIO, error.to_string()),
        };
        Err(PyErr::from_value(py.get_type::<PyOSError>().call1((errno, text))?))
    })
}

/// Lends a block to LMDB without a copy.
#[pyclass(frozen, module = "seriatim._core.journal")]
struct StoredBlock(Arc<[u8]>);

#[pymethods]
impl StoredBlock {
    unsafe fn __getbuffer__(slf: Bound<'_, Self>, view: *mut ffi::Py_buffer, flags: c_int) -> PyResult<()> {
        // SAFETY: the block is read-only, and lives as long as this object.
        unsafe { lend(slf.as_any(), &raw const *slf.get().0, false, view, flags) }
    }
}

#[pyclass(frozen, name = "Wal", module = "seriatim._core.journal")]
pub struct WalHandle {
    files: Shared<WalFiles>,
    pub retained: Arc<RetainedBlocks>,
}

#[pymethods]
impl WalHandle {
    #[new]
    fn new(py: Python<'_>, folder: OsString, checkpointed: u64) -> PyResult<Self> {
        file_call(py, || {
            let files = WalFiles::open(folder.as_ref())?;
            files.reset_index(checkpointed)?;
            Ok(Self { files: Shared::new(files), retained: Arc::default() })
        })
    }

    fn batch(
        &self,
        py: Python<'_>,
        #[pyo3(from_py_with = log_end)] end: LogEnd,
        bytes_max: usize,
    ) -> PyResult<(Vec<StoredBlock>, u64)> {
        let (files, mut blocks) = (self.files.get(py)?, Vec::new());
        let on_block = |block| blocks.push(StoredBlock(block));
        let published = file_call(py, || checkpoint_batch(&files, &self.retained, end, bytes_max, on_block))?;
        Ok((blocks, published))
    }

    fn close(&self, py: Python<'_>) {
        let files = self.files.close(py);
        py.detach(|| drop(files));
    }
}

#[pyclass(frozen, name = "Appender", module = "seriatim._core.journal")]
pub struct AppenderHandle(pub Shared<Appender>);

impl AppenderHandle {
    /// Runs `call` without the GIL, because it may wait for an append in another thread.
    fn call<T: Send>(&self, py: Python<'_>, call: impl FnOnce(&Appender) -> T + Send) -> PyResult<T> {
        let appender = self.0.get(py)?;
        detached(py, || Ok(call(&appender)))
    }
}

#[pymethods]
impl AppenderHandle {
    #[new]
    fn new(py: Python<'_>, folder: OsString, salt: u64, #[pyo3(from_py_with = log_end)] end: LogEnd) -> PyResult<Self> {
        file_call(py, || Ok(Self(Shared::new(Appender::create(folder.as_ref(), salt, end)?))))
    }

    fn append(&self, py: Python<'_>, stored: Buffer<'_, u8>, block_bytes: usize) -> PyResult<bool> {
        let (appender, stored) = (self.0.get(py)?, &*stored);
        file_call(py, || {
            let is_appended = appender.append(stored, block_bytes)?;
            if is_appended {
                appender.publish();
            }
            Ok(is_appended)
        })
    }

    fn end(&self, py: Python<'_>) -> PyResult<PositionFields> {
        self.call(py, Appender::end).map(position_fields)
    }

    fn appended_bytes(&self, py: Python<'_>) -> PyResult<u64> {
        self.call(py, Appender::appended_bytes)
    }

    fn checkpointed(&self, py: Python<'_>, index: u64) -> PyResult<()> {
        self.call(py, |appender| appender.checkpointed(index))
    }

    fn continue_after(&self, py: Python<'_>, #[pyo3(from_py_with = log_end)] end: LogEnd) -> PyResult<()> {
        self.call(py, |appender| appender.continue_after(end))
    }

    fn request_checkpoint(&self, py: Python<'_>) -> PyResult<()> {
        self.call(py, Appender::request_checkpoint)
    }

    fn await_checkpoint_request(&self, py: Python<'_>, timeout_ms: u32) -> PyResult<bool> {
        self.call(py, |appender| appender.await_checkpoint_request(Duration::from_millis(timeout_ms.into())))
    }

    fn close(&self, py: Python<'_>) {
        let appender = self.0.close(py);
        py.detach(|| drop(appender));
    }
}

#[pymodule(submodule)]
pub mod journal {
    use super::*;

    #[pymodule_export]
    use super::{AppenderHandle, WalHandle};

    #[pyfunction]
    fn read_published(
        py: Python<'_>,
        folder: OsString,
        first: u64,
        last: u64,
        bytes_max: usize,
    ) -> PyResult<(Vec<u8>, Option<u64>, bool)> {
        let read = file_call(py, || published_blocks(folder.as_ref(), first..=last, bytes_max))?;
        Ok((read.blocks, read.last_index, read.is_overwritten))
    }

    #[pyfunction]
    fn recover(
        py: Python<'_>,
        folder: OsString,
        #[pyo3(from_py_with = log_end)] end: LogEnd,
    ) -> PyResult<(Vec<Vec<u8>>, Option<String>)> {
        let mut blocks = Vec::new();
        let damage = file_call(py, || committed_blocks(folder.as_ref(), end, |block| blocks.push(block.to_vec())))?;
        Ok((blocks, damage.map(|damage| damage.to_string())))
    }

    #[pyfunction]
    fn rebuild(
        py: Python<'_>,
        folder: OsString,
        checkpointed: u64,
        lost: LostFields,
    ) -> PyResult<(Option<Vec<u8>>, LostFields, Option<String>)> {
        let earlier = LostBlocks { term: lost.0, index: lost.1, durable_index: lost.2 };
        Ok(match file_call(py, || rebuilt_log(folder.as_ref(), checkpointed))? {
            Ok(Some(rebuilt)) => {
                let LostBlocks { term, index, durable_index } = rebuilt.lost.merge(earlier);
                (Some(rebuilt.start), (term, index, durable_index), None)
            }
            unchanged => (None, lost, unchanged.err().map(|damage| damage.to_string())),
        })
    }

    #[pyfunction]
    fn read_logged(
        py: Python<'_>,
        folder: OsString,
        #[pyo3(from_py_with = log_end)] end: LogEnd,
    ) -> PyResult<(Vec<Vec<u8>>, Option<String>)> {
        let mut blocks = Vec::new();
        let damage = file_call(py, || logged_blocks(folder.as_ref(), end, |block| blocks.push(block.to_vec())))?;
        Ok((blocks, damage.map(|damage| damage.to_string())))
    }
}
