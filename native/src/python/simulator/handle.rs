//! Creates and runs asyncio's handles, without the cost of their Python methods.

use crate::python::callback::call_python;
use crate::python::slots::Slots;
use pyo3::exceptions::PyTypeError;
use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;
use pyo3::types::{PyBool, PyFloat, PyTuple};

/// The slots of a `TimerHandle`. A `Handle` has those before `WHEN`.
const NAMES: [&str; 9] =
    ["_callback", "_args", "_context", "_cancelled", "_loop", "_source_traceback", "_repr", "_when", "_scheduled"];
const CALLBACK: usize = 0;
const ARGS: usize = 1;
const CONTEXT: usize = 2;
const CANCELLED: usize = 3;
const WHEN: usize = 7;

/// A callback, and what it is called with.
pub struct Call<'py> {
    pub callback: Bound<'py, PyAny>,
    pub args: Bound<'py, PyTuple>,
    /// By default a copy of the current one.
    pub context: Option<Bound<'py, PyAny>>,
}

pub struct Handles {
    plain: Slots,
    timer: Slots,
    copy_context: Py<PyAny>,
    run_in_context: Py<PyAny>,
}

impl Handles {
    pub fn get(py: Python) -> PyResult<&'static Self> {
        static HANDLES: PyOnceLock<Handles> = PyOnceLock::new();
        HANDLES.get_or_try_init(py, || {
            let contextvars = py.import("contextvars")?;
            Ok(Self {
                plain: Slots::import(py, "asyncio", "Handle", &NAMES[..WHEN])?,
                timer: Slots::import(py, "asyncio", "TimerHandle", &NAMES)?,
                copy_context: contextvars.getattr("copy_context")?.unbind(),
                run_in_context: contextvars.getattr("Context")?.getattr("run")?.unbind(),
            })
        })
    }

    /// Returns a `Handle`, or a `TimerHandle` if there is a time `when`. In debug mode it records the caller's stack.
    pub fn create<'py>(
        &self,
        event_loop: &Bound<'py, PyAny>,
        Call { callback, args, context }: Call<'py>,
        when: Option<f64>,
        is_debug: bool,
    ) -> PyResult<Bound<'py, PyAny>> {
        let (py, slots) = (event_loop.py(), if when.is_some() { &self.timer } else { &self.plain });
        if is_debug {
            return match when {
                Some(when) => call_python(slots.class(py), (when, callback, args, event_loop, context)),
                None => call_python(slots.class(py), (callback, args, event_loop, context)),
            };
        }
        let context = context.map_or_else(|| call_python(self.copy_context.bind(py), ()), Ok)?;
        let (no, none) = (|| PyBool::new(py, false).to_owned().into_any(), || py.None().into_bound(py));
        slots.create(py, |handle| {
            let values = [callback, args.into_any(), context, no(), event_loop.clone(), none(), none()];
            values.into_iter().enumerate().for_each(|(index, value)| handle.set(index, value));
            if let Some(when) = when {
                handle.set(WHEN, PyFloat::new(py, when).into_any());
                handle.set(WHEN + 1, no());
            }
            Ok(())
        })
    }

    /// Returns true if a handle was cancelled. It runs no Python code.
    pub fn is_cancelled(&self, handle: &Bound<PyAny>) -> bool {
        let cancelled = self.plain.instance(handle).and_then(|handle| handle.get(CANCELLED));
        cancelled.is_some_and(|it| it.is(PyBool::new(handle.py(), true)))
    }

    /// Calls a handle's callback in its context.
    pub fn run(&self, handle: &Bound<PyAny>) -> PyResult<()> {
        let py = handle.py();
        let parts = self.plain.instance(handle).map(|handle| [CONTEXT, CALLBACK, ARGS].map(|index| handle.get(index)));
        let Some([Some(context), Some(callback), Some(args)]) = parts else {
            return Err(PyTypeError::new_err(format!("{handle} is not a handle")));
        };
        let (run, args) = (self.run_in_context.bind(py), args.cast_into::<PyTuple>()?);
        let result = match args.len() {
            0 => call_python(run, (context, callback)),
            1 => call_python(run, (context, callback, args.get_item(0)?)),
            _ => call_python(run, PyTuple::new(py, Vec::from_iter([context, callback].into_iter().chain(args)))?),
        };
        result.map(drop)
    }
}
