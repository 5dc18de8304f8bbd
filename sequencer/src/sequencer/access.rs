//! Access control: writes the user list to the log, refuses disabled users and ends their logons.

use super::Sequencer;
use crate::ingress::intake::Claim;
use crate::sequencer::node_commands::{self, NODE_COMMAND_BYTES_MAX};
use crate::session::users::{OPERATOR, UserName};
use engine::logic::USER_STATUS;
use messages::refusal_reason::RefusalReason;
use messages::session_end::SessionEnd;
use std::collections::BTreeSet;

/// The node's user list, and the progress of logging off disabled users.
#[derive(Default)]
pub(super) struct Access {
    listed: BTreeSet<UserName>,
    listed_only: bool,
    /// The engine's status revision at which no disabled user was logged on.
    enforced_revision: u64,
}

impl Sequencer {
    /// Sets the node's user list, and stamps its differences from the list in the log. With `listed_only` a gateway
    /// cannot log on for other names. Call it once, before any logon, after checking capacity.
    pub fn list_users(&mut self, users: impl IntoIterator<Item = UserName>, listed_only: bool) {
        let listed: BTreeSet<_> = users.into_iter().filter(|name| *name != OPERATOR).collect();
        if self.config.logic_version >= USER_STATUS {
            let logged_users: BTreeSet<_> = self.replica.engine().listed_users().copied().collect();
            for name in listed.symmetric_difference(&logged_users) {
                self.stamp_node_command(|body| node_commands::list_user(name, listed.contains(name), body));
            }
        }
        (self.access.listed, self.access.listed_only) = (listed, listed_only);
    }

    pub(super) fn check_access(&self, claim: &Claim) -> Result<(), RefusalReason> {
        let user = claim.user.name;
        if claim.principals().iter().any(|name| self.is_disabled(name)) {
            Err(RefusalReason::UserDisabled)
        } else if self.access.listed_only && user != OPERATOR && !self.access.listed.contains(&user) {
            Err(RefusalReason::UserNotListed)
        } else {
            Ok(())
        }
    }

    /// Returns true if a user is disabled or removed. The node's own list decides who is removed, because right after a
    /// start its changes are stamped but not yet executed.
    fn is_disabled(&self, name: &UserName) -> bool {
        let status = self.replica.engine().user_status(name);
        status.disabled || (status.listed || status.removed) && !self.access.listed.contains(name)
    }

    /// Ends the logons of disabled users, including logons stamped before the disabling command was executed.
    #[inline]
    pub(super) fn enforce_access(&mut self) {
        if self.access.enforced_revision != self.replica.engine().status_revision() && !self.draining {
            self.log_off_disabled();
        }
    }

    #[cold]
    fn log_off_disabled(&mut self) {
        for (connection, session, epoch) in self.intake.logons_of(|name| self.is_disabled(name)) {
            if !self.has_capacity(NODE_COMMAND_BYTES_MAX) {
                return; // the next duty cycle continues
            }
            self.intake.leave(connection, session, epoch);
            self.stamp_close(session, epoch, SessionEnd::UserDisabled);
        }
        self.access.enforced_revision = self.replica.engine().status_revision();
    }
}
