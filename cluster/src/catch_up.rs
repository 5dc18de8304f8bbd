//! Plans the copying of committed blocks outside Raft: for a member that is behind or has damaged segments, and for a
//! standby. The caller asks for the next [`Step`], carries it out, and reports the result.
//!
//! A *round* surveys the peers, and asks one after another for the first missing block. Whenever one supplies it, all
//! may be asked for the next, so no source needs an intact log. A snapshot leaves a gap in the history, and is
//! therefore the last resort.

use crate::config::MemberId;
use std::ops::RangeInclusive;

/// Consecutive short batches that show a source's end to be near. A single one may only be the end of a segment.
const SHORT_BATCHES: u32 = 3;

/// The reason for a copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// The member is behind. It rejoins without the blocks if the others may need its vote to commit them.
    CatchUp,
    /// The member cannot start without the blocks, and waits for them.
    Repair,
    /// The member runs without the blocks, so it neither waits for them nor gives up its history for a snapshot.
    Scrub,
    /// A standby copies the log for as long as it runs.
    Follow,
}

/// The durations of a copy.
#[derive(Clone, Copy, Debug)]
pub struct Timing {
    /// Pause after a round without progress.
    pub retry_ns: i64,
    /// Time to wait for a member that may still have the block, before a snapshot replaces it.
    pub snapshot_delay_ns: i64,
    /// Time without progress after which a catch-up ends.
    pub rejoin_ns: i64,
    /// A standby's pause at the end of its source's log.
    pub poll_ns: i64,
    /// Time after which a standby leaves a source that lacks committed blocks.
    pub behind_ns: i64,
}

/// A peer's role. Sources are asked in this order, which keeps load off the leader and off the link to another site.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SourceRole {
    /// A member that neither leads nor campaigns. It may be copying blocks itself.
    Follower,
    /// A member that campaigns.
    Candidate,
    /// The leader.
    Leader,
    /// A standby.
    Standby,
}

/// A peer's response to a survey.
#[derive(Clone, Copy, Debug)]
pub struct Offer {
    /// The peer's id.
    pub id: MemberId,
    /// Its role.
    pub role: SourceRole,
    /// The first block that it has not truncated.
    pub first_index: u64,
    /// The last block of its newest snapshot, or 0.
    pub snapshot: u64,
}

/// The result of a [`Step::Survey`].
#[derive(Clone, Debug, Default)]
pub struct Survey {
    /// The peers that have responded.
    pub offers: Vec<Offer>,
    /// Number of members in the cluster.
    pub members: usize,
    /// True if the caller is one of them.
    pub is_member: bool,
    /// The last block of the caller's newest snapshot, or 0.
    pub own_snapshot: u64,
}

/// The caller's next action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// Query the other members, and call [`CopyPlanner::surveyed`].
    Survey {
        /// True if the standbys are queried too.
        with_standbys: bool,
    },
    /// Copy a batch from this peer, beginning with the first missing block, and call [`CopyPlanner::report`].
    Blocks(MemberId),
    /// Continue after a snapshot of this peer that covers the first missing block, and report likewise.
    Snapshot(MemberId),
    /// Continue after such a snapshot of the caller's own, and report likewise.
    OwnSnapshot,
    /// Sleep for this many nanoseconds: the source has no further block yet.
    Idle(i64),
    /// Sleep for this many nanoseconds: no peer supplies the first missing block.
    Wait(i64),
    /// The blocks are copied.
    Done,
    /// Continue without the blocks.
    GiveUp,
    /// Stop: the caller's log is not the cluster's.
    Forked,
}

/// The result of a request for blocks or a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// A full batch, or the snapshot, was stored.
    Copied,
    /// A short batch was stored.
    CopiedFew,
    /// The source does not have the block yet.
    Absent,
    /// The source's copy is damaged or truncated.
    Lost,
    /// The source's blocks are valid, but the hash chain does not link them to the caller's.
    Conflict,
    /// The request failed for another reason.
    Failed,
}

struct Source {
    offer: Offer,
    /// The reason why it has not supplied the first missing block in this round.
    refusal: Option<Outcome>,
}

/// The state machine of one copy.
pub struct CopyPlanner {
    purpose: Purpose,
    timing: Timing,
    /// The current round's survey, whose offers have moved to `sources`.
    survey: Option<Survey>,
    sources: Vec<Source>,
    /// The peers with another history, which are never asked again.
    conflicting: Vec<MemberId>,
    /// The snapshot steps that have failed in this round.
    failed_snapshots: Vec<Step>,
    last_step: Step,
    /// The outcome of `last_step`.
    outcome: Option<Outcome>,
    short_batches: u32,
    /// The end of the first round without progress since the last copied block.
    stuck_since_ns: Option<i64>,
    /// The time since which a standby has lacked a committed block without receiving any.
    behind_since_ns: Option<i64>,
}

impl CopyPlanner {
    /// Creates a planner that begins with a survey.
    pub fn new(purpose: Purpose, timing: Timing) -> Self {
        Self {
            purpose,
            timing,
            survey: None,
            sources: Vec::new(),
            conflicting: Vec::new(),
            failed_snapshots: Vec::new(),
            last_step: Step::Done,
            outcome: None,
            short_batches: 0,
            stuck_since_ns: None,
            behind_since_ns: None,
        }
    }

    /// Returns the next step. `missing` is the first run of committed blocks that the caller lacks; if it is empty, it
    /// starts with the block that the caller would store next. A repair may pass another run after [`Step::Done`].
    pub fn step(&mut self, now_ns: i64, missing: RangeInclusive<u64>) -> Step {
        let outcome = self.outcome.take();
        let is_advancing = matches!(outcome, Some(Outcome::Copied | Outcome::CopiedFew));
        let is_idle = self.purpose == Purpose::Follow && self.keeps_source(now_ns, outcome, missing.is_empty());
        self.last_step = match self.purpose {
            _ if is_idle => Step::Idle(self.timing.poll_ns),
            // Under load the leader's memory has moved on meanwhile, so a catch-up continues to its source's end.
            Purpose::CatchUp if is_advancing && self.short_batches < SHORT_BATCHES => {
                self.request(now_ns, *missing.start())
            }
            Purpose::CatchUp | Purpose::Repair | Purpose::Scrub if missing.is_empty() => Step::Done,
            _ => self.request(now_ns, *missing.start()),
        };
        self.last_step
    }

    /// Begins a round.
    pub fn surveyed(&mut self, mut survey: Survey) {
        survey.offers.sort_by_key(|offer| (offer.role, offer.id));
        self.sources = survey.offers.drain(..).map(|offer| Source { offer, refusal: None }).collect();
        self.failed_snapshots.clear();
        self.survey = Some(survey);
    }

    /// Records the outcome of the last step.
    pub fn report(&mut self, outcome: Outcome) {
        self.outcome = Some(outcome);
        let is_copied = matches!(outcome, Outcome::Copied | Outcome::CopiedFew);
        if is_copied {
            // A source that lacks one block may be the only one with the next.
            for source in &mut self.sources {
                source.refusal.take_if(|refusal| *refusal != Outcome::Failed);
            }
        }
        match (self.last_step, self.asked_slot()) {
            (_, Some(slot)) if is_copied => {
                self.sources[..=slot].rotate_right(1);
                self.short_batches = if outcome == Outcome::Copied { 0 } else { self.short_batches.saturating_add(1) };
                (self.stuck_since_ns, self.behind_since_ns) = (None, None);
            }
            (Step::Blocks(id), _) if outcome == Outcome::Conflict => self.conflicting.push(id),
            (_, Some(slot)) => self.sources[slot].refusal = Some(outcome),
            (step, None) if !is_copied => self.failed_snapshots.push(step),
            _ => {}
        }
    }

    /// Returns the position in `sources` of the peer that the last step asked for blocks.
    fn asked_slot(&self) -> Option<usize> {
        self.sources.iter().position(|source| Step::Blocks(source.offer.id) == self.last_step)
    }

    /// Returns true if a standby has reached its source's end, and asks the same source again after a pause.
    fn keeps_source(&mut self, now_ns: i64, outcome: Option<Outcome>, is_level: bool) -> bool {
        let Some(slot) = self.asked_slot().filter(|_| outcome == Some(Outcome::Absent)) else {
            return outcome == Some(Outcome::CopiedFew);
        };
        if is_level {
            (self.stuck_since_ns, self.behind_since_ns) = (None, None);
        } else if now_ns - *self.behind_since_ns.get_or_insert(now_ns) >= self.timing.behind_ns {
            return false;
        }
        self.sources[slot].refusal = None;
        true
    }

    fn request(&mut self, now_ns: i64, index: u64) -> Step {
        let Some(survey) = &self.survey else { return Step::Survey { with_standbys: self.stuck_since_ns.is_some() } };
        for source in &mut self.sources {
            if self.conflicting.contains(&source.offer.id) {
                source.refusal = Some(Outcome::Conflict);
            } else if source.offer.first_index > index {
                source.refusal = Some(Outcome::Lost);
            }
        }
        if let Some(source) = self.sources.iter().find(|source| source.refusal.is_none()) {
            return Step::Blocks(source.offer.id);
        }
        // The survey may be old, and has left out the standbys.
        let Some(since_ns) = self.stuck_since_ns else {
            self.stuck_since_ns = Some(now_ns);
            return Step::Survey { with_standbys: true };
        };
        if self.is_forked(survey) {
            return Step::Forked;
        }
        if let Some(step) = self.snapshot(survey, index, now_ns - since_ns) {
            return step;
        }
        self.survey = None;
        match self.purpose {
            Purpose::Scrub => Step::GiveUp,
            Purpose::CatchUp if now_ns - since_ns >= self.timing.rejoin_ns || self.is_vote_needed() => Step::GiveUp,
            _ => Step::Wait(self.timing.retry_ns),
        }
    }

    fn members(&self) -> impl Iterator<Item = &Source> {
        self.sources.iter().filter(|source| source.offer.role != SourceRole::Standby)
    }

    fn members_with(&self, refusal: Outcome) -> impl Iterator<Item = &Offer> {
        self.members().filter(move |source| source.refusal == Some(refusal)).map(|source| &source.offer)
    }

    /// Returns true if a majority, or the leader that a majority follows, has another history.
    fn is_forked(&self, survey: &Survey) -> bool {
        self.members_with(Outcome::Conflict).count() > survey.members / 2
            || self.members_with(Outcome::Conflict).any(|offer| offer.role == SourceRole::Leader)
    }

    /// Chooses a snapshot to replace block `index`, once there is no hope for the block itself.
    fn snapshot(&self, survey: &Survey, index: u64, waited_ns: i64) -> Option<Step> {
        let own = usize::from(survey.is_member);
        let is_lost_everywhere = self.members_with(Outcome::Lost).count() + own == survey.members;
        if self.purpose == Purpose::Scrub || !(is_lost_everywhere || waited_ns >= self.timing.snapshot_delay_ns) {
            return None;
        }
        // Without a majority the venue cannot trade anyway, so the caller keeps its history.
        let has_majority = self.members().count() + own > survey.members / 2;
        let has_own = self.purpose == Purpose::Repair && survey.own_snapshot >= index && has_majority;
        let covers = |source: &&Source| source.refusal == Some(Outcome::Lost) && source.offer.snapshot >= index;
        let of_peers = self.sources.iter().filter(covers).map(|source| Step::Snapshot(source.offer.id));
        let mut steps = has_own.then_some(Step::OwnSnapshot).into_iter().chain(of_peers);
        steps.find(|step| !self.failed_snapshots.contains(step))
    }

    /// Returns true if an election may bring the block. It does not if a member has lost it, and rejoining would then
    /// restart the wait for a snapshot, which might never end.
    fn is_vote_needed(&self) -> bool {
        let has = |role| self.members().any(|source| source.offer.role == role);
        has(SourceRole::Candidate) && !has(SourceRole::Leader) && self.members_with(Outcome::Lost).count() == 0
    }
}
