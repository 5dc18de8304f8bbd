//! Decides whether a client's snapshots have LastUpdateTime (779).
//!
//! The stock dictionaries for FIX 5.0 SP2 contradict each other: QuickFIX's requires the field in a snapshot, and
//! quickfixgo's rejects a snapshot that has it. A logon does not show which one the client uses. So the field is
//! omitted until the client rejects a snapshot for lacking it. The snapshots are then resent with the field.

use crate::market::request::Request;
use crate::market::subscriptions::SUBSCRIPTIONS_MAX;
use crate::trading::execution::Version;
use std::rc::Rc;

/// The fields of a Reject (3) for a missing LastUpdateTime (779).
const REJECT_FIELDS: [&[u8]; 3] = [b"\x0135=3\x01", b"\x01371=779\x01", b"\x01373=1\x01"];

/// The use of LastUpdateTime (779) on one connection.
#[derive(Debug)]
pub enum UpdateTime {
    /// Snapshots before FIX 5.0 have no such field.
    Undefined,
    /// Not sent so far. Holds the snapshot-only requests already served, in case they must be served again.
    Omitted(Vec<(u32, Rc<Request>)>),
    /// The client requires it.
    Required,
}

impl UpdateTime {
    pub fn new(version: Version) -> Self {
        if version == Version::Fix50 { Self::Omitted(Vec::new()) } else { Self::Undefined }
    }

    pub fn is_required(&self) -> bool {
        matches!(self, Self::Required)
    }

    /// Records that a snapshot-only request was served.
    pub fn record_served(&mut self, instrument: u32, request: &Rc<Request>) {
        if let Self::Omitted(served) = self
            && served.len() < SUBSCRIPTIONS_MAX
        {
            served.push((instrument, Rc::clone(request)));
        }
    }

    /// If `message` is the client's first reject for lack of the field, returns the snapshot-only requests to serve
    /// again.
    pub fn on_reject(&mut self, message: &[u8]) -> Option<Vec<(u32, Rc<Request>)>> {
        let Self::Omitted(served) = self else { return None };
        if !REJECT_FIELDS.iter().all(|field| message.windows(field.len()).any(|bytes| bytes == *field)) {
            return None;
        }
        let served = std::mem::take(served);
        *self = Self::Required;
        Some(served)
    }
}
