//! Receives messages: those of a subscription, and the replies to requests.

use crate::SeriatimClient;
use crate::config::SeriatimConfig;
use crate::error::{SeriatimStatus, guarded_read};
use crate::pointers::{c_text, exclusive, many, one, one_mut, texts};
use crate::publish::{SeriatimKey, read_key, required_text};
use seriatim_client::{Error, LogPosition, Message, Start, Subscription};
use std::ffi::{c_char, c_void};
use std::ptr::null_mut;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

/// Receives each message of some topics once, in log order, also through failovers. One thread at a time may use
/// it: an overlapping call fails. To stop that thread, let it check a flag between short waits.
pub struct SeriatimSubscription(Mutex<Subscription>);

/// A published message with its position in the log.
#[repr(C)]
pub struct SeriatimMessage {
    /// Its position among all commands and messages.
    pub seq: u64,
    /// Its timestamp in the log.
    pub time_ns: i64,
    /// The seq of the request; 0 unless this is a reply.
    pub reply_to: u64,
    /// The length of the payload.
    pub length: usize,
    /// The session that published it.
    pub session: u32,
    /// Its topic, which ends with NUL.
    pub topic: [c_char; 65],
    /// The owner of that session, or "operator". It ends with NUL.
    pub user: [c_char; 17],
    /// Its payload, in the first `length` bytes.
    pub payload: [u8; 16000],
}

/// A position in the log, which a program may store.
#[derive(Clone, Copy)]
#[repr(C)]
pub struct SeriatimLogPosition {
    /// The journal's id; zeros if it is unknown.
    pub journal: [u8; 16],
    /// The next seq to read; 0 while a subscription has not reached its start time.
    pub next_seq: u64,
    /// The timestamp of the command before it; 0 if it is unknown.
    pub time_ns: i64,
    /// The log's epoch at that command; 0 if it is unknown.
    pub epoch: u32,
}

/// The `kind` of a `SeriatimStart`.
#[repr(u8)]
pub enum SeriatimStartKind {
    /// The oldest message that is retained.
    Beginning = 0,
    /// The first one that is published after the call.
    Now = 1,
    /// The first one at or after `position.time_ns`.
    Time = 2,
    /// The next one at `position`: that of an earlier subscription, or zeros with a `next_seq`.
    Position = 3,
}

/// The first message of a subscription.
#[repr(C)]
pub struct SeriatimStart {
    /// A `SeriatimStartKind`.
    pub kind: u8,
    /// The position or the time, if the kind has one.
    pub position: SeriatimLogPosition,
}

/// Connects to a recorder, which needs the role `observe`, or these topics among the user's `read-topics`.
/// `*subscription` becomes the subscription, which `seriatim_unsubscribe` frees, or NULL on failure.
///
/// `topics` is a list that ends with NULL, or is NULL for all messages and replies. `start` may be NULL for the
/// beginning. The settings of a session in `config` do not apply.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_subscribe(
    config: *const SeriatimConfig,
    topics: *const *const c_char,
    start: *const SeriatimStart,
    subscription: *mut *mut SeriatimSubscription,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type, as are those within `config` and `topics`.
    guarded_read(|| unsafe {
        let subscription = one_mut(subscription, "subscription")?;
        *subscription = null_mut();
        let start = if start.is_null() { Start::Beginning } else { one(start, "start")?.read()? };
        let topics = texts(topics, "topics")?.unwrap_or_default();
        let topics = Vec::from_iter(topics.iter().map(String::as_str));
        let opened = Subscription::open(&one(config, "config")?.read()?, &topics, start)?;
        *subscription = Box::into_raw(Box::new(SeriatimSubscription(opened.into())));
        Ok(())
    })
}

/// Waits up to `timeout_ns` for the next message, writes it to `*message`, and sets `*has_message`. After
/// `SERIATIM_STATUS_DISCONNECTED`, which follows an outage longer than `reconnect_ns`, it may be called again.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_receive(
    subscription: *const SeriatimSubscription,
    timeout_ns: u64,
    message: *mut SeriatimMessage,
    has_message: *mut bool,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type.
    guarded_read(|| unsafe {
        let has_message = one_mut(has_message, "has_message")?;
        *has_message = false;
        let (out, mut subscription) = (one_mut(message, "message")?, one(subscription, "subscription")?.lock()?);
        *has_message = subscription.receive(Duration::from_nanos(timeout_ns))?.map(|it| out.write(&it)).is_some();
        Ok(())
    })
}

/// Sets `*position` to that at which another subscription continues after the last message that was returned.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_subscription_position(
    subscription: *const SeriatimSubscription,
    position: *mut SeriatimLogPosition,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type.
    guarded_read(|| unsafe {
        let LogPosition { journal, next_seq, epoch, time_ns } =
            one(subscription, "subscription")?.lock()?.position().unwrap_or_default();
        *one_mut(position, "position")? =
            SeriatimLogPosition { journal, next_seq, time_ns: time_ns.unwrap_or(0), epoch };
        Ok(())
    })
}

/// Disconnects a subscription, and frees it. No other thread may be using it. NULL is ignored.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_unsubscribe(subscription: *mut SeriatimSubscription) -> SeriatimStatus {
    guarded_read(|| {
        // SAFETY: a subscription that is not null is a box from `seriatim_subscribe`, which nobody uses again.
        drop((!subscription.is_null()).then(|| unsafe { Box::from_raw(subscription) }));
        Ok(())
    })
}

/// Publishes a message like `seriatim_publish`, and writes the first reply to it to `*reply`.
///
/// It returns `SERIATIM_STATUS_NO_RESPONSE` if there is none `timeout_ns` after the ack. Repeated with the same `key`
/// in the same session, it publishes nothing and returns the reply to the first request.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_request(
    client: *const SeriatimClient,
    topic: *const c_char,
    payload: *const c_void,
    length: usize,
    key: *const SeriatimKey,
    timeout_ns: u64,
    reply: *mut SeriatimMessage,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type, and `payload` for `length` bytes.
    guarded_read(|| unsafe {
        let (out, payload) = (one_mut(reply, "reply")?, many(payload.cast(), length, "payload")?);
        let (topic, timeout) = (required_text(topic, "topic")?, Duration::from_nanos(timeout_ns));
        out.write(&one(client, "client")?.0.request(&topic, payload, read_key(key)?, timeout)?);
        Ok(())
    })
}

impl SeriatimSubscription {
    fn lock(&self) -> Result<MutexGuard<'_, Subscription>, Error> {
        exclusive(&self.0, "subscription")
    }
}

impl SeriatimMessage {
    fn write(&mut self, message: &Message) {
        (self.seq, self.time_ns, self.reply_to) = (message.seq, message.time_ns, message.reply_to);
        (self.length, self.session) = (message.payload.len(), message.session);
        (self.topic, self.user) = (c_text(&message.topic), c_text(&message.user));
        self.payload[..self.length].copy_from_slice(&message.payload);
    }
}

impl SeriatimStart {
    fn read(&self) -> Result<Start, Error> {
        let SeriatimLogPosition { journal, next_seq, time_ns, epoch } = self.position;
        let position = LogPosition { journal, next_seq, epoch, time_ns: (time_ns != 0).then_some(time_ns) };
        let kinds = [
            (SeriatimStartKind::Beginning, Start::Beginning),
            (SeriatimStartKind::Now, Start::Now),
            (SeriatimStartKind::Time, Start::TimeNs(time_ns)),
            (SeriatimStartKind::Position, Start::Position(position)),
        ];
        let start = kinds.into_iter().find_map(|(kind, start)| (kind as u8 == self.kind).then_some(start));
        start.ok_or_else(|| Error::InvalidArgument(format!("start->kind is {}; use a SeriatimStartKind", self.kind)))
    }
}
