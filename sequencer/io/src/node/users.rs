//! Authentication of logons. Each user has a key, or two during a rotation; the unnamed user is the operator.

use hmac::{Hmac, KeyInit, Mac};
use messages::logon_codec::LogonDecoder;
use messages::roles::Roles;
use sequencer::ingress::intake::ConnectionId;
use sequencer::session::topic_grants::TopicGrant;
use sequencer::session::users::{self, Assignment, ListedUsers, UserName};
use sha2::Sha256;
use std::collections::BTreeSet;

/// A user and their key.
#[derive(Clone, PartialEq, Eq)]
pub struct Credentials {
    /// The user's identity and permissions.
    pub user: users::User,
    /// The shared secret.
    pub key: Vec<u8>,
}

/// The users that may log on to a node.
pub struct Users(pub Vec<Credentials>);

impl Users {
    /// Returns the user with this name.
    pub fn named(&self, name: users::UserName) -> Option<users::User> {
        self.0.iter().find(|entry| entry.user.name == name).map(|entry| entry.user)
    }

    /// Returns the names of all users.
    fn names(&self) -> Vec<UserName> {
        self.0.iter().map(|entry| entry.user.name).collect()
    }

    /// Returns the credentials of the logon's user if its proof is the HMAC of the challenge `nonce`, the logon's
    /// fields and `claim` under their key.
    pub fn authenticate(&self, nonce: &[u8; 32], logon: &LogonDecoder, claim: &[u8]) -> Option<&Credentials> {
        let name = logon.user();
        self.0.iter().filter(|entry| entry.user.name == name).find(|entry| {
            let mut mac = Hmac::<Sha256>::new_from_slice(&entry.key).expect("HMAC accepts any key length");
            mac.update(nonce);
            mac.update(&logon.session().to_le_bytes());
            mac.update(&logon.instance().to_le_bytes());
            mac.update(&[logon.resumes() as u8]);
            mac.update(&name);
            mac.update(claim);
            mac.verify_slice(&logon.proof()).is_ok()
        })
    }

    /// Returns what is revoked when these users replace `old`, given the keys that each connection has proven. A
    /// connection keeps a user's logons while any of those keys is still that user's.
    pub(super) fn revocations<'a>(
        &self,
        old: &Self,
        connections: impl Iterator<Item = (ConnectionId, &'a [Credentials])>,
    ) -> Revocations {
        let mut keys = BTreeSet::new();
        for (connection, proven) in connections {
            let names = proven.iter().map(|entry| entry.user.name);
            let has_key = |name: &UserName| proven.iter().any(|entry| entry.user.name == *name && self.accepts(entry));
            keys.extend(names.filter(|name| !has_key(name)).map(|name| (connection, name)));
        }
        let names = old.names().into_iter().chain(self.names());
        Revocations { keys, demoted: names.filter(|name| old.roles(*name).0 & !self.roles(*name).0 != 0).collect() }
    }

    fn accepts(&self, proven: &Credentials) -> bool {
        self.0.iter().any(|entry| entry.user.name == proven.user.name && entry.key == proven.key)
    }

    /// Returns a user's roles. An unlisted name may trade through a gateway.
    fn roles(&self, name: UserName) -> Roles {
        self.named(name).map_or(*Roles::default().set_trade(true), |user| user.roles)
    }
}

/// The users of a node with their accounts and self-trade groups, after a reload.
pub struct UserList {
    /// The users and their keys.
    pub users: Users,
    /// The same users as the log records them.
    pub listed: ListedUsers,
    /// Their ranges of accounts and self-trade groups, validated so that every replica accepts them.
    pub assigned: Vec<Assignment>,
    /// Their rights to publish and to reply.
    pub granted: Vec<TopicGrant>,
    /// True if a gateway may log on only for these users.
    pub listed_users_only: bool,
}

/// The logons that a new user list ends.
pub struct Revocations {
    /// Each connection and user whose authenticating keys have all been revoked.
    keys: BTreeSet<(ConnectionId, UserName)>,
    /// Users that have lost a role. A logon's roles are in the log, so it cannot continue with fewer.
    demoted: BTreeSet<UserName>,
}

impl Revocations {
    /// Returns the predicate for `Sequencer::replace_users`.
    pub fn predicate(&self) -> impl Fn(ConnectionId, &UserName, &UserName) -> bool {
        |connection, authenticated, user| {
            self.keys.contains(&(connection, *authenticated))
                || self.demoted.contains(authenticated)
                || self.demoted.contains(user)
        }
    }
}
