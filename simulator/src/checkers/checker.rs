//! The main checker. It follows the committed log with its own replica, and checks the clients' commands and the nodes'
//! results and acks against that replica.

use crate::actors::session_log::SessionLog;
use crate::checkers::cancel_on_disconnect::CancelOnDisconnectChecker;
use crate::checkers::committed_log::CommittedLog;
use crate::checkers::delivery::{open_session_name, open_session_user};
use crate::checkers::funds::{FundsChecker, TRANSFER_TEMPLATES};
use crate::checkers::idempotency::IdempotencyChecker;
use crate::checkers::issued_ids::IssuedIds;
use crate::checkers::users::UserChecker;
use crate::report::{Count, RunReport};
use engine::event::{Event, RejectReason};
use messages::durability::Durability;
use messages::outcome_kind::OutcomeKind;
use messages::{
    ReadBuf, amend_instrument_codec, define_asset_codec, define_instrument_codec, drop_copy_codec, event_codec,
    open_session_codec, outcome_codec, publish_codec, set_fees_codec, set_halt_codec, set_user_status_codec,
};
use sequencer::log::block::{HeaderHash, SealedBlock};
use sequencer::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader, SequencedFrame};
use sequencer::replica::{Applied, Replica};
use sequencer::session::names::SessionName;
use sequencer::session::users::{OPERATOR, User, UserName};
use std::collections::{BTreeMap, BTreeSet};

/// Identifies a command by session id and command number.
pub type CommandId = (u32, u64);

/// Follows the committed log, and records the first violated invariant.
pub struct Checker {
    durability: Durability,
    follower: Replica,
    last_header_hash: HeaderHash,
    /// Bodies that clients submitted under each id. Each id has one body, unless `relaxed` lost the log's tail and
    /// clients started over, or a client discarded its pending commands.
    submitted: BTreeMap<CommandId, Vec<Vec<u8>>>,
    /// Sessions whose client has closed and discarded its pending commands.
    discarding_sessions: BTreeSet<u32>,
    /// Seq of each acknowledged command.
    acked: BTreeMap<CommandId, u64>,
    /// Next command number of each session in the committed log, ignoring numbers closed by queries.
    next_numbers: BTreeMap<u32, u64>,
    /// Commands that an outcome query reported as not executed. They must never be executed later.
    closed: BTreeSet<CommandId>,
    /// Owner and last logged-on user of each session.
    users: BTreeMap<u32, (UserName, User)>,
    /// Sessions that have been announced to a client.
    announced_sessions: BTreeSet<u32>,
    cancel_on_disconnect: CancelOnDisconnectChecker,
    user_checker: UserChecker,
    idempotency: IdempotencyChecker,
    funds: FundsChecker,
    issued_ids: IssuedIds,
    /// Seq of each command that was a duplicate under an idempotency key.
    repeats: BTreeMap<CommandId, u64>,
    session_log: SessionLog,
    committed_log: CommittedLog,
    /// Number of events that each command caused for its own session.
    own_events: BTreeMap<CommandId, u32>,
    /// The state hash and the number of events of each committed frame; the first has seq 1.
    results: Vec<(u64, usize)>,
    /// State hashes of the live engine for the seqs that are not committed yet.
    live_hashes: BTreeMap<u64, u64>,
    /// The highest seq that a node has executed for its clients.
    executed: u64,
    violation: Option<String>,
}

impl Checker {
    /// Creates a checker for an empty log.
    pub fn new(durability: Durability) -> Self {
        Self {
            durability,
            follower: Replica::default(),
            last_header_hash: HeaderHash::default(),
            submitted: BTreeMap::new(),
            discarding_sessions: BTreeSet::new(),
            acked: BTreeMap::new(),
            next_numbers: BTreeMap::new(),
            closed: BTreeSet::new(),
            users: BTreeMap::new(),
            announced_sessions: BTreeSet::new(),
            cancel_on_disconnect: CancelOnDisconnectChecker::default(),
            user_checker: UserChecker::default(),
            idempotency: IdempotencyChecker::default(),
            funds: FundsChecker::default(),
            issued_ids: IssuedIds::default(),
            repeats: BTreeMap::new(),
            session_log: SessionLog::default(),
            committed_log: CommittedLog::default(),
            own_events: BTreeMap::new(),
            results: Vec::new(),
            live_hashes: BTreeMap::new(),
            executed: 0,
            violation: None,
        }
    }

    /// Resets the checker to the log of a recovered cluster. Ids issued in the abandoned history must not be reused.
    pub fn continue_from(&mut self, blocks: &[Vec<u8>]) {
        let Self { submitted, issued_ids, violation, .. } = std::mem::replace(self, Self::new(self.durability));
        (self.submitted, self.violation) = (submitted, violation);
        blocks.iter().for_each(|block| self.committed(block, &mut RunReport::default()));
        self.issued_ids.merge(issued_ids);
        let submitted = std::mem::take(&mut self.submitted);
        self.submitted = submitted.into_iter().filter(|(id, _)| self.is_committed(*id)).collect();
    }

    /// Returns the first violation.
    pub fn violation(&self) -> Option<&str> {
        self.violation.as_deref()
    }

    /// Records a violation, unless there already is one.
    pub fn report_violation(&mut self, description: impl FnOnce() -> String) {
        self.violation.get_or_insert_with(description);
    }

    /// Records a violation unless `condition` holds.
    pub fn require(&mut self, condition: bool, description: impl FnOnce() -> String) {
        if !condition {
            self.report_violation(description);
        }
    }

    /// Records the violation that another checker has found, if any.
    pub fn record(&mut self, result: Result<(), String>) {
        if let Err(description) = result {
            self.report_violation(|| description);
        }
    }

    /// Returns the durability of the run.
    pub fn durability(&self) -> Durability {
        self.durability
    }

    /// Returns the owner and the last logged-on user of each session.
    pub fn users(&self) -> &BTreeMap<u32, (UserName, User)> {
        &self.users
    }

    /// Returns the replica of the committed log.
    pub fn follower(&self) -> &Replica {
        &self.follower
    }

    /// Returns the highest seq that a node has executed for its clients, unless a crash has lost it.
    pub fn executed_seq(&self) -> u64 {
        self.executed
    }

    /// Returns the committed blocks and messages.
    pub fn committed_log(&self) -> &CommittedLog {
        &self.committed_log
    }

    /// Returns the committed events of each session.
    pub fn session_log(&self) -> &SessionLog {
        &self.session_log
    }

    /// Returns the header hash of the last committed block.
    pub fn last_header_hash(&self) -> HeaderHash {
        self.last_header_hash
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

    /// Checks a frame that a node has executed. `events` counts all its events, and `own_events` those for its sender.
    pub fn executed(&mut self, frame: &SequencedFrame, applied: Applied, events: usize, own_events: u32) {
        let seq = frame.seq;
        if let Some((_, count)) = self.result(seq) {
            self.require(events == count, || format!("seq {seq} caused {count} events, the live node has {events}"));
        }
        // A deposed leader may execute a frame that the new leader has already executed.
        if let Applied::SessionOpened { session, epoch: 1, .. } = applied
            && seq > self.executed
        {
            let is_new = !self.announced_sessions.contains(&session);
            self.require(is_new, || format!("session {session} was given to two clients"));
        }
        self.executed = self.executed.max(seq);
        self.record_repeat(frame, applied);
        self.own_events.insert((frame.command.session, frame.command.number), own_events);
    }

    fn record_repeat(&mut self, frame: &SequencedFrame, applied: Applied) {
        if let Applied::Repeated { number, .. } = applied {
            self.repeats.insert((frame.command.session, number), frame.seq);
        }
    }

    fn result(&self, seq: u64) -> Option<(u64, usize)> {
        self.results.get(seq.checked_sub(1)? as usize).copied()
    }

    /// Returns the number of events that a command caused for its own session.
    pub fn own_events(&self, id: CommandId) -> u32 {
        self.own_events.get(&id).copied().unwrap_or(0)
    }

    /// Runs the checks that apply once the venue has settled.
    pub fn settled(&mut self) {
        if let Err(description) = self.user_checker.check_end(&self.follower) {
            self.report_violation(|| description);
        }
    }

    /// Checks the funds of a replica, if it is at the end of the committed log.
    pub fn audit_funds(&mut self, replica: &Replica, name: &str) {
        if replica.position() == self.follower.position()
            && let Err(description) = self.funds.audit(replica.engine())
        {
            self.report_violation(|| format!("in {name}, {description}"));
        }
    }

    /// Compares a node's state hash with the follower's at `seq`, now or once `seq` is committed.
    pub fn check_state_hash(&mut self, seq: u64, state_hash: u64) {
        match self.result(seq) {
            Some((hash, _)) => self.compare_hashes(seq, state_hash, hash),
            None => drop(self.live_hashes.insert(seq, state_hash)),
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
        let block = match SealedBlock::read(bytes) {
            Ok(block) => block,
            Err(error) => return self.report_violation(|| format!("a block cannot be read: {error:?}")),
        };
        let chained = block.previous == self.last_header_hash;
        self.require(chained, || format!("block {} does not follow the one before it", block.index));
        self.last_header_hash = block.hash;
        for frame in block.frames() {
            match frame {
                Ok(frame) => self.apply_committed(&frame),
                Err(error) => {
                    return self
                        .report_violation(|| format!("a frame of block {} cannot be read: {error:?}", block.index));
                }
            }
        }
        self.committed_log.add_block(bytes);
        report.add(Count::FundsAudits, std::mem::take(&mut self.funds.audits));
        report.add(Count::Deficits, std::mem::take(&mut self.funds.deficits));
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
        if let Err(description) = self.issued_ids.executed(applied, self.follower.events()) {
            self.report_violation(|| description);
        }
        if let Err(description) = self.funds.executed(frame, &self.follower) {
            self.report_violation(|| description);
        }
        self.session_log.record(frame, &self.follower);
        self.committed_log.add_frame(frame, &self.follower);
        self.check_roles(frame);
        let hash = self.follower.state_hash();
        self.results.push((hash, self.follower.events().len()));
        self.record_repeat(frame, applied);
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

    /// Checks that administration, transfers and publishing need their roles, and that nothing else is denied. The
    /// delivery checker covers drop copies.
    fn check_roles(&mut self, frame: &SequencedFrame) {
        let (session, template) = (frame.command.session, frame.command.template());
        let Some((_, user)) = self.users.get(&session) else { return };
        let events = self.follower.events();
        let denied = events.iter().any(is_denial);
        let admin_templates = define_instrument_codec::SBE_TEMPLATE_ID..=set_halt_codec::SBE_TEMPLATE_ID;
        let is_admin_command = admin_templates.contains(&template)
            || template == messages::set_instrument_rules_extended_codec::SBE_TEMPLATE_ID
            || [set_user_status_codec::SBE_TEMPLATE_ID, amend_instrument_codec::SBE_TEMPLATE_ID].contains(&template)
            || (define_asset_codec::SBE_TEMPLATE_ID..=set_fees_codec::SBE_TEMPLATE_ID).contains(&template);
        let lacks_role = is_admin_command && !user.roles.get_administer()
            || (TRANSFER_TEMPLATES.contains(&template)
                || template == messages::set_customer_status_codec::SBE_TEMPLATE_ID)
                && !user.roles.get_treasury()
            || template == publish_codec::SBE_TEMPLATE_ID && !user.roles.get_publish();
        let is_executed = frame.command.number != 0 && !matches!(events, [Event::Rejected(_)]);
        self.require(!(lacks_role && is_executed), || {
            format!("session {session} executed template {template} without the role")
        });
        let may_be_denied = lacks_role || template == drop_copy_codec::SBE_TEMPLATE_ID;
        self.require(may_be_denied || !denied, || format!("session {session} was denied a permitted command"));
    }

    /// Checks that an event is sent only after release, and that a command's response always has the same seq.
    pub fn check_event(&mut self, bytes: &[u8]) {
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

    /// Checks the state that a single node has recovered from the disk.
    pub fn recovered(&mut self, replica: &Replica) {
        let (position, expected) = (replica.position(), self.follower.position());
        self.require(position == expected, || format!("recovered at {position:?}, committed is {expected:?}"));
        self.audit_funds(replica, "the recovered node");
        self.compare_hashes(expected.seq, replica.state_hash(), self.follower.state_hash());
        if self.durability == Durability::Relaxed {
            self.acked.retain(|_, seq| *seq <= expected.seq);
            self.repeats.retain(|_, seq| *seq <= expected.seq);
        }
        let lost = self.acked.iter().find(|(_, seq)| **seq > expected.seq).map(|(id, _)| *id);
        self.require(lost.is_none(), || format!("command {lost:?} was acknowledged and is lost"));
        self.live_hashes.clear();
        self.executed = expected.seq;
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
