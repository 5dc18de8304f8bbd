//! One connection's subscription to the members' addresses.

use crate::config::SECOND_NS;
use messages::refusal_reason::RefusalReason;
use messages::{member_addresses_codec, refused_codec};
use sequencer::client::egress_frames::EgressFrame;
use sequencer::log::frame::MessageHeader;
use sequencer::node::addresses::{ADDRESSES_ID, ADDRESSES_SCHEMA_VERSION, AddressList};

/// Interval at which a denied request is repeated. The member may lag behind a change of keys.
const RETRY_NS: i64 = SECOND_NS;

#[derive(Default)]
pub struct Subscription {
    /// True if the node's release knows the request.
    pub is_supported: bool,
    /// True once the node has responded to it.
    pub has_response: bool,
    /// The number of consecutive requests whose key the member has denied.
    pub denials: u32,
    /// The member's latest list.
    pub list: Option<AddressList>,
    /// True until the directory has read `list`.
    pub is_unread: bool,
    requested_ns: Option<i64>,
}

impl Subscription {
    /// Starts over, because a node of this schema version has sent a challenge.
    pub fn on_challenge(&mut self, version: u16) {
        (self.is_supported, self.requested_ns) = (version >= ADDRESSES_SCHEMA_VERSION, None);
    }

    /// Returns true if the caller must send the request now.
    pub fn take_request(&mut self, now_ns: i64) -> bool {
        let is_retry_due = |sent_ns| self.denials > 0 && now_ns - sent_ns >= RETRY_NS;
        let is_due = self.is_supported && self.requested_ns.is_none_or(is_retry_due);
        if is_due {
            self.requested_ns = Some(now_ns);
        }
        is_due
    }

    /// Returns true from the request until the directory has read the response.
    pub fn is_pending(&self) -> bool {
        self.requested_ns.is_some() && !self.has_response || self.is_unread
    }

    /// Returns true if the message belongs to the subscription, and reads it then.
    #[inline]
    pub fn on_message(&mut self, message: &[u8]) -> bool {
        let template = MessageHeader::read(message).map(|header| header.template);
        matches!(template, Some(member_addresses_codec::SBE_TEMPLATE_ID | refused_codec::SBE_TEMPLATE_ID))
            && self.on_list_or_refusal(message)
    }

    #[cold]
    fn on_list_or_refusal(&mut self, message: &[u8]) -> bool {
        match EgressFrame::read(message) {
            Some((EgressFrame::Refused { number: ADDRESSES_ID, reason, .. }, _)) => {
                self.denials = if reason == RefusalReason::LogonDenied { self.denials + 1 } else { 0 };
            }
            Some((EgressFrame::Refused { .. }, _)) => return false,
            _ => (self.list, self.is_unread, self.denials) = (AddressList::read(message), true, 0),
        }
        self.has_response = true;
        true
    }
}
