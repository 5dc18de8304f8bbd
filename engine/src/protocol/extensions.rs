//! Extensions: optional messages after a command and its `Origin`. They add a field to a released command, whose own
//! bytes stay as they are for those who do not use it.

use crate::message;
use crate::protocol::command_fields::{Fields, wrap};
use crate::protocol::trailer::{after_origin, starts_with_extension};
use messages::message_header_codec::{self, ENCODED_LENGTH};
use messages::{ReadBuf, account_name_codec, known_busts_codec, to_account_name_codec};

/// The lowest account number of a name.
const NAMED_ACCOUNT_MIN: u32 = 1 << 31;

/// An account's name, as its SHA-256.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct AccountName(pub [u8; 32]);

impl AccountName {
    /// Returns the numbers that the name may get, by preference. The first is its number below
    /// [`crate::logic::EXTENSIONS`], under which wallets and limits are stored, so it must never change.
    pub fn candidates(&self) -> [u32; 8] {
        std::array::from_fn(|index| {
            NAMED_ACCOUNT_MIN + ReadBuf::new(&self.0).get_u32_at(4 * index) % (NAMED_ACCOUNT_MIN - 1)
        })
    }
}

/// The extensions of one command.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Extensions {
    /// Overrides the command's account.
    pub account: Option<AccountName>,
    /// Overrides the account that a transfer between wallets credits.
    pub to_account: Option<AccountName>,
    /// The busted lots that the quantity of a replace includes.
    pub known_busts: Option<i64>,
}

impl Extensions {
    /// Decodes the extensions of a command. Returns `None` if one is truncated or repeated.
    pub fn of(body: &[u8]) -> Option<Self> {
        let (mut extensions, mut rest) = (Self::default(), after_origin(body));
        while starts_with_extension(rest) {
            let bytes = ReadBuf::new(rest);
            let fields = Fields { bytes, block: bytes.get_u16_at(0), version: bytes.get_u16_at(6) };
            rest = rest.get(ENCODED_LENGTH + usize::from(fields.block)..)?;
            let is_valid = match (bytes.get_u16_at(2), fields.block) {
                (account_name_codec::SBE_TEMPLATE_ID, account_name_codec::SBE_BLOCK_LENGTH..) => {
                    let digest = wrap!(account_name_codec::AccountNameDecoder, fields).name_digest();
                    extensions.account.replace(AccountName(digest)).is_none()
                }
                (to_account_name_codec::SBE_TEMPLATE_ID, to_account_name_codec::SBE_BLOCK_LENGTH..) => {
                    let digest = wrap!(to_account_name_codec::ToAccountNameDecoder, fields).name_digest();
                    extensions.to_account.replace(AccountName(digest)).is_none()
                }
                (known_busts_codec::SBE_TEMPLATE_ID, known_busts_codec::SBE_BLOCK_LENGTH..) => {
                    let lots = wrap!(known_busts_codec::KnownBustsDecoder, fields).busted_qty();
                    extensions.known_busts.replace(lots).is_none()
                }
                _ => false,
            };
            is_valid.then_some(())?;
        }
        Some(extensions)
    }

    /// Appends the extensions to a command and its optional `Origin`. Their headers always have the schema version that
    /// introduced them, because the checksum of a keyed command covers them.
    pub fn append_to(&self, command: &mut Vec<u8>) {
        const SCHEMA_VERSION: u16 = 8;
        let mut bytes = [0; ENCODED_LENGTH + size_of::<AccountName>()];
        let mut append = |length, bytes: &mut [u8]| {
            bytes[ENCODED_LENGTH - size_of::<u16>()..ENCODED_LENGTH].copy_from_slice(&SCHEMA_VERSION.to_le_bytes());
            command.extend_from_slice(&bytes[..length]);
        };
        if let Some(AccountName(name)) = &self.account {
            append(message!(account_name_codec::AccountNameEncoder, bytes, |it| it.name_digest(name)), &mut bytes);
        }
        if let Some(AccountName(name)) = &self.to_account {
            append(message!(to_account_name_codec::ToAccountNameEncoder, bytes, |it| it.name_digest(name)), &mut bytes);
        }
        if let Some(lots) = self.known_busts {
            append(message!(known_busts_codec::KnownBustsEncoder, bytes, |it| it.busted_qty(lots)), &mut bytes);
        }
    }
}
