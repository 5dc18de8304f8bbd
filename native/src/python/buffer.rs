//! The memory of a Python object, such as `bytes` or a NumPy array, as a slice.
//!
//! PyO3's own buffer type asks for a format string, which NumPy rebuilds for each structured array.

use engine::rows::{CommandRow, EventRow};
use pyo3::exceptions::PyValueError;
use pyo3::ffi;
use pyo3::prelude::*;
use pyo3::types::PyByteArray;
use std::ffi::c_int;
use std::ops::{Deref, DerefMut};
use std::ptr::NonNull;

/// A type that can be read from, and written to, raw memory.
///
/// # Safety
/// Every bit pattern is a valid value, and the type has no padding.
pub unsafe trait Plain: Copy + Sync {}

macro_rules! plain {
    // SAFETY: integers, and `repr(C)` structs of integers without padding.
    ($($type:ty),*) => { $(unsafe impl Plain for $type {})* };
}
plain!(u8, u32, u64, i64, CommandRow, EventRow);

/// An argument with contiguous elements of type `T`. The object cannot be resized or freed while this lives. Extracting
/// it raises `ValueError` if the memory's size does not suit `T`.
pub struct Buffer<'py, T, const IS_WRITABLE: bool = false> {
    view: ffi::Py_buffer,
    elements: NonNull<[T]>,
    /// Stands in for misaligned memory, such as rows in an LMDB value. If writable, it is copied back at the end.
    aligned_copy: Vec<T>,
    _attached: Python<'py>,
}

/// A [`Buffer`] that native code writes to.
pub type BufferMut<'py, T> = Buffer<'py, T, true>;

impl<'py, T: Plain, const IS_WRITABLE: bool> FromPyObject<'_, 'py> for Buffer<'py, T, IS_WRITABLE> {
    type Error = PyErr;

    fn extract(object: Borrowed<'_, 'py, PyAny>) -> PyResult<Self> {
        let (mut view, flags) = (ffi::Py_buffer::new(), if IS_WRITABLE { ffi::PyBUF_WRITABLE } else { 0 });
        // SAFETY: the thread is attached. A simple request has no shape that could point into `view`, so it may move.
        if unsafe { ffi::PyObject_GetBuffer(object.as_ptr(), &raw mut view, flags) } < 0 {
            return Err(PyErr::fetch(object.py()));
        }
        let (length, size) = (view.len as usize, size_of::<T>());
        let start = NonNull::new(view.buf.cast::<T>()).filter(|_| length > 0).unwrap_or(NonNull::dangling());
        let elements = NonNull::slice_from_raw_parts(start, length / size);
        let mut buffer = Self { view, elements, aligned_copy: Vec::new(), _attached: object.py() };
        if !length.is_multiple_of(size) {
            return Err(PyValueError::new_err(format!("expected elements of {size} bytes each")));
        }
        if !start.is_aligned() {
            // SAFETY: the view holds that many elements, and any bytes are a valid `T`.
            buffer.aligned_copy.extend((0..elements.len()).map(|index| unsafe { start.add(index).read_unaligned() }));
            buffer.elements = NonNull::from(buffer.aligned_copy.as_mut_slice());
        }
        Ok(buffer)
    }
}

impl<T: Plain, const IS_WRITABLE: bool> Deref for Buffer<'_, T, IS_WRITABLE> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        // SAFETY: the view keeps the memory alive, and its size and alignment were checked.
        unsafe { self.elements.as_ref() }
    }
}

impl<T: Plain> DerefMut for BufferMut<'_, T> {
    fn deref_mut(&mut self) -> &mut [T] {
        // SAFETY: as in `deref`, and the object has granted write access.
        unsafe { self.elements.as_mut() }
    }
}

impl<T, const IS_WRITABLE: bool> Drop for Buffer<'_, T, IS_WRITABLE> {
    fn drop(&mut self) {
        // SAFETY: the view was filled by `PyObject_GetBuffer`, any copy has the same size, and the thread is attached.
        unsafe {
            if IS_WRITABLE && !self.aligned_copy.is_empty() {
                self.view.buf.copy_from_nonoverlapping(self.aligned_copy.as_ptr().cast(), self.view.len as usize);
            }
            ffi::PyBuffer_Release(&raw mut self.view);
        }
    }
}

/// Implements `__getbuffer__`: lends `elements` to Python without a copy.
///
/// # Safety
/// `view` and `flags` are Python's arguments. The elements stay in place while `owner` lives, which the view ensures.
/// If they are writable, Rust does not touch them meanwhile.
pub unsafe fn lend<T: Plain>(
    owner: &Bound<'_, PyAny>,
    elements: *const [T],
    is_writable: bool,
    view: *mut ffi::Py_buffer,
    flags: c_int,
) -> PyResult<()> {
    let (start, length) = (elements.cast_mut().cast(), (elements.len() * size_of::<T>()) as isize);
    // SAFETY: the thread is attached, the view is valid, and the memory outlives it.
    let result = unsafe { ffi::PyBuffer_FillInfo(view, owner.as_ptr(), start, length, (!is_writable).into(), flags) };
    if result < 0 { Err(PyErr::fetch(owner.py())) } else { Ok(()) }
}

/// Copies rows into a `bytearray`, for `numpy.frombuffer`.
pub fn row_bytes<'py, T: Plain>(py: Python<'py>, rows: &[T]) -> Bound<'py, PyByteArray> {
    PyByteArray::new(py, slice_bytes(rows))
}

/// Returns the bytes of rows.
pub fn slice_bytes<T: Plain>(rows: &[T]) -> &[u8] {
    // SAFETY: `T` has no padding, so all these bytes are initialised.
    unsafe { std::slice::from_raw_parts(rows.as_ptr().cast(), size_of_val(rows)) }
}

/// Copies whole rows out of bytes of any alignment.
pub fn rows_of<T: Plain>(bytes: &[u8]) -> Vec<T> {
    // SAFETY: each chunk has the size of a `T`, and any bytes are a valid one.
    bytes.chunks_exact(size_of::<T>()).map(|row| unsafe { row.as_ptr().cast::<T>().read_unaligned() }).collect()
}

/// Allocates a `bytearray` without clearing it, for a caller that exposes only the bytes that it has written.
pub fn uncleared_bytes(py: Python<'_>, length: usize) -> PyResult<Bound<'_, PyAny>> {
    let length = length.try_into()?;
    // SAFETY: the thread is attached, a null source only allocates, and the result is a new reference or null.
    unsafe { Bound::from_owned_ptr_or_err(py, ffi::PyByteArray_FromStringAndSize(std::ptr::null(), length)) }
}

/// Returns the bytes of a value.
pub fn bytes_of<T: Plain>(value: &T) -> &[u8] {
    // SAFETY: a plain type has no padding.
    unsafe { std::slice::from_raw_parts(std::ptr::from_ref(value).cast(), size_of::<T>()) }
}
