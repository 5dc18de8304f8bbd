//! The names of the owners of wallets.

use engine::UserName;
use sequencer::replica::Replica;
use sequencer::session::names::SessionName;
use std::collections::BTreeMap;

/// The user and the label of each owner. A user's label is zeros.
pub type Owners = BTreeMap<UserName, (UserName, SessionName)>;

/// Returns the owners of all sessions.
pub fn owners(replica: &Replica) -> Owners {
    let mut owners = BTreeMap::new();
    for (_, session) in replica.sessions().iter() {
        owners.insert(session.owner, (session.owner, [0; _]));
        owners.extend(session.tenant.as_ref().map(|tenant| (tenant.name, (session.owner, tenant.label))));
    }
    owners
}
