//! Recognises the logon of a client that has seen more of the log than a restored backup holds.

use crate::ingress::intake::Claim;
use crate::replica::generation::FIRST_GENERATION;
use crate::sequencer::Sequencer;

impl Sequencer {
    /// Checks whether a restore has lost the client's position. If so, returns the number of the client's last
    /// surviving event, or 0 if the whole session was lost. Such a logon must be refused, so that the session keeps
    /// `restored_after` and the next attempt is checked too.
    pub fn lost_position(&self, claim: &Claim) -> Option<u64> {
        let (last_event, generation) = (claim.last_event?, self.generation);
        if generation == FIRST_GENERATION {
            return None;
        }
        let id = if claim.session == 0 { self.intake.find_by_name(claim) } else { Some(claim.session) };
        let Some(id) = id else { return (last_event > 0).then_some(0) };
        let sessions = self.replica.sessions();
        let Some(session) = sessions.get(id) else { return (id < generation && !sessions.is_known(id)).then_some(0) };
        let is_restore_pending = generation != self.replica.generation();
        let restored_after = session.restored_after.or(is_restore_pending.then_some(session.event_count));
        let restored_after = restored_after.filter(|_| claim.user.may_access(session.owner))?;
        let has_lost_logon = claim.resumes && claim.instance != session.instance;
        (last_event > restored_after || has_lost_logon).then_some(restored_after.min(last_event))
    }
}
