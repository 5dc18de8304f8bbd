//! Snapshot format versions.

use crate::logic::{CUSTOMERS, OWNERSHIP, SETTINGS, USER_STATUS};

/// The latest format version. Later ones are rejected.
pub const FORMAT_VERSION: u32 = 5;

/// Returns the format version for a logic version. Format 2 added ownership, format 3 tenants and user statuses,
/// format 4 a cluster's settings, and format 5 customers.
pub fn format_version(logic_version: u32) -> u32 {
    match logic_version {
        ..OWNERSHIP => 1,
        OWNERSHIP..USER_STATUS => 2,
        USER_STATUS..SETTINGS => 3,
        SETTINGS..CUSTOMERS => 4,
        CUSTOMERS.. => FORMAT_VERSION,
    }
}
