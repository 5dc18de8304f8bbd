//! The feed reader's transport: Aeron streams over one media driver, which may stop and restart.

use super::ConnectError;
use super::channel::{receive_buffer_bytes_max, request_channel, subscriber_channel};
use super::driver::Driver;
use super::lookup::RouteLookup;
use super::streams::Streams;
use crate::aeron_client::AeronClient;
use crate::stream_pair::{RequestChannels, refusal, response_stream_id};
use aeron_io::counters::Counters;
use aeron_io::signals::without_signals;
use aeron_io::wakeup_fd::WakeupFd;
use marketdata::reader::books::Batch;
use marketdata::reader::transport::{Refusal, Requests, Status, Stream, Subscription, Transport};
use sequencer_io::clock::steady_ns;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The driver's system counter "Flow control over runs".
const OVERRUNS_COUNTER_ID: i32 = 13;

/// Opens a receiver's streams.
pub struct FeedTransport(Arc<Driver>);

/// A subscription, or the streams of requests and responses.
pub struct StreamHandle {
    driver: Arc<Driver>,
    id: u64,
}

impl FeedTransport {
    pub(super) fn connect(aeron_dir: &Path, wakeup: Arc<WakeupFd>) -> Result<Self, ConnectError> {
        let transport = Self(Arc::new(Driver::connect(aeron_dir, wakeup).map_err(ConnectError::NoDriver)?));
        let driver = Arc::clone(&transport.0);
        let thread = std::thread::Builder::new().name("seriatim-feed".into());
        let spawned = without_signals(|| thread.spawn(move || driver.run()));
        spawned.map_err(|error| ConnectError::System(format!("cannot start the receiver's thread: {error}")))?;
        Ok(transport)
    }

    /// Returns true if there is a client, even one that is not ready for streams.
    pub(super) fn is_connected(&self) -> bool {
        self.0.lock().client.is_some()
    }

    pub(super) fn is_forked(&self) -> bool {
        self.0.is_forked()
    }

    /// Asks the next sender to make the descriptor readable.
    pub(super) fn announce(&self) {
        let state = self.0.lock();
        if let (Some(wakeup), Some(word)) = (&state.wakeup, state.client.as_ref().and_then(|client| client.word())) {
            wakeup.announce(word);
        }
    }

    /// Returns the longest park that the senders allow.
    pub(super) fn park_limit(&self) -> Duration {
        self.0.lock().client.as_ref().map_or(Duration::MAX, |client| client.park_limit())
    }

    /// Adds streams. If the driver has just been lost they never open, and the reader starts over at its next poll.
    fn add(&self, begin: impl FnOnce(Rc<AeronClient>) -> Result<Streams, Refusal>) -> StreamHandle {
        let mut state = self.0.lock();
        state.last_id += 1;
        let id = state.last_id;
        if let Some(client) = state.client.clone().filter(|client| client.is_ready()) {
            state.streams.insert(id, begin(client).map_err(Status::Refused));
            self.0.do_work(&mut state);
        }
        StreamHandle { driver: Arc::clone(&self.0), id }
    }
}

impl Drop for FeedTransport {
    fn drop(&mut self) {
        // In a forked child the streams are the parent's. The thread's reference keeps them from being dropped.
        if !self.0.is_forked() {
            self.0.close();
        }
    }
}

impl Transport for FeedTransport {
    type Lookup = RouteLookup;
    type Subscription = StreamHandle;
    type Requests = StreamHandle;

    #[inline]
    fn driver(&self) -> Option<u64> {
        self.0.generation()
    }

    fn look_up(&mut self, channel: &str) -> RouteLookup {
        RouteLookup::new(channel)
    }

    fn subscribe(&mut self, feed: &RouteLookup, stream: Stream) -> StreamHandle {
        let channel = feed.route().map(|route| subscriber_channel(route, receive_buffer_bytes_max()));
        self.add(|client| Streams::subscribe(client, &channel.map_err(refusal)?, stream as i32))
    }

    fn open_requests(&mut self, lookup: &RouteLookup, response_channel: Option<&str>) -> StreamHandle {
        let stream_id = response_stream_id(self.random());
        self.add(|client| {
            let RequestChannels { requests, responses, is_one_flow } =
                RequestChannels::choose(&client, lookup.channel(), lookup.route(), response_channel)
                    .map_err(refusal)?;
            Streams::subscribe(client, &responses, stream_id)?.with_requests(&request_channel(requests), is_one_flow)
        })
    }

    fn overruns(&self) -> u64 {
        // SAFETY: the client is allocated, and a driver's system counters always exist.
        let read = |client: &Rc<AeronClient>| unsafe {
            Counters::new(client.raw).get(OVERRUNS_COUNTER_ID).value.load(Ordering::Relaxed)
        };
        self.0.lock().client.as_ref().map_or(0, read) as u64
    }

    fn random(&mut self) -> u64 {
        sequencer_io::secret::secret()
    }
}

impl Subscription for StreamHandle {
    fn status(&mut self) -> Status {
        let status = |entry: &Result<Streams, Status>| entry.as_ref().map_or_else(Status::clone, Streams::status);
        self.driver.lock().streams.get(&self.id).map_or(Status::Opening, status)
    }

    #[inline]
    fn poll(&mut self, batch: &mut Batch) -> bool {
        let mut state = self.driver.lock();
        let Some(entry) = state.streams.get_mut(&self.id) else { return true };
        let Ok(streams) = entry else { return false };
        streams.poll(batch);
        if !batch.is_empty() {
            batch.time_ns = steady_ns();
        }
        true
    }
}

impl Requests for StreamHandle {
    fn offer(&mut self, encode: impl FnOnce(&str, i32) -> Vec<u8>) -> bool {
        let mut state = self.driver.lock();
        state.streams.get_mut(&self.id).and_then(|entry| entry.as_mut().ok()).is_some_and(|it| it.offer(encode))
    }
}

impl Drop for StreamHandle {
    fn drop(&mut self) {
        if !self.driver.is_forked() {
            let mut state = self.driver.lock();
            state.streams.remove(&self.id);
            self.driver.do_work(&mut state);
        }
    }
}
