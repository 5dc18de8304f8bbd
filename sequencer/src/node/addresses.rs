//! The addresses of a cluster's members, which every member sends to the clients that subscribe to them.

use super::responses::ResponseStreams;
use super::streams::IngressStreams;
use crate::egress::refusal::{REFUSED_BYTES, Refusal};
use crate::ingress::intake::ConnectionId;
use crate::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader, aligned};
use messages::logon_codec::LogonDecoder;
use messages::member_addresses_codec::{
    MemberAddressesDecoder, MemberAddressesEncoder, SBE_BLOCK_LENGTH, SBE_TEMPLATE_ID,
};
use messages::refusal_reason::RefusalReason;
use messages::{ReadBuf, WriteBuf};

/// Correlation id of the logon that subscribes to the addresses. It opens no session.
pub const ADDRESSES_ID: u64 = u64::MAX - 3;
/// The first schema version whose nodes know that logon.
pub const ADDRESSES_SCHEMA_VERSION: u16 = 7;

/// The advertised channels of one member. Those that it lacks are empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MemberAddresses {
    /// The member's id.
    pub member: u64,
    /// Its UDP ingress channels, separated by spaces.
    pub ingress: String,
    /// Its recorder's channel.
    pub recorder: String,
    /// The channel on which its publisher sends.
    pub market_channel: String,
    /// The channel on which its publisher receives requests.
    pub market_requests: String,
}

/// One member's view of all members' addresses.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AddressList {
    /// The cluster's id.
    pub cluster: [u8; 16],
    /// The id of the member that sends the list.
    pub sender: u64,
    /// The members.
    pub members: Vec<MemberAddresses>,
}

impl AddressList {
    /// Encodes the list as one message, with a frame for each member.
    pub fn encode(&self) -> Vec<u8> {
        let frame = |MemberAddresses { member, ingress, recorder, market_channel, market_requests }: &_| {
            let texts: [&String; 4] = [ingress, recorder, market_channel, market_requests];
            let text_bytes: usize = texts.iter().map(|text| size_of::<u16>() + text.len()).sum();
            let mut bytes = vec![0; aligned(MESSAGE_HEADER_BYTES + usize::from(SBE_BLOCK_LENGTH) + text_bytes)];
            let mut fields = MemberAddressesEncoder::default().wrap(WriteBuf::new(&mut bytes), MESSAGE_HEADER_BYTES);
            fields.cluster(&self.cluster).sender(self.sender).member(*member);
            fields.ingress(ingress).recorder(recorder).market_channel(market_channel).market_requests(market_requests);
            fields.header(0);
            bytes
        };
        self.members.iter().flat_map(frame).collect()
    }

    /// Decodes a message. Returns `None` if it is malformed.
    pub fn read(mut message: &[u8]) -> Option<Self> {
        let mut list = Self::default();
        while !message.is_empty() {
            let header = MessageHeader::read(message)
                .filter(|header| header.template == SBE_TEMPLATE_ID && header.block_length >= SBE_BLOCK_LENGTH)?;
            let (root, mut rest) = message.split_at_checked(MESSAGE_HEADER_BYTES + usize::from(header.block_length))?;
            let fields = MemberAddressesDecoder::default().wrap(ReadBuf::new(root), MESSAGE_HEADER_BYTES, 0, 0);
            (list.cluster, list.sender) = (fields.cluster(), fields.sender());
            list.members.push(MemberAddresses {
                member: fields.member(),
                ingress: take_text(&mut rest)?,
                recorder: take_text(&mut rest)?,
                market_channel: take_text(&mut rest)?,
                market_requests: take_text(&mut rest)?,
            });
            message = message.get(aligned(message.len() - rest.len())..).unwrap_or_default();
        }
        Some(list)
    }
}

fn take_text(bytes: &mut &[u8]) -> Option<String> {
    let text = super::ingress::var_data(bytes)?;
    *bytes = &bytes[size_of::<u16>() + text.len()..];
    String::from_utf8(text.to_vec()).ok()
}

impl IngressStreams {
    /// Replaces the addresses, and queues them for their subscribers.
    pub fn set_addresses(&mut self, list: &AddressList, responses: &mut impl ResponseStreams) {
        self.addresses = list.encode();
        self.address_subscribers.iter().for_each(|connection| push_message(*connection, &self.addresses, responses));
    }

    /// Handles a logon that subscribes to the addresses. Returns false for any other logon.
    pub(super) fn take_subscription(
        &mut self,
        connection: ConnectionId,
        logon: &LogonDecoder,
        responses: &mut impl ResponseStreams,
    ) -> bool {
        if (logon.correlation_id(), logon.session()) != (ADDRESSES_ID, 0) {
            return false;
        }
        let is_member = !self.addresses.is_empty();
        if is_member && responses.authenticate(connection, logon, &[]).is_some() {
            self.address_subscribers.insert(connection);
            push_message(connection, &self.addresses, responses);
        } else {
            let reason = if is_member { RefusalReason::LogonDenied } else { RefusalReason::UnknownSession };
            let mut refusal = [0; REFUSED_BYTES];
            Refusal { number: ADDRESSES_ID, expected: 0, session: 0, reason }.write(&mut refusal);
            push_message(connection, &refusal, responses);
        }
        true
    }
}

/// Queues a message that no other frame shares, so that clients need not look for it among events.
fn push_message(connection: ConnectionId, message: &[u8], responses: &mut impl ResponseStreams) {
    responses.end_message(connection);
    responses.push(connection, message.len(), |buffer| {
        buffer[..message.len()].copy_from_slice(message);
        message.len()
    });
    responses.end_message(connection);
}
