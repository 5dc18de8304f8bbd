//! Releases the state of expired sessions. The sequencer decides when, from logic version
//! [`crate::logic::RELEASED_SESSIONS`] on.

use crate::engine::Engine;
use crate::venue::risk::Scope;
use std::collections::BTreeSet;

impl Engine {
    /// Returns the sessions that have a risk entry, unordered.
    pub fn limited_sessions(&self) -> impl Iterator<Item = u32> {
        self.risk.entries.iter().filter(|(_, entry)| entry.scope == Scope::Session).map(|(_, entry)| entry.id)
    }

    /// Returns both sessions of each trade that is recent enough to be busted, unordered.
    pub fn bustable_parties(&self) -> impl Iterator<Item = u32> {
        self.busts.iter().flat_map(|trade| [trade.taker.session, trade.maker.session])
    }

    /// Removes the limits, options and positions of an expired session, unless it has a live order.
    pub fn release_risk_entry(&mut self, session: u32) {
        if let Some(entry) = self.remove_risk_entry(session) {
            self.books.in_order().for_each(|book| self.risk.positions.clear(entry, book));
        }
    }

    /// Like [`Engine::release_risk_entry`] for many sessions, with one pass over the positions.
    pub fn release_risk_entries(&mut self, sessions: &[u32]) {
        let entries: BTreeSet<_> = sessions.iter().filter_map(|session| self.remove_risk_entry(*session)).collect();
        self.risk.positions.clear_all(|entry| entries.contains(&entry));
    }

    fn remove_risk_entry(&mut self, session: u32) -> Option<u32> {
        if self.has_orders(session) {
            return None;
        }
        let entry = self.risk.entries.remove_session(session)?;
        self.grace_periods.stop(session);
        self.users.uncount_risk_entry(session);
        Some(entry)
    }

    /// Forgets the owner of an expired session that has no risk entry and no trade to bust. An owner's only session
    /// stays, because it shows that the name has had access.
    pub fn release_owner(&mut self, session: u32) {
        let has_another = self.users.sessions_of(self.users.of(session)).any(|other| other != session);
        if has_another && !self.has_orders(session) && self.risk.entries.find(Scope::Session, session).is_none() {
            self.users.remove(session);
        }
    }
}
