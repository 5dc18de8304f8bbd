//! Who may send messages and replies on a topic.

use crate::replica::Replica;
use crate::session::table::Session;
use messages::topic_right::TopicRight;

impl Replica {
    /// Returns true if a session may send probes, and so run a service.
    #[inline]
    pub(super) fn may_probe(&self, session: &Session) -> bool {
        session.roles.get_publish()
    }

    /// Returns true if a session has a right on a topic.
    #[inline]
    pub(super) fn has_topic_right(&self, session: &Session, _right: TopicRight, _topic: &str) -> bool {
        session.roles.get_publish()
    }
}
