//! The rules by which a recorder admits its readers.

use sequencer::replica::Replica;
use sequencer::session::users::{ALL_ROLES, OPERATOR, User, UserName};

/// Returns true if the user may log on to a session of `owner`.
pub fn may_log_on(user: UserName, is_gateway: bool, owner: UserName) -> bool {
    User { name: user, roles: ALL_ROLES }.may_access(owner) || is_gateway && owner != OPERATOR
}

/// Returns true if a session after the first `checked` ones belongs to a user other than the operator or a customer.
pub fn has_users(replica: &Replica, checked: u32) -> bool {
    let newest = replica.sessions().total_count().saturating_sub(checked);
    let mut owners = replica.sessions().iter().rev().take(newest as usize).map(|(_, session)| &session.owner);
    owners.any(|owner| *owner != OPERATOR && replica.engine().customer_status(owner).is_none())
}
