//! Publishes users' messages, singly and in batches.

use super::Client;
use crate::config::nanoseconds;
use crate::event::Event;
use client::error::{Error, PublishError};
use client::publish::{Batch, Progress, Response, TimedKey, acknowledged, binary_key, encode, text_key};
use sequencer::log::origin::CommandKey;
use std::fmt;
use std::time::Duration;

/// An idempotency key. The venue remembers it within the session, by default for a day or as its operator has set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Key {
    key: Option<CommandKey>,
    life: Option<Duration>,
}

impl Key {
    /// Creates the key that Python's client derives from this `str`.
    pub fn new(text: &str) -> Self {
        Self { key: text_key(text.as_bytes()), life: None }
    }

    /// Creates the key that Python's client derives from these `bytes`.
    pub fn from_bytes(bytes: &[u8]) -> Self {
        Self { key: binary_key(bytes), life: None }
    }

    /// Sets the time for which the venue remembers the key.
    pub fn with_life(self, life: Duration) -> Self {
        Self { life: Some(life), ..self }
    }

    #[doc(hidden)]
    pub fn checked(self) -> Result<TimedKey, Error> {
        let key =
            self.key.filter(|_| self.life != Some(Duration::ZERO)).map(|key| (key, self.life.map_or(0, nanoseconds)));
        key.ok_or_else(|| Error::InvalidArgument("a key must not be empty or all zeros, nor its life zero".into()))
    }
}

/// The failure of [`Client::publish_many`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PublishIncomplete {
    /// The error that has stopped the batch.
    pub cause: PublishError,
    /// The counts of its messages.
    pub progress: Progress,
}

impl fmt::Display for PublishIncomplete {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        write!(f, "{}. {}", self.cause, self.progress)
    }
}

impl std::error::Error for PublishIncomplete {}

impl Client {
    /// Publishes a message, waits for its ack, and returns its seq. A message that the session has already published
    /// under `key` is not published again, and returns its first seq.
    pub fn publish(&self, topic: &str, payload: &[u8], key: Option<Key>) -> Result<u64, PublishError> {
        self.publish_once(topic, payload, key).map(|(seq, _)| seq)
    }

    /// Like [`Client::publish`], but also returns false if an earlier command may have published the message.
    pub(super) fn publish_once(
        &self,
        topic: &str,
        payload: &[u8],
        key: Option<Key>,
    ) -> Result<(u64, bool), PublishError> {
        // After a reconnect, both the ack and an outcome may arrive.
        let (mut body, mut events) = (Vec::new(), [Event::default(); 2]);
        encode(topic, payload, key.map(Key::checked).transpose()?, &mut body)?;
        let mut rows = self.call(&body[..], &mut events)?.iter().map(|event| &event.0);
        acknowledged(rows.find(|row| Response::of(row).is_some()))
    }

    /// Publishes messages in order without waiting for each ack, then waits for all. Returns the last seq, or 0 if
    /// there are no payloads. Other events are kept for [`Client::poll`].
    ///
    /// A batch is not atomic. Repeated with the same `key` and payloads, it publishes only the messages that the log
    /// lacks. Each message then takes one key of the user's quota.
    pub fn publish_many(
        &self,
        topic: &str,
        payloads: impl IntoIterator<Item = impl AsRef<[u8]>>,
        key: Option<Key>,
    ) -> Result<u64, PublishIncomplete> {
        let begin = || Ok(Batch::begin(&mut *self.link.lock()?, self.slot, topic, key.map(Key::checked).transpose()?)?);
        let mut batch = begin().map_err(|cause| PublishIncomplete { cause, progress: Progress::default() })?;
        let sent = payloads.into_iter().try_for_each(|payload| self.push_message(&mut batch, payload.as_ref()));
        let result = match sent {
            Ok(()) | Err(PublishError::Client(Error::InvalidArgument(_)) | PublishError::Rejected(_)) => {
                let link = self.wait_for(batch.all_responses(), self.timeout_ns).map_err(PublishError::Client);
                sent.and(link.and_then(|mut link| batch.last_seq(&mut link)))
            }
            Err(error) => Err(error),
        };
        let progress = self.link.lock().map(|mut link| {
            let progress = batch.progress(&mut link);
            batch.end(&mut link);
            progress
        });
        result.map_err(|cause| PublishIncomplete { cause, progress: progress.unwrap_or_default() })
    }

    #[inline]
    fn push_message(&self, batch: &mut Batch, payload: &[u8]) -> Result<(), PublishError> {
        let mut link = self.link.lock()?;
        while let Some(goal) = batch.push(&mut link, payload, self.link.now_ns())? {
            drop(link);
            link = self.wait_for(goal, self.timeout_ns)?;
        }
        Ok(())
    }
}
