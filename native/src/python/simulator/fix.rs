//! The FIX gateways of a simulated venue, and their clients' sockets.

use super::host::{Host, STEPS_PER_SLICE};
use crate::python::client::link::ClaimFields;
use crate::python::error::native_error;
use crate::python::fix::gateway::{AdmissionFields, SourceFields, source_list};
use crate::python::fix::request::Request;
use fix::session::dictionary::Dictionary;
use fix_io::conductor::{ClientId, OrderMessage, QueryResult};
use fix_io::dictionaries::{read_dictionary, standard_dictionaries};
use pyo3::exceptions::PyConnectionResetError;
use pyo3::prelude::*;
use simulator::guest::Guest;
use simulator::host::Host as _;
use simulator::world::controlled::ControlledWorld;
use simulator_fix::gateways::Gateways;
use simulator_fix::history::instruments;
use simulator_fix::process::Process;
use simulator_fix::tcp::End;
use std::any::Any;
use std::rc::Rc;

#[pyclass(frozen, module = "seriatim._core.simulator")]
pub struct FixGateways {
    host: Host,
    standard_dictionaries: Vec<Dictionary>,
}

fn reset_error() -> PyErr {
    PyConnectionResetError::new_err((libc::ECONNRESET, "Connection reset by peer"))
}

/// Runs `work` on the world's gateways. It must not step the world.
fn lend<T>(venue: &mut ControlledWorld, work: impl FnOnce(&mut Gateways, &mut ControlledWorld) -> T) -> T {
    let mut guest = venue.guest.take().unwrap_or_else(|| Box::<Gateways>::default());
    let result = work((&mut *guest as &mut dyn Any).downcast_mut().expect("there is no other guest"), venue);
    venue.guest = Some(guest);
    result
}

impl FixGateways {
    fn with<T>(&self, work: impl FnOnce(&mut Gateways, &mut ControlledWorld) -> T) -> PyResult<T> {
        self.host.with_as(|venue| lend(venue, work))
    }

    fn send_to(&self, gateway: usize, message: OrderMessage) -> PyResult<()> {
        self.with(|it, _| _ = it.processes.get_mut(&gateway).map(|process| process.send(message)))
    }
}

#[pymethods]
impl FixGateways {
    #[new]
    fn new(venue: &Host) -> PyResult<Self> {
        Ok(Self { host: venue.share(), standard_dictionaries: standard_dictionaries().map_err(native_error)? })
    }

    fn is_alarm_due(&self) -> PyResult<bool> {
        self.with(|it, venue| it.is_alarm_due(venue.now_ns()))
    }

    fn set_alarm(&self, at_ns: Option<i64>, has_queries: bool) -> PyResult<()> {
        self.with(|it, _| (it.alarm_ns, it.has_queries) = (at_ns, has_queries))
    }

    fn take_faults(&self) -> PyResult<Vec<(u64, u64)>> {
        self.with(|it, _| std::mem::take(&mut it.faults))
    }

    fn start(&self, gateway: usize, dictionaries: Vec<String>, timeout_s: f64, seed: u64) -> PyResult<()> {
        let custom: Result<Vec<_>, _> = dictionaries.iter().map(|text| read_dictionary(text)).collect();
        let all = self.standard_dictionaries.iter().cloned().chain(custom.map_err(native_error)?);
        self.with(|it, venue| {
            let link = venue.link_config(false, (timeout_s * 1e9) as i64 * venue.clock_rate(), i64::MAX);
            it.processes.insert(gateway, Process::start(link, all.map(Rc::new).collect(), seed, venue.context()));
        })
    }

    fn kill(&self, gateway: usize) -> PyResult<()> {
        self.with(|it, venue| _ = it.processes.remove(&gateway).map(|process| process.kill(venue.context())))
    }

    fn cut(&self, gateway: usize, gateway_delay_ns: i64, client_delay_ns: i64) -> PyResult<()> {
        self.with(|it, venue| {
            if let Some(process) = it.processes.get_mut(&gateway) {
                process.cut(venue.now_ns(), gateway_delay_ns, client_delay_ns);
            }
        })
    }

    fn take_requests(&self, gateway: usize) -> PyResult<Vec<Request>> {
        let requests = self.with(|it, _| it.processes.get_mut(&gateway).map(Process::take_requests))?;
        Ok(requests.into_iter().flatten().map(Request::from).collect())
    }

    fn serve(&self, gateway: usize, connection: u64) -> PyResult<()> {
        self.send_to(gateway, OrderMessage::Serve(connection))
    }

    fn log_on(&self, gateway: usize, client: ClientId, admission: AdmissionFields, claim: ClaimFields) -> PyResult<()> {
        let (admission, claim) = (admission.into(), Box::new(claim.try_into()?));
        self.send_to(gateway, OrderMessage::LogOn { client, admission, claim })
    }

    fn refuse(&self, gateway: usize, client: ClientId, reason: &str) -> PyResult<()> {
        self.send_to(gateway, OrderMessage::Refuse { client, reason: reason.into() })
    }

    fn deliver_events(&self, gateway: usize, client: ClientId, session: u32, first: u64, last: u64) -> PyResult<u64> {
        let batch = self.with(|it, venue| {
            it.history.follow(venue.blocks());
            it.history.events(venue.context().checker.session_log(), session, first, last)
        })?;
        let Some(batch) = batch else { return Ok(first) };
        let (next, result) = (batch.numbers().1 + 1, QueryResult::Events(batch));
        self.send_to(gateway, OrderMessage::Recorded { client, session, result }).map(|()| next)
    }

    fn deliver_checkpoint(&self, gateway: usize, client: ClientId, session: u32, event: u64) -> PyResult<()> {
        let state = self.with(|it, venue| {
            it.history.follow(venue.blocks());
            it.history.checkpoint(venue.context().checker.session_log(), session, event)
        })?;
        let result = QueryResult::Checkpoint(event, Box::new(state));
        self.send_to(gateway, OrderMessage::Recorded { client, session, result })
    }

    fn update_instruments(&self, gateway: usize) -> PyResult<()> {
        self.send_to(gateway, self.with(|_, venue| instruments(venue.world.committed().engine()))?)
    }

    fn finish_lookup(&self, gateway: usize) -> PyResult<()> {
        self.send_to(gateway, OrderMessage::LookupFinished { has_failed: false })
    }

    fn deliver_sources(
        &self,
        gateway: usize,
        client: ClientId,
        sources: Vec<SourceFields>,
        newest_session: u32,
    ) -> PyResult<()> {
        self.send_to(gateway, OrderMessage::Sources(client, source_list(sources, newest_session)))
    }

    fn sessions(&self) -> PyResult<Vec<(u32, String, u64)>> {
        self.with(|_, venue| {
            let rows = venue.world.committed().sessions().iter().filter_map(|(id, session)| {
                let name = session.name.as_deref().filter(|name| name.starts_with(b"FIX"))?;
                Some((id, String::from_utf8_lossy(name).trim_end_matches('\0').to_owned(), session.event_count))
            });
            rows.collect()
        })
    }

    fn connect(&self, gateway: usize) -> PyResult<Option<i64>> {
        self.with(|it, venue| it.connect(gateway, venue.now_ns()))
    }

    fn send(&self, descriptor: i64, data: &[u8]) -> PyResult<()> {
        self.with(|it, venue| {
            let mut connection = it.connection(descriptor);
            connection.send_up(data, venue.now_ns());
            if connection.down.is_reset(venue.now_ns()) { Err(reset_error()) } else { Ok(()) }
        })?
    }

    fn receive(&self, descriptor: i64) -> PyResult<Option<Vec<u8>>> {
        let mut bytes = Vec::new();
        match self.with(|it, venue| it.connection(descriptor).down.receive(&mut bytes, venue.now_ns()))? {
            Ok(false) => Ok(None),
            Ok(true) | Err(End::Closed) => Ok(Some(bytes)),
            Err(End::Reset) => Err(reset_error()),
        }
    }

    fn wait(&self, descriptor: i64, until_ns: i64) -> PyResult<bool> {
        self.host.with_as(|venue: &mut ControlledWorld| {
            for _ in 0..STEPS_PER_SLICE {
                let limit_ns = lend(venue, |it, _| it.connection(descriptor).down.due_ns()).min(until_ns);
                if venue.now_ns() >= limit_ns || venue.is_alarm_due() || venue.violation().is_some() {
                    break;
                }
                venue.step_until(limit_ns);
            }
            venue.is_alarm_due()
        })
    }

    fn arm(&self, descriptor: i64) -> PyResult<()> {
        self.with(|it, _| _ = it.armed.insert(descriptor))
    }

    fn shut_down(&self, descriptor: i64) -> PyResult<()> {
        self.with(|it, venue| it.connection(descriptor).up.close(venue.now_ns()))
    }

    fn close(&self, descriptor: i64) -> PyResult<()> {
        self.with(|it, venue| it.close(descriptor, venue.now_ns()))
    }
}
