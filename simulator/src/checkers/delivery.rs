//! Checks that each connection is sent exactly the right events, in order, against an independent model of routes and
//! drop copies.

use engine::event::Event;
use messages::boolean::Boolean;
use messages::open_session_codec::OpenSessionDecoder;
use messages::session_end::SessionEnd;
use messages::{
    ReadBuf, SBE_SCHEMA_VERSION, accepted_codec, copy_to_codec, drop_copy_codec, event_codec, open_session_codec,
    trade_busted_codec,
};
use sequencer::ingress::intake::ConnectionId;
use sequencer::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader, SequencedFrame};
use sequencer::replica::{Applied, Replica};
use sequencer::session::names::SessionName;
use sequencer::session::users::{User, UserName};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// An event as sent to one connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExpectedEvent {
    seq: u64,
    index: u32,
    session: u32,
    /// The drop copy subscriber; 0 for the original.
    subscriber: u32,
    number: u64,
    last: bool,
}

/// Model of the events that each connection must be sent.
#[derive(Default)]
pub struct DeliveryChecker {
    /// Connection of each session.
    routes: BTreeMap<u32, ConnectionId>,
    /// Logons that are stamped and not yet executed, by session and its epoch.
    logons: BTreeMap<(u32, u32), ConnectionId>,
    /// Drop copy subscriptions as pairs of source and subscriber.
    copies: BTreeSet<(u32, u32)>,
    /// Owner and last logged-on user of each session.
    users: BTreeMap<u32, (UserName, User)>,
    due: BTreeMap<ConnectionId, VecDeque<ExpectedEvent>>,
    /// Number of drop copies due to connected subscribers, until the caller takes it.
    pub copied: u64,
}

impl DeliveryChecker {
    /// Creates the model of a node that starts from `replica`.
    pub fn new(replica: &Replica, users: &BTreeMap<u32, (UserName, User)>) -> Self {
        let sessions = replica.sessions();
        let subscribers = |(id, _)| sessions.copies().subscribers(id).map(move |subscriber| (id, subscriber));
        Self { copies: sessions.iter().flat_map(subscribers).collect(), users: users.clone(), ..Self::default() }
    }

    /// Records a stamped logon.
    pub fn expect_logon(&mut self, session: u32, epoch: u32, connection: ConnectionId) {
        self.logons.insert((session, epoch), connection);
    }

    /// Records that a logon moved to this connection.
    pub fn moved(&mut self, connection: ConnectionId, session: u32) {
        self.routes.insert(session, connection);
    }

    /// Records that a connection is gone.
    pub fn forget(&mut self, connection: ConnectionId) {
        self.routes.retain(|_, id| *id != connection);
        self.logons.retain(|_, id| *id != connection);
        self.due.remove(&connection);
    }

    /// Queues the deliveries due for an executed frame. Returns the number of events that the sender gets as its own,
    /// or a violation.
    pub fn executed(&mut self, frame: &SequencedFrame, applied: Applied, events: &[Event]) -> Result<u32, String> {
        let sender = frame.command.session;
        match applied {
            Applied::SessionOpened { session, epoch, .. } => self.log_on(session, epoch, frame.command.body),
            Applied::SessionClosed { session, end: SessionEnd::Expired, .. } => {
                self.copies.retain(|(source, subscriber)| *source != session && *subscriber != session);
            }
            _ => {}
        }
        let concerns_sender = |event: &Event| event.session() == sender || event.maker_session() == Some(sender);
        let is_command = applied == Applied::Command;
        let last = events.iter().rposition(concerns_sender).filter(|_| is_command);
        let mut own_count = 0;
        for (index, event) in (0..).zip(events) {
            let sent = ExpectedEvent { seq: frame.seq, index, session: 0, subscriber: 0, number: 0, last: false };
            let (owner, maker) = (event.session(), event.maker_session());
            for (session, is_owner_side) in maker.map(|id| (id, false)).into_iter().chain([(owner, true)]) {
                let is_own = sender != 0 && session == sender && (is_owner_side || owner != sender);
                let number = if is_own { frame.command.number } else { 0 };
                own_count += u32::from(is_own);
                self.expect_event(ExpectedEvent {
                    session,
                    number,
                    last: is_own && last == Some(index as usize),
                    ..sent
                });
            }
        }
        if is_command && last.is_none() {
            let index = events.len() as u32 - 1;
            let number = frame.command.number;
            self.expect_event(ExpectedEvent {
                seq: frame.seq,
                index,
                session: sender,
                subscriber: 0,
                number,
                last: true,
            });
            own_count += 1;
        }
        match applied {
            Applied::SessionClosed { session, end, .. } => {
                self.routes.remove(&session);
                own_count += u32::from(end == SessionEnd::Logoff);
            }
            Applied::Command => self.drop_copy(frame, events)?,
            _ => {}
        }
        Ok(own_count)
    }

    fn expect_event(&mut self, sent: ExpectedEvent) {
        if sent.session == 0 {
            return;
        }
        if let Some(connection) = self.routes.get(&sent.session) {
            self.due.entry(*connection).or_default().push_back(sent);
        }
        for (_, subscriber) in self.copies.range((sent.session, 0)..=(sent.session, u32::MAX)) {
            if let Some(connection) = self.routes.get(subscriber) {
                self.due.entry(*connection).or_default().push_back(ExpectedEvent {
                    subscriber: *subscriber,
                    number: 0,
                    last: false,
                    ..sent
                });
                self.copied += 1;
            }
        }
    }

    fn log_on(&mut self, session: u32, epoch: u32, body: &[u8]) {
        if let Some(connection) = self.logons.remove(&(session, epoch)) {
            self.routes.insert(session, connection);
        }
        let user = open_session_user(body);
        self.users.entry(session).or_insert((user.name, user)).1 = user;
        let users = std::mem::take(&mut self.users);
        self.copies
            .retain(|(source, subscriber)| *subscriber != session || may_subscribe(&users, *subscriber, *source));
        self.users = users;
    }

    fn drop_copy(&mut self, frame: &SequencedFrame, events: &[Event]) -> Result<(), String> {
        let [Event::Administered(administered)] = events else { return Ok(()) };
        if administered.template != drop_copy_codec::SBE_TEMPLATE_ID {
            return Ok(());
        }
        let buffer = ReadBuf::new(frame.command.body);
        let fields = drop_copy_codec::DropCopyDecoder::default().wrap(buffer, MESSAGE_HEADER_BYTES, 0, 0);
        let (source, subscriber) = (fields.session(), frame.command.session);
        if fields.on() == Boolean::False {
            self.copies.remove(&(source, subscriber));
            return Ok(());
        }
        self.copies.insert((source, subscriber));
        if may_subscribe(&self.users, subscriber, source) {
            return Ok(());
        }
        Err(format!("session {subscriber} gets drop copies of session {source} without permission"))
    }

    /// Checks an event sent to a connection against the next one due. `subscriber` is the drop copy subscriber, or 0.
    pub fn on_sent(&mut self, connection: ConnectionId, frame: &[u8], subscriber: u32) -> Result<(), String> {
        let event = event_codec::EventDecoder::default().wrap(ReadBuf::new(frame), MESSAGE_HEADER_BYTES, 0, 0);
        let body = &frame[MESSAGE_HEADER_BYTES + usize::from(event_codec::SBE_BLOCK_LENGTH)..];
        let engine_templates = accepted_codec::SBE_TEMPLATE_ID..=trade_busted_codec::SBE_TEMPLATE_ID;
        let is_engine_event =
            MessageHeader::read(body).is_some_and(|header| engine_templates.contains(&header.template));
        if !is_engine_event || is_session_message(body) {
            return Ok(());
        }
        let (seq, index, session, number) = (event.seq(), event.index(), event.session(), event.number());
        let sent = ExpectedEvent { seq, index, session, subscriber, number, last: event.flags().get_last() };
        match self.due.get_mut(&connection).and_then(VecDeque::pop_front) {
            Some(due) if due == sent => Ok(()),
            due => Err(format!("a connection was sent {sent:?} instead of {due:?}")),
        }
    }

    /// Checks that no delivery is outstanding.
    pub fn check_none_outstanding(&mut self) -> Result<(), String> {
        match self.due.values().find_map(VecDeque::front) {
            None => Ok(()),
            Some(due) => Err(format!("a connection was not sent {due:?}")),
        }
    }
}

/// Decodes the subscriber from a `CopyTo` frame.
pub fn subscriber_of(frame: &[u8]) -> u32 {
    copy_to_codec::CopyToDecoder::default().wrap(ReadBuf::new(frame), MESSAGE_HEADER_BYTES, 0, 0).session()
}

/// An observer may copy any session, a trader only those of the same user.
fn may_subscribe(users: &BTreeMap<u32, (UserName, User)>, subscriber: u32, source: u32) -> bool {
    let (Some((owner, user)), Some((other, _))) = (users.get(&subscriber), users.get(&source)) else { return false };
    user.roles.get_observe() || user.roles.get_trade() && owner == other
}

/// Decodes the user from an `OpenSession` of the current schema version.
pub fn open_session_user(body: &[u8]) -> User {
    let fields = open_session_decoder(body);
    User { name: fields.user(), roles: fields.roles() }
}

/// Decodes the session name from an `OpenSession` of the current schema version.
pub fn open_session_name(body: &[u8]) -> SessionName {
    open_session_decoder(body).name()
}

fn open_session_decoder(body: &[u8]) -> OpenSessionDecoder<'_> {
    OpenSessionDecoder::default().wrap(
        ReadBuf::new(body),
        MESSAGE_HEADER_BYTES,
        open_session_codec::SBE_BLOCK_LENGTH,
        SBE_SCHEMA_VERSION,
    )
}

/// The template ids of `SessionOpened` and `SessionClosed` lie within the range of the engine's events.
fn is_session_message(body: &[u8]) -> bool {
    let template = MessageHeader::read(body).map_or(0, |header| header.template);
    [messages::session_opened_codec::SBE_TEMPLATE_ID, messages::session_closed_codec::SBE_TEMPLATE_ID]
        .contains(&template)
}
