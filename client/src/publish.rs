//! Publishes users' messages. A [`Batch`] pipelines them, and counts their acks instead of queueing them.

use crate::config::{BATCH_FLUSH_INTERVAL_NS, BATCH_PENDING_BYTES_MAX};
use crate::error::{Error, PublishError};
use crate::event_queue::BatchId;
use crate::link::{Link, Slot};
use crate::transport::Transport;
use crate::wait::Goal;
use engine::rows::EventRow;
use messages::outcome_kind::OutcomeKind;
use messages::reject_reason::RejectReason;
use messages::{administered_codec, origin_codec, outcome_codec, publish_codec, rejected_codec};
use sequencer::log::frame::MESSAGE_HEADER_BYTES;
use sequencer::log::origin::CommandKey;
use sequencer::log::publish::{InvalidMessage, Publish, check_topic};
use sequencer::throttle::message::Priority;
use sha2::{Digest, Sha256};
use std::fmt;

const ROOT_BYTES: usize = MESSAGE_HEADER_BYTES + publish_codec::SBE_BLOCK_LENGTH as usize;
const ORIGIN_BYTES: usize = MESSAGE_HEADER_BYTES + origin_codec::SBE_BLOCK_LENGTH as usize;

/// An idempotency key as it is sent, and its lifetime in nanoseconds; 0 for the venue's default.
pub type TimedKey = (CommandKey, i64);

/// Returns a key of 16 bytes unchanged, and hashes any other. `None` if it is empty or all zeros.
pub fn binary_key(key: &[u8]) -> Option<CommandKey> {
    key.try_into().ok().filter(|key| *key != CommandKey::default()).or_else(|| text_key(key))
}

/// Hashes a key of any length. `None` if it is empty or all zeros.
pub fn text_key(key: &[u8]) -> Option<CommandKey> {
    key.iter().any(|byte| *byte != 0).then(|| hash(key, &[]))
}

fn hash(key: &[u8], suffix: &[u8]) -> CommandKey {
    *Sha256::new().chain_update(key).chain_update(suffix).finalize().first_chunk().expect("a digest has 32 bytes")
}

impl From<InvalidMessage> for PublishError {
    fn from(error: InvalidMessage) -> Self {
        Self::Client(Error::InvalidArgument(error.to_string()))
    }
}

/// Replaces the contents of `body` with the command of a message.
#[inline]
pub fn encode(topic: &str, payload: &[u8], key: Option<TimedKey>, body: &mut Vec<u8>) -> Result<(), InvalidMessage> {
    let (message, origin_bytes) = (Publish { topic, payload, ..Publish::default() }, key.map_or(0, |_| ORIGIN_BYTES));
    message.check()?;
    body.resize(origin_bytes + message.encoded_bytes(), 0);
    message.write(&mut body[origin_bytes..]);
    if let Some((key, life_ns)) = key {
        body.copy_within(ORIGIN_BYTES..ORIGIN_BYTES + ROOT_BYTES, 0);
        let origin = &mut body[ROOT_BYTES..][..ORIGIN_BYTES];
        engine::message!(origin_codec::OriginEncoder, origin, |it| it.next_in_opt(None).key(&key).key_life(life_ns));
    }
    Ok(())
}

/// The venue's response to a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Response {
    /// The message has this seq.
    Published(u64),
    /// No subscriber receives the message.
    Rejected(RejectReason),
}

impl Response {
    /// Reads an ack, a reject, or the outcome of a message that was resent or has a repeated key.
    #[inline]
    pub fn of(row: &EventRow) -> Option<Self> {
        match (u16::from(row.kind), OutcomeKind::from(row.outcome)) {
            (administered_codec::SBE_TEMPLATE_ID, _) | (outcome_codec::SBE_TEMPLATE_ID, OutcomeKind::Accepted) => {
                Some(Self::Published(row.seq))
            }
            (rejected_codec::SBE_TEMPLATE_ID, _) | (outcome_codec::SBE_TEMPLATE_ID, OutcomeKind::Rejected) => {
                Some(Self::Rejected(row.reason.into()))
            }
            _ => None,
        }
    }
}

/// Reads the response to one message, whose first row with a [`Response`] is `row`. Returns the message's seq, and
/// false if an earlier command may have published it.
#[inline]
pub fn acknowledged(row: Option<&EventRow>) -> Result<(u64, bool), PublishError> {
    match row.and_then(|row| Some((Response::of(row)?, u16::from(row.kind)))) {
        Some((Response::Published(seq), kind)) => Ok((seq, kind == administered_codec::SBE_TEMPLATE_ID)),
        Some((Response::Rejected(reason), _)) => Err(PublishError::Rejected(reason)),
        None => {
            Err(Error::NoResponse("a query of its outcome has cancelled the message; publish it again".into()).into())
        }
    }
}

/// The counts of a batch's messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// The first this many messages are published.
    pub published: u64,
    /// The seq of the last of those; 0 if there is none.
    pub last_seq: u64,
    /// The first this many messages were sent. No later one is published.
    pub sent: u64,
    /// The number of rejected messages. The first of them follows the `published` ones.
    pub rejected: u64,
    answered: u64,
    first_reject: Option<RejectReason>,
}

impl Progress {
    #[inline]
    pub(crate) fn add(&mut self, response: Response) {
        self.answered += 1;
        match response {
            Response::Published(seq) if self.rejected == 0 => (self.published, self.last_seq) = (self.answered, seq),
            Response::Published(_) => {}
            Response::Rejected(reason) => {
                self.rejected += 1;
                self.first_reject.get_or_insert(reason);
            }
        }
    }
}

impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        let Self { published, last_seq, sent, rejected, answered, .. } = *self;
        write!(f, "Messages published: {published}")?;
        if published > 0 {
            write!(f, ", up to seq {last_seq}")?;
        }
        let later = [
            ("then rejected", rejected),
            ("published after the first reject", answered - published - rejected),
            ("then sent without a response, and perhaps published", sent - answered),
        ];
        later.iter().filter(|(_, count)| *count > 0).try_for_each(|(label, count)| write!(f, "; {label}: {count}"))?;
        f.write_str(". No others were sent")
    }
}

/// Messages of one topic that are sent without waiting for each ack. It must be [ended](Batch::end).
///
/// The first message has the batch's key, and each later one the hash of that key and its index. So a repeated batch
/// publishes only the messages that the log lacks.
pub struct Batch {
    slot: Slot,
    id: BatchId,
    topic: String,
    key: Option<TimedKey>,
    body: Vec<u8>,
    last_number: u64,
    flush_due_ns: i64,
}

impl Batch {
    /// Begins a batch on a session. Fails for an invalid topic.
    pub fn begin<T: Transport>(
        link: &mut Link<T>,
        slot: Slot,
        topic: &str,
        key: Option<TimedKey>,
    ) -> Result<Self, InvalidMessage> {
        check_topic(topic)?;
        let id = link.session_mut(slot).queue.batches().begin();
        Ok(Self { slot, id, topic: topic.into(), key, body: Vec::new(), last_number: 0, flush_due_ns: 0 })
    }

    /// Sends the next message, or returns the goal to wait for before trying again. Fails if the payload is too long,
    /// or if an earlier message was rejected.
    ///
    /// Messages in quick succession share a flush. If the caller then pauses, the link's periodic work sends them.
    #[inline]
    pub fn push<T: Transport>(
        &mut self,
        link: &mut Link<T>,
        payload: &[u8],
        now_ns: i64,
    ) -> Result<Option<Goal>, PublishError> {
        let (slot, is_flush_due) = (self.slot, now_ns >= self.flush_due_ns || !self.has_capacity(link));
        if is_flush_due {
            self.receive(link, now_ns);
        }
        let is_writable = link.is_writable(slot, now_ns)?;
        let batches = link.session_mut(slot).queue.batches();
        let index = match batches.progress(self.id) {
            Progress { first_reject: Some(reason), .. } => return Err(PublishError::Rejected(reason)),
            _ if batches.is_stopped(self.id) => return Err(Error::NotConnected.into()),
            progress => progress.sent,
        };
        if !is_writable || is_flush_due && !self.has_capacity(link) {
            return Ok(Some(self.next_response(link)));
        }
        let own_key = |key: CommandKey| if index == 0 { key } else { hash(&key, &index.to_le_bytes()) };
        encode(&self.topic, payload, self.key.map(|(key, life_ns)| (own_key(key), life_ns)), &mut self.body)?;
        let Some(number) = link.push_body(slot, &self.body)? else { return Ok(Some(self.next_response(link))) };
        link.session_mut(slot).queue.batches().on_sent(self.id, number);
        self.last_number = number;
        if is_flush_due {
            link.flush();
            self.flush_due_ns = now_ns + BATCH_FLUSH_INTERVAL_NS;
        }
        Ok(None)
    }

    /// Returns the goal at which all messages so far have their responses.
    pub fn all_responses(&self) -> Goal {
        Goal::Acknowledged(self.slot, self.last_number)
    }

    /// Returns the counts as of the responses that were read.
    pub fn progress<T: Transport>(&self, link: &mut Link<T>) -> Progress {
        link.session_mut(self.slot).queue.batches().progress(self.id)
    }

    /// Returns the last seq after [`Batch::all_responses`], or 0 for an empty batch. Fails unless all are published.
    pub fn last_seq<T: Transport>(&self, link: &mut Link<T>) -> Result<u64, PublishError> {
        match self.progress(link) {
            Progress { first_reject: Some(reason), .. } => Err(PublishError::Rejected(reason)),
            Progress { published, sent, last_seq, .. } if published == sent => Ok(last_seq),
            _ => {
                Err(Error::NoResponse("another caller has closed the client, or queried a pending message".into())
                    .into())
            }
        }
    }

    /// Ends the batch. The responses that it still awaits go to the next poll.
    pub fn end<T: Transport>(&self, link: &mut Link<T>) {
        link.session_mut(self.slot).queue.batches().end(self.id);
        link.keep_for_poll(self.slot);
    }

    /// Returns true if a message may be sent. An eighth of the window is left to the session's other commands.
    #[inline]
    fn has_capacity<T: Transport>(&self, link: &Link<T>) -> bool {
        link.send_capacity(self.slot) > 0
            && link.session(self.slot).protocol.as_ref().is_some_and(|protocol| {
                let pending = protocol.next_number() - 1 - protocol.acked_through();
                pending < 7 * protocol.window_remaining() && protocol.pending_bytes() < BATCH_PENDING_BYTES_MAX
            })
    }

    fn next_response<T: Transport>(&self, link: &Link<T>) -> Goal {
        let pending = link.session(self.slot).pending();
        pending.map_or(Goal::Capacity(self.slot, Priority::Normal), |commands| {
            Goal::Acknowledged(self.slot, commands.first)
        })
    }

    fn receive<T: Transport>(&self, link: &mut Link<T>, now_ns: i64) {
        link.receive(self.slot, usize::MAX, now_ns);
        link.flush();
        link.keep_for_poll(self.slot);
    }
}
