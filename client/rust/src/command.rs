//! The commands that a client sends.

use client::error::Error;
use engine::command::{self, CancelOrder, ExtendedOrder, MassCancel, NewOrder, ReduceOrder, ReplaceOrder};
use engine::encode_order_command;
use engine::rows::CommandRow;
use messages::message_header_codec::ENCODED_LENGTH;
use sequencer::limits::COMMAND_BODY_BYTES_MAX;

/// Space for any order command.
pub type Buffer = [u8; engine::limits::COMMAND_BODY_BYTES_MAX];

/// An order command, a [`CommandRow`], or any SBE message with its header as `[u8]`.
pub trait Command {
    /// Returns the SBE encoding, which it may write to `buffer`.
    fn encode<'a>(&'a self, buffer: &'a mut Buffer) -> Result<&'a [u8], Error>;
}

#[inline]
fn encode_order(command: command::Command, buffer: &mut Buffer) -> &[u8] {
    let length = encode_order_command(&command, buffer);
    &buffer[..length]
}

macro_rules! order_commands {
    ($($type:ty: $variant:ident),*) => {$(
        impl Command for $type {
            #[inline]
            fn encode<'a>(&'a self, buffer: &'a mut Buffer) -> Result<&'a [u8], Error> {
                Ok(encode_order(command::Command::$variant(*self), buffer))
            }
        }
    )*};
}

order_commands!(
    NewOrder: New, ExtendedOrder: from, CancelOrder: Cancel, ReduceOrder: Reduce, ReplaceOrder: Replace,
    MassCancel: MassCancel
);

impl Command for CommandRow {
    #[inline]
    fn encode<'a>(&'a self, buffer: &'a mut Buffer) -> Result<&'a [u8], Error> {
        let unknown = |_| Error::InvalidArgument(format!("{} is not a command kind; use 10 to 14", self.kind));
        Ok(encode_order(self.command().map_err(unknown)?, buffer))
    }
}

impl Command for [u8] {
    fn encode<'a>(&'a self, _: &'a mut Buffer) -> Result<&'a [u8], Error> {
        match self.len() {
            ENCODED_LENGTH..=COMMAND_BODY_BYTES_MAX => Ok(self),
            length => Err(Error::InvalidArgument(format!(
                "a message has {length} bytes; with its header it must have {ENCODED_LENGTH} to {COMMAND_BODY_BYTES_MAX}"
            ))),
        }
    }
}
