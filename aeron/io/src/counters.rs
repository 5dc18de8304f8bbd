//! The counters of a driver, through which its clients find each other.

use crate::conductor::broadcast_tail;
use crate::parking::FUTEX_WORD_TYPE_ID;
use crate::sys::*;
use std::ffi::{c_char, c_int, c_void};
use std::sync::atomic::{AtomicI64, Ordering};

/// Aeron's counter types.
pub(crate) const PUBLISHER_LIMIT_TYPE_ID: i32 = 1;
pub(crate) const SUBSCRIBER_POSITION_TYPE_ID: i32 = 4;
/// Type of the counter with which a driver promises to wake the conductors of its clients, and subscribers over UDP.
const WAKES_CLIENTS_TYPE_ID: i32 = 5310;

const UNUSED: i32 = 0;
const ALLOCATED: i32 = 1;

/// The start of Aeron's `aeron_counter_value_descriptor_t`.
#[repr(C)]
pub struct Counter {
    /// The counter's value.
    pub value: AtomicI64,
    /// Unique among all counters that the driver has had.
    pub registration_id: AtomicI64,
    owner_id: AtomicI64,
    pub(crate) reference_id: AtomicI64,
}

/// A client's view of the counters.
pub struct Counters {
    reader: *mut aeron_counters_reader_t,
    broadcast_tail: *const AtomicI64,
    seen_tail: i64,
}

// SAFETY: the reader is immutable, and the shared memory may be read by any thread.
unsafe impl Send for Counters {}

impl Counters {
    /// # Safety
    /// `client` is open, and stays allocated while the result is used.
    pub unsafe fn new(client: *mut aeron_t) -> Self {
        // SAFETY: the client is open.
        unsafe { Self { reader: aeron_counters_reader(client), broadcast_tail: broadcast_tail(client), seen_tail: -1 } }
    }

    /// Returns true if there may be new subscribers or futex words since the last call: the driver broadcasts each.
    #[inline]
    pub fn have_changed(&mut self) -> bool {
        // SAFETY: the client keeps the buffer mapped.
        let tail = unsafe { &*self.broadcast_tail }.load(Ordering::Acquire);
        std::mem::replace(&mut self.seen_tail, tail) != tail
    }

    /// Returns the counter with an id that the driver has issued.
    #[inline]
    pub fn get(&self, id: i32) -> &Counter {
        // SAFETY: the client keeps the counters mapped, and a value is the start of its descriptor.
        unsafe { &*aeron_counters_reader_addr(self.reader, id).cast() }
    }

    /// Returns the ids of the counters of a type. Ids are allocated in order, so the first unused one ends the search.
    pub fn of_type(&self, type_id: i32) -> impl Iterator<Item = i32> {
        let used = (0..).take_while(|id| self.read(*id, aeron_counters_reader_counter_state) != UNUSED);
        used.filter(move |id| self.has_type(*id, type_id))
    }

    /// Returns the ids of the counters of a type whose key begins with `prefix`.
    pub fn with_key(&self, type_id: i32, prefix: &[u8]) -> Vec<i32> {
        type Search<'a> = (i32, &'a [u8], Vec<i32>);
        unsafe extern "C" fn visit(
            _: i64,
            id: i32,
            type_id: i32,
            key: *const u8,
            length: usize,
            _: *const c_char,
            _: usize,
            search: *mut c_void,
        ) {
            // SAFETY: `with_key` passes its search, and Aeron a key of this length.
            let (search, key) = unsafe { (&mut *search.cast::<Search>(), std::slice::from_raw_parts(key, length)) };
            if type_id == search.0 && key.starts_with(search.1) {
                search.2.push(id);
            }
        }
        let mut search: Search = (type_id, prefix, Vec::new());
        // SAFETY: the client is allocated, and `search` outlives the call.
        unsafe { aeron_counters_reader_foreach_counter(self.reader, visit, (&raw mut search).cast()) };
        search.2
    }

    /// Returns true if the counter is allocated, and of this type.
    pub fn has_type(&self, id: i32, type_id: i32) -> bool {
        self.read(id, aeron_counters_reader_counter_state) == ALLOCATED
            && self.read(id, aeron_counters_reader_counter_type_id) == type_id
    }

    /// Returns the id of the client that owns a counter.
    pub fn owner(&self, id: i32) -> i64 {
        self.get(id).owner_id.load(Ordering::Relaxed)
    }

    /// Returns the id of a client's futex word.
    pub fn futex_word(&self, client_id: i64) -> Option<i32> {
        self.of_type(FUTEX_WORD_TYPE_ID).find(|id| self.owner(*id) == client_id)
    }

    pub(crate) fn driver_wakes_clients(&self) -> bool {
        self.of_type(WAKES_CLIENTS_TYPE_ID).next().is_some()
    }

    /// Reads one field of a counter's metadata; 0 if `id` is out of range.
    fn read(&self, id: i32, get: unsafe extern "C" fn(*mut aeron_counters_reader_t, i32, *mut i32) -> c_int) -> i32 {
        let mut value = 0;
        // SAFETY: the client is allocated, and `value` writable.
        unsafe { get(self.reader, id, &raw mut value) };
        value
    }
}
