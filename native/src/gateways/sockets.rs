//! Listening sockets and TLS settings that Python passes to the FIX gateway.

use crate::engine::handle::elements;
use gateways_io::tls::{ServerConfig, server_config};
use sequencer_io::error::Error;
use std::ffi::{CStr, c_char, c_int};
use std::os::fd::{FromRawFd, OwnedFd};
use std::sync::Arc;

/// A gateway's TLS settings: `seriatim_tls_t`.
#[repr(C)]
pub struct TlsFiles {
    certificates: *const c_char,
    key: *const c_char,
    authorities: *const c_char,
}

impl TlsFiles {
    /// # Safety
    /// All fields are C strings, except that `authorities` may be null.
    pub unsafe fn read(&self) -> Result<Arc<ServerConfig>, Error> {
        let text = |text| unsafe { CStr::from_ptr(text) }.to_bytes();
        let authorities = (!self.authorities.is_null()).then(|| text(self.authorities));
        server_config(text(self.certificates), text(self.key), authorities)
    }
}

/// Takes ownership of listening sockets.
///
/// # Safety
/// `sockets` points to `count` open descriptors that have no other owner.
pub unsafe fn listeners(sockets: *const c_int, count: usize) -> Vec<std::net::TcpListener> {
    let sockets = unsafe { elements(sockets, count) };
    sockets.iter().map(|fd| std::net::TcpListener::from(unsafe { OwnedFd::from_raw_fd(*fd) })).collect()
}
