//! The main checker. It sees everything that a node receives, writes and sends, and follows the committed log with its
//! own replica.

use crate::actors::logon::frames;
use crate::actors::session_log::SessionLog;
use crate::checkers::cancel_on_disconnect::CancelOnDisconnectChecker;
use crate::checkers::delivery::{DeliveryChecker, open_session_name, open_session_user, subscriber_of};
use crate::checkers::idempotency::IdempotencyChecker;
use crate::checkers::in_flight::InFlightChecker;
use crate::checkers::refusals::RefusalChecker;
use crate::checkers::users::UserChecker;
use crate::coverage;
use crate::report::{Count, RunReport};
use engine::event::{Event, RejectReason};
use messages::durability::Durability;
use messages::outcome_kind::OutcomeKind;
use messages::{
    ReadBuf, copy_to_codec, define_instrument_codec, drop_copy_codec, event_codec, open_session_codec, outcome_codec,
    refused_codec, set_halt_codec, set_user_status_codec,
};
use sequencer::ingress::intake::{Attached, ConnectionId, Verdict};
use sequencer::log::block::{HeaderHash, SealedBlock};
use sequencer::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader, SequencedFrame};
use sequencer::replica::{Applied, Replica};
use sequencer::sequencer::CheckedCommand;
use sequencer::session::names::SessionName;
use sequencer::session::outcome::Outcome;
use sequencer::session::users::{OPERATOR, User, UserName};
use std::collections::{BTreeMap, BTreeSet};

/// Identifies a command by session id and command number.
pub type CommandId = (u32, u64);

/// Observes a node, and records the first violated invariant.
pub struct Checker {
    durability: Durability,
    follower: Replica,
    last_header: HeaderHash,
    /// Bodies that clients submitted under each id. There is one, unless `relaxed` lost the log's tail and clients
    /// started over, or a client discarded its pending commands.
    submitted: BTreeMap<CommandId, Vec<Vec<u8>>>,
    /// Sessions whose client has closed and discarded its pending commands.
    discarding_sessions: BTreeSet<u32>,
    /// Seq of each acknowledged command.
    acked: BTreeMap<CommandId, u64>,
    /// Next command number of each session in the committed log, ignoring numbers closed by queries.
    next_numbers: BTreeMap<u32, u64>,
    closed: BTreeSet<CommandId>,
    /// Owner and last logged-on user of each session.
    users: BTreeMap<u32, (UserName, User)>,
    /// Sessions that have been announced to a client.
    announced_sessions: BTreeSet<u32>,
    delivery: DeliveryChecker,
    refusals: RefusalChecker,
    in_flight: InFlightChecker,
    cancel_on_disconnect: CancelOnDisconnectChecker,
    user_checker: UserChecker,
    idempotency: IdempotencyChecker,
    /// Seq of each command that was a duplicate under an idempotency key.
    repeats: BTreeMap<CommandId, u64>,
    session_log: SessionLog,
    /// Number of events that each command caused for its own session.
    own_events: BTreeMap<CommandId, u32>,
    /// State hashes by seq: of the committed log, and of the live engine where that is ahead.
    committed_hashes: BTreeMap<u64, u64>,
    live_hashes: BTreeMap<u64, u64>,
    /// Number of events of each committed frame that the live node has not executed yet.
    event_counts: BTreeMap<u64, usize>,
    /// The live node's last executed seq; `epoch` is the log's epoch then, which a restarted node must raise.
    executed: u64,
    epoch: u32,
    epoch_must_rise: bool,
    violation: Option<String>,
}

impl Checker {
    /// Creates a checker for an empty log.
    pub fn new(durability: Durability) -> Self {
        Self {
            durability,
            follower: Replica::default(),
            last_header: HeaderHash::default(),
            submitted: BTreeMap::new(),
            discarding_sessions: BTreeSet::new(),
            acked: BTreeMap::new(),
            next_numbers: BTreeMap::new(),
            closed: BTreeSet::new(),
            users: BTreeMap::new(),
            announced_sessions: BTreeSet::new(),
            delivery: DeliveryChecker::default(),
            refusals: RefusalChecker::default(),
            in_flight: InFlightChecker::default(),
            cancel_on_disconnect: CancelOnDisconnectChecker::default(),
            user_checker: UserChecker::default(),
            idempotency: IdempotencyChecker::default(),
            repeats: BTreeMap::new(),
            session_log: SessionLog::default(),
            own_events: BTreeMap::new(),
            committed_hashes: BTreeMap::new(),
            live_hashes: BTreeMap::new(),
            event_counts: BTreeMap::new(),
            executed: 0,
            epoch: 0,
            epoch_must_rise: true,
            violation: None,
        }
    }

    /// Returns the first violation.
    pub fn violation(&self) -> Option<&str> {
        self.violation.as_deref()
    }

    /// Records a violation, unless there already is one.
    pub fn report_violation(&mut self, description: impl FnOnce() -> String) {
        self.violation.get_or_insert_with(description);
    }

    fn require(&mut self, condition: bool, description: impl FnOnce() -> String) {
        if !condition {
            self.report_violation(description);
        }
    }

    /// Returns the replica of the committed log.
    pub fn follower(&self) -> &Replica {
        &self.follower
    }

    /// Returns the simulated recorder.
    pub fn session_log(&self) -> &SessionLog {
        &self.session_log
    }

    /// Returns the header hash of the last committed block.
    pub fn last_header(&self) -> HeaderHash {
        self.last_header
    }

    /// Returns true if a command is in the committed log.
    pub fn is_committed(&self, (session, number): CommandId) -> bool {
        // The follower's session table cannot be used: a disabled user's session may have expired.
        self.next_numbers.get(&session).is_some_and(|next| number < *next) || self.closed.contains(&(session, number))
    }

    /// Records that a session's client discarded its pending commands, and may reuse their numbers.
    pub fn pending_discarded(&mut self, session: u32) {
        self.discarding_sessions.insert(session);
    }

    /// Records a command that a client submitted.
    pub fn submitted(&mut self, id: CommandId, body: &[u8]) {
        let bodies = self.submitted.entry(id).or_default();
        if !bodies.iter().any(|known| known == body) {
            bodies.push(body.to_vec());
        }
        let may_differ = self.durability == Durability::Relaxed || self.discarding_sessions.contains(&id.0);
        let has_single_body = bodies.len() == 1 || may_differ;
        self.require(has_single_body, || format!("command {id:?} was given two bodies by its client"));
    }

    /// Checks a frame that the live node executed.
    pub fn executed(&mut self, frame: &SequencedFrame, applied: Applied, events: &[Event], report: &mut RunReport) {
        let (seq, last) = (frame.seq, self.executed);
        self.require(seq == last + 1, || format!("seq {seq} was executed after {last}"));
        self.executed = seq;
        self.check_epoch(frame.epoch);
        if let Some(count) = self.event_counts.remove(&seq) {
            let live = events.len();
            self.require(live == count, || format!("seq {seq} caused {count} events, the live node has {live}"));
        }
        if let Applied::SessionOpened { session, epoch: 1, .. } = applied {
            let is_new = !self.announced_sessions.contains(&session);
            self.require(is_new, || format!("session {session} was given to two clients"));
        }
        if let Applied::Queried { outcome, .. } = &applied {
            Self::count_query(outcome, report);
        }
        if let Applied::Repeated { number, .. } = applied {
            self.repeats.insert((frame.command.session, number), seq);
        }
        coverage::executed(frame, applied, events, report);
        if applied == Applied::Command && events.is_empty() {
            return self.report_violation(|| format!("the command with seq {seq} caused no event"));
        }
        let copied = self.delivery.copied;
        match self.delivery.executed(frame, applied, events) {
            Ok(own) => drop(self.own_events.insert((frame.command.session, frame.command.number), own)),
            Err(description) => self.report_violation(|| description),
        }
        report.add(Count::CopiesTold, self.delivery.copied - copied);
    }

    /// Returns the number of events that a command caused for its own session.
    pub fn own_events(&self, id: CommandId) -> u32 {
        self.own_events.get(&id).copied().unwrap_or(0)
    }

    /// Records a stamped logon.
    pub fn attached(&mut self, connection: ConnectionId, attached: &Attached) {
        self.delivery.expect(attached.session, attached.epoch, connection);
    }

    /// Records that a logon moved to this connection.
    pub fn moved(&mut self, connection: ConnectionId, session: u32) {
        self.delivery.moved(connection, session);
    }

    /// Checks the intake's verdict on a command. `is_only_connection` is true if there is no other connection.
    pub fn on_command(&mut self, connection: ConnectionId, command: &CheckedCommand, is_only_connection: bool) {
        self.refusals.on_command(connection, command);
        if command.verdict == Verdict::Stamp && self.durability == Durability::Fsync {
            let user = self.users.get(&command.session).map_or(OPERATOR, |(_, user)| user.name);
            if let Err(description) = self.in_flight.stamped(user, connection, command.length, is_only_connection) {
                self.report_violation(|| description);
            }
        }
    }

    /// Records that the open block was handed to the disk.
    pub fn write_started(&mut self) {
        self.in_flight.write_started();
    }

    /// Records that a connection is gone and its id may be reused.
    pub fn gone(&mut self, connection: ConnectionId) {
        self.delivery.forget(connection);
        self.refusals.forget(connection);
    }

    /// Checks, at the end of a duty cycle, that all events and refusals have been sent.
    pub fn check_all_sent(&mut self) {
        if let Err(description) =
            self.delivery.check_none_outstanding().and_then(|()| self.refusals.check_none_outstanding())
        {
            self.report_violation(|| description);
        }
    }

    /// Runs the checks that apply once the venue has settled.
    pub fn settled(&mut self) {
        if let Err(description) = self.user_checker.check_end(&self.follower) {
            self.report_violation(|| description);
        }
    }

    fn check_epoch(&mut self, epoch: u32) {
        let last = self.epoch;
        let is_valid_epoch = if self.epoch_must_rise { epoch > last } else { epoch == last };
        self.require(is_valid_epoch, || format!("epoch {epoch} of the log follows epoch {last}"));
        (self.epoch, self.epoch_must_rise) = (epoch, false);
    }

    /// Compares the live node's state hash with the follower's at `seq`, now or once that is committed.
    pub fn check_state_hash(&mut self, seq: u64, state_hash: u64) {
        match self.committed_hashes.get(&seq).copied() {
            Some(hash) => self.compare_hashes(seq, state_hash, hash),
            None if seq > self.follower.position().seq => drop(self.live_hashes.insert(seq, state_hash)),
            None => {}
        }
    }

    fn compare_hashes(&mut self, seq: u64, live: u64, committed: u64) {
        let description =
            || format!("at seq {seq} the live engine's hash is {live:016x}, a follower's {committed:016x}");
        self.require(live == committed, description);
    }

    /// Checks and executes a committed block.
    pub fn committed(&mut self, bytes: &[u8], report: &mut RunReport) {
        report.count(Count::Blocks);
        self.in_flight.committed();
        let block = match SealedBlock::read(bytes) {
            Ok(block) => block,
            Err(error) => return self.report_violation(|| format!("a block cannot be read: {error:?}")),
        };
        let chained = block.previous == self.last_header;
        self.require(chained, || format!("block {} does not follow the one before it", block.index));
        self.last_header = block.hash;
        self.committed_hashes.clear();
        for frame in block.frames() {
            match frame {
                Ok(frame) => self.apply_committed(&frame),
                Err(error) => {
                    return self
                        .report_violation(|| format!("a frame of block {} cannot be read: {error:?}", block.index));
                }
            }
        }
        report.mix_into_trace(self.follower.state_hash());
    }

    fn apply_committed(&mut self, frame: &SequencedFrame) {
        let (seq, last) = (frame.seq, self.follower.position());
        self.require(seq == last.seq + 1, || format!("seq {seq} follows {}", last.seq));
        self.require(frame.time_ns >= last.time_ns, || format!("time goes backwards at seq {seq}"));
        if frame.command.session != 0 && frame.command.number != 0 {
            self.check_command(frame);
        }
        if frame.command.session == 0 && frame.command.template() == open_session_codec::SBE_TEMPLATE_ID {
            self.check_user(frame.command.body);
        }
        let applied = match self.follower.apply(frame) {
            Ok(applied) => applied,
            Err(error) => return self.report_violation(|| format!("seq {seq} cannot be executed: {error:?}")),
        };
        if let Applied::Queried { number, outcome } = applied
            && outcome.kind == OutcomeKind::NotExecuted
        {
            self.closed.insert((frame.command.session, number));
        }
        if let Err(description) = self.cancel_on_disconnect.executed(frame, applied, &self.follower) {
            self.report_violation(|| description);
        }
        if let Err(description) = self.user_checker.executed(frame, applied, &self.follower) {
            self.report_violation(|| description);
        }
        if let Err(description) = self.idempotency.executed(frame, applied, &self.follower) {
            self.report_violation(|| description);
        }
        self.session_log.record(frame, &self.follower);
        self.check_roles(frame);
        let hash = self.follower.state_hash();
        self.committed_hashes.insert(seq, hash);
        if seq > self.executed {
            self.event_counts.insert(seq, self.follower.events().len());
        }
        if let Some(live) = self.live_hashes.remove(&seq) {
            self.compare_hashes(seq, live, hash);
        }
    }

    /// Checks that each session's commands are in the log in order, once, and unaltered.
    fn check_command(&mut self, frame: &SequencedFrame) {
        let (session, number) = (frame.command.session, frame.command.number);
        let mut next = *self.next_numbers.entry(session).or_insert(1);
        while self.closed.contains(&(session, next)) {
            next += 1;
        }
        self.require(number == next, || format!("command {number} of session {session} follows {}", next - 1));
        self.next_numbers.insert(session, number + 1);
        let bodies = self.submitted.get(&(session, number));
        let was_submitted = bodies.is_some_and(|bodies| bodies.iter().any(|body| body == frame.command.body));
        self.require(was_submitted, || {
            format!("command {number} of session {session} differs from what its client sent")
        });
    }

    /// Checks that only the owner or the operator logs on to a session, and that a user's session names are unique.
    fn check_user(&mut self, body: &[u8]) {
        let buffer = ReadBuf::new(body);
        let fields = open_session_codec::OpenSessionDecoder::default().wrap(buffer, MESSAGE_HEADER_BYTES, 0, 0);
        let (session, user) = (fields.session(), open_session_user(body));
        let (owner, last) = self.users.entry(session).or_insert((user.name, user));
        *last = user;
        let is_allowed = user.name == *owner || user.name == OPERATOR;
        self.require(is_allowed, || format!("session {session} was given to another user"));
        let name = open_session_name(body);
        let is_taken = name[0] != 0 && self.is_name_taken(session, user.name, &name);
        self.require(!is_taken, || format!("session {session} was given the name of another session of its user"));
    }

    fn is_name_taken(&self, session: u32, owner: UserName, name: &SessionName) -> bool {
        let mut all = self.follower.sessions().iter();
        all.any(|(id, other)| id != session && other.owner == owner && other.name.as_deref() == Some(name))
    }

    /// Checks that administration needs the role and nothing else is denied. The delivery checker covers drop copies.
    fn check_roles(&mut self, frame: &SequencedFrame) {
        let (session, template) = (frame.command.session, frame.command.template());
        let Some((_, user)) = self.users.get(&session) else { return };
        let events = self.follower.events();
        let denied = events.iter().any(is_denial);
        let admin_templates = define_instrument_codec::SBE_TEMPLATE_ID..=set_halt_codec::SBE_TEMPLATE_ID;
        let is_admin_command =
            admin_templates.contains(&template) || template == set_user_status_codec::SBE_TEMPLATE_ID;
        let lacks_role = is_admin_command && !user.roles.get_administer();
        let is_executed = frame.command.number != 0 && !matches!(events, [Event::Rejected(_)]);
        self.require(!(lacks_role && is_executed), || {
            format!("session {session} executed template {template} without the role")
        });
        let may_be_denied = lacks_role || template == drop_copy_codec::SBE_TEMPLATE_ID;
        self.require(may_be_denied || !denied, || format!("session {session} was denied a permitted command"));
    }

    /// Checks a message that the node sends to a client.
    pub fn on_sent(&mut self, connection: ConnectionId, message: &[u8]) {
        let mut subscriber = 0;
        for frame in frames(message) {
            match MessageHeader::read(frame).map(|header| header.template) {
                Some(copy_to_codec::SBE_TEMPLATE_ID) => subscriber = subscriber_of(frame),
                Some(event_codec::SBE_TEMPLATE_ID) => {
                    self.check_event(connection, frame, std::mem::take(&mut subscriber))
                }
                Some(refused_codec::SBE_TEMPLATE_ID) => self.refusals.on_sent(connection),
                _ => {}
            }
        }
    }

    /// Checks that an event is sent only after release, and that a command's response always has the same seq.
    /// `subscriber` is the drop copy subscriber, or 0.
    fn check_event(&mut self, connection: ConnectionId, bytes: &[u8], subscriber: u32) {
        if let Err(description) = self.delivery.on_sent(connection, bytes, subscriber) {
            self.report_violation(|| description);
        }
        let event = event_codec::EventDecoder::default().wrap(ReadBuf::new(bytes), MESSAGE_HEADER_BYTES, 0, 0);
        let (session, number) = (event.session(), event.number());
        let seq = self.repeats.get(&(session, number)).copied().unwrap_or(event.seq());
        let committed = self.follower.position().seq;
        let released = self.durability == Durability::Relaxed || seq <= committed;
        self.require(released, || format!("seq {seq} was sent when only {committed} was committed"));
        if number == 0 {
            self.announced_sessions.insert(session);
        } else if event.flags().get_last() && !is_forgotten(bytes) {
            let first = *self.acked.entry((session, number)).or_insert(seq);
            self.require(first == seq, || {
                format!("command {number} of session {session} was acknowledged as seq {first}, then as {seq}")
            });
        }
    }

    fn count_query(outcome: &Outcome, report: &mut RunReport) {
        report.count(Count::Queries);
        if outcome.kind == OutcomeKind::NotExecuted {
            report.count(Count::Closed);
        }
    }

    /// Checks the state that a node has recovered from the disk.
    pub fn recovered(&mut self, replica: &Replica) {
        let (position, expected) = (replica.position(), self.follower.position());
        self.require(position == expected, || format!("recovered at {position:?}, committed is {expected:?}"));
        self.compare_hashes(expected.seq, replica.state_hash(), self.follower.state_hash());
        if self.durability == Durability::Relaxed {
            self.acked.retain(|_, seq| *seq <= expected.seq);
            self.repeats.retain(|_, seq| *seq <= expected.seq);
        }
        let lost = self.acked.iter().find(|(_, seq)| **seq > expected.seq).map(|(id, _)| *id);
        self.require(lost.is_none(), || format!("command {lost:?} was acknowledged and is lost"));
        self.delivery.recovered(replica, &self.users);
        (self.refusals, self.in_flight) = Default::default();
        self.live_hashes.clear();
        self.event_counts.clear();
        (self.executed, self.epoch, self.epoch_must_rise) = (expected.seq, expected.epoch, true);
    }
}

fn is_denial(event: &Event) -> bool {
    matches!(event, Event::Rejected(rejected) if rejected.reason == RejectReason::NotAllowed)
}

/// Returns true if the event is an `Outcome` of kind `Forgotten`, which does not carry the command's seq.
fn is_forgotten(event: &[u8]) -> bool {
    let Some(body) = event.get(MESSAGE_HEADER_BYTES + event_codec::SBE_BLOCK_LENGTH as usize..) else { return false };
    let is_outcome = MessageHeader::read(body).is_some_and(|header| header.template == outcome_codec::SBE_TEMPLATE_ID);
    let fields = outcome_codec::OutcomeDecoder::default().wrap(ReadBuf::new(body), MESSAGE_HEADER_BYTES, 0, 0);
    is_outcome && fields.kind() == OutcomeKind::Forgotten
}
