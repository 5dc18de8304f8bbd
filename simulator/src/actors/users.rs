//! The simulated users: the operator and the traders. Every second trader also has the observe role.

use messages::assigned_kind::AssignedKind;
use messages::roles::Roles;
use sequencer::session::users::{Assignment, User, UserName};

/// Returns the user that tries to take over other users' sessions. It has all roles and owns no session.
pub fn intruder() -> User {
    User { name: *b"stranger\0\0\0\0\0\0\0\0", ..User::default() }
}

/// Returns the gateway user, which acts for other users and is limited to their roles.
pub fn gateway() -> User {
    User {
        name: *b"gateway\0\0\0\0\0\0\0\0\0",
        roles: *Roles::default().set_gateway(true).set_trade(true).set_observe(true),
    }
}

/// Returns the user of a funded run's third client. It sends the same transfers as the operator.
pub fn treasurer() -> User {
    User { name: *b"treasurer\0\0\0\0\0\0\0", roles: *user(2).roles.set_treasury(true) }
}

/// Returns the user of the client at this index. The first is the operator; each further one is a separate user.
pub fn user(index: usize) -> User {
    let Some(letter) = (b'a'..=b'z').nth(index.wrapping_sub(1)) else { return User::default() };
    let mut name = [0; 16];
    name[0] = letter;
    User { name, roles: *Roles::default().set_trade(true).set_observe(index.is_multiple_of(2)) }
}

/// Looks up a user by name.
pub fn find_user(name: UserName) -> Option<User> {
    (0..=26).map(user).chain([intruder(), gateway(), treasurer()]).find(|user| user.name == name)
}

/// Assigns one account to the first trader and one self-trade group to the second, although all clients use both.
pub fn assignments() -> [Assignment; 2] {
    let assignment =
        |index: usize, kind, number| Assignment { user: user(index).name, kind, first: number, last: number };
    [assignment(1, AssignedKind::Account, 3), assignment(2, AssignedKind::SelfTradeGroup, 2)]
}
