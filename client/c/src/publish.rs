//! Publishes users' messages, singly and in batches.

use crate::SeriatimClient;
use crate::error::{SeriatimStatus, guarded_publish};
use crate::pointers::{many, one, one_mut, text};
use seriatim_client::{Error, Key, Progress, PublishIncomplete};
use std::ffi::{c_char, c_void};
use std::time::Duration;

/// The payload of one message.
#[repr(C)]
pub struct SeriatimPayload {
    /// The bytes; may be NULL if `length` is 0.
    pub data: *const c_void,
    /// At most 16,000.
    pub length: usize,
}

/// An idempotency key, which the venue remembers within the session.
#[repr(C)]
pub struct SeriatimKey {
    /// Any UTF-8 text but the empty one.
    pub text: *const c_char,
    /// The time for which it is remembered; 0 for the venue's default.
    pub life_ns: u64,
}

/// The counts of a batch's messages.
#[derive(Default)]
#[repr(C)]
pub struct SeriatimProgress {
    /// The first this many messages are published.
    pub published: u64,
    /// The seq of the last of those; 0 if there is none.
    pub last_seq: u64,
    /// The first this many messages were sent. No later one is published.
    pub sent: u64,
    /// The number of rejected messages. The first of them follows the `published` ones.
    pub rejected: u64,
}

/// Publishes a message, waits for its ack, and sets `*seq`. `key` may be NULL. A message that the session has already
/// published under `key` is not published again, and gets its first seq.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_publish(
    client: *const SeriatimClient,
    topic: *const c_char,
    payload: *const c_void,
    length: usize,
    key: *const SeriatimKey,
    seq: *mut u64,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type, and `payload` for `length` bytes.
    guarded_publish(|| unsafe {
        let (seq, payload) = (one_mut(seq, "seq")?, many(payload.cast(), length, "payload")?);
        *seq = one(client, "client")?.0.publish(&required_text(topic, "topic")?, payload, read_key(key)?)?;
        Ok(())
    })
}

/// Publishes messages in order without waiting for each ack, then waits for all. It sets `*progress` even if it fails.
/// Other events are kept for `seriatim_poll`.
///
/// A batch is not atomic. Repeated with the same `key` and payloads, it publishes only the messages that the log lacks.
/// Each message then takes one key of the user's quota. `key` may be NULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_publish_many(
    client: *const SeriatimClient,
    topic: *const c_char,
    payloads: *const SeriatimPayload,
    count: usize,
    key: *const SeriatimKey,
    progress: *mut SeriatimProgress,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type, `payloads` for `count` elements, and each for its length.
    guarded_publish(|| unsafe {
        let out = one_mut(progress, "progress")?;
        *out = SeriatimProgress::default();
        let payloads = many(payloads, count, "payloads")?.iter();
        let payloads = payloads.map(|it| many(it.data.cast::<u8>(), it.length, "payloads[].data"));
        payloads.clone().try_for_each(|payload| payload.map(drop))?;
        let (topic, key) = (required_text(topic, "topic")?, read_key(key)?);
        match one(client, "client")?.0.publish_many(&topic, payloads.flatten(), key) {
            Ok(last_seq) => {
                *out = SeriatimProgress { published: count as u64, last_seq, sent: count as u64, rejected: 0 };
                Ok(())
            }
            Err(PublishIncomplete { cause, progress: Progress { published, last_seq, sent, rejected, .. } }) => {
                *out = SeriatimProgress { published, last_seq, sent, rejected };
                Err(cause)
            }
        }
    })
}

/// Copies a string, which must be null or end with NUL.
pub(crate) unsafe fn required_text(pointer: *const c_char, name: &str) -> Result<String, Error> {
    // SAFETY: a string that is not null ends with NUL, and `one` rejects null.
    unsafe { one(pointer, name).and_then(|_| text(pointer, name)).map(Option::unwrap_or_default) }
}

/// Converts an optional key, which must be null or valid.
pub(crate) unsafe fn read_key(key: *const SeriatimKey) -> Result<Option<Key>, Error> {
    if key.is_null() {
        return Ok(None);
    }
    // SAFETY: the key is valid for its type, and its text is null or ends with NUL.
    let (text, life_ns) = unsafe { one(key, "key").map(|key| (required_text(key.text, "key->text"), key.life_ns)) }?;
    let key = Key::new(&text?);
    Ok(Some(if life_ns == 0 { key } else { key.with_life(Duration::from_nanos(life_ns)) }))
}
