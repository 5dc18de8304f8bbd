//! The tables with which requests are parsed and responses are written.

use crate::trading::problem::Problem;
use gateways::instruments::Instruments;
use std::collections::BTreeMap;

/// The tables that all sessions share.
#[derive(Default)]
pub struct Codec {
    /// The instrument table.
    pub instruments: Instruments,
    /// The response to each `RejectReason`.
    pub rejects: BTreeMap<u8, Problem>,
}

impl Codec {
    /// Returns the response to a `RejectReason`.
    pub fn rejected(&self, reason: u8) -> Problem {
        let unknown_reason =
            || Problem { status: 409, code: "rejected".into(), message: format!("reject reason {reason}") };
        self.rejects.get(&reason).cloned().unwrap_or_else(unknown_reason)
    }
}
