//! The row in which Java writes an order command.

use crate::wire::Reader;
use engine::command::Command as Decoded;
use seriatim_client::{Attributes, Command, CommandRow, Error, ExecInst, ExtendedOrder, MassCancel};

type Space = [u8; engine::limits::COMMAND_BODY_BYTES_MAX];

/// A [`CommandRow`] with the fields that it lacks. Every bit pattern is valid.
#[repr(C)]
pub struct Row {
    pub plain: CommandRow,
    /// The command's number, once it is sent.
    pub number: u64,
    pub stop_price: i64,
    pub display_quantity: i64,
    pub minimum_quantity: i64,
    pub expire_time_ns: i64,
    pub self_trade_group: u32,
    pub instructions: u8,
    pub self_trade_prevention: u8,
    /// Not 0 if a new order's attributes apply, or a mass cancel's account.
    pub is_extended: u8,
}

impl Command for Row {
    #[inline]
    fn encode<'a>(&'a self, space: &'a mut Space) -> Result<&'a [u8], Error> {
        if self.is_extended == 0 {
            return self.plain.encode(space);
        }
        let command = match self.plain.command() {
            Ok(Decoded::New(order)) => ExtendedOrder { order, attributes: self.attributes() }.into(),
            Ok(Decoded::MassCancel(all)) => {
                Decoded::MassCancel(MassCancel { account: Some(self.plain.account), ..all })
            }
            _ => return self.plain.encode(space),
        };
        let length = engine::encode_order_command(&command, space);
        Ok(&space[..length])
    }
}

impl Row {
    fn attributes(&self) -> Attributes {
        Attributes {
            stop_price: Some(self.stop_price).into(),
            display_quantity: Some(self.display_quantity).into(),
            minimum_quantity: Some(self.minimum_quantity).into(),
            expire_time_ns: Some(self.expire_time_ns).into(),
            self_trade_group: self.self_trade_group,
            instructions: ExecInst(self.instructions),
            self_trade_prevention: self.self_trade_prevention.into(),
        }
    }
}

/// Reads a row or an SBE message, and returns it encoded.
pub fn read_body(arguments: &mut Reader) -> Result<Vec<u8>, Error> {
    let (is_row, bytes, mut space) = (arguments.flag(), arguments.bytes(), [0; size_of::<Space>()]);
    if !is_row {
        return bytes.encode(&mut space).map(Vec::from);
    }
    assert_eq!(bytes.len(), size_of::<Row>());
    // SAFETY: the bytes have the size of a row.
    unsafe { bytes.as_ptr().cast::<Row>().read_unaligned() }.encode(&mut space).map(Vec::from)
}
