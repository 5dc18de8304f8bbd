//! A session that publishes, sends and repeats requests, and replies to everyone's, perhaps twice.

use crate::checkers::checker::Checker;
use crate::checkers::committed_log::CommittedLog;
use crate::checkers::reads::is_same;
use crate::context::Context;
use crate::environment::random::Random;
use crate::environment::transport::SimulatedLink;
use crate::report::Count;
use client::config::Claim;
use client::error::Error;
use client::event_queue::Reservation;
use client::link::Slot;
use client::publish::{Response, acknowledged, encode, text_key};
use client::reader::{Message, Output, Position, ReadError, ReadId};
use client::wait::{Goal, Wait};
use messages::administered_codec;
use messages::durability::Durability;
use sequencer::log::publish::Publish;

const TOPIC: &str = "ask";
const REQUESTS_ONE_IN: u64 = 15;
const PUBLISHES_ONE_IN: u64 = 15;
const ABANDONS_ONE_IN: u64 = 500;
const REQUESTS_MAX: usize = 6;
/// The number of recent keys among which a request is repeated.
const KEYS_REPEATED: usize = 4;
/// Longer than a piece of a record.
const PAYLOAD_BYTES_MAX: u64 = 420;
const REPLY_DELAY_NS_MAX: i64 = 20_000_000;

struct PendingRequest {
    id: ReadId,
    key: u64,
    /// The wait for its ack.
    call: Option<(Wait, Reservation)>,
    seq: u64,
}

/// A reply that a request has got.
struct Exchange {
    session: u32,
    key: u64,
    seq: u64,
    reply: Message<'static>,
}

#[derive(Default)]
pub struct Requester {
    pub slot: Option<Slot>,
    /// The position after the last message that was acknowledged, which a `relaxed` node may yet lose.
    pub acknowledged: Option<Position>,
    session: u32,
    keys: Vec<u64>,
    pending: Vec<PendingRequest>,
    exchanges: Vec<Exchange>,
    /// The seq from which it has not seen the log's requests.
    next_seq: u64,
    /// The time, the request and the recipient of each reply that it will send.
    replies: Vec<(i64, u64, u32)>,
}

impl Requester {
    pub fn step(&mut self, link: &mut SimulatedLink, random: &mut Random, context: &mut Context, is_active: bool) {
        let now_ns = context.client_clock_ns();
        let slot = *self.slot.get_or_insert_with(|| {
            let slot = link.add_session(Claim::new(random.next_u64()), None);
            link.log_on(slot, now_ns).map(|()| slot).expect("the link is open")
        });
        self.plan_replies(random, context);
        let result = self.receive(link, slot, random, context, is_active);
        match result.and_then(|()| if is_active { self.send(link, slot, random, context) } else { Ok(()) }) {
            Ok(()) => {}
            Err(Error::Disconnected(_) | Error::NoResponse(_) | Error::OutcomeUnknown { .. }) => {}
            Err(_) => self.end_session(link, slot),
        }
    }

    /// Gives up a session that has ended, or has lost commands.
    fn end_session(&mut self, link: &mut SimulatedLink, slot: Slot) {
        self.pending.drain(..).for_each(|request| link.end_read(request.id));
        link.remove_session(slot);
        (self.slot, self.keys) = (None, Vec::new());
    }

    /// Takes the requests from the committed log, so that a reply can overtake its request's ack.
    fn plan_replies(&mut self, random: &mut Random, context: &Context) {
        let log = context.checker.committed_log();
        let messages = log.messages_from(std::mem::replace(&mut self.next_seq, log.last_seq() + 1));
        for request in messages.iter().filter(|message| message.topic == TOPIC && message.reply_to == 0) {
            for _ in 0..random.below(3) {
                let delay_ns = if random.one_in(2) { 0 } else { random.between(0, REPLY_DELAY_NS_MAX) };
                self.replies.push((context.now_ns + delay_ns, request.seq, request.session));
            }
        }
    }

    fn send(
        &mut self,
        link: &mut SimulatedLink,
        slot: Slot,
        random: &mut Random,
        context: &mut Context,
    ) -> Result<(), Error> {
        let now_ns = context.client_clock_ns();
        if !link.is_writable(slot, now_ns)? {
            return Ok(());
        }
        self.session = link.session(slot).logon()?.session;
        for (_, reply_to, recipient) in self.replies.extract_if(.., |(due_ns, ..)| *due_ns <= context.now_ns) {
            let payload = &random.next_u64().to_le_bytes();
            link.push_body(slot, &encoded(Publish { topic: TOPIC, payload, reply_to, recipient }))?;
        }
        if random.one_in(PUBLISHES_ONE_IN) {
            let payload = &vec![random.next_u64() as u8; random.below(PAYLOAD_BYTES_MAX) as usize];
            let topic = if random.one_in(2) { "a" } else { "b" };
            link.push_body(slot, &encoded(Publish { topic, payload, ..Publish::default() }))?;
        }
        if self.pending.len() < REQUESTS_MAX && random.one_in(REQUESTS_ONE_IN) {
            let repeated = random.pick(&self.keys[self.keys.len().saturating_sub(KEYS_REPEATED)..]);
            let repeated =
                repeated.filter(|_| random.one_in(3)).inspect(|_| context.report.count(Count::RequestsRepeated));
            let (key, mut body) = (repeated.unwrap_or(random.next_u64() | 1), Vec::new());
            let payload = &key.to_le_bytes();
            encode(TOPIC, payload, text_key(payload).map(|key| (key, 0)), &mut body).expect("the message is valid");
            let id = link.expect_reply(slot, TOPIC)?;
            let Some(number) = link.push_body(slot, &body)? else {
                link.end_read(id);
                return Ok(());
            };
            let reservation = link.reserve(slot, number);
            let wait = Wait::new(Goal::Response(slot, reservation), link.config().timeout_ns, now_ns);
            self.pending.push(PendingRequest { id, key, call: Some((wait, reservation)), seq: 0 });
            self.keys.push(key);
        }
        link.flush();
        Ok(())
    }

    fn receive(
        &mut self,
        link: &mut SimulatedLink,
        slot: Slot,
        random: &mut Random,
        context: &mut Context,
        is_active: bool,
    ) -> Result<(), Error> {
        for index in (0..self.pending.len()).rev() {
            let result = self.advance(index, link, slot, context);
            if result != Ok(false) || is_active && random.one_in(ABANDONS_ONE_IN) {
                let request = self.pending.remove(index);
                request.call.inspect(|(_, reservation)| link.release(slot, *reservation));
                link.end_read(request.id);
            }
            result?;
        }
        let count = link.poll(slot, usize::MAX, context.client_clock_ns())?;
        let epoch = link.session(slot).logon().map_or(0, |logon| logon.relaxed_epoch);
        link.take(slot, count, |row, _| {
            if epoch != 0 && u16::from(row.kind) == administered_codec::SBE_TEMPLATE_ID {
                let (next_seq, time_ns) = (row.seq + 1, Some(row.time_ns));
                self.acknowledged = Some(Position { next_seq, epoch, time_ns, ..Position::default() });
            }
        });
        Ok(())
    }

    /// Takes a request's ack or its reply, as a blocking client does. Returns true once the request has ended.
    fn advance(
        &mut self,
        index: usize,
        link: &mut SimulatedLink,
        slot: Slot,
        context: &mut Context,
    ) -> Result<bool, Error> {
        let (request, now_ns) = (&mut self.pending[index], context.client_clock_ns());
        if let Some((wait, reservation)) = &mut request.call {
            if !wait.check(link, now_ns)? {
                return Ok(false);
            }
            let mut response = None;
            link.take_reserved(slot, *reservation, |row, _| response = response.or(Response::of(row).map(|_| *row)));
            request.call = None;
            let Ok((seq, is_new)) = acknowledged(response.as_ref()) else { return Ok(true) };
            request.seq = seq;
            link.await_reply(request.id, seq, is_new, now_ns);
        }
        if !link.poll_read(request.id, now_ns) {
            return Ok(false);
        }
        match link.take_read(request.id) {
            Ok(Some(Output::Reply(reply))) => {
                context.report.count(Count::RepliesRead);
                self.exchanges.push(Exchange { session: self.session, key: request.key, seq: request.seq, reply });
            }
            Err(ReadError::Client(Error::Disconnected(_))) if link.session(slot).is_closed() => {}
            Err(ReadError::Client(error @ (Error::LogLost(_) | Error::TakenOver(_) | Error::LogonRefused(_))))
                if link.session(slot).has_failed() =>
            {
                return Err(error);
            }
            other => context.checker.report_violation(|| format!("the request of seq {} has {other:?}", request.seq)),
        }
        Ok(true)
    }

    pub fn unsettled(&self, log: &CommittedLog) -> Option<String> {
        self.pending.iter().find_map(|PendingRequest { call, seq, .. }| match call {
            Some(_) => Some("the ack of a request".into()),
            None => log.first_reply(self.session, *seq).map(|reply| format!("seq {}, a reply to {seq}", reply.seq)),
        })
    }

    /// Checks that each request has got its first reply, unless a `relaxed` node has lost either.
    pub fn check(&self, checker: &mut Checker) {
        for Exchange { session, key, seq, reply } in &self.exchanges {
            let log = checker.committed_log();
            let has_request = log.message(*seq).is_some_and(|it| it.payload == key.to_le_bytes());
            let has_reply = log.message(reply.seq).is_some_and(|logged| is_same(reply, logged));
            let first = log.first_reply(*session, *seq).map(|first| first.seq);
            let is_valid = match has_request && has_reply {
                true => first == Some(reply.seq),
                false => checker.durability() == Durability::Relaxed,
            };
            checker.require(is_valid, || {
                format!("seq {seq} got the reply of seq {}, but its first is {first:?}", reply.seq)
            });
        }
    }
}

fn encoded(message: Publish) -> Vec<u8> {
    let mut body = vec![0; message.encoded_bytes()];
    message.write(&mut body);
    body
}
