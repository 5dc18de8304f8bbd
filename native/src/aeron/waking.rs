//! Wakes the readers of Python's publications, and the conductors of its clients.

use super::gate::Gate;
use super::resource::Resource;
use aeron_io::conductor::{install_parking, wake_conductor};
use aeron_io::publication_waker::PublicationWaker;
use aeron_io::sender_parking::SenderWaker;
use aeron_io::sys::*;
use std::sync::Mutex;

/// The waker that a gate holds for its object.
pub enum Waker {
    None,
    /// A client's waker, which its publications share.
    Driver(SenderWaker),
    Publication(PublicationWaker),
}

impl Waker {
    /// # Safety
    /// `resource` is open, and so is its owner's gate, `parent`. The result is dropped before the object is released.
    pub unsafe fn new(resource: Resource, parent: Option<&Gate>) -> Mutex<Self> {
        let client = parent.map_or(resource, Gate::resource).client();
        let driver = parent.and_then(|parent| match &*parent.waker() {
            Self::Driver(driver) => Some(driver.clone()),
            _ => None,
        });
        // SAFETY: the objects are open, a client outlives its publications, and all-zero bytes are valid constants.
        Mutex::new(unsafe {
            let mut constants: aeron_publication_constants_t = std::mem::zeroed();
            match resource {
                Resource::Client(..) => SenderWaker::open(client).map_or(Self::None, Self::Driver),
                Resource::Publication(publication) => {
                    aeron_publication_constants(publication, &raw mut constants);
                    Self::Publication(PublicationWaker::shared(client, &constants, driver))
                }
                Resource::ExclusivePublication(publication) => {
                    aeron_exclusive_publication_constants(publication, &raw mut constants);
                    Self::Publication(PublicationWaker::new(client, &constants, driver))
                }
                _ => Self::None,
            }
        })
    }
}

impl Gate {
    /// Wakes whoever must act after an offer with this result, and returns the result. The gate is entered.
    pub(super) fn after_offer(&self, result: i64) -> i64 {
        match (&mut *self.waker(), result) {
            (Waker::Publication(waker), 0..) => waker.wake(),
            (Waker::Publication(waker), AERON_PUBLICATION_BACK_PRESSURED) => waker.wake_for_limit(),
            _ => {}
        }
        result
    }

    /// Wakes the conductor of the client that owns this object, and its driver. That client's gate is entered.
    pub(super) fn wake_conductor(&self) {
        match (self.parent(), self.resource()) {
            (Some(parent), _) => parent.wake_conductor(),
            (None, Resource::Client(client, _)) => {
                // SAFETY: the client's gate is entered.
                unsafe { wake_conductor(client) };
                // Some commands, such as the rejection of an image, bypass the conductor.
                if let Waker::Driver(driver) = &*self.waker() {
                    driver.wake();
                }
            }
            _ => {}
        }
    }
}

/// # Safety
/// `client` is between `aeron_init` and `aeron_start`, and will be given to a gate.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_client_install_parking(client: *mut aeron_t) {
    // SAFETY: a gate closes its client with `close_client`.
    unsafe { install_parking(client) };
}

/// # Safety
/// `gate` is live and entered.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_wake_conductor(gate: *const Gate) {
    // SAFETY: `gate` is live.
    unsafe { &*gate }.wake_conductor();
}
