//! A simulated venue: its time, its faults and its log.

use super::host::{Host, STEPS_PER_SLICE};
use super::{Outcome, Simulation, outcome};
use crate::python::buffer::bytes_of;
use crate::python::replica_state::State;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use simulator::host::Host as _;
use simulator::servers::cluster::hold::HeldFault;
use simulator::timeline::Entry;
use simulator::timing::{Timeouts, Timing};
use simulator::world::WorldConfig;
use simulator::world::controlled::{Alarm, ControlledWorld};
use std::collections::BTreeSet;

/// Virtual time, kind, client or member, number and data.
type TimelineEntry = (i64, &'static str, usize, u64, Vec<u8>);

/// A publisher's blocks, and the time and the lag of its last heartbeat.
type Publisher = (usize, Option<(i64, i64)>);

/// The fields of `seriatim.simulator._timing.Timeouts`.
#[derive(FromPyObject)]
struct TimeoutFields {
    election_ns: i64,
    stall_ns: i64,
    tick_ns: i64,
    liveness_ns: i64,
    dead_process_ns: i64,
    dead_machine_ns: i64,
}

impl From<TimeoutFields> for Timing {
    fn from(fields: TimeoutFields) -> Self {
        let TimeoutFields { election_ns, stall_ns, tick_ns, liveness_ns, dead_process_ns, dead_machine_ns } = fields;
        Self::Production(Timeouts { election_ns, stall_ns, tick_ns, liveness_ns, dead_process_ns, dead_machine_ns })
    }
}

#[pyclass(frozen, extends = Host, module = "seriatim._core.simulator")]
pub struct Venue {
    config: WorldConfig,
    host: Host,
}

impl Venue {
    /// Runs `work` on the world, and turns its panic into an error.
    pub(super) fn with<T>(&self, work: impl FnOnce(&mut ControlledWorld) -> T) -> PyResult<T> {
        self.host.with_as(work)
    }

    /// Returns the index of the member with this id.
    fn index(&self, member: usize) -> PyResult<usize> {
        let index = member.checked_sub(1).filter(|index| *index < self.config.nodes);
        index.ok_or_else(|| PyValueError::new_err(format!("there is no member {member}")))
    }

    fn hold(&self, held: HeldFault) -> PyResult<()> {
        self.with(|venue| venue.hold(held))
    }
}

#[pymethods]
impl Venue {
    #[new]
    fn new(
        simulation: Simulation,
        selection: Option<Vec<u64>>,
        timeouts: Option<TimeoutFields>,
    ) -> PyResult<PyClassInitializer<Self>> {
        let config = WorldConfig { timing: timeouts.map_or(Timing::Fast, Timing::from), ..simulation.config()? };
        let world = ControlledWorld::new(config, selection.map(BTreeSet::from_iter));
        let host = Host::new(Box::new(world));
        Ok(PyClassInitializer::from(host.share()).add_subclass(Self { config, host }))
    }

    fn step(&self, py: Python, steps: u64, has_faults: bool) -> PyResult<u64> {
        py.detach(|| {
            self.with(|venue| {
                for done in 0..steps {
                    if venue.is_alarm_due() {
                        return steps - done;
                    }
                    if venue.world.violation().is_none() {
                        venue.step(has_faults);
                    }
                }
                0
            })
        })
    }

    fn run_to(&self, py: Python, until_ns: i64, has_faults: bool) -> PyResult<bool> {
        py.detach(|| {
            self.with(|venue| {
                let blocks = venue.block_count();
                for _ in 0..STEPS_PER_SLICE {
                    let has_news = venue.is_alarm_due() || venue.violation().is_some() || venue.block_count() > blocks;
                    if has_news || venue.now_ns() >= until_ns {
                        break;
                    }
                    venue.step_to(until_ns, has_faults);
                }
                venue.is_alarm_due()
            })
        })
    }

    fn set_alarm(&self, alarm: Option<(i64, usize)>) -> PyResult<()> {
        self.with(|venue| venue.set_alarm(alarm.map(|(at_ns, blocks)| Alarm { at_ns, blocks })))
    }

    fn take_service_fault(&self) -> PyResult<Option<(u64, u64)>> {
        self.with(|venue| venue.service_fault.take())
    }

    fn skip(&self, duration_ns: i64) -> PyResult<()> {
        self.with(|venue| venue.skip(duration_ns))
    }

    fn crash(&self) -> PyResult<()> {
        self.with(ControlledWorld::crash)
    }

    fn restart(&self) -> PyResult<()> {
        self.with(ControlledWorld::restart)
    }

    fn kill(&self, member: usize) -> PyResult<()> {
        self.hold(HeldFault::Killed(self.index(member)?))
    }

    fn pause(&self, member: usize) -> PyResult<()> {
        self.hold(HeldFault::Paused(self.index(member)?))
    }

    fn fill_disk(&self, member: usize) -> PyResult<()> {
        self.hold(HeldFault::FullDisk(self.index(member)?))
    }

    fn partition(&self, first: usize, second: usize) -> PyResult<()> {
        self.hold(HeldFault::Partition(self.index(first)?, self.index(second)?))
    }

    fn leader(&self) -> PyResult<Option<usize>> {
        self.with(|venue| venue.leader().map(|(index, _)| index + 1))
    }

    fn has_converged(&self) -> PyResult<bool> {
        self.with(|venue| venue.has_converged())
    }

    fn publishers(&self) -> PyResult<Vec<Publisher>> {
        self.with(|venue| venue.publishers().iter().map(|view| (view.blocks, view.heartbeat)).collect())
    }

    fn client_clock_ns(&self) -> PyResult<i64> {
        self.with(|venue| venue.client_clock_ns())
    }

    fn set_udp_blocked(&self, is_blocked: bool) -> PyResult<()> {
        self.with(|venue| venue.set_udp_blocked(is_blocked))
    }

    fn add_reader(&self, timeout_s: f64, reconnect_s: f64) -> PyResult<usize> {
        let on_clock = |seconds| crate::python::client::nanoseconds(seconds * self.config.timing.clock_rate() as f64);
        self.with(|venue| venue.add_reader(on_clock(timeout_s), on_clock(reconnect_s)))
    }

    fn last_event_seq(&self) -> PyResult<u64> {
        self.with(|venue| venue.context().checker.committed_log().last_event_seq)
    }

    fn has_reply(&self, session: u32, seq: u64) -> PyResult<bool> {
        self.with(|venue| venue.context().checker.committed_log().first_reply(session, seq).is_some())
    }

    fn has_recorder(&self) -> PyResult<bool> {
        self.with(|venue| venue.has_recorder())
    }

    fn set_recorder_absent(&self, is_absent: bool) -> PyResult<()> {
        self.with(|venue| venue.set_recorder_absent(is_absent))
    }

    fn end_faults(&self) -> PyResult<()> {
        self.with(ControlledWorld::end_faults)
    }

    fn clear_faults(&self) -> PyResult<()> {
        self.with(ControlledWorld::clear_faults)
    }

    fn resume_clients(&self) -> PyResult<()> {
        self.with(|venue| (0..venue.clients()).for_each(|client| venue.link_mut(client).resume()))
    }

    fn check_end(&self) -> PyResult<()> {
        self.with(|venue| venue.world.check_end())
    }

    fn random(&self) -> PyResult<u64> {
        self.with(ControlledWorld::random)
    }

    fn unsettled(&self) -> PyResult<Option<String>> {
        self.with(|venue| venue.unsettled())
    }

    fn state(&self) -> PyResult<State> {
        self.with(|venue| State::of(venue.world.committed(), venue.world.log_position()))
    }

    fn outcome(&self) -> PyResult<Outcome> {
        self.with(|venue| outcome(&self.config, venue.world.report(), venue.world.violation().map(str::to_owned)))
    }

    fn injected(&self) -> PyResult<Vec<(u64, &'static str)>> {
        self.with(|venue| venue.injected.iter().map(|(number, fault)| (*number, fault.name())).collect())
    }

    fn timeline(&self) -> PyResult<Vec<TimelineEntry>> {
        let convert = |(time_ns, entry): &(i64, Entry)| match entry {
            Entry::Fault(number, fault, None) => (*time_ns, "fault", 0, *number, fault.name().into()),
            Entry::Fault(number, fault, Some(member)) => {
                (*time_ns, "member fault", *member, *number, fault.name().into())
            }
            Entry::Leader(member, term) => (*time_ns, "leader", *member, *term, Vec::new()),
            Entry::Action(text) => (*time_ns, "action", 0, 0, text.as_bytes().into()),
            Entry::Command(client, number, body) => (*time_ns, "command", *client, *number, body.clone()),
            Entry::Event(client, row) => (*time_ns, "event", *client, row.number, bytes_of(row).into()),
            Entry::LoggedOn(client, session) => (*time_ns, "logon", *client, u64::from(*session), Vec::new()),
            Entry::LoggedOff(client) => (*time_ns, "logoff", *client, 0, Vec::new()),
        };
        self.with(|venue| venue.timeline.entries().map(convert).collect())
    }
}
