//! Replaces the interpreter's clocks, waits, entropy and socket calls for one thread.
//!
//! A program may hold the functions themselves, as after `from time import monotonic`, and `datetime` is immutable. So
//! the entries of their method tables are replaced, for good. The library `time-machine` does the same, but for all
//! threads, and not for the monotonic clock.

use crate::python::callback::call_python;
use pyo3::exceptions::PyRuntimeError;
use pyo3::ffi::{self, PyMethodDef, PyObject};
use pyo3::prelude::*;
use pyo3::types::{PyDict, PyTuple, PyType};
use std::cell::Cell;
use std::ffi::{CStr, c_int};
use std::mem::transmute;
use std::ptr::null_mut;
use std::sync::OnceLock;

type Object = *mut PyObject;
// All may unwind, because the interpreter ends a sleeping daemon thread with `pthread_exit`.
type Classic = unsafe extern "C-unwind" fn(Object, Object) -> Object;
type Keywords = unsafe extern "C-unwind" fn(Object, Object, Object) -> Object;
type Fast = unsafe extern "C-unwind" fn(Object, *const Object, usize) -> Object;
type FastKeywords = unsafe extern "C-unwind" fn(Object, *const Object, usize, Object) -> Object;
type WithClass = unsafe extern "C-unwind" fn(Object, Object, *const Object, usize, Object) -> Object;

const FAST_KEYWORDS: c_int = ffi::METH_FASTCALL | ffi::METH_KEYWORDS;
/// The flag of a method that also gets its class. It is in the stable ABI, but PyO3 omits it there.
const METH_METHOD: c_int = 0x0200;

/// A built-in function, and its substitutes for each calling convention.
struct Builtin {
    /// Its module or class.
    owner: &'static str,
    name: &'static str,
    /// The clock's method that replaces it.
    method: &'static str,
    substitutes: (Classic, Keywords, Fast, FastKeywords, WithClass),
    /// Its address and its calling convention.
    original: OnceLock<(usize, c_int)>,
}

const fn builtin<const INDEX: usize>(owner: &'static str, name: &'static str) -> Builtin {
    renamed::<INDEX>(owner, name, name)
}

const fn renamed<const INDEX: usize>(owner: &'static str, name: &'static str, method: &'static str) -> Builtin {
    Builtin {
        owner,
        name,
        method,
        substitutes: (classic::<INDEX>, keywords::<INDEX>, fast::<INDEX>, fast_keywords::<INDEX>, with_class::<INDEX>),
        original: OnceLock::new(),
    }
}

static BUILTINS: [Builtin; 35] = [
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
    builtin::<19>("random:Random", "seed"),
    builtin::<20>("thread:LockType", "acquire"),
    renamed::<21>("thread:LockType", "__enter__", "acquire"),
    builtin::<22>("thread:RLock", "acquire"),
    renamed::<23>("thread:RLock", "__enter__", "acquire"),
    renamed::<24>("thread:RLock", "_acquire_restore", "reacquire"),
    builtin::<25>("queue:SimpleQueue", "get"),
    builtin::<26>("socket:socket", "send"),
    builtin::<27>("socket:socket", "sendall"),
    builtin::<28>("socket:socket", "recv"),
    builtin::<29>("socket:socket", "recv_into"),
    renamed::<30>("socket:socket", "_accept", "accept"),
    renamed::<31>("ssl:_SSLSocket", "write", "write_tls"),
    builtin::<32>("posix", "write"),
    builtin::<33>("posix", "sendfile"),
    builtin::<34>("_signal", "signal"),
];

thread_local! {
    /// An owned reference to the object whose methods replace the built-ins; null for none.
    static CLOCK: Cell<Object> = const { Cell::new(null_mut()) };
}

/// Identifies this thread's clock; 0 for the real one.
pub fn clock_id() -> usize {
    CLOCK.get().addr()
}

/// True while this thread runs a program in virtual time.
pub fn is_virtual() -> bool {
    !CLOCK.get().is_null()
}

/// Calls a method of this thread's clock, which must have one. Meanwhile the built-ins are the real ones.
pub(super) fn call_clock<'py>(
    name: &str,
    arguments: Bound<'py, PyTuple>,
    keywords: Option<&Bound<'py, PyDict>>,
) -> PyResult<Bound<'py, PyAny>> {
    let (py, clock) = (arguments.py(), CLOCK.replace(null_mut()));
    let call = || {
        // SAFETY: `clock` holds the cell's reference.
        let mut method = unsafe { Bound::from_borrowed_ptr(py, clock) }.getattr(name)?;
        if keywords.is_some() {
            method = py.import("_functools")?.getattr("partial")?.call((method,), keywords)?;
        }
        call_python(&method, arguments)
    };
    let result = call();
    CLOCK.set(clock);
    result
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
            let convention = entry.ml_flags & !(ffi::METH_CLASS | ffi::METH_COEXIST);
            let substitute = match convention {
                ffi::METH_NOARGS | ffi::METH_O | ffi::METH_VARARGS => self.substitutes.0 as usize,
                _ if convention == ffi::METH_VARARGS | ffi::METH_KEYWORDS => self.substitutes.1 as usize,
                ffi::METH_FASTCALL => self.substitutes.2 as usize,
                FAST_KEYWORDS => self.substitutes.3 as usize,
                _ if convention == METH_METHOD | FAST_KEYWORDS => self.substitutes.4 as usize,
                _ => return Err(unsupported()),
            };
            let address = (&raw mut entry.ml_meth).cast::<usize>();
            self.original.get_or_init(|| (address.replace(substitute), convention));
        }
        Ok(())
    }

    /// Calls the clock's method with the module, class or instance, and the arguments.
    ///
    /// # Safety
    /// The thread is attached and has a clock. The objects are those of a call of this built-in.
    unsafe fn redirect(&self, owner: Object, arguments: Arguments) -> Object {
        Python::attach(|py| {
            // SAFETY: the caller holds references.
            let bind = |object: &Object| unsafe { Bound::from_borrowed_ptr(py, *object) };
            let call = || {
                let (mut all, named) = (vec![bind(&owner)], PyDict::new(py));
                match arguments {
                    Arguments::Tuple(tuple, dictionary) => {
                        all.extend(bind(&tuple).cast_into::<PyTuple>()?);
                        if !dictionary.is_null() {
                            named.update(bind(&dictionary).cast::<PyDict>()?.as_mapping())?;
                        }
                    }
                    Arguments::Array(values, count, names) => {
                        // SAFETY: `values` has `count` positional arguments, and then one for each of `names`.
                        let value = |index| bind(unsafe { &*values.add(index) });
                        all.extend((0..count).map(value));
                        if !names.is_null() {
                            for (index, name) in bind(&names).cast_into::<PyTuple>()?.iter().enumerate() {
                                named.set_item(name, value(count + index))?;
                            }
                        }
                    }
                }
                call_clock(self.method, PyTuple::new(py, all)?, Some(&named).filter(|it| !it.is_empty()))
            };
            call().map_err(|error| error.restore(py)).map_or(null_mut(), Bound::into_ptr)
        })
    }

    fn address(&self) -> usize {
        self.original.wait().0
    }
}

/// The arguments of a call, with a null pointer if none has a keyword.
#[derive(Clone, Copy)]
enum Arguments {
    /// A tuple and a dictionary.
    Tuple(Object, Object),
    /// The values, the number of positional ones, and a tuple with the keywords of the rest.
    Array(*const Object, usize, Object),
}

// The interpreter calls each of the following in place of the original, which has the same signature.

unsafe extern "C-unwind" fn classic<const INDEX: usize>(owner: Object, argument: Object) -> Object {
    let builtin = &BUILTINS[INDEX];
    // SAFETY: the arguments are those of the original.
    unsafe {
        match builtin.original.wait().1 {
            _ if !is_virtual() => transmute::<usize, Classic>(builtin.address())(owner, argument),
            ffi::METH_VARARGS => builtin.redirect(owner, Arguments::Tuple(argument, null_mut())),
            flag => builtin.redirect(owner, Arguments::Array(&argument, usize::from(flag == ffi::METH_O), null_mut())),
        }
    }
}

unsafe extern "C-unwind" fn keywords<const INDEX: usize>(owner: Object, tuple: Object, dictionary: Object) -> Object {
    // SAFETY: the arguments are those of the original.
    unsafe {
        match is_virtual() {
            false => transmute::<usize, Keywords>(BUILTINS[INDEX].address())(owner, tuple, dictionary),
            true => BUILTINS[INDEX].redirect(owner, Arguments::Tuple(tuple, dictionary)),
        }
    }
}

unsafe extern "C-unwind" fn fast<const INDEX: usize>(owner: Object, values: *const Object, count: usize) -> Object {
    // SAFETY: the arguments are those of the original.
    unsafe {
        match is_virtual() {
            false => transmute::<usize, Fast>(BUILTINS[INDEX].address())(owner, values, count),
            true => BUILTINS[INDEX].redirect(owner, Arguments::Array(values, count, null_mut())),
        }
    }
}

unsafe extern "C-unwind" fn fast_keywords<const INDEX: usize>(
    owner: Object,
    values: *const Object,
    count: usize,
    names: Object,
) -> Object {
    // SAFETY: the arguments are those of the original.
    unsafe {
        match is_virtual() {
            false => transmute::<usize, FastKeywords>(BUILTINS[INDEX].address())(owner, values, count, names),
            true => BUILTINS[INDEX].redirect(owner, Arguments::Array(values, count, names)),
        }
    }
}

unsafe extern "C-unwind" fn with_class<const INDEX: usize>(
    owner: Object,
    class: Object,
    values: *const Object,
    count: usize,
    names: Object,
) -> Object {
    // SAFETY: the arguments are those of the original.
    unsafe {
        match is_virtual() {
            false => transmute::<usize, WithClass>(BUILTINS[INDEX].address())(owner, class, values, count, names),
            true => BUILTINS[INDEX].redirect(owner, Arguments::Array(values, count, names)),
        }
    }
}
