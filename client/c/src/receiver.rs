//! Market data: a receiver's settings, its life and its updates.

use crate::SeriatimClient;
use crate::error::{SeriatimStatus, guarded_receiver};
use crate::pointers::{exclusive, many, many_mut, one, one_mut, text};
use seriatim_client::marketdata::{PublisherChannels, Receiver, ReceiverConfig, ReceiverError, Update};
use std::ffi::c_char;
use std::ptr::{null, null_mut};
use std::sync::Mutex;
use std::time::Duration;

/// Order books built from the public feed; see docs/guides/market-data.md. They change only in
/// `seriatim_receiver_poll` and in the waits. One thread at a time may use a receiver: an overlapping call fails.
pub struct SeriatimReceiver(Mutex<Receiver>);

/// The channels at which a receiver reaches a publisher.
#[repr(C)]
pub struct SeriatimPublisherChannels {
    /// The channel on which the publisher sends the feed.
    pub channel: *const c_char,
    /// The channel on which it receives requests. NULL selects IPC if `channel` is IPC, and otherwise none: a lost
    /// packet then invalidates all books until the next snapshots.
    pub requests: *const c_char,
}

/// The settings of a receiver. Start from `seriatim_default_receiver_config`. NULL selects a default, and strings are
/// UTF-8. `seriatim_receiver_connect` copies everything.
#[repr(C)]
pub struct SeriatimReceiverConfig {
    /// Directory of the media driver; by default that of `client`, or else as in `SeriatimConfig`.
    pub aeron_dir: *const c_char,
    /// The publishers; by default the one on `aeron:ipc`. Each message is applied from whichever delivers it first.
    pub publishers: *const SeriatimPublisherChannels,
    /// The length of `publishers`.
    pub publisher_count: usize,
    /// In place of `publishers`: a client of a cluster. The receiver follows the publishers that the members advertise
    /// to it. It may be freed before the receiver, which then keeps the last ones.
    pub client: *const SeriatimClient,
    /// Aeron channel for responses; by default they return the way that requests go, also through NAT.
    pub response_channel: *const c_char,
    /// A receiver that misses a message and is more than this many behind takes snapshots, instead of requesting all.
    /// The default, `UINT64_MAX`, is no limit.
    pub gap_max: u64,
    /// Timeout for opening the first streams.
    pub timeout_ns: u64,
}

/// The position of a receiver's books in the feed, and their age.
#[repr(C)]
pub struct SeriatimFeedState {
    /// The books reflect every update with a lower number, whether it was polled yet or not; 0 at first.
    pub next_number: u64,
    /// The seq of the command whose message was applied last.
    pub seq: u64,
    /// The timestamp of that command.
    pub time_ns: i64,
    /// The time since the books were last known to have everything that the venue had committed; `UINT64_MAX` at first.
    pub lag_ns: u64,
    /// The number of publishers that have sent on this receiver's feed in the last two seconds.
    pub live_publishers: u32,
    /// True if every book matches the venue's as of less than two seconds ago.
    pub is_current: bool,
    /// True if the last message was the last of its command.
    pub is_consistent: bool,
}

/// Returns the settings that follow the publisher on this machine.
#[unsafe(no_mangle)]
pub extern "C" fn seriatim_default_receiver_config() -> SeriatimReceiverConfig {
    SeriatimReceiverConfig {
        aeron_dir: null(),
        publishers: null(),
        publisher_count: 0,
        client: null(),
        response_channel: null(),
        gap_max: u64::MAX,
        timeout_ns: ReceiverConfig::default().timeout.as_nanos() as u64,
    }
}

impl SeriatimReceiverConfig {
    /// Copies the settings, except `client`. Each of their pointers must be null or valid.
    unsafe fn read(&self) -> Result<ReceiverConfig, ReceiverError> {
        let mut config = ReceiverConfig::default();
        // SAFETY: each pointer is null or valid, `publishers` for its count, and strings are terminated.
        unsafe {
            for publisher in many(self.publishers, self.publisher_count, "publishers")? {
                one(publisher.channel, "publishers->channel")?;
                let channel = text(publisher.channel, "publishers")?.unwrap_or_default();
                config
                    .publishers
                    .push(PublisherChannels { channel, requests: text(publisher.requests, "publishers")? });
            }
            config.aeron_dir = text(self.aeron_dir, "aeron_dir")?.map(Into::into);
            config.response_channel = text(self.response_channel, "response_channel")?;
        }
        if config.publishers.is_empty() && !self.publishers.is_null() {
            return Err(ReceiverError::InvalidArgument("publishers is set, but publisher_count is 0; set both".into()));
        }
        config.gap_max = Some(self.gap_max).filter(|gap_max| *gap_max < u64::MAX);
        config.timeout = Duration::from_nanos(self.timeout_ns);
        Ok(config)
    }
}

/// Subscribes to the publishers. `*receiver` becomes the receiver, which `seriatim_receiver_free` frees, or NULL on
/// failure. A publisher whose channel cannot be opened yet is skipped, as long as another is open.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_receiver_connect(
    config: *const SeriatimReceiverConfig,
    receiver: *mut *mut SeriatimReceiver,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type, as are those within `config`.
    guarded_receiver(|| unsafe {
        let receiver = one_mut(receiver, "receiver")?;
        *receiver = null_mut();
        let config = one(config, "config")?;
        let connected = match config.client {
            client if client.is_null() => Receiver::connect(&config.read()?),
            client => one(client, "client")?.0.receiver(&config.read()?),
        };
        *receiver = Box::into_raw(Box::new(SeriatimReceiver(Mutex::new(connected?))));
        Ok(())
    })
}

/// Applies the packets that have arrived, writes up to `capacity` of their updates to `updates`, and sets `*count`. It
/// never waits. The next calls return the rest before they apply anything else, so the books may be ahead of the
/// updates. After `SERIATIM_STATUS_FEED_CHANGED`, create a new receiver.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_receiver_poll(
    receiver: *const SeriatimReceiver,
    updates: *mut Update,
    capacity: usize,
    count: *mut usize,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type, and `updates` for `capacity` rows.
    unsafe { counted(receiver, count, |receiver| Ok(receiver.poll(many_mut(updates, capacity, "updates")?)?.len())) }
}

/// Waits up to `timeout_ns`. Sets `*has_news` to true if `seriatim_receiver_poll` has updates, or if `is_current` has
/// changed since the last poll.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_receiver_wait(
    receiver: *const SeriatimReceiver,
    timeout_ns: u64,
    has_news: *mut bool,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type.
    unsafe { output(receiver, has_news, "has_news", |receiver| receiver.wait(Duration::from_nanos(timeout_ns))) }
}

/// Reads at least once, and until the books are current. It discards the updates. After `timeout_ns` it returns
/// `SERIATIM_STATUS_NOT_CURRENT`, whose message has the reason.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_receiver_wait_until_current(
    receiver: *const SeriatimReceiver,
    timeout_ns: u64,
) -> SeriatimStatus {
    // SAFETY: the pointer is null or a live receiver.
    unsafe { with(receiver, |receiver| receiver.wait_until_current(Duration::from_nanos(timeout_ns))) }
}

/// Sets `*state`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_receiver_state(
    receiver: *const SeriatimReceiver,
    state: *mut SeriatimFeedState,
) -> SeriatimStatus {
    let read = |receiver: &mut Receiver| {
        let position = receiver.position();
        Ok(SeriatimFeedState {
            next_number: position.next_number,
            seq: position.seq,
            time_ns: position.time_ns,
            lag_ns: receiver.lag().map_or(u64::MAX, |lag| lag.as_nanos() as u64),
            live_publishers: receiver.live_publishers() as u32,
            is_current: receiver.is_current(),
            is_consistent: position.is_consistent,
        })
    };
    // SAFETY: each pointer is null or valid for its type.
    unsafe { output(receiver, state, "state", read) }
}

/// Closes a receiver's streams and frees it. No other thread may be using it. NULL is ignored. In a forked child the
/// parent's streams stay open.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_receiver_free(receiver: *mut SeriatimReceiver) -> SeriatimStatus {
    guarded_receiver(|| {
        if !receiver.is_null() {
            // SAFETY: it is a box from `seriatim_receiver_connect`, which nobody uses again.
            drop(unsafe { Box::from_raw(receiver) });
        }
        Ok(())
    })
}

/// Writes the result of `work` to `out`. Both pointers, which must be null or valid, are checked before it runs.
unsafe fn output<T>(
    receiver: *const SeriatimReceiver,
    out: *mut T,
    name: &str,
    work: impl FnOnce(&mut Receiver) -> Result<T, ReceiverError>,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type.
    unsafe {
        with(receiver, |receiver| {
            let out = one_mut(out, name)?;
            *out = work(receiver)?;
            Ok(())
        })
    }
}

/// Runs `work` on a receiver, which must be null or valid.
pub(crate) unsafe fn with(
    receiver: *const SeriatimReceiver,
    work: impl FnOnce(&mut Receiver) -> Result<(), ReceiverError>,
) -> SeriatimStatus {
    guarded_receiver(|| {
        // SAFETY: the pointer is null or a live receiver.
        let receiver = unsafe { one(receiver, "receiver") }?;
        work(&mut *exclusive(&receiver.0, "receiver")?)
    })
}

/// Like [`output`], but a failure sets the count to 0, so that a caller who ignores it reads no stale rows.
pub(crate) unsafe fn counted(
    receiver: *const SeriatimReceiver,
    count: *mut usize,
    work: impl FnOnce(&mut Receiver) -> Result<usize, ReceiverError>,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type.
    unsafe {
        _ = one_mut(count, "count").map(|count| *count = 0);
        output(receiver, count, "count", work)
    }
}
