//! The commands that manage customers and their keys, and the one by which a gateway lists its clients.

use crate::message;
use crate::protocol::command_fields::{Fields, flag, wrap};
use messages::boolean::Boolean;
pub use messages::customer_action::CustomerAction;
use messages::{issue_key_codec, list_client_codec, message_header_codec, revoke_key_codec, set_customer_status_codec};

/// The name of an owner: ASCII, padded with zeros.
type UserName = [u8; 16];

/// The SHA-256 of an API key.
pub type KeyHash = [u8; 32];

/// Identifies the secret of a user or of a gateway's client: 2 bytes that identify the salt, a big-endian u16 that
/// counts the name's additions after a removal, and 12 bytes of a salted hash.
/// All zeros if the secret is unknown.
pub type SecretDigest = [u8; 16];

/// A customer's API key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CustomerKey {
    /// Identifies the key.
    pub hash: KeyHash,
    /// Rate limit of requests; 0 for none.
    pub requests_per_second: u32,
    /// Rate limit of orders; 0 for none.
    pub orders_per_second: u32,
    /// True if it may not trade.
    pub read_only: bool,
}

/// A gateway's API key or FIX client, and the owner that it stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListClient {
    /// The client's name in commands, such as `key:bob`.
    pub alias: UserName,
    /// A user or a tenant.
    pub owner: UserName,
    /// The client's secret.
    pub secret: SecretDigest,
    /// Lets a starting gateway recognise the clients that it has listed.
    pub gateway: u64,
    /// False removes the client.
    pub listed: bool,
}

/// A command that concerns a customer or a gateway's client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CustomerCommand {
    /// Opens, freezes, unfreezes or closes a customer.
    SetStatus(UserName, CustomerAction),
    /// Gives a customer a key.
    IssueKey(UserName, CustomerKey),
    /// Revokes a customer's key, or with all zeros every one.
    RevokeKey(UserName, KeyHash),
    /// Lists or removes a gateway's client.
    ListClient(ListClient),
}

impl CustomerCommand {
    /// Returns the command's SBE template id.
    pub fn template(&self) -> u16 {
        match self {
            Self::SetStatus(..) => set_customer_status_codec::SBE_TEMPLATE_ID,
            Self::IssueKey(..) => issue_key_codec::SBE_TEMPLATE_ID,
            Self::RevokeKey(..) => revoke_key_codec::SBE_TEMPLATE_ID,
            Self::ListClient(_) => list_client_codec::SBE_TEMPLATE_ID,
        }
    }

    pub(crate) fn block_length(template: u16) -> Option<u16> {
        Some(match template {
            set_customer_status_codec::SBE_TEMPLATE_ID => set_customer_status_codec::SBE_BLOCK_LENGTH,
            issue_key_codec::SBE_TEMPLATE_ID => issue_key_codec::SBE_BLOCK_LENGTH,
            revoke_key_codec::SBE_TEMPLATE_ID => revoke_key_codec::SBE_BLOCK_LENGTH,
            list_client_codec::SBE_TEMPLATE_ID => list_client_codec::SBE_BLOCK_LENGTH,
            _ => return None,
        })
    }

    /// Decodes a message whose length has been checked. Returns `None` for an invalid boolean.
    #[cold]
    pub(crate) fn decode(template: u16, fields: &Fields) -> Option<Self> {
        Some(match template {
            set_customer_status_codec::SBE_TEMPLATE_ID => {
                let message = wrap!(set_customer_status_codec::SetCustomerStatusDecoder, fields);
                Self::SetStatus(message.customer(), message.action())
            }
            issue_key_codec::SBE_TEMPLATE_ID => {
                let message = wrap!(issue_key_codec::IssueKeyDecoder, fields);
                let key = CustomerKey {
                    hash: message.key_hash(),
                    requests_per_second: message.requests_per_second(),
                    orders_per_second: message.orders_per_second(),
                    read_only: flag(message.read_only())?,
                };
                Self::IssueKey(message.customer(), key)
            }
            revoke_key_codec::SBE_TEMPLATE_ID => {
                let message = wrap!(revoke_key_codec::RevokeKeyDecoder, fields);
                Self::RevokeKey(message.customer(), message.key_hash())
            }
            _ => {
                let message = wrap!(list_client_codec::ListClientDecoder, fields);
                let (alias, owner, secret) = (message.alias(), message.owner(), message.secret());
                let (gateway, listed) = (message.gateway(), flag(message.listed())?);
                Self::ListClient(ListClient { alias, owner, secret, gateway, listed })
            }
        })
    }

    /// Returns the SBE encoding, with header.
    pub fn encode(&self) -> Vec<u8> {
        let boolean = |value| if value { Boolean::True } else { Boolean::False };
        let mut body = [0; crate::limits::COMMAND_BODY_BYTES_MAX];
        let length = match self {
            Self::SetStatus(name, action) => {
                message!(set_customer_status_codec::SetCustomerStatusEncoder, body, |it| it
                    .customer(name)
                    .action(*action))
            }
            Self::IssueKey(name, key) => message!(issue_key_codec::IssueKeyEncoder, body, |it| {
                it.customer(name).key_hash(&key.hash).read_only(boolean(key.read_only));
                it.requests_per_second(key.requests_per_second).orders_per_second(key.orders_per_second)
            }),
            Self::RevokeKey(name, hash) => {
                message!(revoke_key_codec::RevokeKeyEncoder, body, |it| it.customer(name).key_hash(hash))
            }
            Self::ListClient(client) => message!(list_client_codec::ListClientEncoder, body, |it| {
                it.alias(&client.alias).owner(&client.owner).secret(&client.secret);
                it.gateway(client.gateway).listed(boolean(client.listed))
            }),
        };
        body[..length].to_vec()
    }
}
