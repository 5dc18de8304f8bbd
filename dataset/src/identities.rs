//! The user and the name of each session. Both are kept after the session expires, because its trades can still be
//! busted.

use crate::names::Label;
use messages::{ReadBuf, close_session_codec, open_session_codec};
use sequencer::collections::by_session::BySession;
use sequencer::log::frame::{CommandFrame, MESSAGE_HEADER_BYTES};
use sequencer::replica::Replica;
use sequencer::session::table::Session;
use sequencer::session::users::UserName;
use std::collections::BTreeMap;

/// The owner of a session.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Identity {
    /// The user's name, or `operator`. A user of that name is `user operator`: no name has a space.
    pub user: Label,
    /// The session's name.
    pub session_name: Option<Label>,
}

impl Identity {
    /// Returns a session's owner.
    pub fn of(session: &Session) -> Self {
        let user = owner_label(&session.owner);
        Self { user, session_name: session.name.as_deref().and_then(|name| Label::from_padded(name)) }
    }
}

/// Returns the name under which tables show a user, or the owner of a wallet.
pub fn owner_label(name: &UserName) -> Label {
    Label::new(&recorder::attribution::owner_label(name))
}

/// The identity of every session that has been seen. A user's unnamed sessions share one identity.
#[derive(Default)]
pub struct Identities {
    identities: Vec<Identity>,
    /// Indices into `identities`, plus 1.
    by_session: BySession,
    slots: BTreeMap<Identity, u32>,
    /// The label of each tenant, by its name in the engine.
    tenants: BTreeMap<UserName, Label>,
}

impl Identities {
    /// Starts with a replica's sessions.
    pub fn of(replica: &Replica) -> Self {
        let mut identities = Self::default();
        replica.sessions().iter().for_each(|(id, session)| identities.add(id, session));
        identities
    }

    /// Adds the session that the replica's last command has opened, if any.
    #[inline]
    pub fn apply(&mut self, command: &CommandFrame, replica: &Replica) {
        if command.session == 0
            && let Some(id) = subject_of(command)
            && let Some(session) = replica.sessions().get(id)
        {
            self.add(id, session);
        }
    }

    fn add(&mut self, id: u32, session: &Session) {
        self.insert(id, Identity::of(session));
        self.add_tenant(session);
    }

    /// Notes the label of a session's tenant, if it has one.
    pub fn add_tenant(&mut self, session: &Session) {
        self.tenants.extend(session.tenant.as_ref().and_then(|it| Some((it.name, Label::from_padded(&it.label)?))));
    }

    /// Returns the label of an owner that is a known tenant.
    pub fn tenant(&self, owner: &UserName) -> Option<&Label> {
        self.tenants.get(owner)
    }

    /// Sets a session's identity.
    pub fn insert(&mut self, id: u32, identity: Identity) {
        let slot = self.slots.entry(identity).or_insert_with_key(|identity| {
            self.identities.push(identity.clone());
            self.identities.len() as u32
        });
        self.by_session.replace(id, *slot);
    }

    /// Returns a session's identity.
    #[inline]
    pub fn get(&self, session: u32) -> Option<&Identity> {
        self.identities.get((self.by_session.get(session) as usize).wrapping_sub(1))
    }
}

/// Returns the sender of an executed command, or the session that the node opens or closes with it.
pub fn subject_of(command: &CommandFrame) -> Option<u32> {
    let (body, offset) = (ReadBuf::new(command.body), MESSAGE_HEADER_BYTES);
    match (command.session, command.template()) {
        (0, open_session_codec::SBE_TEMPLATE_ID) => {
            Some(open_session_codec::OpenSessionDecoder::default().wrap(body, offset, 0, 0).session())
        }
        (0, close_session_codec::SBE_TEMPLATE_ID) => {
            Some(close_session_codec::CloseSessionDecoder::default().wrap(body, offset, 0, 0).session())
        }
        (0, _) => None,
        (session, _) => Some(session),
    }
}
