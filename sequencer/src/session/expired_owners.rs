//! Releases what an expired session leaves in the engine: its risk entry at once, and the record of its owner once none
//! of its trades can be busted.
//!
//! Owners are released by the first frame of each second of log time, so that many share one search of the trades.

use crate::limits::OWNER_RELEASES_MAX;
use crate::session::table::Sessions;
use engine::snapshot::{Reader, SnapshotError, Writer};
use engine::{Engine, OPERATOR};
use std::collections::BTreeSet;

const SECOND_NS: i64 = 1_000_000_000;

/// The expired sessions whose owners are not released yet.
pub(crate) struct ExpiredOwners {
    sessions: BTreeSet<u32>,
    /// The start of the next second; `i64::MAX` without sessions.
    pub due_ns: i64,
    /// The last trade id at which each of `sessions` had a bustable trade. It only saves searches.
    all_bustable_at: Option<u64>,
}

impl Default for ExpiredOwners {
    fn default() -> Self {
        Self { sessions: BTreeSet::new(), due_ns: i64::MAX, all_bustable_at: None }
    }
}

impl ExpiredOwners {
    fn schedule(&mut self, now_ns: i64) {
        let next_ns = now_ns.saturating_add(SECOND_NS - now_ns.rem_euclid(SECOND_NS));
        self.due_ns = if self.sessions.is_empty() { i64::MAX } else { next_ns };
    }

    /// Begins to release a session that has expired.
    pub fn add(&mut self, engine: &mut Engine, session: u32, now_ns: i64) {
        engine.release_risk_entry(session);
        if engine.owner_of(session) != OPERATOR {
            self.sessions.insert(session);
            self.all_bustable_at = None;
            self.schedule(now_ns);
        }
    }

    /// Begins to release the sessions that have expired under earlier logic versions.
    pub fn add_earlier(&mut self, engine: &mut Engine, sessions: &Sessions, now_ns: i64) {
        let known = engine.owned_sessions().chain(engine.limited_sessions());
        let expired = Vec::from_iter(known.filter(|id| sessions.has_expired(*id)));
        engine.release_risk_entries(&expired);
        for session in expired {
            self.add(engine, session, now_ns);
        }
    }

    /// Releases the owners of the sessions that have no bustable trade.
    #[cold]
    pub fn release_due(&mut self, engine: &mut Engine, now_ns: i64) {
        let last_trade_id = engine.last_trade_id();
        if self.all_bustable_at != Some(last_trade_id) {
            let bustable: BTreeSet<_> = engine.bustable_parties().filter(|id| self.sessions.contains(id)).collect();
            let released = Vec::from_iter(self.sessions.difference(&bustable).take(OWNER_RELEASES_MAX).copied());
            self.all_bustable_at = (released.len() < OWNER_RELEASES_MAX).then_some(last_trade_id);
            for session in released {
                self.sessions.remove(&session);
                engine.release_owner(session);
            }
        }
        self.schedule(now_ns);
    }

    /// Writes the ranges of all expired ids, and the ids whose owners are not released yet.
    pub fn save(&self, sessions: &Sessions, out: &mut Writer) {
        out.count(sessions.expired_ids().count());
        for (first, last) in sessions.expired_ids() {
            out.u32(first);
            out.u32(last);
        }
        self.sessions.iter().for_each(|session| out.u32(*session));
    }

    /// Reads what [`Self::save`] wrote at `now_ns`, and adds the ranges to the unexpired `sessions`.
    pub fn load(sessions: &mut Sessions, now_ns: i64, reader: &mut Reader) -> Result<Self, SnapshotError> {
        let (count, mut lower_bound, mut expired) = (reader.u32()?, 1, Self::default());
        reader.check(count > 0, "no session has expired")?;
        for _ in 0..count {
            let (first, last) = (reader.u32()?, reader.u32()?);
            reader.check(lower_bound <= first && first <= last && last < u32::MAX, "expired ids out of order")?;
            lower_bound = last.saturating_add(2);
            sessions.restore_expired(first, last);
        }
        reader.check(!sessions.iter().any(|(id, _)| sessions.has_expired(id)), "a session is also expired")?;
        while !reader.is_empty() {
            let id = reader.u32()?;
            reader.check(sessions.has_expired(id) && expired.sessions.last() < Some(&id), "invalid expired session")?;
            expired.sessions.insert(id);
        }
        expired.schedule(now_ns);
        Ok(expired)
    }
}
