//! Checks that disabled and killed users place no orders, and that sessions with a name or a position do not expire. It
//! follows the committed log with its own model of statuses and positions.

use crate::checkers::delivery::{open_session_name, open_session_user};
use engine::command::{Command, Side, UserAction};
use engine::event::Event;
use engine::logic::PERSISTENT_SESSIONS;
use engine::{CustomerStatus, LOGIC_VERSION, UserName};
use messages::session_end::SessionEnd;
use messages::set_user_status_codec;
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::{Applied, Replica};
use std::collections::{BTreeMap, BTreeSet};

/// Model of users and their sessions.
#[derive(Default)]
pub struct UserChecker {
    owners: BTreeMap<u32, UserName>,
    named_sessions: BTreeSet<u32>,
    disabled: BTreeSet<UserName>,
    killed: BTreeSet<UserName>,
    /// Lots bought less lots sold, by session and instrument.
    positions: BTreeMap<(u32, u32), i64>,
    /// Sessions with a busted trade. The bust may have been in flight when the node decided on their expiry.
    busted: BTreeSet<u32>,
}

impl UserChecker {
    /// Checks an executed frame.
    pub fn executed(&mut self, frame: &SequencedFrame, applied: Applied, replica: &Replica) -> Result<(), String> {
        let is_persistent = replica.logic_version() >= PERSISTENT_SESSIONS;
        match applied {
            Applied::SessionOpened { session, epoch: 1, .. } => {
                self.owners.insert(session, open_session_user(frame.command.body).name);
                self.named_sessions.extend((open_session_name(frame.command.body)[0] != 0).then_some(session));
            }
            Applied::SessionClosed { session, end: SessionEnd::Expired, .. } if is_persistent => {
                self.check_expiry(session, replica)?
            }
            _ => {}
        }
        replica.events().iter().try_for_each(|event| self.apply_event(event, frame))?;
        if !is_persistent {
            self.positions.clear(); // trades under older logic versions do not prevent expiry
        }
        // `i64::MIN` means that incremental work, such as cancelling a killed user's orders, is pending.
        if self.killed.is_empty() || replica.engine().next_due() == Some(i64::MIN) {
            return Ok(());
        }
        match self.sessions_of(&self.killed).find(|session| replica.engine().has_orders(*session)) {
            Some(session) => Err(format!("session {session} of a killed user has orders left")),
            None => Ok(()),
        }
    }

    /// Checks that no disabled user is logged on once the venue has settled.
    pub fn check_end(&self, replica: &Replica) -> Result<(), String> {
        let is_open = |id: &u32| replica.sessions().get(*id).is_some_and(|session| session.open);
        match self.sessions_of(&self.disabled).find(is_open) {
            Some(session) => Err(format!("session {session} of a disabled user is still logged on")),
            None => Ok(()),
        }
    }

    fn sessions_of<'a>(&'a self, users: &'a BTreeSet<UserName>) -> impl Iterator<Item = u32> + 'a {
        self.owners.iter().filter(|(_, owner)| users.contains(*owner)).map(|(session, _)| *session)
    }

    fn check_expiry(&self, session: u32, replica: &Replica) -> Result<(), String> {
        if replica.engine().customer_status(&self.owners[&session]) == Some(CustomerStatus::Closed) {
            return Ok(());
        }
        let has_position = self.positions.range((session, 0)..=(session, u32::MAX)).any(|(_, lots)| *lots != 0);
        if self.named_sessions.contains(&session) || has_position && !self.busted.contains(&session) {
            return Err(format!("session {session} has expired with a name or a position"));
        }
        Ok(())
    }

    fn apply_event(&mut self, event: &Event, frame: &SequencedFrame) -> Result<(), String> {
        match event {
            Event::Accepted(_) | Event::AcceptedExtended(_) | Event::Replaced(_) => {
                let session = event.session();
                let owner = &self.owners[&session];
                if self.disabled.contains(owner) || self.killed.contains(owner) {
                    return Err(format!("session {session} of a disabled or killed user has placed an order"));
                }
            }
            Event::Filled(fill) => {
                let bought = if fill.taker_side == Side::Buy { fill.quantity } else { -fill.quantity };
                *self.positions.entry((fill.taker.session, fill.instrument)).or_default() += bought;
                *self.positions.entry((fill.maker.session, fill.instrument)).or_default() -= bought;
            }
            Event::TradeBusted(bust) => self.busted.extend([bust.first.session, bust.second.session]),
            Event::Administered(administered) if administered.template == set_user_status_codec::SBE_TEMPLATE_ID => {
                if let Ok(Command::SetUserStatus(set)) = engine::decode(frame.command.body, LOGIC_VERSION) {
                    self.set_status(set.user, set.action);
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn set_status(&mut self, user: UserName, action: UserAction) {
        match action {
            UserAction::Disable => _ = self.disabled.insert(user),
            UserAction::Kill => _ = self.killed.insert(user),
            UserAction::Enable => _ = (self.disabled.remove(&user), self.killed.remove(&user)),
            UserAction::Release | UserAction::NullVal => _ = self.killed.remove(&user),
        }
    }
}
