//! `Account` (1): a number or a name. The engine gives a name its number, so the gateway needs no table of names.

use crate::trading::order_fields::{RequestError, numeric_account, optional_id};
use crate::trading::order_tags::ACCOUNT;
use crate::trading::orders::{Order, Orders};
use crate::wire::message::Message;
use engine::command::Command;
use engine::extensions::{AccountName, Extensions};
use sha2::{Digest, Sha256};

/// The account that a request states.
#[derive(Clone, Copy)]
pub struct Account<'a> {
    text: &'a [u8],
    /// For a name, its first candidate, which a node below [`engine::logic::EXTENSIONS`] uses.
    pub number: u32,
    /// None for a number.
    pub name: Option<AccountName>,
}

impl<'a> Account<'a> {
    /// Reads `Account` (1), if the message has it.
    pub fn of(message: &Message<'a>) -> Result<Option<Self>, RequestError> {
        Ok(optional_id(message, ACCOUNT)?.map(|text| match numeric_account(text) {
            Some(number) => Self { text, number, name: None },
            None => {
                let name = AccountName(Sha256::digest(text).into());
                Self { text, number: name.candidates()[0], name: Some(name) }
            }
        }))
    }

    /// Returns true if the order is in this account.
    pub fn has(&self, order: &Order, orders: &Orders) -> bool {
        self.is_name_of(order, orders).unwrap_or(self.number == order.account)
    }

    /// Compares the names; None unless both the request and the order have one.
    pub fn is_name_of(&self, order: &Order, orders: &Orders) -> Option<bool> {
        let other = self.name.and_then(|_| orders.echo_of(order).get(ACCOUNT))?;
        is_name(other).then(|| other == self.text)
    }
}

/// Returns true if a request's `Account` (1) is absent, or that of the order.
pub fn allows_account(message: &Message, order: &Order, orders: &Orders) -> bool {
    Account::of(message).is_ok_and(|account| account.is_none_or(|account| account.has(order, orders)))
}

/// Decodes a rejected command about `order`. If a replace names its account, the result expects the order's number only
/// if the order has that name.
pub fn decode_for(body: &[u8], order: Option<&Order>, orders: &Orders) -> Option<Command> {
    let mut command = engine::decode(body, engine::LOGIC_VERSION).ok()?;
    if let (Command::ReplaceExtended(replace), Some(order)) = (&mut command, order)
        && let Some(AccountName(digest)) = Extensions::of(body).and_then(|extensions| extensions.account)
        && let Some(name) = orders.echo_of(order).get(ACCOUNT).filter(|text| is_name(text))
    {
        let is_same = Sha256::digest(name)[..] == digest;
        replace.expected.account = Some(if is_same { i64::from(order.account) } else { 0 }).into();
    }
    Some(command)
}

/// Returns true unless the text is a number below 2^32.
pub fn is_name(text: &[u8]) -> bool {
    numeric_account(text).is_none()
}
