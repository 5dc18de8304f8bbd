//! Users and their roles. A logon writes both to the log, so a replay allows and refuses the same commands.

use crate::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader};
use engine::command::{CalendarCommand, SecretDigest};
use engine::logic::{
    CALENDARS, CUSTOMERS, FUNDS, HALTS, LAST_PRICES, LIFE_CYCLES, ORDER_ADDRESSING, ORDER_MINIMUMS, REPORTED_TRADES,
    USER_STATUS,
};
use messages::assigned_kind::AssignedKind;
use messages::roles::Roles;
use messages::{
    ReadBuf, amend_instrument_codec, cancel_order_extended_codec, define_asset_codec, define_instrument_codec,
    delist_instrument_codec, deposit_codec, drop_copy_codec, list_client_codec, new_order_codec, open_session_codec,
    replace_order_extended_codec, report_aggressor_codec, report_execution_codec, report_trade_codec, revoke_key_codec,
    set_customer_status_codec, set_fees_codec, set_halt_codec, set_instrument_rules_extended_codec,
    set_kill_switch_codec, set_last_price_codec, set_user_status_codec, transfer_codec,
};
use std::collections::BTreeMap;

/// The operator holds the venue's own key, and may do anything with any session.
pub use engine::{OPERATOR, UserName};

/// Schema version that introduced users.
const USERS_SINCE: u16 = 1;
/// Minimum block length of an `OpenSession` since that version.
const USER_BLOCK_BYTES: u16 = 33;

/// All present and future roles.
pub const ALL_ROLES: Roles = Roles(u8::MAX);

/// The identity of a logon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct User {
    /// All zeros for the operator.
    pub name: UserName,
    /// Roles of this logon.
    pub roles: Roles,
}

impl User {
    /// Decodes the user of an `OpenSession`. Schema versions without users give the operator. Returns `None` if the
    /// message is truncated.
    pub fn from_open_session(body: &[u8]) -> Option<Self> {
        let header = MessageHeader::read(body)?;
        if header.block_length < USER_BLOCK_BYTES {
            return (header.version < USERS_SINCE).then(Self::default);
        }
        let bytes = body.get(..MESSAGE_HEADER_BYTES + usize::from(header.block_length))?;
        let fields = open_session_codec::OpenSessionDecoder::default().wrap(
            ReadBuf::new(bytes),
            MESSAGE_HEADER_BYTES,
            header.block_length,
            header.version,
        );
        Some(Self { name: fields.user(), roles: fields.roles() })
    }

    /// Returns the identity for a logon on behalf of `other`, with the roles that both users have. `listed` is the
    /// entry of `other` in the venue's user list; an unlisted user may only trade. Returns `None` if this user may not
    /// act for `other`.
    pub fn acting_for(&self, other: UserName, listed: Option<User>) -> Option<Self> {
        let other_roles = listed.map_or(*Roles::default().set_trade(true), |listed| listed.roles);
        let roles = Roles(other_roles.0 & self.roles.0);
        let is_valid_name = other.iter().skip_while(|letter| letter.is_ascii_graphic()).all(|letter| *letter == 0);
        (self.roles.get_gateway() && is_valid_name && roles.0 != 0).then_some(Self { name: other, roles })
    }

    /// Returns true if this user may log on to a session of `owner`.
    #[inline]
    pub fn may_access(&self, owner: UserName) -> bool {
        self.name == owner || self.name == OPERATOR
    }
}

/// The users of a node, each with the digest of its key.
pub type ListedUsers = BTreeMap<UserName, SecretDigest>;

/// An inclusive range of accounts or self-trade groups assigned to a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Assignment {
    /// The owner.
    pub user: UserName,
    /// Accounts or self-trade groups.
    pub kind: AssignedKind,
    /// First id of the range.
    pub first: u32,
    /// Last id of the range.
    pub last: u32,
}

impl Default for User {
    fn default() -> Self {
        Self { name: OPERATOR, roles: ALL_ROLES }
    }
}

/// Returns true if these roles allow a command of this template. Order entry and session settings need the trade role,
/// venue administration the administer role, and transfers and customers the treasury role. Logoffs and queries need
/// none, and the engine rejects templates unknown to this logic version. [`crate::replica::drop_copy`] checks drop
/// copies itself.
#[inline(always)]
pub fn is_allowed(roles: Roles, template: u16, logic_version: u32) -> bool {
    match template {
        new_order_codec::SBE_TEMPLATE_ID..=drop_copy_codec::SBE_TEMPLATE_ID => roles.get_trade(),
        define_instrument_codec::SBE_TEMPLATE_ID..=set_kill_switch_codec::SBE_TEMPLATE_ID => roles.get_administer(),
        cancel_order_extended_codec::SBE_TEMPLATE_ID | replace_order_extended_codec::SBE_TEMPLATE_ID
            if logic_version >= ORDER_ADDRESSING =>
        {
            roles.get_trade()
        }
        amend_instrument_codec::SBE_TEMPLATE_ID | delist_instrument_codec::SBE_TEMPLATE_ID
            if logic_version >= LIFE_CYCLES =>
        {
            roles.get_administer()
        }
        report_trade_codec::SBE_TEMPLATE_ID | report_execution_codec::SBE_TEMPLATE_ID
            if logic_version >= REPORTED_TRADES =>
        {
            roles.get_administer()
        }
        set_last_price_codec::SBE_TEMPLATE_ID | report_aggressor_codec::SBE_TEMPLATE_ID
            if logic_version >= LAST_PRICES =>
        {
            roles.get_administer()
        }
        set_customer_status_codec::SBE_TEMPLATE_ID..=revoke_key_codec::SBE_TEMPLATE_ID
            if logic_version >= CUSTOMERS =>
        {
            roles.get_treasury()
        }
        list_client_codec::SBE_TEMPLATE_ID if logic_version >= CUSTOMERS => roles.get_gateway(),
        set_instrument_rules_extended_codec::SBE_TEMPLATE_ID if logic_version >= ORDER_MINIMUMS => {
            roles.get_administer()
        }
        messages::name_account_codec::SBE_TEMPLATE_ID if logic_version >= engine::logic::EXTENSIONS => {
            roles.get_administer() || roles.get_treasury()
        }
        set_halt_codec::SBE_TEMPLATE_ID if logic_version >= HALTS => roles.get_administer(),
        set_user_status_codec::SBE_TEMPLATE_ID if logic_version >= USER_STATUS => roles.get_administer(),
        define_asset_codec::SBE_TEMPLATE_ID..=set_fees_codec::SBE_TEMPLATE_ID if logic_version >= FUNDS => {
            roles.get_administer()
        }
        deposit_codec::SBE_TEMPLATE_ID..=transfer_codec::SBE_TEMPLATE_ID if logic_version >= FUNDS => {
            roles.get_treasury()
        }
        _ if logic_version >= CALENDARS && CalendarCommand::has_template(template) => roles.get_administer(),
        _ => true,
    }
}
