//! Who may send messages and replies on a topic: the role `publish` on any, and the role `topics` on those that the
//! current epoch has granted to the session's user.

use crate::replica::Replica;
use crate::session::table::Session;
use messages::topic_right::TopicRight;

impl Replica {
    /// Returns true if a session may send probes, and so run a service. A user who may only read may not.
    #[inline]
    pub(super) fn may_probe(&self, session: &Session) -> bool {
        session.roles.get_publish() || session.roles.get_topics() && self.topic_rights.has_any(session.owner)
    }

    /// Returns true if a session may reserve a topic. That stops others' replies, which the role `publish` never could.
    pub(super) fn may_reserve(&self, session: &Session, topic: &str) -> bool {
        session.roles.get_administer() && session.roles.get_publish()
            || session.roles.get_topics() && self.topic_rights.allows(session.owner, TopicRight::Reply, topic)
    }

    /// Returns true if a session has a right on a topic.
    #[inline]
    pub(super) fn has_topic_right(&self, session: &Session, right: TopicRight, topic: &str) -> bool {
        session.roles.get_publish()
            || session.roles.get_topics() && self.topic_rights.allows(session.owner, right, topic)
    }
}
