//! Decides how long a subscriber may park, from the senders of its images.

use crate::counters::{Counters, PUBLISHER_LIMIT_TYPE_ID, SUBSCRIBER_POSITION_TYPE_ID};
use crate::publication_waker::WAKES_SUBSCRIBERS;
use crate::sys::{aeron_client_id, aeron_t};
use std::collections::BTreeMap;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

/// While a sender wakes nobody, the time between polls doubles between these bounds, until something arrives.
const POLL_MIN: Duration = Duration::from_micros(50);
/// The longest park of a thread that may not be woken.
pub const POLL_MAX: Duration = Duration::from_millis(1);
/// Every term length is a multiple of this.
const TERM_BYTES_MIN: i64 = 64 * 1024;

/// The images of all of a client's subscriptions.
pub struct Images {
    counters: Counters,
    client_id: i64,
    driver_wakes: bool,
    images: Vec<Image>,
    poll_interval: Duration,
}

struct Image {
    /// The counter ids of the subscriber position and, unless the publisher is remote, of its limit.
    position_id: i32,
    limit_id: Option<i32>,
    /// The position at the last park.
    position: i64,
}

impl Images {
    /// Creates the view of a client's images.
    ///
    /// # Safety
    /// `client` is open, and stays allocated while the result is used.
    pub unsafe fn new(client: *mut aeron_t) -> Self {
        // SAFETY: the client is open, and outlives the use of the counters.
        let (counters, client_id) = unsafe { (Counters::new(client), aeron_client_id(client)) };
        let driver_wakes = counters.driver_wakes_clients();
        Self { counters, client_id, driver_wakes, images: Vec::new(), poll_interval: POLL_MAX }
    }

    /// Returns the longest safe park after an empty poll: `Duration::MAX` if every sender wakes this client, and
    /// otherwise at most [`POLL_MAX`].
    ///
    /// It is zero once at the end of a term. A poll that finds only the term's padding looks empty, although the
    /// message that has caused the wake-up is in the next term.
    pub fn park_limit(&mut self) -> Duration {
        if self.counters.have_changed() {
            self.find_images();
        }
        let (counters, mut is_term_end, mut must_poll) = (&self.counters, false, false);
        self.poll_interval = (2 * self.poll_interval).min(POLL_MAX);
        for image in &mut self.images {
            let position = counters.get(image.position_id).value.load(Relaxed);
            let has_moved = std::mem::replace(&mut image.position, position) != position;
            is_term_end |= has_moved && position % TERM_BYTES_MIN == 0;
            let publisher_wakes = |id| counters.get(id).reference_id.load(Relaxed) == WAKES_SUBSCRIBERS;
            if !image.limit_id.map_or(self.driver_wakes, publisher_wakes) {
                must_poll |= counters.has_type(image.position_id, SUBSCRIBER_POSITION_TYPE_ID);
                self.poll_interval = if has_moved { POLL_MIN } else { self.poll_interval };
            }
        }
        match (is_term_end, must_poll) {
            (true, _) => Duration::ZERO,
            (_, true) => self.poll_interval,
            _ => Duration::MAX,
        }
    }

    #[cold]
    fn find_images(&mut self) {
        let counters = &self.counters;
        let limits = counters.of_type(PUBLISHER_LIMIT_TYPE_ID);
        let limits: BTreeMap<_, _> = limits.map(|id| (counters.get(id).registration_id.load(Relaxed), id)).collect();
        let positions = counters.of_type(SUBSCRIBER_POSITION_TYPE_ID);
        let images = positions.filter(|id| counters.owner(*id) == self.client_id).map(|position_id| {
            let limit_id = limits.get(&counters.get(position_id).reference_id.load(Relaxed)).copied();
            Image { position_id, limit_id, position: 0 }
        });
        self.images = images.collect();
    }
}
