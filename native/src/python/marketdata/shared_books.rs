//! A reader's access to books that other threads read, and whose packets a Python function may have to see.

use crate::python::buffer::row_bytes;
use crate::python::call::lock;
use crate::python::callback::call_python;
use gateways_io::books::ReceiverHandle;
use marketdata::packet::ALIGNMENT;
use marketdata::reader::books::{Batch, BooksAccess, FeedBooks};
use pyo3::prelude::*;
use pyo3::types::PyByteArray;
use std::ops::Range;
use std::sync::MutexGuard;

/// The access for one poll, which runs without the GIL. It releases the books' lock after each batch.
pub struct SharedBooks<'a> {
    books: &'a ReceiverHandle,
    guard: Option<MutexGuard<'a, FeedBooks>>,
    /// Applies the packets in place of this type: `take(data, offsets, lengths, source)`.
    take: Option<&'a Py<PyAny>>,
    /// The first exception of `take`. The poll continues, so that `take` misses no other packet.
    pub error: Option<PyErr>,
}

impl<'a> SharedBooks<'a> {
    pub fn new(books: &'a ReceiverHandle, take: Option<&'a Py<PyAny>>) -> Self {
        Self { books, guard: None, take, error: None }
    }
}

impl BooksAccess for SharedBooks<'_> {
    fn get(&mut self) -> &mut FeedBooks {
        self.guard.get_or_insert_with(|| lock(self.books))
    }

    fn take(&mut self, batch: &Batch, indices: Range<usize>, source: u32) {
        if self.take.is_none() {
            self.get().take(batch, indices.clone(), source);
        }
        self.guard = None;
        let Some(take) = self.take.filter(|_| !indices.is_empty()) else { return };
        let (mut data, mut offsets, mut lengths) = (Vec::new(), Vec::new(), Vec::new());
        for message in batch.messages(indices) {
            data.resize(data.len().next_multiple_of(ALIGNMENT), 0);
            offsets.push(data.len() as i64);
            lengths.push(message.len() as i64);
            data.extend_from_slice(message);
        }
        Python::attach(|py| {
            let arguments = (PyByteArray::new(py, &data), row_bytes(py, &offsets), row_bytes(py, &lengths), source);
            self.error = self.error.take().or(call_python(take.bind(py), arguments).err());
        });
    }
}
