//! Access control: writes the user list to the log, refuses disabled users, and ends logons that have lost access.

use super::Sequencer;
use crate::ingress::credentials::{Credential, CredentialRules, has_revoked_key};
use crate::ingress::intake::{Claim, ConnectionId};
use crate::limits::SETTING_PARTS_PER_CYCLE;
use crate::replica::settings::{SettingChanges, SettingPart};
use crate::sequencer::node_commands::{self, NODE_COMMAND_BYTES_MAX};
use crate::session::topic_grants::TopicGrant;
use crate::session::users::{Assignment, ListedUsers, OPERATOR, UserName};
use engine::command::SecretDigest;
use engine::logic::{CUSTOMERS, REASSIGNMENT, SERVICES, SETTINGS, USER_STATUS};
use engine::{CustomerStatus, Engine};
use messages::assigned_kind::AssignedKind;
use messages::refusal_reason::RefusalReason;
use messages::session_end::SessionEnd;
use std::collections::{BTreeMap, VecDeque};

/// Sentinel: an assignment to the operator clears all assignments.
const CLEAR_ASSIGNMENTS: Assignment =
    Assignment { user: OPERATOR, kind: AssignedKind::Account, first: 1, last: u32::MAX };

/// A node command needed to apply a new user list, or to change the settings.
enum Change {
    List { user: UserName, secret: Option<SecretDigest> },
    Assign(Assignment),
    Grant(TopicGrant),
    Close { session: u32, epoch: u32 },
    Setting(SettingPart),
}

/// The node's user list, and the progress of logging off disabled users.
#[derive(Default)]
pub(super) struct Access {
    listed: ListedUsers,
    listed_only: bool,
    assigned: Vec<Assignment>,
    granted: Vec<TopicGrant>,
    /// Changes that wait for capacity. They are stamped before the ingress is read, so no command comes between them.
    pending: VecDeque<Change>,
    /// The engine's status revision at which no disabled user was logged on.
    enforced_revision: u64,
    /// The engine's customer revision at which no closed customer and no revoked key was logged on.
    enforced_customers: u64,
    /// The revision of the settings on which this epoch's last change was based.
    changed_revision: Option<u64>,
}

impl Access {
    fn admits(&self, user: &UserName, engine: &Engine) -> bool {
        !self.listed_only
            || *user == OPERATOR
            || self.listed.contains_key(user)
            || engine.customer_status(user).is_some()
    }
}

impl Sequencer {
    /// Sets the node's user list, and stamps its differences from the list in the log. With `listed_only` a gateway
    /// cannot log on for other names. Call it once, before any logon, after checking capacity.
    pub fn list_users(&mut self, users: &ListedUsers, listed_only: bool) {
        let (engine, listed) = (self.replica.engine(), self.loggable(users));
        let is_restore = self.generation != self.replica.generation();
        let logged_secret = |name| listed.get(name).filter(|&&secret| !is_restore && engine.is_bound(name, secret));
        let logged = engine.listed_users().map(|name| (*name, logged_secret(name).copied().unwrap_or_default()));
        for (user, secret) in self.list_changes(&logged.collect(), &listed) {
            self.stamp_node_command(|body| node_commands::list_user(&user, secret, body));
        }
        (self.access.listed, self.access.listed_only) = (listed, listed_only);
    }

    /// Returns the users without the operator, and without their secrets if the logic version binds none.
    fn loggable(&self, users: &ListedUsers) -> ListedUsers {
        let secret_of = |secret| if self.config.logic_version >= CUSTOMERS { secret } else { SecretDigest::default() };
        users.iter().filter(|(name, _)| **name != OPERATOR).map(|(name, secret)| (*name, secret_of(*secret))).collect()
    }

    /// Returns the new secret of each user that differs between two lists, by name; `None` for a removed user.
    fn list_changes(&self, old: &ListedUsers, new: &ListedUsers) -> BTreeMap<UserName, Option<SecretDigest>> {
        let names = old.keys().chain(new.keys()).filter(|_| self.config.logic_version >= USER_STATUS);
        names.filter(|name| old.get(*name) != new.get(*name)).map(|name| (*name, new.get(name).copied())).collect()
    }

    /// Assigns accounts or self-trade groups to a user for this epoch. Call it before any logon, after checking
    /// capacity.
    pub fn assign(&mut self, assigned: &Assignment) {
        self.access.assigned.push(*assigned);
        self.stamp_node_command(|body| node_commands::assign_to_user(assigned, body));
    }

    /// Replaces the user list and the assignments within the epoch. Ends each logon for which `is_revoked(connection,
    /// authenticated user, effective user)` is true. Before logic version [`REASSIGNMENT`] the assignments do not
    /// change.
    pub fn replace_users(
        &mut self,
        users: &ListedUsers,
        assigned: &[Assignment],
        is_revoked: impl Fn(ConnectionId, &UserName, &UserName) -> bool,
    ) {
        let listed = self.loggable(users);
        let (changes, access) = (self.list_changes(&self.access.listed, &listed), &mut self.access);
        let revoked =
            self.intake.logons_of(|connection, [authenticated, user, _]| is_revoked(connection, authenticated, user));
        for (connection, session, epoch) in revoked {
            self.intake.leave(connection, session, epoch);
            access.pending.push_back(Change::Close { session, epoch });
        }
        access.pending.extend(changes.into_iter().map(|(user, secret)| Change::List { user, secret }));
        access.listed = listed;
        if self.config.logic_version >= REASSIGNMENT && access.assigned != assigned {
            access.assigned = assigned.to_vec();
            access.pending.extend([CLEAR_ASSIGNMENTS].iter().chain(assigned).copied().map(Change::Assign));
        }
        self.stamp_access_changes();
    }

    /// Replaces the epoch's rights on topics; it opens with none. Before logic version [`SERVICES`] nobody has any.
    pub fn grant_topics(&mut self, granted: &[TopicGrant]) {
        let access = &mut self.access;
        if self.config.logic_version >= SERVICES && access.granted != granted {
            let withdrawal = (!access.granted.is_empty()).then_some(TopicGrant::WITHDRAW_ALL);
            access.pending.extend(withdrawal.iter().chain(granted).copied().map(Change::Grant));
            access.granted = granted.to_vec();
            self.stamp_access_changes();
        }
    }

    /// Replaces `listed_only` of [`Sequencer::list_users`], and ends the logons that it would refuse. Call it after
    /// [`Sequencer::replace_users`], so that a newly listed user stays logged on.
    pub fn set_listed_users_only(&mut self, listed_only: bool) {
        self.access.listed_only = listed_only;
        self.end_logons(self.intake.logons_of(|_, [_, user, _]| !self.access.admits(user, self.replica.engine())));
    }

    /// Ends each logon that has a revoked credential. None of its commands is stamped afterwards.
    pub fn end_revoked_logons(&mut self, rules: &CredentialRules) {
        self.end_logons(self.intake.revoked_logons(rules));
    }

    fn end_logons(&mut self, logons: Vec<(ConnectionId, u32, u32)>) {
        for (connection, session, epoch) in logons {
            self.intake.leave(connection, session, epoch);
            self.access.pending.push_back(Change::Close { session, epoch });
        }
        self.stamp_access_changes();
    }

    /// Records the credentials of a session's new logon.
    pub(crate) fn set_credentials(&mut self, session: u32, credentials: &[Credential]) {
        self.intake.set_credentials(session, credentials);
    }

    /// Replaces the credentials of the logon that the claim's client instance has on this connection, if any.
    pub(crate) fn amend_credentials(&mut self, connection: ConnectionId, claim: &Claim, credentials: &[Credential]) {
        if let Some(session) = self.intake.held_by(connection, claim) {
            self.intake.set_credentials(session, credentials);
        }
    }

    /// Stamps a change of the settings at `revision`. Returns false if another change has come first, or if this epoch
    /// takes none.
    pub fn change_settings(&mut self, revision: u64, changes: &SettingChanges) -> bool {
        let is_current = revision == self.replica.settings().revision && self.access.changed_revision != Some(revision);
        if !is_current || changes.is_empty() || self.draining || self.config.logic_version < SETTINGS {
            return false;
        }
        self.access.changed_revision = Some(revision);
        self.access.pending.extend(SettingPart::split(changes).into_iter().map(Change::Setting));
        self.stamp_access_changes();
        true
    }

    /// Stamps as many pending changes as fit. A draining node leaves them to the next epoch.
    #[inline]
    pub(super) fn stamp_access_changes(&mut self) {
        let mut parts = 0;
        while !self.access.pending.is_empty() && !self.draining && self.has_capacity(NODE_COMMAND_BYTES_MAX) {
            parts += usize::from(matches!(self.access.pending.front(), Some(Change::Setting(_))));
            if parts > SETTING_PARTS_PER_CYCLE {
                return; // the next duty cycle continues
            }
            self.stamp_next_change();
        }
    }

    #[cold]
    fn stamp_next_change(&mut self) {
        match self.access.pending.pop_front() {
            Some(Change::List { user, secret }) => {
                self.stamp_node_command(|body| node_commands::list_user(&user, secret, body));
            }
            Some(Change::Assign(range)) => self.stamp_node_command(|body| node_commands::assign_to_user(&range, body)),
            Some(Change::Grant(grant)) => self.stamp_node_command(|body| grant.write(body)),
            Some(Change::Close { session, epoch }) => self.stamp_close(session, epoch, SessionEnd::UserDisabled),
            Some(Change::Setting(part)) => self.stamp_node_command(|body| part.write(body)),
            None => {}
        }
    }

    pub(crate) fn check_access(&self, claim: &Claim) -> Result<(), RefusalReason> {
        if claim.principals().iter().any(|name| self.is_disabled(name)) {
            Err(RefusalReason::UserDisabled)
        } else if !self.access.admits(&claim.user.name, self.replica.engine()) {
            Err(RefusalReason::UserNotListed)
        } else {
            Ok(())
        }
    }

    /// Returns true if a user is disabled or removed. The node's own list decides who is removed, because right after a
    /// start the list's changes are stamped but not yet executed.
    fn is_disabled(&self, name: &UserName) -> bool {
        let status = self.replica.engine().user_status(name);
        status.disabled || (status.listed || status.removed) && !self.access.listed.contains_key(name)
    }

    /// Returns true if a user or a customer has changed, and the next duty cycle may have logons to end.
    #[inline]
    pub fn has_status_to_enforce(&self) -> bool {
        let engine = self.replica.engine();
        self.access.enforced_revision != engine.status_revision()
            || self.access.enforced_customers != engine.customer_revision()
    }

    /// Ends the logons of disabled users, including logons stamped before the disabling command was executed.
    #[inline]
    pub(super) fn enforce_access(&mut self) {
        self.stamp_access_changes();
        if self.has_status_to_enforce() && !self.draining {
            self.log_off_customers();
            if self.access.enforced_revision != self.replica.engine().status_revision() {
                self.log_off_disabled();
            }
        }
    }

    /// Ends the gateways' logons of closed customers and of revoked keys. It visits only the changed customers.
    #[cold]
    fn log_off_customers(&mut self) {
        let engine = self.replica.engine();
        let has_lost_access = |user: &UserName, credentials: &[Credential]| {
            engine.customer_status(user) == Some(CustomerStatus::Closed) || has_revoked_key(credentials, engine)
        };
        let mut logons: Vec<_> = match engine.customers_changed_after(self.access.enforced_customers) {
            Some(names) => names.flat_map(|&name| self.intake.named_logons(name, name, has_lost_access)).collect(),
            None => self.intake.named_logons(OPERATOR, [u8::MAX; 16], has_lost_access).collect(),
        };
        self.access.enforced_customers = engine.customer_revision();
        logons.sort_unstable();
        logons.dedup();
        self.end_logons(logons);
    }

    #[cold]
    fn log_off_disabled(&mut self) {
        for (connection, session, epoch) in
            self.intake.logons_of(|_, names| names.iter().any(|name| self.is_disabled(name)))
        {
            if !self.has_capacity(NODE_COMMAND_BYTES_MAX) {
                return; // the next duty cycle continues
            }
            self.intake.leave(connection, session, epoch);
            self.stamp_close(session, epoch, SessionEnd::UserDisabled);
        }
        self.access.enforced_revision = self.replica.engine().status_revision();
    }
}
