//! The settings of a client.

use crate::SeriatimLastEvent;
use crate::pointers::{one, text, texts};
use seriatim_client::{Config, Error, LastEvent};
use std::ffi::c_char;
use std::ptr::null;
use std::time::Duration;

/// The settings of a client. Start from `seriatim_default_config`. NULL selects a default, strings are UTF-8, and a
/// list ends with NULL. `seriatim_connect` copies everything.
#[repr(C)]
pub struct SeriatimConfig {
    /// Directory of the media driver; by default `AERON_DIR`, or else a node's default.
    pub aeron_dir: *const c_char,
    /// Aeron channel on which a single node receives commands; by default `aeron:ipc`.
    pub ingress: *const c_char,
    /// For a cluster, in place of `ingress`: ingress channels of one or more members. The client learns the others.
    pub members: *const *const c_char,
    /// Aeron channel for responses; by default they return the way that requests go, also through NAT.
    pub egress: *const c_char,
    /// Channels of the recorders that serve queries, subscriptions and missed events. By default a local client tries
    /// `aeron:ipc`, and that of a cluster learns them.
    pub recorders: *const *const c_char,
    /// Owner of the key; by default the operator.
    pub user: *const c_char,
    /// File of the key that authenticates logons, as `seriatim keygen` writes it.
    pub key_file: *const c_char,
    /// Timeout for a connection, a logon or a response.
    pub timeout_ns: u64,
    /// Time for which a lost node is tried again.
    pub reconnect_ns: u64,
    /// The id of a session to resume, or 0 for a new one.
    pub session: u32,
    /// In place of `session`: finds the user's session of this name, or creates it.
    pub name: *const c_char,
    /// The last event of the session's previous client. Without it only new events arrive.
    pub last_event: *const SeriatimLastEvent,
    /// PEM file of the venue's certificate authority, as `seriatim keygen --tls` writes it. It encrypts all UDP.
    pub tls_ca_file: *const c_char,
}

/// Returns the settings for a new session on a node of this machine.
#[unsafe(no_mangle)]
pub extern "C" fn seriatim_default_config() -> SeriatimConfig {
    let Config { timeout, reconnect, session, .. } = Config::default();
    SeriatimConfig {
        aeron_dir: null(),
        ingress: null(),
        members: null(),
        egress: null(),
        recorders: null(),
        user: null(),
        key_file: null(),
        timeout_ns: timeout.as_nanos() as u64,
        reconnect_ns: reconnect.as_nanos() as u64,
        session,
        name: null(),
        last_event: null(),
        tls_ca_file: null(),
    }
}

impl SeriatimConfig {
    /// Copies the settings. Each of their pointers must be null or valid.
    pub(crate) unsafe fn read(&self) -> Result<Config, Error> {
        // SAFETY: each pointer is null or valid, and strings and lists are terminated.
        unsafe {
            let last_event = (!self.last_event.is_null()).then(|| one(self.last_event, "last_event")).transpose()?;
            Ok(Config {
                aeron_dir: text(self.aeron_dir, "aeron_dir")?.map(Into::into),
                ingress: text(self.ingress, "ingress")?,
                members: texts(self.members, "members")?.unwrap_or_default(),
                egress: text(self.egress, "egress")?,
                recorders: texts(self.recorders, "recorders")?,
                user: text(self.user, "user")?.unwrap_or_default(),
                key_file: text(self.key_file, "key_file")?.map(Into::into),
                tls_ca_file: text(self.tls_ca_file, "tls_ca_file")?.map(Into::into),
                timeout: Duration::from_nanos(self.timeout_ns),
                reconnect: Duration::from_nanos(self.reconnect_ns),
                session: self.session,
                name: text(self.name, "name")?.unwrap_or_default(),
                last_event: last_event.map(|&SeriatimLastEvent { number, epoch }| LastEvent { number, epoch }),
            })
        }
    }
}
