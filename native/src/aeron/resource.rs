//! The Aeron objects that a gate can guard.

use std::ffi::c_void;

use aeron_io::conductor::close_client;
use aeron_io::sys::*;
use sequencer_io::error::Code;

/// An Aeron object.
#[derive(Clone, Copy)]
pub enum Resource {
    Driver(*mut aeron_driver_t, *mut aeron_driver_context_t),
    Client(*mut aeron_t, *mut aeron_context_t),
    Publication(*mut aeron_publication_t),
    ExclusivePublication(*mut aeron_exclusive_publication_t),
    Subscription(*mut aeron_subscription_t),
    Counter(*mut aeron_counter_t),
    Image(*mut aeron_image_t),
}

impl Resource {
    /// Wraps an object whose `kind` is numbered as in `seriatim/aeron.h`. Returns `None` for an unknown kind.
    pub fn of_kind(kind: i32, resource: *mut c_void, context: *mut c_void) -> Option<Self> {
        Some(match kind {
            1 => Self::Driver(resource.cast(), context.cast()),
            2 => Self::Client(resource.cast(), context.cast()),
            3 => Self::Publication(resource.cast()),
            4 => Self::ExclusivePublication(resource.cast()),
            5 => Self::Subscription(resource.cast()),
            6 => Self::Counter(resource.cast()),
            7 => Self::Image(resource.cast()),
            _ => return None,
        })
    }

    /// Closes the object. Returns 0 or a code.
    ///
    /// # Safety
    /// The object is live, and is not in use or used afterwards.
    pub unsafe fn close(self) -> i32 {
        let none = std::ptr::null_mut();
        // SAFETY: the object is live and has no other user.
        to_code(unsafe {
            match self {
                Self::Driver(driver, context) => {
                    let result = seriatim_driver_close(driver);
                    aeron_driver_context_close(context);
                    result
                }
                Self::Client(client, context) => {
                    let result = close_client(client);
                    aeron_context_close(context);
                    result
                }
                Self::Publication(publication) => aeron_publication_close(publication, None, none),
                Self::ExclusivePublication(publication) => aeron_exclusive_publication_close(publication, None, none),
                Self::Subscription(subscription) => aeron_subscription_close(subscription, None, none),
                Self::Counter(counter) => aeron_counter_close(counter, None, none),
                Self::Image(image) => aeron_image_release(image),
            }
        })
    }

    /// The client, or null.
    pub fn client(self) -> *mut aeron_t {
        if let Self::Client(client, _) = self { client } else { std::ptr::null_mut() }
    }

    /// The subscription, or null.
    pub fn subscription(self) -> *mut aeron_subscription_t {
        if let Self::Subscription(subscription) = self { subscription } else { std::ptr::null_mut() }
    }

    /// The counter, or null.
    pub fn counter(self) -> *mut aeron_counter_t {
        if let Self::Counter(counter) = self { counter } else { std::ptr::null_mut() }
    }

    /// The publication, or `None` for any other kind of object.
    pub fn publication(self) -> Option<Publication> {
        match self {
            Self::Publication(publication) => Some(Publication::Shared(publication)),
            Self::ExclusivePublication(publication) => Some(Publication::Exclusive(publication)),
            _ => None,
        }
    }
}

/// Converts Aeron's result, which is -1 for any failure, to an error code.
pub fn to_code(result: i32) -> i32 {
    if result < 0 { Code::Aeron as i32 } else { result }
}

/// Either kind of publication.
#[derive(Clone, Copy)]
pub enum Publication {
    /// Many threads may offer.
    Shared(*mut aeron_publication_t),
    /// One thread offers.
    Exclusive(*mut aeron_exclusive_publication_t),
}

impl Publication {
    /// Returns true if Aeron has closed the publication along with its client.
    ///
    /// # Safety
    /// The publication is held open.
    pub unsafe fn is_closed(self) -> bool {
        // SAFETY: the publication is held open.
        unsafe {
            match self {
                Self::Shared(publication) => aeron_publication_is_closed(publication),
                Self::Exclusive(publication) => aeron_exclusive_publication_is_closed(publication),
            }
        }
    }
}
