//! Checks idempotency keys and gateway sequence numbers against an independent model that follows the committed log.

use crate::actors::origins::ORIGIN_BYTES;
use engine::event::RejectReason::{CustomerFrozen, Killed, RateExceeded, UserDisabled};
use engine::event::{Event, RejectReason};
use engine::logic::{KEY_LIFE_NS, MESSAGE_LIMITS};
use messages::boolean::Boolean;
use messages::session_end::SessionEnd;
use messages::{ReadBuf, logoff_codec, origin_codec, publish_codec, set_numbers_codec};
use sequencer::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader, SequencedFrame};
use sequencer::log::origin::CommandKey;
use sequencer::replica::generation::FIRST_GENERATION;
use sequencer::replica::{Applied, Replica};
use sequencer::session::gateway_numbers::GatewayNumbers;
use sequencer::session::outcome::Outcome;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

/// The first command under a key.
struct OriginalCommand {
    until_ns: i64,
    body: Vec<u8>,
    outcome: Outcome,
}

/// Model of each session's idempotency keys and gateway sequence numbers.
#[derive(Default)]
pub struct IdempotencyChecker {
    originals: BTreeMap<(u32, CommandKey), OriginalCommand>,
    numbers: BTreeMap<u32, GatewayNumbers>,
    /// The generation of the last frame.
    generation: u32,
    /// The sessions whose numbering has restarted in that generation. After a restore, all others are stale.
    restarted: BTreeSet<u32>,
}

impl IdempotencyChecker {
    /// Checks an executed frame.
    pub fn executed(&mut self, frame: &SequencedFrame, applied: Applied, replica: &Replica) -> Result<(), String> {
        if std::mem::replace(&mut self.generation, replica.generation()) != replica.generation() {
            self.restarted.clear();
        }
        let (session, seq) = (frame.command.session, frame.seq);
        match applied {
            Applied::SessionOpened { session, numbers, .. } => return self.compare(session, numbers, seq),
            Applied::SessionClosed { session, end: SessionEnd::Expired, .. } => {
                self.originals.retain(|(owner, _), _| *owner != session);
                self.numbers.remove(&session);
                return Ok(());
            }
            _ if session == 0 || frame.command.number == 0 => return Ok(()),
            _ => {}
        }
        let Some(session_state) = replica.sessions().get(session) else {
            return self.check_key(frame, applied, replica.events());
        };
        let is_service = replica.logic_version() >= MESSAGE_LIMITS
            && session_state.name.as_deref().is_some_and(|name| name.starts_with(b"service:"));
        let expected = self.numbers.entry(session).or_default().next_in;
        let next_in = split(frame.command.body).1.and_then(|origin| origin.next_in());
        if is_service && next_in.is_some_and(|next_in| next_in != expected + 1) {
            if !replica.events().is_empty() {
                return Err(format!("seq {seq} has executed a service's output before output {expected}"));
            }
        } else {
            self.check_key(frame, applied, replica.events())?;
            if !(is_service && matches!(message_reject(replica.events()), Some(RateExceeded | UserDisabled))) {
                self.update_numbers(frame, replica.events(), session_state.event_count);
            }
        }
        self.compare(session, session_state.numbers, seq)
    }

    fn check_key(&mut self, frame: &SequencedFrame, applied: Applied, events: &[Event]) -> Result<(), String> {
        let is_reused = matches!(events, [Event::Rejected(event)] if event.reason == RejectReason::KeyReused);
        let (body, origin) = split(frame.command.body);
        let origin = origin.filter(|origin| origin.key() != CommandKey::default());
        let is_logoff = frame.command.template() == logoff_codec::SBE_TEMPLATE_ID;
        let Some(origin) = origin.filter(|_| !is_logoff) else {
            let is_valid = !is_reused && !matches!(applied, Applied::Repeated { .. });
            return if is_valid {
                Ok(())
            } else {
                Err(format!("seq {} has no key, but was treated as a duplicate", frame.seq))
            };
        };
        let (key, seq) = ((frame.command.session, origin.key()), frame.seq);
        let (is_first_use, is_valid) =
            match self.originals.get(&key).filter(|original| original.until_ns > frame.time_ns) {
                Some(original) if original.body == *body => {
                    let (number, outcome) =
                        (frame.command.number, Outcome { crc: frame.command.crc, ..original.outcome });
                    (false, events.is_empty() && applied == Applied::Repeated { number, outcome })
                }
                Some(_) => (false, is_reused),
                None => (true, applied == Applied::Command && !is_reused),
            };
        // A message that a limit has rejected leaves its key free.
        let is_limited = matches!(message_reject(events), Some(RateExceeded | Killed | UserDisabled | CustomerFrozen));
        if is_first_use && !is_limited {
            let outcome = Outcome::of(seq, frame.time_ns, 0, events);
            let until_ns = frame.time_ns + if origin.key_life() == 0 { KEY_LIFE_NS } else { origin.key_life() };
            self.originals.insert(key, OriginalCommand { until_ns, body: body.to_vec(), outcome });
        }
        let original_seq = || self.originals.get(&key).map(|original| original.outcome.seq);
        if is_valid {
            Ok(())
        } else {
            Err(format!("seq {seq} has the key of seq {:?}, and gave {applied:?}", original_seq()))
        }
    }

    /// Updates the model's sequence numbers. `last_event` is the number of the session's last event.
    fn update_numbers(&mut self, frame: &SequencedFrame, events: &[Event], last_event: u64) {
        let numbers = self.numbers.entry(frame.command.session).or_default();
        let (body, origin) = split(frame.command.body);
        numbers.next_in = origin.and_then(|origin| origin.next_in()).unwrap_or(numbers.next_in);
        let [Event::Administered(administered)] = events else { return };
        if administered.template == set_numbers_codec::SBE_TEMPLATE_ID {
            let fields = set_numbers_codec::SetNumbersDecoder::default();
            let fields = fields.wrap(ReadBuf::new(&body), MESSAGE_HEADER_BYTES, 0, 0);
            numbers.next_in = fields.next_in().unwrap_or(numbers.next_in);
            if fields.restarts() == Boolean::True {
                numbers.counts_from = last_event;
                self.restarted.insert(frame.command.session);
            }
        }
    }

    fn compare(&self, session: u32, actual: GatewayNumbers, seq: u64) -> Result<(), String> {
        let is_stale = self.generation > FIRST_GENERATION && !self.restarted.contains(&session);
        let expected = GatewayNumbers { is_stale, ..self.numbers.get(&session).copied().unwrap_or_default() };
        if actual == expected {
            return Ok(());
        }
        Err(format!("at seq {seq} session {session} has {actual:?}, but its gateway set {expected:?}"))
    }
}

/// Returns the reason for which a message was rejected, if it was.
fn message_reject(events: &[Event]) -> Option<RejectReason> {
    let [Event::Rejected(event)] = events else { return None };
    (event.template == publish_codec::SBE_TEMPLATE_ID).then_some(event.reason)
}

/// Splits a body into the command and the origin after its root block. The command keeps the bytes after the origin:
/// gateway fields, or a message's topic and payload.
fn split(body: &[u8]) -> (Cow<'_, [u8]>, Option<origin_codec::OriginDecoder<'_>>) {
    if let Some((_, root, rest)) = split_message(body)
        && let Some((origin_codec::SBE_TEMPLATE_ID, origin, trailer)) = split_message(rest)
        && origin.len() >= ORIGIN_BYTES
    {
        let origin = origin_codec::OriginDecoder::default().wrap(ReadBuf::new(origin), MESSAGE_HEADER_BYTES, 0, 0);
        return ([root, trailer].concat().into(), Some(origin));
    }
    (body.into(), None)
}

/// Returns the first message's template id, its header and root block, and the remaining bytes.
fn split_message(bytes: &[u8]) -> Option<(u16, &[u8], &[u8])> {
    let header = MessageHeader::read(bytes)?;
    let (message, rest) = bytes.split_at_checked(MESSAGE_HEADER_BYTES + usize::from(header.block_length))?;
    Some((header.template, message, rest))
}
