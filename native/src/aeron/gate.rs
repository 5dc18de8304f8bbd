//! A gate guards each Aeron object, so that use after close is an error rather than a use after free.
//!
//! Aeron frees a publication or a whole client even while another thread is inside one of its functions. So every call
//! enters the gate and leaves it again. Closing shuts the gate at once, and the last call to leave releases the object.
//! Nothing blocks, so closing from a callback cannot deadlock. Each object holds its parent's gate until the object
//! is released, so a parent is always released after its children.

use std::ffi::c_void;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::inbox::{Inbox, drop_inbox};
use super::resource::{Resource, to_code};
use super::waking::Waker;
use aeron_io::sys::*;
use sequencer_io::error::Code;

const CLOSED: u64 = 1 << 63;

/// Number of forks between the process that loaded the module and this one.
static FORKS: AtomicU64 = AtomicU64::new(0);

/// The guard of one Aeron object.
pub struct Gate {
    /// Number of calls inside, plus `CLOSED` once closed.
    state: AtomicU64,
    released: AtomicBool,
    fork_generation: u64,
    resource: Resource,
    parent: Option<Arc<Gate>>,
    owns_inbox: AtomicBool,
    inbox_pointer: *const Inbox,
    waker: Mutex<Waker>,
}

// SAFETY: Aeron allows its objects to be closed from any thread, and all mutable state is atomic or locked.
unsafe impl Send for Gate {}
// SAFETY: all mutable state is atomic or locked, and the pointers are only released after the last call has left.
unsafe impl Sync for Gate {}

impl Gate {
    /// Returns another reference to the gate at `address`. It does not keep the object open.
    ///
    /// # Safety
    /// `address` is that of a live gate.
    pub unsafe fn share(address: usize) -> Arc<Self> {
        // SAFETY: a gate pointer is an `Arc` that its owner still holds.
        unsafe {
            Arc::increment_strong_count(address as *const Self);
            Arc::from_raw(address as *const Self)
        }
    }

    pub(super) fn waker(&self) -> MutexGuard<'_, Waker> {
        self.waker.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Keeps the object open until the guard is dropped.
    pub fn enter(&self) -> Result<GateGuard<'_>, Code> {
        if FORKS.load(Ordering::Relaxed) != self.fork_generation {
            return Err(Code::Forked);
        }
        let before = self.state.fetch_add(1, Ordering::Acquire);
        let guard = GateGuard(self);
        if before & CLOSED != 0 { Err(Code::Closed) } else { Ok(guard) }
    }

    fn leave(&self) {
        if self.state.fetch_sub(1, Ordering::AcqRel) == CLOSED | 1 {
            self.release();
        }
    }

    /// Shuts the gate. Returns 1 if the object was released, 0 if the last call inside will release it, or a code.
    fn close(&self) -> i32 {
        if FORKS.load(Ordering::Relaxed) != self.fork_generation {
            return Code::Forked as i32;
        }
        if self.state.fetch_or(CLOSED, Ordering::AcqRel) & !CLOSED == 0 { self.release() } else { 0 }
    }

    fn release(&self) -> i32 {
        if self.released.swap(true, Ordering::AcqRel) {
            return 1;
        }
        *self.waker() = Waker::None;
        let result = self.release_resource();
        if let Some(parent) = &self.parent {
            if !matches!(self.resource, Resource::Image(_)) {
                parent.wake_conductor();
            }
            parent.leave();
        }
        if result < 0 { result } else { 1 }
    }

    /// Releases the object. Returns 0 or a code. A subscription's inbox is dropped in the conductor's close callback; a
    /// client's inbox is dropped here, because its conductor has ended.
    fn release_resource(&self) -> i32 {
        // SAFETY: the gate owns the object, `released` admits exactly one caller, and no call is inside.
        unsafe {
            match self.resource {
                Resource::Subscription(subscription) => {
                    let owns_inbox = self.owns_inbox.swap(false, Ordering::AcqRel);
                    let on_complete: aeron_notification_t = if owns_inbox { Some(drop_inbox) } else { None };
                    to_code(aeron_subscription_close(subscription, on_complete, self.inbox_pointer as *mut c_void))
                }
                Resource::Client(..) => {
                    let result = self.resource.close();
                    self.drop_inbox();
                    result
                }
                _ => self.resource.close(),
            }
        }
    }

    fn drop_inbox(&self) {
        if self.owns_inbox.swap(false, Ordering::AcqRel) {
            // SAFETY: the flag admits one caller, and `seriatim_gate_new` gave this gate the reference.
            unsafe { drop_inbox(self.inbox_pointer as *mut c_void) }
        }
    }

    /// Returns the object, which is valid only while the gate is entered.
    pub fn resource(&self) -> Resource {
        self.resource
    }

    /// Returns the owner's gate: the subscription's for an image, otherwise the client's.
    pub fn parent(&self) -> Option<&Gate> {
        self.parent.as_deref()
    }

    /// Returns the number of events in this gate's inbox.
    pub fn events(&self) -> i32 {
        if !self.owns_inbox.load(Ordering::Acquire) {
            return 0;
        }
        // SAFETY: the flag shows that the reference is still held, and callers are inside the gate.
        unsafe { (*self.inbox_pointer).pending() }
    }
}

/// Leaves the gate when dropped.
pub struct GateGuard<'a>(&'a Gate);

impl Drop for GateGuard<'_> {
    fn drop(&mut self) {
        self.0.leave();
    }
}

/// Creates a gate that owns `resource`, and stores it in `gate`. Returns 0 or an error code.
///
/// # Safety
/// `resource`, and `context` for a driver or client, are live objects of that kind, whose ownership passes to the gate.
/// `parent` is null or a gate that the caller has entered. `inbox` is null or a reference from `seriatim_inbox_share`.
/// `gate` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_gate_new(
    kind: i32,
    resource: *mut c_void,
    context: *mut c_void,
    parent: *const Gate,
    inbox: *const Inbox,
    gate: *mut *const Gate,
) -> i32 {
    let Some(resource) = Resource::of_kind(kind, resource, context) else { return Code::InvalidArgument as i32 };
    let parent = (!parent.is_null()).then(|| {
        // SAFETY: a gate pointer is an `Arc` that its owner still holds. The caller has entered the parent, so it is
        // open.
        unsafe {
            Arc::increment_strong_count(parent);
            let parent = Arc::from_raw(parent);
            parent.state.fetch_add(1, Ordering::Acquire);
            parent
        }
    });
    let created = Arc::new(Gate {
        state: AtomicU64::new(0),
        released: AtomicBool::new(false),
        fork_generation: FORKS.load(Ordering::Relaxed),
        // SAFETY: the object and its parent are open, and `release` drops the waker first.
        waker: unsafe { Waker::new(resource, parent.as_deref()) },
        resource,
        parent,
        owns_inbox: AtomicBool::new(!inbox.is_null()),
        inbox_pointer: inbox,
    });
    // SAFETY: `gate` is writable.
    unsafe { *gate = Arc::into_raw(created) };
    0
}

/// Closes the gate and drops the caller's reference to it.
///
/// # Safety
/// `gate` came from `seriatim_gate_new` and is not used afterwards.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_gate_free(gate: *const Gate) {
    // SAFETY: `gate` is the `Arc` from `seriatim_gate_new`, which the caller gives up.
    let gate = unsafe { Arc::from_raw(gate) };
    gate.close();
}

/// Keeps the object open until `seriatim_gate_leave`. Returns 0 or an error code.
///
/// # Safety
/// `gate` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_gate_enter(gate: *const Gate) -> i32 {
    // SAFETY: `gate` is live.
    match unsafe { &*gate }.enter() {
        Ok(guard) => {
            std::mem::forget(guard);
            0
        }
        Err(code) => code as i32,
    }
}

/// Leaves the gate. The last call to leave a closed gate releases the object.
///
/// # Safety
/// `gate` is live and was entered once for this call.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_gate_leave(gate: *const Gate) {
    // SAFETY: `gate` is live.
    unsafe { &*gate }.leave();
}

/// Refuses further calls. Returns 1 if the object was released, 0 if a running call will release it, or an error code.
///
/// # Safety
/// `gate` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_gate_close(gate: *const Gate) -> i32 {
    // SAFETY: `gate` is live.
    unsafe { &*gate }.close()
}

/// Called in the child of a fork. All existing gates then belong to the parent, and refuse calls.
#[unsafe(no_mangle)]
pub extern "C" fn seriatim_gate_forked() {
    FORKS.fetch_add(1, Ordering::Relaxed);
}
