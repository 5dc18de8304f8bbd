//! The Aeron publications to the peers, one per peer and lane.

use super::connection::Transport;
use super::envelope::ENVELOPE_BYTES;
use aeron_io::conductor::wake_conductor;
use aeron_io::sys::{
    AERON_PUBLICATION_ADMIN_ACTION, AERON_PUBLICATION_BACK_PRESSURED, aeron_async_add_exclusive_publication,
    aeron_async_add_exclusive_publication_cancel, aeron_async_add_exclusive_publication_poll,
    aeron_async_add_exclusive_publication_t, aeron_exclusive_publication_close, aeron_exclusive_publication_constants,
    aeron_exclusive_publication_is_connected, aeron_exclusive_publication_offerv, aeron_exclusive_publication_t,
    aeron_iovec_t, aeron_publication_constants_t, aeron_t,
};
use cluster::config::MemberId;
use cluster::ports::Lane;
use sequencer_io::error::{Code, Error};
use std::ffi::CString;
use std::net::SocketAddr;
use std::ptr;

/// Interval between attempts to add a publication, for example while there is no route to the peer.
const RETRY_NS: i64 = 1_000_000_000;

/// Returns a lane's Aeron stream id.
pub fn stream_id(lane: Lane) -> i32 {
    match lane {
        Lane::Control => 106,
        Lane::Blocks => 107,
    }
}

/// Returns the channel of a `host:port`, with further URI parameters.
pub fn channel(endpoint: &str, parameters: &str) -> Result<CString, Error> {
    let uri = CString::new(format!("aeron:udp?endpoint={endpoint}|{parameters}")).ok();
    let invalid = || Error::new(Code::InvalidArgument, format!("the peer address {endpoint:?} is not HOST:PORT"));
    uri.filter(|_| !endpoint.contains('|')).ok_or_else(invalid)
}

/// The results of recent offers.
#[derive(Clone, Copy, Default)]
pub struct Offers {
    /// The driver must be woken.
    pub has_sent: bool,
    /// The offer must be retried soon, because the end of back pressure wakes nobody.
    pub is_back_pressured: bool,
}

enum State {
    Absent { retry_ns: i64 },
    Adding(*mut aeron_async_add_exclusive_publication_t),
    Open { raw: *mut aeron_exclusive_publication_t, tls_bytes_max: usize },
}

/// The publication of one lane to one peer. It outlives the peer's restarts: a receiver that does not know the stream
/// asks for a setup frame, and joins at the current position.
pub struct Publication {
    client: *mut aeron_t,
    pub to: MemberId,
    lane: Lane,
    channel: CString,
    state: State,
    pub offers: Offers,
}

impl Publication {
    /// Prepares a publication, which [`Self::maintain`] adds.
    ///
    /// # Safety
    /// `client` stays allocated until the result is dropped.
    pub unsafe fn new(client: *mut aeron_t, to: MemberId, address: SocketAddr, lane: Lane) -> Self {
        // Aeron's term buffers can be small, because a message is cut into frames and the rest waits in its connection.
        let terms = if lane == Lane::Control { "term-length=64k" } else { "term-length=512k" };
        let channel = channel(&address.to_string(), terms).expect("a numeric address is valid in a channel");
        let (state, offers) = (State::Absent { retry_ns: i64::MIN }, Offers::default());
        Self { client, to, lane, channel, state, offers }
    }

    /// Takes the next step in adding the publication. After an error it starts again later.
    pub fn maintain(&mut self, steady_ns: i64) -> Result<(), Error> {
        let code = match self.state {
            State::Absent { retry_ns } if steady_ns >= retry_ns => {
                let (mut adding, uri, stream) = (ptr::null_mut(), self.channel.as_ptr(), stream_id(self.lane));
                // SAFETY: the client is allocated, as `new` requires, and Aeron copies the URI.
                let code = unsafe { aeron_async_add_exclusive_publication(&raw mut adding, self.client, uri, stream) };
                // SAFETY: the client is allocated.
                unsafe { wake_conductor(self.client) };
                self.state = State::Adding(adding);
                code
            }
            State::Adding(adding) => {
                let mut raw = ptr::null_mut();
                // SAFETY: `adding` is valid until a poll returns other than 0, and then the state is replaced.
                let code = unsafe { aeron_async_add_exclusive_publication_poll(&raw mut raw, adding) };
                if code > 0 {
                    // SAFETY: all-zero bytes are valid for this struct of integers and a pointer, and `raw` is open.
                    let constants = unsafe {
                        let mut constants: aeron_publication_constants_t = std::mem::zeroed();
                        aeron_exclusive_publication_constants(raw, &raw mut constants);
                        constants
                    };
                    let tls_bytes_max = constants.max_payload_length.saturating_sub(ENVELOPE_BYTES);
                    self.state = State::Open { raw, tls_bytes_max };
                }
                code
            }
            _ => 0,
        };
        if code < 0 {
            self.state = State::Absent { retry_ns: steady_ns + RETRY_NS };
            return Err(Error::aeron(&format!("cannot open the stream to member {}", self.to)));
        }
        Ok(())
    }

    /// Returns true if a subscriber responds at the address.
    pub fn is_connected(&self) -> bool {
        // SAFETY: the publication is open in this state.
        matches!(self.state, State::Open { raw, .. } if unsafe { aeron_exclusive_publication_is_connected(raw) })
    }

    /// Releases the publication; [`Self::maintain`] adds a new one.
    fn close(&mut self) {
        // SAFETY: the client is allocated, as `new` requires; `self` owned the handle, and has now forgotten it.
        match std::mem::replace(&mut self.state, State::Absent { retry_ns: i64::MIN }) {
            State::Absent { .. } => 0,
            State::Adding(adding) => unsafe { aeron_async_add_exclusive_publication_cancel(self.client, adding) },
            State::Open { raw, .. } => unsafe { aeron_exclusive_publication_close(raw, None, ptr::null_mut()) },
        };
        // SAFETY: the client is allocated.
        unsafe { wake_conductor(self.client) };
    }

    /// Sends one unfragmented message, so that the receiver needs no reassembly state for unauthenticated streams.
    fn offer(&mut self, envelope: &[u8], tls: &[u8]) -> usize {
        let State::Open { raw, tls_bytes_max } = self.state else { return 0 };
        let tls = &tls[..tls.len().min(tls_bytes_max)];
        let mut parts =
            [envelope, tls].map(|part| aeron_iovec_t { iov_base: part.as_ptr().cast_mut(), iov_len: part.len() });
        loop {
            // SAFETY: the publication is open in this state, and Aeron only reads the parts, during the call.
            match unsafe { aeron_exclusive_publication_offerv(raw, parts.as_mut_ptr(), 2, None, ptr::null_mut()) } {
                AERON_PUBLICATION_ADMIN_ACTION => {}
                0.. => {
                    self.offers.has_sent = true;
                    return tls.len();
                }
                code => {
                    self.offers.is_back_pressured |= code == AERON_PUBLICATION_BACK_PRESSURED;
                    return 0;
                }
            }
        }
    }
}

impl Drop for Publication {
    fn drop(&mut self) {
        self.close();
    }
}

impl Transport for Vec<Publication> {
    fn offer(&mut self, to: MemberId, lane: Lane, envelope: &[u8; ENVELOPE_BYTES], tls: &[u8]) -> usize {
        let publication = self.iter_mut().find(|publication| (publication.to, publication.lane) == (to, lane));
        publication.map_or(0, |publication| publication.offer(envelope, tls))
    }

    /// Replaces the publications: a receiver ignores a stream for up to three seconds after its image has timed out,
    /// but accepts a new stream at once.
    fn reopen(&mut self, to: MemberId) {
        let is_open = |publication: &Publication| matches!(publication.state, State::Open { .. });
        self.iter_mut().filter(|publication| publication.to == to && is_open(publication)).for_each(Publication::close);
    }
}
