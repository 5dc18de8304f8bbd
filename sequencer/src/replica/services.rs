//! The table of services, which their records build. It decides which version may send, who may reply on a topic, and
//! how much history a service needs. A service's state itself stays in the log: the table only points to it.

mod snapshot;

use crate::limits::{
    FAILURE_CHARS_MAX, RESERVED_TOPICS_MAX, SERVICE_HISTORY_MAX, SERVICES_PER_USER_MAX, USED_TOPICS_MAX,
};
use crate::log::publish::Publish;
use crate::log::service_record::{Callback, Manage, ServiceRecord, Settled, Started};
use crate::session::names::{NO_NAME, SERVICE_PREFIX, SessionName, non_empty, text_of};
use crate::session::table::{Session, Sessions};
use crate::session::users::UserName;
use engine::event::RejectReason::{self, NotAllowed, ServiceConflict, TooManyServices, TopicReserved};
use messages::service_action::ServiceAction;
use std::collections::{BTreeMap, BTreeSet};

/// A service's user, and the name under which it first ran.
pub type ServiceKey = (UserName, SessionName);

/// The location of a service's snapshot in the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StoredState {
    /// The last seq that the snapshot reflects; 0 for none.
    pub seq: u64,
    /// The seq of its first part.
    pub first_part: u64,
    /// Its size, or that of the parts so far.
    pub bytes: u64,
}

/// An entry of the table.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Service {
    /// The name that an operator has given it since.
    pub new_name: Option<SessionName>,
    /// True if no copy may run.
    pub is_retired: bool,
    /// The version that may send; 0 until a copy has started.
    pub version: u32,
    /// That version handles the inputs after this seq.
    pub version_seq: u64,
    /// The seq of its first `ServiceStarted`.
    pub start_seq: u64,
    /// True if it had outputs before that, whose topics are unknown.
    has_earlier_outputs: bool,
    /// The first seq that it reads.
    pub from_seq: u64,
    /// The client instance of the last copy that has started.
    pub instance: u64,
    /// That copy's own description, without padding.
    pub holder: String,
    /// How far its inputs are settled.
    pub settled: Settled,
    /// Its newest complete snapshot.
    pub state: StoredState,
    upload: StoredState,
    /// The callback before which it has stopped, and the error.
    pub failure: Option<(Callback, String)>,
    /// The callbacks that no copy executes, oldest first.
    pub skips: Vec<Callback>,
    /// The seqs of its snapshots that no mark has caused, oldest first. Every copy rebuilds its sets there.
    pub stops: Vec<u64>,
    /// The topics on which only it may reply, ascending.
    pub reserved: Vec<String>,
    /// The topics on which it has published or replied.
    used_topics: BTreeSet<String>,
}

impl Service {
    /// Returns true if a session's last logon is that of the last copy that has started.
    #[inline]
    pub fn is_held_by(&self, session: &Session) -> bool {
        self.version != 0 && !self.is_retired && self.instance == session.instance
    }

    /// Returns true if only its holder may send. Otherwise a copy of an earlier release may, which logs no start.
    #[inline]
    pub(crate) fn needs_holder(&self) -> bool {
        self.is_retired || self.version > 1 || self.settled.has_sets
    }

    /// Returns false for a reply that can answer none of its messages. Only a sender that `may_use_any_topic` is
    /// believed about a message from before its first start.
    pub(crate) fn expects(&self, reply: &Publish, may_use_any_topic: bool) -> bool {
        self.version == 0
            || self.used_topics.contains(reply.topic)
            || self.used_topics.len() >= USED_TOPICS_MAX
            || may_use_any_topic && self.has_earlier_outputs && reply.reply_to < self.start_seq
    }

    fn add_part(&mut self, at_seq: u64, seq: u64, offset: u64, bytes: u64, is_last: bool) -> Result<(), RejectReason> {
        if offset == 0 && (self.state.seq.max(1)..=self.settled.seq).contains(&seq) {
            self.upload = StoredState { seq, first_part: at_seq, bytes: 0 };
        } else if offset == 0 || (seq, offset) != (self.upload.seq, self.upload.bytes) {
            return Err(ServiceConflict);
        }
        self.upload.bytes += bytes;
        if is_last {
            self.state = std::mem::take(&mut self.upload);
            if self.settled.hands_over && self.settled.seq == seq {
                push_bounded(&mut self.stops, seq);
            }
        }
        Ok(())
    }
}

fn push_bounded<T>(list: &mut Vec<T>, item: T) {
    list.drain(..list.len().saturating_sub(SERVICE_HISTORY_MAX - 1));
    list.push(item);
}

/// All services that have logged a record, or that an operator has named in one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Services {
    entries: BTreeMap<ServiceKey, Service>,
    /// The service that has reserved each topic.
    reservations: BTreeMap<String, ServiceKey>,
}

/// Returns the key of the service whose session this is.
#[inline]
pub fn key_of(session: &Session) -> Option<ServiceKey> {
    let (text, mut name) = (session.name.as_deref()?.strip_prefix(SERVICE_PREFIX.as_bytes())?, NO_NAME);
    name[..text.len()].copy_from_slice(text);
    Some((session.owner, name))
}

/// Returns a service's session and its id, once a copy has claimed it.
pub fn session_of<'a>(key: &ServiceKey, sessions: &'a Sessions) -> Option<(u32, &'a Session)> {
    let ids = sessions.find_named(&[format!("{SERVICE_PREFIX}{}\0{}\0", text_of(&key.1), text_of(&key.0)).as_bytes()]);
    ids.first().and_then(|id| Some((*id, sessions.get(*id)?)))
}

impl Services {
    /// Iterates over the entries.
    pub fn iter(&self) -> impl Iterator<Item = (&ServiceKey, &Service)> {
        self.entries.iter()
    }

    /// Returns the entry of the service whose session this is.
    #[inline]
    pub fn of(&self, session: &Session) -> Option<&Service> {
        self.entries.get(&key_of(session)?)
    }

    /// Returns true if any service has reserved a topic.
    #[inline]
    pub fn has_reservations(&self) -> bool {
        !self.reservations.is_empty()
    }

    /// Returns the service that has reserved the replies on a topic.
    #[inline]
    pub fn reservation(&self, topic: &str) -> Option<&ServiceKey> {
        self.reservations.get(topic)
    }

    /// Notes the topic of a session's accepted message, if it is a service's.
    #[inline]
    pub(crate) fn note_topic(&mut self, sender: &Session, topic: &str) {
        if let Some(Service { used_topics, .. }) = key_of(sender).and_then(|key| self.entries.get_mut(&key))
            && used_topics.len() < USED_TOPICS_MAX
            && !used_topics.contains(topic)
        {
            used_topics.insert(topic.into());
        }
    }

    /// Applies a record of `sender`, which is stamped `at_seq`. A rejected one changes nothing.
    #[cold]
    pub(crate) fn apply(
        &mut self,
        at_seq: u64,
        record: &ServiceRecord,
        sender: &Session,
        sessions: &Sessions,
    ) -> Result<(), RejectReason> {
        let key = match record {
            ServiceRecord::Manage(request) => return self.manage(request, sessions),
            _ => key_of(sender).ok_or(NotAllowed)?,
        };
        if let ServiceRecord::Started(started) = record {
            return self.start(at_seq, key, started, sender);
        }
        let service = self.entries.get_mut(&key).filter(|it| it.is_held_by(sender)).ok_or(ServiceConflict)?;
        match *record {
            ServiceRecord::Settled(settled) if settled.seq >= at_seq => return Err(ServiceConflict),
            ServiceRecord::Settled(Settled { seq, last_input, hands_over, has_sets }) => {
                // A successor may have read less than its predecessor.
                let earlier = service.settled;
                let (seq, last_input) = (seq.max(earlier.seq), last_input.max(earlier.last_input));
                service.settled = Settled { seq, last_input, hands_over, has_sets: has_sets || earlier.has_sets };
            }
            ServiceRecord::State { seq, offset, bytes, is_last } => {
                service.add_part(at_seq, seq, offset, bytes, is_last)?;
            }
            ServiceRecord::Failure(callback, text) => {
                service.failure = Some((callback, text.chars().take(FAILURE_CHARS_MAX).collect()));
            }
            ServiceRecord::Mark | ServiceRecord::Started(_) | ServiceRecord::Manage(_) => {}
        }
        Ok(())
    }

    fn start(&mut self, at_seq: u64, key: ServiceKey, started: &Started, sender: &Session) -> Result<(), RejectReason> {
        let mut service = self.entry(&key)?;
        let is_upgrade = started.version > service.version;
        if service.is_retired
            || started.version < service.version
            || started.outputs != sender.numbers.next_in - 1
            || is_upgrade && !(service.settled.last_input..at_seq).contains(&started.seq)
            || self.is_new_name(&key)
        {
            return Err(ServiceConflict);
        }
        if started.reserved.len() > RESERVED_TOPICS_MAX {
            return Err(TooManyServices);
        }
        if started.reserved.iter().any(|topic| self.reservation(topic).is_some_and(|other| *other != key)) {
            return Err(TopicReserved);
        }
        if service.version == 0 {
            (service.start_seq, service.has_earlier_outputs) = (at_seq, started.outputs > 0);
        }
        if is_upgrade {
            (service.version, service.version_seq) = (started.version, started.seq);
        }
        (service.from_seq, service.instance) = (started.from_seq, sender.instance);
        (service.holder, service.failure) = (text_of(&started.holder).into(), None);
        service.upload = StoredState::default();
        service.reserved = started.reserved.iter().map(|topic| (*topic).into()).collect();
        service.reserved.sort_unstable();
        service.reserved.dedup();
        self.store(key, service);
        Ok(())
    }

    fn manage(&mut self, request: &Manage, sessions: &Sessions) -> Result<(), RejectReason> {
        let key = (request.user, request.name);
        let exists = self.entries.contains_key(&key) || session_of(&key, sessions).is_some();
        let mut service = self.entry(&key)?;
        match request.action {
            ServiceAction::HandOver if request.version > service.version && !service.is_retired => return Ok(()),
            ServiceAction::Skip if service.failure.take().is_some_and(|(failed, _)| failed == request.callback) => {
                push_bounded(&mut service.skips, request.callback);
            }
            ServiceAction::Retire if exists && session_of(&key, sessions).is_none() => {
                self.entries.remove(&key); // it was only admitted
                return Ok(());
            }
            ServiceAction::Retire if exists => (service.is_retired, service.reserved) = (true, Vec::new()),
            ServiceAction::Admit => service.is_retired = false,
            ServiceAction::Rename if exists && request.new_name == request.name => service.new_name = None,
            ServiceAction::Rename if exists && self.is_unused(&(request.user, request.new_name), sessions) => {
                service.new_name = Some(non_empty(request.new_name).ok_or(ServiceConflict)?);
                self.entries.remove(&(request.user, request.new_name));
            }
            _ => return Err(ServiceConflict),
        }
        self.store(key, service);
        Ok(())
    }

    /// Returns a copy of an entry, or a blank one if its user may have another.
    fn entry(&self, key: &ServiceKey) -> Result<Service, RejectReason> {
        let has_capacity = || self.of_user(key.0).count() < SERVICES_PER_USER_MAX;
        self.entries.get(key).cloned().or_else(|| has_capacity().then(Service::default)).ok_or(TooManyServices)
    }

    fn store(&mut self, key: ServiceKey, service: Service) {
        for topic in self.entries.get(&key).iter().flat_map(|old| &old.reserved) {
            self.reservations.remove(topic);
        }
        self.reservations.extend(service.reserved.iter().map(|topic| (topic.clone(), key)));
        self.entries.insert(key, service);
    }

    fn of_user(&self, user: UserName) -> impl Iterator<Item = &Service> {
        self.entries.range((user, NO_NAME)..=(user, [u8::MAX; 64])).map(|(_, service)| service)
    }

    fn is_new_name(&self, key: &ServiceKey) -> bool {
        self.of_user(key.0).any(|service| service.new_name == Some(key.1))
    }

    /// Returns true if no service has run under this name, and none was renamed to it.
    fn is_unused(&self, key: &ServiceKey, sessions: &Sessions) -> bool {
        !self.is_new_name(key)
            && self.entries.get(key).is_none_or(|service| service.version == 0 && service.new_name.is_none())
            && session_of(key, sessions).is_none_or(|(_, session)| session.numbers.next_in == 1)
    }
}
