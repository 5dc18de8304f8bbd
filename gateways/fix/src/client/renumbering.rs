//! An operator's change of a session's sequence numbers. It is logged as a sequence reset, but acts as one only in the
//! directions that it sets, and outbound numbers below the new one keep their messages.

use crate::client::annotation::Annotation;
use crate::session::{OutboundMessage, news};
use crate::trading::commands::{NUMBERS_SET, encode_message};
use crate::wire::tags::{LOGOUT, NEWS, TEXT};
use crate::wire::write::Body;

/// The new sequence numbers. None keeps the current one.
#[derive(Clone, Copy, Debug)]
pub struct Renumbering {
    /// `MsgSeqNum` (34) of the client's next message.
    pub next_in: Option<u64>,
    /// `MsgSeqNum` (34) of the venue's next message.
    pub next_out: Option<u64>,
}

impl Renumbering {
    /// Returns the commands to send while no client is connected. Their FIX messages are logged but not sent. The
    /// arguments are as in [`NodeLogon`](super::NodeLogon).
    pub fn commands(self, next_in: u64, is_stale: bool) -> Vec<Vec<u8>> {
        let (mut commands, mut command, mut fields) = (Vec::new(), Vec::new(), Vec::new());
        if is_stale {
            // The reset clears the `is_stale` flag. An unconfirmed notice is rewritten at the next logon.
            news::write_restored(0, &mut Body::new(&mut fields));
            let notice = OutboundMessage { kind: NEWS, route: &[], fields: &fields, resets_sequence: false };
            encode_message(&notice, next_in, &mut command);
            commands.push(command.clone());
            fields.clear();
        }
        Body::new(&mut fields).field(TEXT, b"The operator has set the sequence numbers");
        if !is_stale {
            // After a restore, the earlier numbers of both directions are void.
            let directions = [self.next_in.map_or("", |_| "I"), self.next_out.map_or("", |_| "O")].concat();
            Body::new(&mut fields).field(NUMBERS_SET, directions.as_bytes());
        }
        let reset = OutboundMessage { kind: LOGOUT, route: &[], fields: &fields, resets_sequence: true };
        Annotation::NextOut(self.next_out.unwrap_or(0)).write(&reset, self.next_in.unwrap_or(next_in), &mut command);
        commands.push(command);
        commands
    }
}
