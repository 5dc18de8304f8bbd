//! Replaces the interpreter's clocks for one thread.
//!
//! A program may hold the functions themselves, as after `from time import monotonic`, and `datetime` is immutable. So
//! the entries of their method tables are replaced, for good. The library `time-machine` does the same, but for all
//! threads, and not for the monotonic clock.

use crate::python::callback::call_python;
use pyo3::exceptions::PyRuntimeError;
use pyo3::ffi::{self, PyMethodDef, PyObject};
use pyo3::prelude::*;
use pyo3::types::{PyTuple, PyType};
use std::cell::Cell;
use std::ffi::{CStr, c_int};
use std::mem::transmute;
use std::ptr::null_mut;
use std::sync::OnceLock;

type Object = *mut PyObject;
// Both may unwind, because the interpreter ends a sleeping daemon thread with `pthread_exit`.
type Classic = unsafe extern "C-unwind" fn(Object, Object) -> Object;
type Fast = unsafe extern "C-unwind" fn(Object, *const Object, isize, Object) -> Object;

/// A built-in function, and its substitutes for each calling convention.
struct Builtin {
    /// Its module or class.
    owner: &'static str,
    name: &'static str,
    substitutes: (Classic, Fast),
    /// Its address and its calling convention.
    original: OnceLock<(usize, c_int)>,
}

const fn builtin<const INDEX: usize>(owner: &'static str, name: &'static str) -> Builtin {
    Builtin { owner, name, substitutes: (classic::<INDEX>, fast::<INDEX>), original: OnceLock::new() }
}

static BUILTINS: [Builtin; 19] = [
    builtin::<0>("time", "time"),
    builtin::<1>("time", "time_ns"),
    builtin::<2>("time", "monotonic"),
    builtin::<3>("time", "monotonic_ns"),
    builtin::<4>("time", "perf_counter"),
    builtin::<5>("time", "perf_counter_ns"),
    builtin::<6>("time", "sleep"),
    builtin::<7>("time", "gmtime"),
    builtin::<8>("time", "localtime"),
    builtin::<9>("time", "ctime"),
    builtin::<10>("time", "strftime"),
    builtin::<11>("datetime:datetime", "now"),
    builtin::<12>("datetime:datetime", "utcnow"),
    builtin::<13>("datetime:date", "today"),
    builtin::<14>("posix", "urandom"),
    builtin::<15>("_thread", "start_new_thread"),
    builtin::<16>("time", "asctime"),
    builtin::<17>("time", "clock_gettime"),
    builtin::<18>("time", "clock_gettime_ns"),
];

thread_local! {
    /// An owned reference to the object whose methods replace the built-ins of the same names; null for none.
    static CLOCK: Cell<Object> = const { Cell::new(null_mut()) };
}

/// True while this thread runs a program in virtual time.
pub fn is_virtual() -> bool {
    !CLOCK.get().is_null()
}

#[pyfunction]
pub fn set_clock<'py>(py: Python<'py>, clock: Option<Bound<'py, PyAny>>) -> PyResult<Option<Bound<'py, PyAny>>> {
    for builtin in BUILTINS.iter().filter(|builtin| builtin.original.get().is_none()) {
        builtin.intercept(py)?;
    }
    let previous = CLOCK.replace(clock.map_or(null_mut(), Bound::into_ptr));
    // SAFETY: the cell has given up its reference.
    Ok(unsafe { Bound::from_owned_ptr_or_opt(py, previous) })
}

impl Builtin {
    fn intercept(&self, py: Python) -> PyResult<()> {
        let unsupported = || PyRuntimeError::new_err(format!("this Python's {}() cannot be simulated", self.name));
        let owner = match self.owner.split_once(':') {
            Some((module, class)) => py.import(format!("_{module}"))?.getattr(class)?,
            None => py.import(self.owner)?.into_any(),
        };
        // SAFETY: a method table is static and writable, and ends with a null name. The GIL excludes its readers, and
        // the substitute has the signature that the entry's flags state.
        unsafe {
            let table: *mut PyMethodDef = match owner.is_instance_of::<PyType>() {
                true => ffi::PyType_GetSlot(owner.as_ptr().cast(), ffi::Py_tp_methods).cast(),
                false => ffi::PyModule_GetDef(owner.as_ptr()).as_ref().map_or(null_mut(), |module| module.m_methods),
            };
            let mut entries = (0..).map_while(|index| table.add(index).as_mut().filter(|it| !it.ml_name.is_null()));
            let entry = entries.find(|it| CStr::from_ptr(it.ml_name).to_str() == Ok(self.name));
            let entry = entry.ok_or_else(unsupported)?;
            let convention = entry.ml_flags & !ffi::METH_CLASS;
            let substitute = match convention {
                ffi::METH_NOARGS | ffi::METH_O | ffi::METH_VARARGS => self.substitutes.0 as usize,
                _ if convention == ffi::METH_FASTCALL | ffi::METH_KEYWORDS => self.substitutes.1 as usize,
                _ => return Err(unsupported()),
            };
            let address = (&raw mut entry.ml_meth).cast::<usize>();
            self.original.get_or_init(|| (address.replace(substitute), convention));
        }
        Ok(())
    }

    /// Calls the clock's method with the module or class and the arguments. Meanwhile the built-ins are the real ones.
    ///
    /// # Safety
    /// The thread is attached and has a clock. The objects are those of a call of this built-in.
    unsafe fn redirect(&self, owner: Object, arguments: &[Object]) -> Object {
        let clock = CLOCK.replace(null_mut());
        let result = Python::attach(|py| {
            // SAFETY: the caller and `clock` hold references.
            let bind = |object: &Object| unsafe { Bound::from_borrowed_ptr(py, *object) };
            let call = || {
                let mut all = vec![bind(&owner)];
                match self.original.wait().1 {
                    ffi::METH_NOARGS => {}
                    ffi::METH_VARARGS => all.extend(bind(&arguments[0]).cast_into::<PyTuple>()?),
                    _ => all.extend(arguments.iter().map(bind)),
                }
                call_python(&bind(&clock).getattr(self.name)?, PyTuple::new(py, all)?)
            };
            call().map_err(|error| error.restore(py)).map_or(null_mut(), Bound::into_ptr)
        });
        CLOCK.set(clock);
        result
    }
}

unsafe extern "C-unwind" fn classic<const INDEX: usize>(owner: Object, argument: Object) -> Object {
    // SAFETY: the interpreter calls this in place of the original, which has the same signature.
    unsafe {
        match CLOCK.get().is_null() {
            true => transmute::<usize, Classic>(BUILTINS[INDEX].original.wait().0)(owner, argument),
            false => BUILTINS[INDEX].redirect(owner, &[argument]),
        }
    }
}

/// Passes keyword arguments by position: the only such function, `datetime.now`, has one parameter.
unsafe extern "C-unwind" fn fast<const INDEX: usize>(
    owner: Object,
    values: *const Object,
    count: isize,
    names: Object,
) -> Object {
    // SAFETY: as in `classic`. `values` has `count` positional arguments, and then one for each of `names`.
    unsafe {
        if CLOCK.get().is_null() {
            return transmute::<usize, Fast>(BUILTINS[INDEX].original.wait().0)(owner, values, count, names);
        }
        let count = (count + if names.is_null() { 0 } else { ffi::PyTuple_Size(names) }) as usize;
        BUILTINS[INDEX].redirect(owner, if count == 0 { &[] } else { std::slice::from_raw_parts(values, count) })
    }
}
