//! A request to a recorder, which is signed anew for each connection.

use crate::config::Config;
use crate::requests::{Nonce, encoded, proof};
use sequencer::log::frame::MESSAGE_HEADER_BYTES;

const PROOF_BYTES: usize = 32;
/// The first field of every request.
const CORRELATION_ID: std::ops::Range<usize> = MESSAGE_HEADER_BYTES..MESSAGE_HEADER_BYTES + size_of::<u64>();

/// A recorder's challenge on one connection.
pub(crate) struct Challenge<'a> {
    pub correlation_id: u64,
    pub nonce: &'a Nonce,
    /// The recorder's schema version.
    pub schema_version: u16,
    pub config: &'a Config,
}

/// An encoded request, without its correlation id and its proof.
#[derive(Clone, Debug)]
pub struct Request {
    message: Vec<u8>,
    proof_offset: usize,
}

impl Request {
    /// Takes a message whose proof is at this offset. Returns `None` if no proof fits there.
    pub fn new(mut message: Vec<u8>, proof_offset: usize) -> Option<Self> {
        message.get_mut(proof_offset..)?.get_mut(..PROOF_BYTES)?.fill(0);
        (proof_offset >= CORRELATION_ID.end).then_some(Self { message, proof_offset })
    }

    /// Encodes a message with `write`, which gets a proof. The generated codecs do not tell a field's offset.
    pub(crate) fn encode(write: impl Fn(&mut [u8], &[u8; PROOF_BYTES]) -> usize) -> Self {
        let [message, marked] = [0, 1].map(|byte| encoded(|buffer| write(buffer, &[byte; PROOF_BYTES])));
        let proof_offset = message.iter().zip(&marked).position(|(one, other)| one != other);
        Self { message, proof_offset: proof_offset.expect("a request has a proof") }
    }

    /// Appends a variable-length field.
    pub(crate) fn with_data(mut self, data: &[u8]) -> Self {
        self.message.extend((data.len() as u16).to_le_bytes().iter().chain(data));
        self
    }

    /// Returns the message in response to a challenge.
    pub(crate) fn signed(&self, challenge: &Challenge) -> Vec<u8> {
        let mut message = self.message.clone();
        message[CORRELATION_ID].copy_from_slice(&challenge.correlation_id.to_le_bytes());
        let proof = proof(&challenge.config.key, &[challenge.nonce, &message]);
        message[self.proof_offset..][..PROOF_BYTES].copy_from_slice(&proof);
        message
    }
}
