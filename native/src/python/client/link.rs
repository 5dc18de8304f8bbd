//! Python's `Link` class, which manages a connection and polls its sessions for readiness.

use super::lanes::Lanes;
use super::read::Read;
use super::request::Request;
use super::session::Session;
use super::{Handle, disconnected_error, nanoseconds, raise};
use aeron_tls::settings::Authorities;
use client::config::{Claim, Config};
use client::directory::Addresses;
use client::error::Error;
use client::link::Slot;
use client::transport::Endpoint;
use client::wait::{Goal, READ_CHECK_NS, Wait};
use client_io::shared::{Guard, SharedLink};
use client_io::transport::Channels;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use sequencer::client::missed::LastEvent;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Maximum number of sessions that one call of `ready` returns.
const READY_MAX: usize = 4_096;

#[pyclass(frozen, module = "seriatim._core.client")]
pub struct Link(pub(super) Arc<Handle>);

/// The fields of `seriatim.client._native_link.LinkSettings`.
#[derive(FromPyObject)]
pub struct Settings {
    aeron_dir: PathBuf,
    members: Vec<String>,
    recorders: Vec<String>,
    egress: Option<String>,
    tls_ca: Option<Vec<u8>>,
    is_cluster: bool,
    uses_default_recorder: bool,
    learns_recorders: bool,
    has_fallback: bool,
    is_shared: bool,
    connects_on_demand: bool,
    user: String,
    key: Vec<u8>,
    timeout_s: f64,
    reconnect_s: f64,
}

/// The fields of `seriatim._transport.session_claim.Claim`.
#[derive(FromPyObject)]
pub struct ClaimFields {
    instance: u64,
    session: u32,
    resumes: bool,
    name: String,
    on_behalf_of: String,
    yields: bool,
    tenant: String,
    client_tag: [u8; 16],
}

/// The fields of `seriatim._transport.discovery.Addresses`.
pub type AddressFields =
    (Vec<String>, Vec<String>, Vec<(u64, String, String, bool)>, Option<String>, Option<String>, bool, bool);

pub fn address_fields(addresses: Addresses) -> AddressFields {
    let Addresses { members, recorders, advertised, leader, leaders_recorder, is_cluster, is_pending } = addresses;
    let publishers = advertised
        .into_iter()
        .map(|(it, is_configured)| (it.member, it.market_channel, it.market_requests, is_configured));
    (members, recorders, publishers.collect(), leader, leaders_recorder, is_cluster, is_pending)
}

impl Settings {
    pub fn split(self) -> PyResult<(Config, Channels)> {
        let Settings { aeron_dir, members, recorders, egress, is_cluster, uses_default_recorder, .. } = self;
        let config = Config {
            members,
            is_cluster,
            recorders: recorders.len(),
            recorder_channels: recorders,
            learns_recorders: self.learns_recorders,
            uses_default_recorder,
            has_fallback: self.has_fallback,
            is_shared: self.is_shared,
            connects_on_demand: self.connects_on_demand,
            user: padded(&self.user)?,
            key: self.key,
            timeout_ns: nanoseconds(self.timeout_s),
            reconnect_ns: nanoseconds(self.reconnect_s),
        };
        let authorities = self.tls_ca.as_deref().map(Authorities::new).transpose();
        let authorities = authorities.map_err(|reason| raise(Error::InvalidArgument(reason)))?;
        Ok((config, Channels { aeron_dir, egress, authorities }))
    }
}

impl TryFrom<ClaimFields> for Claim {
    type Error = PyErr;

    fn try_from(claim: ClaimFields) -> PyResult<Self> {
        let ClaimFields { instance, session, resumes, yields, client_tag, .. } = claim;
        let (name, on_behalf_of, tenant) = (padded(&claim.name)?, padded(&claim.on_behalf_of)?, padded(&claim.tenant)?);
        Ok(Self { session, instance, resumes, name, on_behalf_of, yields, tenant, client_tag })
    }
}

pub fn padded<const N: usize>(text: &str) -> PyResult<[u8; N]> {
    let mut bytes = [0; N];
    let too_long = || PyValueError::new_err(format!("{text:?} is longer than {N} bytes"));
    bytes.get_mut(..text.len()).ok_or_else(too_long)?.copy_from_slice(text.as_bytes());
    Ok(bytes)
}

impl Link {
    /// Returns a handle for native code that uses the link beside Python.
    pub fn shared(&self) -> SharedLink {
        self.0.link.clone()
    }

    /// Makes the descriptor readable when something arrives or a wait times out. Check the waits once more afterwards.
    pub(super) fn arm(&self, waits: &[Wait]) -> PyResult<()> {
        self.0.with(|link, now_ns| {
            Ok(_ = link.arm(waits.iter().map(|wait| wait.recheck_ns(now_ns)).min().unwrap_or(i64::MAX), now_ns))
        })
    }
}

#[pymethods]
impl Link {
    #[classattr]
    #[pyo3(name = "READ")]
    fn read_class(py: Python) -> Bound<pyo3::types::PyType> {
        py.get_type::<Read>()
    }

    #[new]
    fn new(settings: Settings) -> PyResult<Self> {
        let (config, channels) = settings.split()?;
        let timeout_ns = config.timeout_ns;
        let link = SharedLink::new(config, channels);
        Ok(Self(Arc::new(Handle { link, timeout_ns, waits: true.into(), seen_read_changes: 0.into() })))
    }

    fn open(&self, py: Python) -> PyResult<bool> {
        py.detach(|| self.0.link.open()).map_err(raise)
    }

    fn close(&self, py: Python) -> PyResult<()> {
        py.detach(|| self.0.link.close()).map_err(raise)
    }

    fn reconfigure(&self, py: Python, settings: Settings) -> PyResult<()> {
        let (config, channels) = settings.split()?;
        py.detach(|| self.0.link.reconfigure(config, &channels)).map_err(raise)
    }

    fn session(&self, claim: ClaimFields, last_event: Option<(u64, u32)>) -> PyResult<Session> {
        let claim = claim.try_into()?;
        let last_event = last_event.map(|(number, epoch)| LastEvent { number, epoch });
        Ok(Session::new(&self.0, self.0.with(|link, _| Ok(link.add_session(claim, last_event)))?))
    }

    fn connected(&self) -> Request {
        Request::for_link(&self.0, Goal::Connected, self.0.timeout_ns)
    }

    fn reconnected(&self, timeout_s: f64) -> Request {
        Request::for_link(&self.0, Goal::Reconnected, nanoseconds(timeout_s))
    }

    fn ready(&self, py: Python, timeout_s: f64) -> PyResult<Vec<Slot>> {
        let collect_ready = |link: &mut Guard, now_ns| {
            link.clear();
            let mut is_ready = link.poll_ready(now_ns)?;
            if !is_ready && link.arm(i64::MAX, now_ns) {
                is_ready = link.poll_ready(now_ns)?;
            }
            if !is_ready && !self.0.waits() && !link.is_connected() {
                return Err(disconnected_error());
            }
            Ok(std::iter::from_fn(|| link.take_ready()).take(READY_MAX).collect::<Vec<_>>())
        };
        let slots = self.0.with(collect_ready)?;
        if !slots.is_empty() || timeout_s <= 0.0 {
            return Ok(slots);
        }
        Request::for_link(&self.0, Goal::Ready, nanoseconds(timeout_s)).block(py)?;
        self.0.with(collect_ready)
    }

    fn set_early_outcomes(&self, is_on: bool) -> PyResult<()> {
        self.0.with(|link, _| {
            link.has_early_outcomes = is_on;
            Ok(())
        })
    }

    fn failed(&self) -> PyResult<Vec<Slot>> {
        self.0.with(|link, _| Ok(link.slots().filter(|slot| link.session(*slot).has_failed()).collect()))
    }

    fn lanes(this: Py<Self>) -> Lanes {
        Lanes::new(this)
    }

    fn fileno(&self) -> PyResult<i32> {
        self.0.with(|link, now_ns| {
            let fd = if link.is_open() { link.fd() } else { Err(Error::NotConnected) };
            let is_ready = link.has_ready();
            link.arm(if is_ready { 0 } else { i64::MAX }, now_ns);
            fd
        })
    }

    pub(super) fn clear(&self) -> PyResult<()> {
        self.0.with(|link, _| {
            link.clear();
            link.read_changes().inspect(|changes| self.0.seen_read_changes.store(*changes, Ordering::Relaxed));
            Ok(())
        })
    }

    fn watch_reads(&self) -> PyResult<Option<i32>> {
        self.0.with(|link, now_ns| {
            let Some(changes) = link.read_changes().filter(|_| link.is_open()) else { return Ok(None) };
            let (fd, has_news) = (link.fd()?, changes != self.0.seen_read_changes.load(Ordering::Relaxed));
            link.arm(if has_news { 0 } else { READ_CHECK_NS }, now_ns);
            Ok(Some(fd))
        })
    }

    fn watch_stream(&self, stream: &Read) -> PyResult<()> {
        self.0.with(|link, now_ns| {
            let timeout_ns = match link.stream_status(stream.id) {
                _ if link.is_read_ready(stream.id) => 0,
                Some(status) if status.is_served => i64::MAX,
                _ => READ_CHECK_NS,
            };
            Ok(_ = link.arm(timeout_ns, now_ns))
        })
    }

    fn wake(&self, read: &Read) {
        read.is_woken.store(true, Ordering::Relaxed);
        _ = self.0.link.lock().map(|mut link| link.wake());
    }

    fn prefer_recorder(&self, channel: &str) -> PyResult<()> {
        self.0.with(|link, _| {
            link.prefer_recorder(channel);
            Ok(())
        })
    }

    #[getter]
    fn is_forked(&self) -> bool {
        self.0.link.is_forked()
    }

    #[getter]
    fn is_connected(&self) -> PyResult<bool> {
        self.0.with(|link, now_ns| {
            link.check_connection(now_ns);
            Ok(link.is_connected())
        })
    }

    #[getter]
    fn connections(&self) -> PyResult<u64> {
        self.0.with(|link, _| Ok(link.connections))
    }

    #[getter]
    fn address_changes(&self) -> PyResult<u64> {
        self.0.with(|link, _| Ok(link.address_changes))
    }

    fn addresses(&self) -> PyResult<AddressFields> {
        self.0.with(|link, _| Ok(address_fields(link.addresses())))
    }

    #[getter]
    fn is_on_fallback(&self) -> PyResult<bool> {
        self.0.with(|link, _| Ok(link.endpoint() == Some(Endpoint::FallbackNode)))
    }

    #[getter]
    fn waits(&self) -> bool {
        self.0.waits()
    }

    #[setter]
    fn set_waits(&self, waits: bool) {
        self.0.waits.store(waits, Ordering::Relaxed);
    }

    #[getter]
    fn relay(&self) -> PyResult<Option<String>> {
        self.0.with(|link, _| Ok(link.transport.relay()))
    }

    fn update_relay(&self, py: Python, channel: Option<String>) -> PyResult<(bool, bool)> {
        self.0.log_notices(py)?;
        self.0.with(|link, _| {
            let (is_needed, transport) = (link.transport.needs_relay(), &mut link.transport);
            transport.set_relay(channel.or(transport.relay()).filter(|_| is_needed));
            Ok((is_needed, transport.relay().is_some()))
        })
    }
}
