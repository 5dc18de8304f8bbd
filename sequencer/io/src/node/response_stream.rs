//! A client's request for a response stream, and the publication that serves it.

use super::response_channel::with_term_length;
use aeron_io::sys::{
    aeron_async_add_exclusive_publication, aeron_async_add_exclusive_publication_t, aeron_exclusive_publication_close,
    aeron_exclusive_publication_is_connected, aeron_exclusive_publication_t, aeron_t,
};
use sequencer::node::responses::Connect;
use std::ffi::{CStr, CString};
use std::ptr;

/// The contents of a `Connect` message.
pub struct StreamRequest {
    pub channel: CString,
    pub stream_id: i32,
    /// The client's id for the request, echoed in the response.
    pub correlation_id: u64,
    /// True if the client uses this node's protocol version.
    pub is_supported_version: bool,
    /// The client's schema version.
    pub schema_version: u16,
    /// True if the client has requested short events.
    pub reads_short_frames: bool,
    /// Set if this member is not the leader: the leader's id, or 0 if that is unknown.
    pub redirect: Option<u64>,
}

impl StreamRequest {
    /// Returns `None` if the channel contains a NUL.
    pub fn new(connect: &Connect) -> Option<Self> {
        let Connect {
            stream_id,
            correlation_id,
            is_supported_version,
            schema_version,
            reads_short_frames,
            redirect,
            ..
        } = *connect;
        let channel = CString::new(connect.channel).ok()?;
        Some(Self {
            channel,
            stream_id,
            correlation_id,
            is_supported_version,
            schema_version,
            reads_short_frames,
            redirect,
        })
    }

    /// Returns true if both requests name the same channel and stream id.
    pub fn is_same_stream(&self, other: &Self) -> bool {
        (&self.channel, self.stream_id) == (&other.channel, other.stream_id)
    }
}

/// A publication that is closed with its connection.
pub struct Publication(pub *mut aeron_exclusive_publication_t);

impl Publication {
    /// Returns true if the client is subscribed.
    pub fn is_connected(&self) -> bool {
        // SAFETY: `self` owns the publication, which is open until `drop`.
        unsafe { aeron_exclusive_publication_is_connected(self.0) }
    }
}

impl Drop for Publication {
    fn drop(&mut self) {
        // SAFETY: `self` owns the publication and closes it only here.
        unsafe { aeron_exclusive_publication_close(self.0, None, ptr::null_mut()) };
    }
}

/// Starts adding the publication. Returns null if Aeron refuses at once.
pub fn start_async_add(
    client: *mut aeron_t,
    channel: &CStr,
    stream_id: i32,
) -> *mut aeron_async_add_exclusive_publication_t {
    let mut async_add = ptr::null_mut();
    let uri = with_term_length(channel);
    // SAFETY: the client is open while the node lives, and Aeron copies the URI.
    let added = unsafe { aeron_async_add_exclusive_publication(&raw mut async_add, client, uri.as_ptr(), stream_id) };
    if added < 0 { ptr::null_mut() } else { async_add }
}
