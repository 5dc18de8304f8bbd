//! `seriatim._core.pages`: checked reads of LMDB files, and raw scans of damaged files.

use super::call::{Shared, lock};
use super::journal::file_call;
use journal_io::derived::{DerivedSegment, Entry};
use journal_io::pages::Tree;
use journal_io::pages::cursor::PageCache;
use journal_io::scan::NeighbourHashes;
use journal_io::scanned::ScannedSegment;
use journal_io::segment::{RunBuffer, stored_blocks};
use pyo3::prelude::*;
use pyo3::types::PyBytes;
use sequencer::log::block::HeaderHash;
use std::ffi::OsString;
use std::fs::File;
use std::io;
use std::ops::ControlFlow;
use std::sync::Mutex;

#[pyclass(frozen, module = "seriatim._core.pages")]
pub struct PageFile {
    file: Shared<File>,
    page_bytes: usize,
}

impl PageFile {
    fn with_tree<T: Send>(&self, py: Python<'_>, read: impl FnOnce(&Tree<'_>) -> io::Result<T> + Send) -> PyResult<T> {
        let (file, page_bytes) = (self.file.get(py)?, self.page_bytes);
        file_call(py, || read(&Tree::open(&file, page_bytes)?))
    }
}

#[pymethods]
impl PageFile {
    #[new]
    fn new(py: Python<'_>, path: OsString, page_bytes: usize) -> PyResult<Self> {
        file_call(py, || Ok(Self { file: Shared::new(File::open(path)?), page_bytes }))
    }

    fn entries(&self, py: Python<'_>, start: &[u8], count: usize) -> PyResult<Vec<(Vec<u8>, Vec<u8>)>> {
        self.with_tree(py, |tree| {
            let mut entries = Vec::new();
            tree.walk(&[], start, &mut |key, value| {
                entries.push((key.to_vec(), tree.copy(value)?));
                Ok(if entries.len() < count { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
            })?;
            if start.is_empty() && entries.len() < count && entries.len() as u64 != tree.entries {
                return Err(io::Error::other(format!("they hold {} of {} entries", entries.len(), tree.entries)));
            }
            Ok(entries)
        })
    }

    fn has_meta_pages(&self, py: Python<'_>) -> PyResult<bool> {
        Ok(self.file.get(py)?.metadata()?.len() >= 2 * self.page_bytes as u64)
    }

    fn extent(&self, py: Python<'_>) -> PyResult<(u64, Option<Vec<u8>>)> {
        self.with_tree(py, |tree| Ok((tree.entries, tree.last_key()?)))
    }

    fn stored(
        &self,
        py: Python<'_>,
        first_index: u64,
        indexes: (u64, u64),
        bytes_max: usize,
    ) -> PyResult<Vec<Vec<u8>>> {
        self.with_tree(py, |tree| {
            let (mut values, mut total_bytes) = (Vec::new(), 0);
            stored_blocks(tree, first_index, indexes.0..indexes.1, |value| {
                total_bytes += value.len();
                if values.is_empty() || total_bytes <= bytes_max {
                    values.push(value);
                }
                total_bytes < bytes_max
            })?;
            Ok(values)
        })
    }

    fn run(
        &self,
        py: Python<'_>,
        first_index: u64,
        indexes: (u64, u64),
        bytes_max: usize,
    ) -> PyResult<(Vec<u8>, bool)> {
        self.with_tree(py, |tree| {
            let mut run = RunBuffer::default();
            stored_blocks(tree, first_index, indexes.0..indexes.1, |value| run.push(value, bytes_max))?;
            Ok((run.bytes, run.is_stored))
        })
    }

    fn close(&self, py: Python<'_>) {
        let file = self.file.close(py);
        py.detach(|| drop(file));
    }
}

#[pyclass(frozen, name = "DerivedSegment", module = "seriatim._core.pages")]
pub struct DerivedSegmentHandle {
    file: Py<PageFile>,
    cache: Mutex<PageCache>,
}

impl DerivedSegmentHandle {
    pub fn read<T: Send>(
        &self,
        py: Python<'_>,
        read: impl FnOnce(DerivedSegment<'_>) -> io::Result<T> + Send,
    ) -> PyResult<T> {
        let (file, page_bytes) = (self.file.get().file.get(py)?, self.file.get().page_bytes);
        file_call(py, || read(DerivedSegment(lock(&self.cache).tree(&file, page_bytes))))
    }
}

#[pymethods]
impl DerivedSegmentHandle {
    #[new]
    fn new(file: Py<PageFile>, cached_pages: usize) -> Self {
        Self { file, cache: Mutex::new(PageCache::new(cached_pages)) }
    }

    fn refresh(&self, py: Python<'_>) -> PyResult<()> {
        let (file, page_bytes) = (self.file.get().file.get(py)?, self.file.get().page_bytes);
        file_call(py, || lock(&self.cache).refresh(&file, page_bytes))
    }

    fn entries(&self, py: Python<'_>, first: &[u8], last: &[u8], bytes_max: usize) -> PyResult<Vec<Entry>> {
        self.read(py, |segment| segment.entries(first, last, bytes_max))
    }

    fn last(&self, py: Python<'_>, first: &[u8], last: &[u8]) -> PyResult<Option<Entry>> {
        self.read(py, |segment| segment.last(first, last))
    }

    fn check_allocation(&self, py: Python<'_>) -> PyResult<()> {
        self.read(py, |segment| segment.check_allocation())
    }

    fn check_entries(&self, py: Python<'_>) -> PyResult<()> {
        self.read(py, |segment| segment.check_entries())
    }

    fn prepare(&self, py: Python<'_>, entries: Vec<(Bound<'_, PyBytes>, Bound<'_, PyBytes>)>) -> PyResult<Vec<Entry>> {
        let entries: Vec<_> = entries.iter().map(|(key, value)| (key.as_bytes(), value.as_bytes())).collect();
        self.refresh(py)?;
        self.read(py, |segment| segment.prepare(&entries))
    }
}

#[pyclass(frozen, module = "seriatim._core.pages")]
pub struct SegmentScan(Shared<ScannedSegment>);

#[pymethods]
impl SegmentScan {
    #[new]
    fn new(
        py: Python<'_>,
        path: OsString,
        page_bytes: usize,
        indexes: (u64, u64),
        previous_hash: Option<HeaderHash>,
        last_hash: Option<HeaderHash>,
    ) -> PyResult<Self> {
        let links = NeighbourHashes { previous: previous_hash, last: last_hash };
        let scan = || ScannedSegment::new(File::open(path)?, page_bytes, indexes.0..indexes.1, links);
        file_call(py, scan).map(Shared::new).map(Self)
    }

    fn ranges(&self, py: Python<'_>) -> PyResult<Vec<(u64, u64)>> {
        Ok(self.0.get(py)?.ranges().map(|range| (range.start, range.end)).collect())
    }

    fn run(&self, py: Python<'_>, indexes: (u64, u64), bytes_max: usize) -> PyResult<(Vec<u8>, bool)> {
        let scanned = self.0.get(py)?;
        file_call(py, || scanned.run(indexes.0..indexes.1, bytes_max)).map(|run| (run.bytes, run.is_stored))
    }

    fn close(&self, py: Python<'_>) {
        let scanned = self.0.close(py);
        py.detach(|| drop(scanned));
    }
}

#[pymodule(submodule)]
pub mod pages {
    use super::*;

    #[pymodule_export]
    use super::{DerivedSegmentHandle, PageFile, SegmentScan};

    #[pyfunction]
    fn scan_wal(py: Python<'_>, folder: OsString) -> PyResult<Vec<Vec<u8>>> {
        file_call(py, || journal_io::scan::scan_wal(folder.as_ref()))
    }
}
