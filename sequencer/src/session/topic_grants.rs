//! The `GrantTopic` command, and the rights on topics that an epoch has granted with it.

use crate::log::frame::MESSAGE_HEADER_BYTES;
use crate::log::publish::check_topic;
use crate::session::names::{NO_NAME, SessionName, is_text, text_of};
use crate::session::users::{OPERATOR, UserName};
use engine::message;
use engine::snapshot::{Reader, SnapshotError, Writer};
use messages::topic_right::TopicRight;
use messages::{ReadBuf, SBE_SCHEMA_VERSION, grant_topic_codec};
use std::collections::{BTreeMap, BTreeSet};

/// The fields of a `GrantTopic`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TopicGrant {
    user: UserName,
    right: TopicRight,
    topic: SessionName,
}

impl TopicGrant {
    /// Sentinel: a grant to the operator withdraws all grants.
    pub(crate) const WITHDRAW_ALL: Self = Self { user: OPERATOR, right: TopicRight::Publish, topic: NO_NAME };

    /// Grants a right on a topic, or on a prefix with a final `*`. Returns `None` if a replica would reject that.
    pub fn new(user: UserName, right: TopicRight, topic: &str) -> Option<Self> {
        let mut padded = NO_NAME;
        padded.get_mut(..topic.len())?.copy_from_slice(topic.as_bytes());
        let is_valid = user != OPERATOR && right != TopicRight::NullVal && check_topic(topic).is_ok();
        is_valid.then_some(Self { user, right, topic: padded })
    }

    /// Decodes a command's body, unless it is invalid.
    pub(crate) fn read(body: &[u8]) -> Option<Self> {
        let root = ReadBuf::new(body.get(..MESSAGE_HEADER_BYTES + usize::from(grant_topic_codec::SBE_BLOCK_LENGTH))?);
        let fields =
            grant_topic_codec::GrantTopicDecoder::default().wrap(root, MESSAGE_HEADER_BYTES, 0, SBE_SCHEMA_VERSION);
        match (fields.user(), fields.topic()) {
            (OPERATOR, _) => Some(Self::WITHDRAW_ALL),
            (user, topic) => Self::new(user, fields.right(), is_text(&topic).then(|| text_of(&topic))?),
        }
    }

    /// Encodes the command, and returns its length.
    pub(crate) fn write(&self, body: &mut [u8]) -> usize {
        message!(grant_topic_codec::GrantTopicEncoder, body, |grant| {
            grant.user(&self.user).topic(&self.topic).right(self.right)
        })
    }
}

/// Returns true if a list includes a topic. An entry is a topic, or a prefix with a final `*`.
pub fn covers(entries: &BTreeSet<String>, topic: &str) -> bool {
    let is_prefix = |entry: &str| entry.strip_suffix('*').is_some_and(|prefix| topic.starts_with(prefix));
    entries.contains(topic) || entries.iter().any(|entry| is_prefix(entry))
}

/// The granted topics and prefixes, by user and right.
#[derive(Default)]
pub(crate) struct TopicRights(BTreeMap<(UserName, u8), BTreeSet<String>>);

impl TopicRights {
    /// Returns true if a user has a right on any topic.
    #[inline]
    pub fn has_any(&self, user: UserName) -> bool {
        self.0.range((user, 0)..=(user, u8::MAX)).next().is_some()
    }

    pub fn apply(&mut self, grant: &TopicGrant) {
        if grant.user == OPERATOR {
            return self.0.clear();
        }
        self.0.entry((grant.user, grant.right as u8)).or_default().insert(text_of(&grant.topic).into());
    }

    pub fn allows(&self, user: UserName, right: TopicRight, topic: &str) -> bool {
        self.0.get(&(user, right as u8)).is_some_and(|entries| covers(entries, topic))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn save(&self, out: &mut Writer) {
        for ((user, right), entries) in &self.0 {
            for entry in entries {
                out.bytes(user);
                out.u8(*right);
                out.u8(entry.len() as u8);
                out.bytes(entry.as_bytes());
            }
        }
    }

    pub fn load(reader: &mut Reader) -> Result<Self, SnapshotError> {
        let (mut rights, mut previous) = (Self::default(), None);
        while previous.is_none() || !reader.is_empty() {
            let (user, right, length) = (reader.name()?, reader.u8()?, reader.u8()?);
            let topic = str::from_utf8(reader.bytes(length.into())?).unwrap_or_default();
            let grant = TopicGrant::new(user, right.into(), topic).ok_or_else(|| reader.invalid("invalid grant"))?;
            let key = Some((user, right, grant.topic));
            reader.check(std::mem::replace(&mut previous, key) < key, "grants out of order")?;
            rights.apply(&grant);
        }
        Ok(rights)
    }
}
