//! Calls from Rust into Python code. Use these instead of PyO3's `call` methods.
//!
//! Before Python 3.14, a daemon thread that waits for the GIL while the interpreter exits is ended by `pthread_exit`.
//! Unwinding through Rust then aborts the process. These calls park the thread instead, as Python 3.14 does.

use pyo3::ffi::{self, PyObject};
use pyo3::prelude::*;
use pyo3::types::{PyString, PyTuple};
use pyo3::{BoundObject, IntoPyObjectExt};

type CallObject = unsafe extern "C" fn(*mut PyObject, *mut PyObject) -> *mut PyObject;
type UnwindingCallObject = unsafe extern "C-unwind" fn(*mut PyObject, *mut PyObject) -> *mut PyObject;

struct ParkOnUnwind;

impl Drop for ParkOnUnwind {
    fn drop(&mut self) {
        loop {
            std::thread::park();
        }
    }
}

/// Returns `function(*arguments)`.
pub fn call_python<'py>(
    function: &Bound<'py, PyAny>,
    arguments: impl IntoPyObject<'py, Target = PyTuple>,
) -> PyResult<Bound<'py, PyAny>> {
    let arguments = arguments.into_pyobject_or_pyerr(function.py())?.into_bound();
    // SAFETY: the two ABIs differ only in unwinding. The thread is attached, and the result is a new reference or null.
    unsafe {
        // PyO3 declares that the function never unwinds. If the optimiser saw that, it would remove the guard.
        let call =
            std::hint::black_box(std::mem::transmute::<CallObject, UnwindingCallObject>(ffi::PyObject_CallObject));
        let guard = ParkOnUnwind;
        let result = call(function.as_ptr(), arguments.as_ptr());
        std::mem::forget(guard);
        Bound::from_owned_ptr_or_err(function.py(), result)
    }
}

/// Returns `object.name(*arguments)`.
pub fn call_method<'py>(
    object: &Bound<'py, PyAny>,
    name: &Bound<'py, PyString>,
    arguments: impl IntoPyObject<'py, Target = PyTuple>,
) -> PyResult<Bound<'py, PyAny>> {
    call_python(&object.getattr(name)?, arguments)
}

/// Returns `module.name(*arguments)`.
pub fn call_in_module<'py>(
    py: Python<'py>,
    module: &str,
    name: &str,
    arguments: impl IntoPyObject<'py, Target = PyTuple>,
) -> PyResult<Bound<'py, PyAny>> {
    call_python(&py.import(module)?.getattr(name)?, arguments)
}
