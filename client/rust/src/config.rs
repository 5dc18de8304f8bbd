//! The settings of a client, their checks, and their conversion to those of the state machine.

use crate::key_file::{read_authorities, read_key};
use client::config::{self as link, Claim};
use client_io::transport::Channels;
use sequencer::client::missed::LastEvent;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

pub(crate) const IPC: &str = "aeron:ipc";

/// The settings of a client. The defaults open a new session on a node of this machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// Directory of the media driver; by default `AERON_DIR`, or else a node's default. A name without a slash is
    /// resolved as for `--aeron-dir`.
    pub aeron_dir: Option<PathBuf>,
    /// Aeron channel on which a single node receives commands; by default `aeron:ipc`.
    pub ingress: Option<String>,
    /// For a cluster, in place of `ingress`: ingress channels of one or more members. The client learns the others.
    pub members: Vec<String>,
    /// Aeron channel for responses; by default they return the way that requests go, also through NAT.
    pub egress: Option<String>,
    /// Channels of the recorders that serve queries, subscriptions and missed events. By default a local client tries
    /// `aeron:ipc`, and that of a cluster learns them.
    pub recorders: Option<Vec<String>>,
    /// Owner of the key; empty for the operator.
    pub user: String,
    /// File of the key that authenticates logons, as `seriatim keygen` writes it.
    pub key_file: Option<PathBuf>,
    /// PEM file of the venue's certificate authority, as `seriatim keygen --tls` writes it. Enables TLS over UDP.
    pub tls_ca_file: Option<PathBuf>,
    /// Timeout for a connection, a logon or a response.
    pub timeout: Duration,
    /// How long to keep reconnecting to a lost node.
    pub reconnect: Duration,
    /// The id of a session to resume, or 0 for a new one.
    pub session: u32,
    /// In place of `session`: finds the user's session of this name, or creates it.
    pub name: String,
    /// The last event of the session's previous client. Without it only new events arrive.
    pub last_event: Option<LastEvent>,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            aeron_dir: None,
            ingress: None,
            members: Vec::new(),
            egress: None,
            recorders: None,
            user: String::new(),
            key_file: None,
            tls_ca_file: None,
            timeout: Duration::from_secs(10),
            reconnect: Duration::from_secs(30),
            session: 0,
            name: String::new(),
            last_event: None,
        }
    }
}

impl Config {
    /// Returns the settings of the link and its transport, or describes an invalid setting.
    pub(crate) fn link(&self) -> Result<(link::Config, Channels), String> {
        let is_cluster = !self.members.is_empty();
        if is_cluster && self.ingress.is_some() {
            return Err("both ingress and members are set; use ingress for a single node, members for a cluster".into());
        }
        if self.timeout.is_zero() {
            return Err("timeout is 0; it must be positive".into());
        }
        let ingress = self.ingress.as_deref().unwrap_or(IPC);
        let members = if is_cluster { self.members.clone() } else { vec![ingress.into()] };
        let guess = || if !is_cluster && ingress.starts_with(IPC) { members.clone() } else { Vec::new() };
        let recorders = self.recorders.clone().unwrap_or_else(guess);
        check_channels(if is_cluster { "members" } else { "ingress" }, &members)?;
        check_channels("recorders", &recorders)?;
        check_channels("egress", self.egress.as_slice())?;
        let user = padded(&self.user).filter(|_| self.user.bytes().all(|byte| byte.is_ascii_graphic()));
        let config = link::Config {
            members,
            is_cluster,
            recorders: recorders.len(),
            recorder_channels: recorders,
            learns_recorders: self.recorders.is_none(),
            uses_default_recorder: self.recorders.is_none(),
            has_fallback: false,
            is_shared: false,
            connects_on_demand: false,
            user: user.ok_or_else(|| format!("user is {:?}; use up to 16 ASCII characters, no spaces", self.user))?,
            key: self.key_file.as_deref().map(read_key).transpose()?.unwrap_or_default(),
            timeout_ns: nanoseconds(self.timeout),
            reconnect_ns: nanoseconds(self.reconnect),
        };
        let (aeron_dir, egress) = (self.driver_folder()?, self.egress.clone());
        let authorities = self.tls_ca_file.as_deref().map(read_authorities).transpose()?;
        Ok((config, Channels { aeron_dir, egress, authorities }))
    }

    /// Returns the session to ask for, or describes an invalid setting.
    pub(crate) fn claim(&self, instance: u64) -> Result<Claim, String> {
        match (self.session, self.name.is_empty(), self.last_event) {
            (1.., false, _) => return Err("both session and name are set; use only one".into()),
            (0, true, Some(_)) => return Err("last_event is set for a new session; set its session or name too".into()),
            _ => {}
        }
        let name = padded(&self.name).filter(|_| !self.name.contains(char::is_control));
        let name = name.ok_or_else(|| format!("name is {:?}; use one line of up to 64 bytes", self.name))?;
        Ok(Claim { session: self.session, name, ..Claim::new(instance) })
    }

    /// Resolves `aeron_dir` as the node does (`seriatim.config`).
    pub(crate) fn driver_folder(&self) -> Result<PathBuf, String> {
        let base = if Path::new("/dev/shm").is_dir() { "/dev/shm" } else { "/tmp" };
        // SAFETY: `getuid` has no preconditions.
        let default = format!("{base}/seriatim-{}", unsafe { libc::getuid() });
        let configured = || std::env::var_os("AERON_DIR").filter(|dir| !dir.is_empty()).map(PathBuf::from);
        let Some(dir) = self.aeron_dir.clone().or_else(configured) else { return Ok(default.into()) };
        let name = dir.as_os_str().as_bytes();
        if name.contains(&b'/') || matches!(name, b"" | b"." | b"..") || dir.join("cnc.dat").exists() {
            return std::path::absolute(&dir).map_err(|error| format!("aeron_dir is {dir:?}: {error}"));
        }
        Ok(format!("{default}-{}", dir.display()).into())
    }
}

/// Converts a duration to nanoseconds, clamped so that a sum of a few cannot overflow.
pub(crate) fn nanoseconds(duration: Duration) -> i64 {
    duration.as_nanos().min(i64::MAX as u128 / 8) as i64
}

/// Checks the medium of each channel. The driver checks the parameters.
pub(crate) fn check_channels(setting: &str, channels: &[String]) -> Result<(), String> {
    for (index, channel) in channels.iter().enumerate() {
        if !matches!(channel.split('?').next(), Some(IPC | "aeron:udp")) {
            return Err(format!(
                "{setting} has {channel:?}; a channel looks like aeron:ipc, or like aeron:udp?endpoint=127.0.0.1:9301"
            ));
        }
        if channels[..index].contains(channel) {
            return Err(format!("{setting} names {channel} twice; name it once"));
        }
    }
    Ok(())
}

fn padded<const N: usize>(text: &str) -> Option<[u8; N]> {
    let mut bytes = [0; N];
    bytes.get_mut(..text.len())?.copy_from_slice(text.as_bytes());
    Some(bytes)
}
