//! The turns of an event loop whose clock is a host's. `simulator/loop/scheduler.py` adds the rare paths.

use super::handle::{Call, Handles};
use super::host::Host;
use crate::python::callback::{call_method, call_python};
use crate::python::gil_cell::GilCell;
use crate::python::slots::Slots;
use pyo3::exceptions::{PyAttributeError, PyKeyboardInterrupt, PySystemExit, PyValueError};
use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;
use pyo3::types::{PyDict, PyTuple, PyType};
use pyo3::{PyTraverseError, PyVisit, intern};
use simulator::host::LOG;
use std::cell::{Ref, RefMut};
use std::collections::BTreeMap;
use std::mem::take;

const NEVER_NS: i64 = i64::MAX;
/// The monotonic clock at the start. Programs take 0 for "long ago".
const UPTIME_NS: i64 = 100_000_000_000_000;
/// Computing takes no time. But after this many turns without a wait, each takes up to `SPIN_NS`, so that a program
/// that polls makes progress.
const SPINS_MAX: u64 = 10_000;
const SPIN_NS: i64 = 1_000_000;
/// Time without any timer after which the program is taken to hang.
const UNTIMED_S_MAX: i64 = 300;
const TIMERS_PURGED_MIN: usize = 1_024;

/// The attributes that Python code uses too, including `BaseEventLoop`. The subclass declares them as slots.
#[derive(Clone, Copy)]
enum Attribute {
    Ready,
    Readers,
    Failure,
    IsInterrupted,
    IsStopping,
    IsClosed,
    IsDebug,
}

const ATTRIBUTES: [&str; 7] = ["_ready", "_readers", "_failure", "_is_interrupted", "_stopping", "_closed", "_debug"];

/// A base class, to be placed before `asyncio.BaseEventLoop`.
#[pyclass(frozen, subclass, module = "seriatim._core.simulator")]
pub struct Scheduler {
    host: Host,
    #[pyo3(get)]
    boot_ns: i64,
    attributes: Slots,
    state: GilCell<State>,
}

#[derive(Default)]
struct State {
    /// By time, and then in the order of their creation.
    timers: BTreeMap<(i64, u64), Py<PyAny>>,
    timers_created: u64,
    /// The number of timers that the last removal of cancelled ones has left.
    timers_kept: usize,
    log_waiters: Vec<Py<PyAny>>,
    awaited_blocks: Option<usize>,
    log_waiters_due_ns: Option<i64>,
    /// The number of turns since the last wait.
    spins: u64,
    hangs_at_ns: Option<i64>,
}

#[pymethods]
impl Scheduler {
    #[classattr]
    const NEVER_NS: i64 = NEVER_NS;
    #[classattr]
    const SPINS_MAX: u64 = SPINS_MAX;
    #[classattr]
    const SPIN_NS: i64 = SPIN_NS;
    #[classattr]
    const UNTIMED_S_MAX: i64 = UNTIMED_S_MAX;

    #[new]
    #[classmethod]
    #[pyo3(signature = (host, *_args, **_options))]
    fn new(
        class: &Bound<PyType>,
        host: &Host,
        _args: &Bound<PyTuple>,
        _options: Option<&Bound<PyDict>>,
    ) -> PyResult<Self> {
        let (boot_ns, attributes) = (host.now_ns()? - UPTIME_NS, Slots::of(class, &ATTRIBUTES)?);
        Ok(Self { host: host.share(), boot_ns, attributes, state: GilCell::default() })
    }

    fn __traverse__(&self, visit: PyVisit) -> Result<(), PyTraverseError> {
        self.state
            .traverse(&visit, |it, visit| it.timers.values().chain(&it.log_waiters).try_for_each(|it| visit.call(it)))
    }

    fn __clear__(this: &Bound<Self>) {
        let objects = take(&mut *state_mut(this));
        drop(objects);
    }

    fn get_debug(this: &Bound<Self>) -> PyResult<bool> {
        is_set(this, Attribute::IsDebug)
    }

    #[getter(_spins)]
    fn spins(&self, py: Python) -> u64 {
        self.state.borrow(py).spins
    }

    #[setter(_spins)]
    fn set_spins(&self, py: Python, spins: u64) {
        self.state.borrow_mut(py).spins = spins;
    }

    #[getter(_hangs_at_ns)]
    fn hangs_at_ns(&self, py: Python) -> Option<i64> {
        self.state.borrow(py).hangs_at_ns
    }

    #[setter(_hangs_at_ns)]
    fn set_hangs_at_ns(&self, py: Python, time_ns: Option<i64>) {
        self.state.borrow_mut(py).hangs_at_ns = time_ns;
    }

    #[getter(_awaited_blocks)]
    fn awaited_blocks(&self, py: Python) -> Option<usize> {
        self.state.borrow(py).awaited_blocks
    }

    #[getter(_timer_count)]
    fn timer_count(&self, py: Python) -> usize {
        self.state.borrow(py).timers.len()
    }

    #[pyo3(signature = (callback, *args, context = None))]
    fn call_soon<'py>(
        this: &Bound<'py, Self>,
        callback: Bound<'py, PyAny>,
        args: Bound<'py, PyTuple>,
        context: Option<Bound<'py, PyAny>>,
    ) -> PyResult<Bound<'py, PyAny>> {
        let (py, is_debug) = (this.py(), Self::get_debug(this)?);
        if is_debug || is_set(this, Attribute::IsClosed)? {
            call_method(this, intern!(py, "_check_call"), (&callback,))?;
        }
        let handle = Handles::get(py)?.create(this, Call { callback, args, context }, None, is_debug)?;
        Ready::of(this)?.push(&handle)?;
        Ok(handle)
    }

    #[pyo3(signature = (delay, callback, *args, context = None))]
    fn call_later<'py>(
        this: &Bound<'py, Self>,
        delay: f64,
        callback: Bound<'py, PyAny>,
        args: Bound<'py, PyTuple>,
        context: Option<Bound<'py, PyAny>>,
    ) -> PyResult<Bound<'py, PyAny>> {
        Self::call_at_ns(this, Self::after(this.get().host.now_ns()?, delay)?, callback, args, context)
    }

    #[pyo3(signature = (time_ns, callback, *args, context = None))]
    fn call_at_ns<'py>(
        this: &Bound<'py, Self>,
        time_ns: i64,
        callback: Bound<'py, PyAny>,
        args: Bound<'py, PyTuple>,
        context: Option<Bound<'py, PyAny>>,
    ) -> PyResult<Bound<'py, PyAny>> {
        let (py, handles) = (this.py(), Handles::get(this.py())?);
        let (when, is_debug) = (time_ns.saturating_sub(this.get().boot_ns) as f64 / 1e9, Self::get_debug(this)?);
        let timer = handles.create(this, Call { callback, args, context }, Some(when), is_debug)?;
        let (mut it, mut cancelled) = (state_mut(this), BTreeMap::new());
        if it.timers.len() >= 2 * it.timers_kept + TIMERS_PURGED_MIN {
            let timers = take(&mut it.timers).into_iter();
            (cancelled, it.timers) = timers.partition(|(_, timer)| handles.is_cancelled(timer.bind(py)));
            it.timers_kept = it.timers.len();
        }
        if time_ns < NEVER_NS {
            it.timers_created += 1;
            let key = (time_ns, it.timers_created);
            it.timers.insert(key, timer.clone().unbind());
        }
        drop((it, cancelled));
        Ok(timer)
    }

    #[staticmethod]
    fn after(start_ns: i64, seconds: f64) -> PyResult<i64> {
        match seconds {
            _ if seconds.is_nan() => Err(PyValueError::new_err("the delay is NaN; it must be a number of seconds")),
            ..=0.0 => Ok(start_ns),
            _ => Ok(start_ns.saturating_add(((seconds * 1e9).round_ties_even() as i64).max(1))),
        }
    }

    fn log_grown<'py>(this: &Bound<'py, Self>, blocks: usize) -> PyResult<Bound<'py, PyAny>> {
        let future = call_method(this, intern!(this.py(), "_create_plain_future"), ())?;
        let mut it = state_mut(this);
        it.awaited_blocks = Some(it.awaited_blocks.map_or(blocks, |earlier| earlier.min(blocks)));
        it.log_waiters.push(future.clone().unbind());
        Ok(future)
    }

    fn wake_log_waiters(this: &Bound<Self>) -> PyResult<()> {
        let (py, mut it) = (this.py(), state_mut(this));
        (it.awaited_blocks, it.log_waiters_due_ns) = (None, None);
        let futures = take(&mut it.log_waiters);
        drop(it);
        for future in futures.into_iter().map(|future| future.into_bound(py)) {
            if !call_method(&future, intern!(py, "done"), ())?.is_truthy()? {
                call_method(&future, intern!(py, "set_result"), (py.None(),))?;
            }
        }
        Ok(())
    }

    fn wake_log_waiters_after(&self, py: Python, delay_ns: i64) -> PyResult<()> {
        let (due_ns, mut it) = (self.host.now_ns()?.saturating_add(delay_ns), self.state.borrow_mut(py));
        it.log_waiters_due_ns = Some(it.log_waiters_due_ns.map_or(due_ns, |earlier_ns| earlier_ns.min(due_ns)));
        Ok(())
    }

    #[pyo3(name = "_run_once")]
    fn run_once(this: &Bound<Self>) -> PyResult<()> {
        let (py, handles) = (this.py(), Handles::get(this.py())?);
        let failure = attribute(this, Attribute::Failure)?;
        if !failure.is_none() {
            return Err(PyErr::from_value(failure));
        }
        while pop_timer_if(this, |_, timer| handles.is_cancelled(timer)).is_some() {}
        let now_ns = this.get().host.now_ns()?;
        let has_work = Ready::of(this)?.0.len()? > 0 || is_set(this, Attribute::IsStopping)?;
        let Some(due_ns) = state_mut(this).due_ns(now_ns) else {
            return Err(PyErr::from_value(call_method(this, intern!(py, "_hang_error"), ())?));
        };
        let until_ns = state_mut(this).turn_end_ns(now_ns, due_ns, has_work);
        Self::turn(this, until_ns)
    }

    #[pyo3(name = "_turn")]
    fn turn(this: &Bound<Self>, until_ns: i64) -> PyResult<()> {
        let (py, handles, ready) = (this.py(), Handles::get(this.py())?, Ready::of(this)?);
        let blocks = state(this).awaited_blocks;
        let now_ns = Self::poll(this, until_ns, blocks)?;
        while let Some(timer) = pop_timer_if(this, |time_ns, _| time_ns <= now_ns) {
            ready.push(&timer)?;
        }
        for _ in 0..ready.0.len()? {
            // A nested turn may have emptied the queue.
            let Some(handle) = ready.pop()?.filter(|handle| !handles.is_cancelled(handle)) else { continue };
            match handles.run(&handle) {
                Err(error)
                    if !error.is_instance_of::<PySystemExit>(py)
                        && !error.is_instance_of::<PyKeyboardInterrupt>(py) =>
                {
                    call_method(this, intern!(py, "_report"), (handle, error.into_value(py)))?;
                }
                result => result?,
            }
        }
        Ok(())
    }

    #[pyo3(name = "_poll")]
    fn poll(this: &Bound<Self>, until_ns: i64, blocks: Option<usize>) -> PyResult<i64> {
        let py = this.py();
        if is_set(this, Attribute::IsInterrupted)? {
            call_method(this, intern!(py, "_raise_if_interrupted"), ())?;
        }
        let due_ns = state(this).log_waiters_due_ns.unwrap_or(NEVER_NS);
        let (descriptors, now_ns, is_alarm_due) = this.get().host.poll(until_ns.min(due_ns), blocks)?;
        if now_ns >= due_ns {
            Self::wake_log_waiters(this)?;
        }
        for descriptor in descriptors {
            if descriptor == LOG {
                Self::wake_log_waiters(this)?;
            } else if let Some(handle) = attribute(this, Attribute::Readers)?.cast::<PyDict>()?.get_item(descriptor)? {
                Ready::of(this)?.push(&handle)?;
            }
        }
        if is_alarm_due {
            call_method(this, intern!(py, "on_alarm"), ())?;
        }
        Ok(now_ns)
    }
}

impl State {
    /// Returns the time of the next timer, or else that up to which the program may wait without one. Returns `None` if
    /// that has passed.
    fn due_ns(&mut self, now_ns: i64) -> Option<i64> {
        if let Some(((time_ns, _), _)) = self.timers.first_key_value() {
            self.hangs_at_ns = None;
            return Some(*time_ns);
        }
        let limit_ns = self.hangs_at_ns.unwrap_or(now_ns + UNTIMED_S_MAX * 1_000_000_000);
        self.hangs_at_ns = Some(limit_ns).filter(|limit_ns| now_ns < *limit_ns);
        self.hangs_at_ns
    }

    /// Returns the time up to which the next turn may wait.
    fn turn_end_ns(&mut self, now_ns: i64, due_ns: i64, has_work: bool) -> i64 {
        self.spins = if has_work || due_ns <= now_ns { self.spins + 1 } else { 0 };
        match self.spins {
            0 => due_ns,
            1..=SPINS_MAX => 0,
            // A timer that is already due does not hold the clock back: the program may poll with `call_later(0)`.
            _ if due_ns <= now_ns => now_ns + SPIN_NS,
            _ => due_ns.min(now_ns + SPIN_NS),
        }
    }
}

#[inline]
fn state<'a>(this: &'a Bound<Scheduler>) -> Ref<'a, State> {
    this.get().state.borrow(this.py())
}

#[inline]
fn state_mut<'a>(this: &'a Bound<Scheduler>) -> RefMut<'a, State> {
    this.get().state.borrow_mut(this.py())
}

#[inline]
fn attribute<'py>(this: &Bound<'py, Scheduler>, attribute: Attribute) -> PyResult<Bound<'py, PyAny>> {
    let value = this.get().attributes.instance(this).and_then(|slots| slots.get(attribute as usize));
    value.ok_or_else(|| PyAttributeError::new_err(ATTRIBUTES[attribute as usize]))
}

#[inline]
fn is_set(this: &Bound<Scheduler>, flag: Attribute) -> PyResult<bool> {
    attribute(this, flag)?.is_truthy()
}

/// Removes the earliest timer if it meets a condition, which gets its time too.
fn pop_timer_if<'py>(
    scheduler: &Bound<'py, Scheduler>,
    condition: impl FnOnce(i64, &Bound<PyAny>) -> bool,
) -> Option<Bound<'py, PyAny>> {
    let (py, mut it) = (scheduler.py(), state_mut(scheduler));
    let first = it.timers.first_entry().filter(|first| condition(first.key().0, first.get().bind(py)))?;
    Some(first.remove().into_bound(py))
}

/// The queue of the handles that are ready. It is a `deque`, because `BaseEventLoop` uses it too.
struct Ready<'py>(Bound<'py, PyAny>);

impl<'py> Ready<'py> {
    fn of(scheduler: &Bound<'py, Scheduler>) -> PyResult<Self> {
        attribute(scheduler, Attribute::Ready).map(Self)
    }

    fn push(&self, handle: &Bound<PyAny>) -> PyResult<()> {
        static APPEND: PyOnceLock<Py<PyAny>> = PyOnceLock::new();
        call_python(self.method(&APPEND, "append")?, (&self.0, handle)).map(drop)
    }

    fn pop(&self) -> PyResult<Option<Bound<'py, PyAny>>> {
        static POP: PyOnceLock<Py<PyAny>> = PyOnceLock::new();
        (self.0.len()? > 0).then(|| call_python(self.method(&POP, "popleft")?, (&self.0,))).transpose()
    }

    fn method(&self, cache: &'static PyOnceLock<Py<PyAny>>, name: &str) -> PyResult<&Bound<'py, PyAny>> {
        let py = self.0.py();
        Ok(cache.get_or_try_init(py, || self.0.get_type().getattr(name).map(Bound::unbind))?.bind(py))
    }
}
