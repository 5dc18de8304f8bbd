//! `seriatim._core.catch_up`: the planner of catch-up and repair.

use cluster::catch_up::{CopyPlanner, Offer, Outcome, Purpose, SourceRole, Step, Survey, Timing};
use cluster::config::MemberId;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;

#[pyclass(name = "CopyPlanner", module = "seriatim._core.catch_up")]
pub struct PlannerHandle(CopyPlanner);

#[pymethods]
impl PlannerHandle {
    #[new]
    fn new(purpose: &str, timing_ns: [i64; 5]) -> PyResult<Self> {
        let purpose = match purpose {
            "catch up" => Purpose::CatchUp,
            "repair" => Purpose::Repair,
            "scrub" => Purpose::Scrub,
            "follow" => Purpose::Follow,
            _ => return Err(PyValueError::new_err(format!("unknown purpose {purpose:?}"))),
        };
        let [retry_ns, snapshot_delay_ns, rejoin_ns, poll_ns, behind_ns] = timing_ns;
        Ok(Self(CopyPlanner::new(purpose, Timing { retry_ns, snapshot_delay_ns, rejoin_ns, poll_ns, behind_ns })))
    }

    fn step(&mut self, now_ns: i64, first_index: u64, last_index: u64) -> (&'static str, i64) {
        match self.0.step(now_ns, first_index..=last_index) {
            Step::Survey { with_standbys } => ("survey", with_standbys.into()),
            Step::Blocks(id) => ("blocks", id as i64),
            Step::Snapshot(id) => ("snapshot", id as i64),
            Step::OwnSnapshot => ("own snapshot", 0),
            Step::Idle(pause_ns) => ("idle", pause_ns),
            Step::Wait(pause_ns) => ("wait", pause_ns),
            Step::Done => ("done", 0),
            Step::GiveUp => ("give up", 0),
            Step::Forked => ("forked", 0),
        }
    }

    fn surveyed(&mut self, offers: Vec<OfferFields>, members: usize, is_member: bool, own_snapshot: u64) {
        self.0.surveyed(Survey { offers: offers.into_iter().map(offer).collect(), members, is_member, own_snapshot });
    }

    fn report(&mut self, outcome: &str) -> PyResult<()> {
        self.0.report(match outcome {
            "copied" => Outcome::Copied,
            "copied few" => Outcome::CopiedFew,
            "absent" => Outcome::Absent,
            "lost" => Outcome::Lost,
            "conflict" => Outcome::Conflict,
            "failed" => Outcome::Failed,
            _ => return Err(PyValueError::new_err(format!("unknown outcome {outcome:?}"))),
        });
        Ok(())
    }
}

type OfferFields = (MemberId, String, u64, u64);

fn offer((id, role, first_index, snapshot): OfferFields) -> Offer {
    let role = match role.as_str() {
        "candidate" => SourceRole::Candidate,
        "leader" => SourceRole::Leader,
        "standby" => SourceRole::Standby,
        _ => SourceRole::Follower,
    };
    Offer { id, role, first_index, snapshot }
}

#[pymodule(submodule)]
pub mod catch_up {
    #[pymodule_export]
    use super::PlannerHandle;
}
