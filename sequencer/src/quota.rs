//! Fair division of a limited resource among users.

use engine::{OPERATOR, UserName};

/// Size of a limited resource, and the part reserved for the operator.
#[derive(Clone, Copy, Debug)]
pub struct Quota {
    /// Total number of units.
    pub max: u32,
    /// Number of units that only the operator may take.
    pub reserved: u32,
}

/// Result of a quota check for one more unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QuotaStatus {
    /// The user may take another unit.
    Available,
    /// The user already holds at least as many units as remain for other users.
    UserLimit,
    /// No units are left.
    Full,
}

impl Quota {
    /// Checks if `user`, who holds `held` of the `in_use` units, may take another. A user must hold fewer units than
    /// remain, so a single user gets at most half and leaves the rest for other users. The operator may take whatever
    /// is left.
    pub fn check(self, user: UserName, held: u32, in_use: u32) -> QuotaStatus {
        let left = if user == OPERATOR { self.max } else { self.max - self.reserved }.saturating_sub(in_use);
        match left {
            0 => QuotaStatus::Full,
            _ if user != OPERATOR && held >= left => QuotaStatus::UserLimit,
            _ => QuotaStatus::Available,
        }
    }
}
