//! Wakes the readers of a publication: its subscribers on the same driver and, over UDP, the driver.

use crate::counters::{Counters, SUBSCRIBER_POSITION_TYPE_ID};
use crate::parking::FUTEX_WORD_TYPE_ID;
use crate::sender_parking::SenderWaker;
use crate::sys::{aeron_publication_constants_t, aeron_t};
use crate::wakeup_fifo::{WakeupFifos, driver_dir};
use std::ffi::CStr;
use std::sync::atomic::{Ordering, fence};

/// The reference id of a publisher limit whose publication wakes its subscribers. Aeron leaves that field 0.
pub(crate) const WAKES_SUBSCRIBERS: i64 = i64::from_le_bytes(*b"waking !");

/// The waking side of one publication.
pub struct PublicationWaker {
    counters: Counters,
    registration_id: i64,
    /// The counter ids of the subscribers' futex words.
    words: Vec<i32>,
    has_subscribers: bool,
    /// False if the first subscribers are the only ones, which saves a search whenever the driver's streams change.
    pub expects_new_subscribers: bool,
    fifos: WakeupFifos,
    driver: Option<SenderWaker>,
    is_udp: bool,
}

// SAFETY: any thread may wake a driver.
unsafe impl Send for PublicationWaker {}

impl PublicationWaker {
    /// Creates the waker of an exclusive publication. Its subscribers stop polling, and rely on [`Self::wake`].
    ///
    /// # Safety
    /// `constants` are those of an open publication of `client`, which stays allocated while the result is used.
    pub unsafe fn new(
        client: *mut aeron_t,
        constants: &aeron_publication_constants_t,
        driver: Option<SenderWaker>,
    ) -> Self {
        // SAFETY: both functions have the same contract.
        let waker = unsafe { Self::shared(client, constants, driver) };
        let limit = waker.counters.get(constants.publication_limit_counter_id);
        limit.reference_id.store(WAKES_SUBSCRIBERS, Ordering::Relaxed);
        waker
    }

    /// Creates the waker of a shared publication. Its subscribers keep polling, because other publishers may not wake.
    ///
    /// # Safety
    /// As for [`Self::new`].
    pub unsafe fn shared(
        client: *mut aeron_t,
        constants: &aeron_publication_constants_t,
        driver: Option<SenderWaker>,
    ) -> Self {
        // SAFETY: the client is open, and the open publication holds its NUL-terminated channel.
        let (counters, dir, channel) =
            unsafe { (Counters::new(client), driver_dir(client), CStr::from_ptr(constants.channel)) };
        Self {
            counters,
            registration_id: constants.original_registration_id,
            words: Vec::new(),
            has_subscribers: false,
            expects_new_subscribers: true,
            fifos: WakeupFifos::new(&dir),
            driver,
            is_udp: channel.to_bytes().starts_with(b"aeron:udp"),
        }
    }

    /// Wakes the readers after one or more successful offers. A subscriber that the driver has not broadcast yet is
    /// woken by its own conductor, when that adds the image.
    #[inline]
    pub fn wake(&mut self) {
        if let Some(driver) = self.driver.as_ref().filter(|_| self.is_udp) {
            driver.wake();
        }
        fence(Ordering::SeqCst); // a subscriber that parks now sees the data, or is seen parked
        if (self.expects_new_subscribers || !self.has_subscribers) && self.counters.have_changed() {
            self.find_subscribers();
        }
        for &id in &self.words {
            self.fifos.unpark(&self.counters.get(id).value, id);
        }
    }

    /// Wakes the driver. Call it under back pressure, because the driver advances the publication's limit.
    #[inline]
    pub fn wake_for_limit(&self) {
        if let Some(driver) = &self.driver {
            driver.wake_for_limit();
        }
    }

    #[cold]
    fn find_subscribers(&mut self) {
        let counters = &self.counters;
        let is_own = |id: &i32| counters.get(*id).reference_id.load(Ordering::Relaxed) == self.registration_id;
        let positions = counters.of_type(SUBSCRIBER_POSITION_TYPE_ID).filter(is_own);
        let clients: Vec<_> = positions.map(|id| counters.owner(id)).collect();
        self.words = counters.of_type(FUTEX_WORD_TYPE_ID).filter(|id| clients.contains(&counters.owner(*id))).collect();
        self.has_subscribers = true;
        self.fifos.retain(&self.words);
    }
}
