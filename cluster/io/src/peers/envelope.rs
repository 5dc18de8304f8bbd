//! The clear-text header of each Aeron message. It only routes the TLS bytes that follow it: nothing in it is trusted
//! before the handshake has proved it.

use cluster::config::{ClusterId, MemberId};
use cluster::ports::Lane;

/// Length of an envelope.
pub const ENVELOPE_BYTES: usize = 48;
/// The protocol's name.
const MAGIC: [u8; 6] = *b"SRPEER";
/// The protocol's version.
pub const VERSION: u8 = 1;
const BLOCKS_FLAG: u8 = 1;
const REPLY_FLAG: u8 = 2;

/// Id of a connection, chosen by its dialer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConnectionId {
    /// A random number, new for each process.
    pub incarnation: u64,
    /// Number of the dialer's attempt within its incarnation.
    pub attempt: u32,
}

/// A decoded envelope.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Envelope {
    /// The sender's cluster.
    pub cluster: ClusterId,
    /// The sender.
    pub from: MemberId,
    /// The receiver.
    pub to: MemberId,
    /// The lane whose messages the connection carries.
    pub lane: Lane,
    /// True for frames from acceptor to dialer.
    pub is_reply: bool,
    /// The connection.
    pub connection: ConnectionId,
    /// Number of earlier frames of this connection in this direction.
    pub sequence: u64,
}

impl Envelope {
    /// Encodes the envelope. Member ids fit 16 bits.
    pub fn encode(&self) -> [u8; ENVELOPE_BYTES] {
        let mut bytes = [0; ENVELOPE_BYTES];
        bytes[..6].copy_from_slice(&MAGIC);
        bytes[6] = VERSION;
        bytes[7] = u8::from(self.lane == Lane::Blocks) * BLOCKS_FLAG + u8::from(self.is_reply) * REPLY_FLAG;
        bytes[8..24].copy_from_slice(&self.cluster);
        bytes[24..26].copy_from_slice(&(self.from as u16).to_le_bytes());
        bytes[26..28].copy_from_slice(&(self.to as u16).to_le_bytes());
        bytes[28..32].copy_from_slice(&self.connection.attempt.to_le_bytes());
        bytes[32..40].copy_from_slice(&self.connection.incarnation.to_le_bytes());
        bytes[40..].copy_from_slice(&self.sequence.to_le_bytes());
        bytes
    }

    /// Splits a frame into its envelope and its TLS bytes. Returns `None` if it is not a frame of this protocol.
    pub fn decode(frame: &[u8]) -> Option<(Self, &[u8])> {
        let (magic, rest) = frame.split_first_chunk()?;
        let (&[version, flags], rest) = rest.split_first_chunk()?;
        let (cluster, rest) = rest.split_first_chunk()?;
        let (from, rest) = rest.split_first_chunk()?;
        let (to, rest) = rest.split_first_chunk()?;
        let (attempt, rest) = rest.split_first_chunk()?;
        let (incarnation, rest) = rest.split_first_chunk()?;
        let (sequence, tls) = rest.split_first_chunk()?;
        let (incarnation, attempt) = (u64::from_le_bytes(*incarnation), u32::from_le_bytes(*attempt));
        let envelope = Self {
            cluster: *cluster,
            from: u16::from_le_bytes(*from).into(),
            to: u16::from_le_bytes(*to).into(),
            lane: if flags & BLOCKS_FLAG == 0 { Lane::Control } else { Lane::Blocks },
            is_reply: flags & REPLY_FLAG != 0,
            connection: ConnectionId { incarnation, attempt },
            sequence: u64::from_le_bytes(*sequence),
        };
        let is_valid = *magic == MAGIC && version == VERSION && flags <= BLOCKS_FLAG | REPLY_FLAG && !tls.is_empty();
        is_valid.then_some((envelope, tls))
    }
}
