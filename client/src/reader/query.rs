//! A query: a request whose response is collected whole, and begins again on each connection.

use super::Output;
use super::barrier::STATE_SCHEMA_VERSION;
use super::fetch::{Exchange, Heartbeat, Received, split_root};
use super::request::{Challenge, Request};
use messages::{
    ReadBuf, funds_chunk_codec, instruments_codec, named_sessions_codec, session_checkpoint_codec, session_orders_codec,
};
use sequencer::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader};

/// Precedes the seq that a response must reflect, between a request and its other trailer.
pub const SEQ_MARK: &[u8] = b"reflects";

/// The form of a request for the recorders from a schema version on.
#[derive(Clone, Debug)]
pub struct Variant {
    /// The oldest schema version that knows it.
    pub schema_version_min: u16,
    /// The request.
    pub request: Request,
    /// The bytes after the request.
    pub trailer: Vec<u8>,
}

/// The response to a query.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Response {
    /// The index of the variant that was sent.
    pub variant: usize,
    /// The header message of the last chunk.
    pub header: Vec<u8>,
    /// The payloads of all chunks.
    pub payload: Vec<u8>,
}

pub(crate) struct Query {
    variants: Vec<Variant>,
    /// The seq that the response must reflect, or 0.
    pub seq: u64,
    /// False while an older recorder, which waits only for the end of its own journal, has not shown that this is
    /// enough.
    is_fresh: bool,
    has_heartbeat: bool,
    response: Response,
    has_last_chunk: bool,
    is_complete: bool,
}

impl Query {
    pub fn new(variants: Vec<Variant>) -> Self {
        let (seq, is_fresh, has_heartbeat, response, has_last_chunk, is_complete) = Default::default();
        Self { variants, seq, is_fresh, has_heartbeat, response, has_last_chunk, is_complete }
    }

    /// Takes the end of the response. Returns false if chunks are missing.
    pub fn complete(&mut self) -> bool {
        self.is_complete = self.has_last_chunk;
        self.is_complete
    }

    pub fn has_output(&self) -> bool {
        self.is_complete
    }

    pub fn take_output(&mut self) -> Option<Output> {
        std::mem::take(&mut self.is_complete).then(|| Output::Response(std::mem::take(&mut self.response)))
    }
}

impl Exchange for Query {
    fn request(&mut self, challenge: &Challenge) -> Option<Vec<u8>> {
        let variant = self.variants.iter().position(|it| it.schema_version_min <= challenge.schema_version)?;
        let Variant { request, trailer, .. } = &self.variants[variant];
        let (mut message, waits_for_seq) =
            (request.signed(challenge), challenge.schema_version >= STATE_SCHEMA_VERSION);
        if waits_for_seq && self.seq != 0 {
            message.extend(SEQ_MARK.iter().chain(&self.seq.to_le_bytes()));
        }
        message.extend(trailer);
        (self.is_fresh, self.has_heartbeat) = (waits_for_seq || self.seq == 0, false);
        (self.response, self.has_last_chunk) = (Response { variant, ..Response::default() }, false);
        Some(message)
    }

    fn on_heartbeat(&mut self, heartbeat: Heartbeat) -> Received {
        self.is_fresh |= !std::mem::replace(&mut self.has_heartbeat, true) && heartbeat.end_seq >= self.seq;
        Received::Progress
    }

    fn on_message(&mut self, message: &[u8]) -> Received {
        let Some((header, root, payload)) = split_root(message) else { return Received::Nothing };
        let Some((crc, remaining)) = read_chunk(&header, root) else { return Received::Nothing };
        if !self.is_fresh {
            return Received::Stale;
        }
        if crc32c::crc32c(payload) != crc {
            return Received::Invalid("has an invalid checksum");
        }
        root.clone_into(&mut self.response.header);
        self.response.payload.extend_from_slice(payload);
        self.has_last_chunk = remaining == 0;
        Received::Data
    }
}

/// Returns the checksum of a chunk, and the number of rows or bytes in later ones.
fn read_chunk(header: &MessageHeader, root: &[u8]) -> Option<(u32, u64)> {
    macro_rules! read {
        ($($codec:ident::$decoder:ident.$remaining:ident),*) => {
            match (header.template, header.block_length) {
                $(($codec::SBE_TEMPLATE_ID, $codec::SBE_BLOCK_LENGTH..) => {
                    let fields = $codec::$decoder::default();
                    let fields = fields.wrap(ReadBuf::new(root), MESSAGE_HEADER_BYTES, header.block_length, header.version);
                    Some((fields.crc(), fields.$remaining().into()))
                })*
                _ => None,
            }
        };
    }
    read!(
        session_orders_codec::SessionOrdersDecoder.rows_left,
        instruments_codec::InstrumentsDecoder.rows_left,
        named_sessions_codec::NamedSessionsDecoder.rows_left,
        session_checkpoint_codec::SessionCheckpointDecoder.bytes_left,
        funds_chunk_codec::FundsChunkDecoder.bytes_left
    )
}
