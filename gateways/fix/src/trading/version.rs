//! The FIX versions that the gateway supports.

/// A supported FIX version. Journals store the discriminant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Version {
    /// 4.2.
    Fix42 = 42,
    /// 4.4.
    Fix44 = 44,
    /// 5.0 SP2, over FIXT 1.1.
    Fix50 = 50,
}

impl Version {
    /// Returns the version for a `BeginString` (8).
    pub fn of(begin_string: &[u8]) -> Option<Self> {
        match begin_string {
            b"FIX.4.2" => Some(Self::Fix42),
            b"FIX.4.4" => Some(Self::Fix44),
            b"FIXT.1.1" => Some(Self::Fix50),
            _ => None,
        }
    }
}
