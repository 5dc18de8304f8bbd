//! Client order ids. `ClOrdID` (11) is a string and the engine's id is a number. The number is derived from the string
//! and the firm alone, so a cancel needs no lookup table.

use crate::trading::order_tags::DELIVER_TO_COMP_ID;
use crate::wire::fields::field;
use crate::wire::frames::SOH;
use crate::wire::message::read_number;
use sha2::{Digest, Sha256};

/// Maximum length of a `ClOrdID`. A UUID has 36 characters, and some firms add a prefix. Each order reserves this much.
pub const ID_BYTES_MAX: usize = 64;

/// Set in hashed ids and clear in numeric ones.
const HASHED: u64 = 1 << 63;

/// A `ClOrdID` (11), stored inline.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct ClientOrderId {
    length: u8,
    bytes: [u8; ID_BYTES_MAX],
}

impl ClientOrderId {
    /// Returns None if the text is too long.
    pub fn new(text: &[u8]) -> Option<Self> {
        let mut bytes = [0; ID_BYTES_MAX];
        bytes.get_mut(..text.len())?.copy_from_slice(text);
        Some(Self { length: text.len() as u8, bytes })
    }

    /// Formats a number, as for an order that was not entered over FIX.
    pub fn of_number(mut number: u64) -> Self {
        let (mut digits, mut first) = ([b'0'; 20], 20);
        while number > 0 || first == digits.len() {
            first -= 1;
            digits[first] += (number % 10) as u8;
            number /= 10;
        }
        Self::new(&digits[first..]).expect("a number is shorter than an id")
    }

    /// Returns the id as the client wrote it.
    pub fn text(&self) -> &[u8] {
        &self.bytes[..self.length.into()]
    }
}

impl std::fmt::Debug for ClientOrderId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        String::from_utf8_lossy(self.text()).fmt(f)
    }
}

/// Returns the engine's client order id for a `ClOrdID`. A positive decimal number maps to itself, so that the firm's
/// programs that use numeric ids can name the order too. Anything else is hashed to 63 bits: among a billion ids, the
/// probability of any collision is 1 in 18.
pub fn numeric_id(text: &[u8]) -> u64 {
    let numeric = read_number(text).filter(|_| text[0] != b'0');
    numeric.unwrap_or_else(|| hashed_id(&[text]))
}

/// The OnBehalfOfCompID (115) of a firm behind a hub; None for the session's own client.
pub type Firm<'a> = Option<&'a [u8]>;

/// Returns the firm in the fields of a logged command or a stored order, which hold the route of its reports.
pub fn firm_in(fix_fields: &[u8]) -> Firm<'_> {
    field(fix_fields, DELIVER_TO_COMP_ID)
}

/// Returns the engine's client order id for a firm's `ClOrdID`. No field contains SOH, so no other firm's id, and none
/// of the hub's, hashes the same bytes.
pub fn firm_id(firm: Firm, text: &[u8]) -> u64 {
    firm.map_or_else(|| numeric_id(text), |firm| hashed_id(&[firm, &[SOH], text]))
}

fn hashed_id(parts: &[&[u8]]) -> u64 {
    let hash = parts.iter().fold(Sha256::new(), Digest::chain_update).finalize();
    u64::from_le_bytes(std::array::from_fn(|index| hash[index])) | HASHED
}

#[cfg(test)]
mod tests {
    use super::{ClientOrderId, HASHED, ID_BYTES_MAX, numeric_id};

    #[test]
    fn numeric_ids_map_to_themselves_and_never_collide_with_hashed_ids() {
        assert_eq!((numeric_id(b"1"), numeric_id(b"9223372036854775807")), (1, HASHED - 1));
        let others = [&b"0"[..], b"01", b"9223372036854775808", b"X", b"-1", b"1 ", b"ORDER-1", b"order-1", b""];
        let mut numbers = others.map(numeric_id);
        assert!(numbers.iter().all(|number| *number >= HASHED));
        numbers.sort_unstable();
        assert!(numbers.windows(2).all(|pair| pair[0] != pair[1]));
        assert_eq!(
            numeric_id(b"ORDER-1"),
            0x88d6_7678_835a_d0c1,
            "the hash must never change: live orders are looked up by it"
        );
    }

    #[test]
    fn an_id_has_a_maximum_length() {
        let longest = [b'x'; ID_BYTES_MAX];
        assert_eq!(ClientOrderId::new(&longest).as_ref().map(ClientOrderId::text), Some(&longest[..]));
        assert_eq!(ClientOrderId::new(&[b'x'; ID_BYTES_MAX + 1]), None);
        assert_eq!(
            (ClientOrderId::of_number(0).text(), ClientOrderId::of_number(u64::MAX).text()),
            (&b"0"[..], &b"18446744073709551615"[..])
        );
    }
}
