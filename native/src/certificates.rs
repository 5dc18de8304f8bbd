//! The certificates of a new cluster.

use crate::engine::handle::elements;
use crate::error::guard;
use cluster::config::{ClusterId, MemberId};
use cluster_io::peers::certificates::generate;
use sequencer_io::error::{Code, Error};
use std::ffi::c_int;

/// Creates a certificate authority and the members' certificates.
///
/// # Safety
/// `cluster` points to 16 bytes, `members` to `count` ids, and `out` to `capacity` writable bytes.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_cluster_certificates(
    cluster: *const ClusterId,
    members: *const MemberId,
    count: usize,
    out: *mut u8,
    capacity: usize,
) -> c_int {
    guard(|| {
        let generated = generate(unsafe { &*cluster }, unsafe { elements(members, count) });
        let (authority, identities) = generated
            .map_err(|error| Error::new(Code::InvalidArgument, format!("cannot create certificates: {error}")))?;
        let all = std::iter::once(authority).chain(identities);
        let texts =
            all.flat_map(|identity| [identity.certificate_pem, identity.key_pem]).collect::<Vec<_>>().join("\0");
        let out = unsafe { std::slice::from_raw_parts_mut(out, capacity) }.get_mut(..texts.len());
        out.ok_or_else(|| Error::new(Code::TooLong, "the certificates do not fit"))?.copy_from_slice(texts.as_bytes());
        Ok(texts.len() as c_int)
    })
}
