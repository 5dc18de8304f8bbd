//! Decides which command of each session may enter the log next. This is an overlay on the replicated session state: it
//! also covers frames that are stamped and not yet executed, and a leader change discards it.

use crate::collections::by_connection::ByConnection;
use crate::collections::by_id::ById;
use crate::ingress::credentials::{Credential, CredentialRules};
use crate::limits::{SESSION_QUOTA, SESSION_WINDOW};
use crate::log::frame::CommandFrame;
use crate::quota::QuotaStatus;
use crate::session::drop_copies::CopyPosition;
use crate::session::names::{Names, SessionName};
use crate::session::outcome::Outcome;
use crate::session::table::{Session, Sessions};
use crate::session::tenants::{ClientTag, QuotaHolder, Usage, tenant_name};
use crate::session::users::{OPERATOR, User, UserName};
use crate::throttle::logon::{Sender, SessionLogon};
use messages::logoff_codec;
use messages::refusal_reason::RefusalReason;
use std::collections::{BTreeSet, VecDeque};

pub use crate::collections::by_connection::ConnectionId;

/// Placeholder connection of an *inherited* logon: a logon from the previous leader whose client has not reconnected.
pub const INHERITED: ConnectionId = ConnectionId::MAX;

/// The intake's decision on a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The session's next command, or a query: stamp it.
    Stamp,
    /// A duplicate of an executed command: respond with the stored outcome.
    Repeat(Outcome),
    /// A duplicate of a command that is stamped and not yet released; its events will be the response.
    InFlight,
    /// The command does not enter the log.
    Refuse {
        /// Reason for the refusal.
        reason: RefusalReason,
        /// The number that the session must send next.
        expected: u64,
    },
    /// A later command of a burst whose first was refused: drop it silently.
    Drop,
}

/// A logon request: the session that it wants and the identity behind it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Claim {
    /// Session id; 0 for a new or named session.
    pub session: u32,
    /// Random id of the running client.
    pub instance: u64,
    /// True if the client had the session: the logon succeeds unless another instance has logged on since. If false, it
    /// takes the session over from its current holder.
    pub resumes: bool,
    /// With session 0: selects the user's session of this name, or creates one with it.
    pub name: Option<SessionName>,
    /// True if the logon must not take the session over from another logged-on client.
    pub yields: bool,
    /// The user that the session runs as.
    pub user: User,
    /// The authenticated user: the session's own, or a gateway's.
    pub authenticated: UserName,
    /// The label of the tenant that the session belongs to from here on.
    pub tenant: Option<SessionName>,
    /// Stored with the session, unless it is all zeros.
    pub tag: ClientTag,
    /// The last event that the client has received, if the logon continues an earlier event stream.
    pub last_event: Option<u64>,
    /// The client's position in its drop copies, if it asks a new leader to resend what it has missed.
    pub copies: Option<CopyPosition>,
}

impl Claim {
    /// Returns the names that must be enabled for this logon. The operator, always enabled, stands in for a missing
    /// tenant.
    pub(crate) fn principals(&self) -> [UserName; 3] {
        [self.authenticated, self.user.name, self.holder(self.user.name).tenant.unwrap_or(OPERATOR)]
    }

    fn holder(&self, user: UserName) -> QuotaHolder {
        QuotaHolder { user, tenant: self.tenant.map(|label| tenant_name(&user, &label)) }
    }
}

/// The last refused command, kept to suppress refusals for the rest of its burst.
struct Refused {
    connection: ConnectionId,
    number: u64,
}

/// The state of one session as of the last stamped frame.
#[derive(Default)]
struct Overlay {
    holder: QuotaHolder,
    /// Principals of the last logon.
    principals: [UserName; 3],
    /// The API keys or the FIX client that use the last logon.
    credentials: Box<[Credential]>,
    name: Option<Box<SessionName>>,
    epoch: u32,
    instance: u64,
    connection: ConnectionId,
    /// True if that connection has asked for the session's replies, in this logon.
    awaits_replies: bool,
    next_number: u64,
    /// Checksums of the commands that are stamped and not yet executed, oldest first; `None` for a number that a query
    /// has closed.
    crcs: VecDeque<Option<u32>>,
    /// Numbers above the next that queries have closed.
    closed: BTreeSet<u64>,
    /// The last refused command from the owning connection, until a command is stamped.
    refused: Option<Refused>,
    /// The last refused command from other connections. Kept apart, so that they cannot suppress the owner's refusals.
    others_refused: Option<Refused>,
}

/// Decides which command comes next in each session.
#[derive(Default)]
pub struct Intake {
    overlays: ById<Overlay>,
    attached: ByConnection,
    /// The client instance and the id of each session that has logged on at this leader.
    by_instance: BTreeSet<(u64, u32)>,
    /// Half-open range of ids available for new sessions.
    ids: (u32, u32),
    /// Unexpired sessions per user and tenant.
    usage: Usage,
    names: Names,
    stopped: bool,
}

impl Intake {
    /// Creates an empty overlay on the executed `sessions`. New sessions get ids from the half-open range `ids`.
    pub fn from_executed(sessions: &Sessions, ids: (u32, u32)) -> Self {
        let (mut usage, mut names) = (Usage::default(), Names::new());
        for (id, session) in sessions.iter() {
            usage.add(session.holder());
            names.extend(session.name.as_ref().map(|name| ((session.owner, **name), id)));
        }
        let (overlays, attached) = (sessions.map(Overlay::from_executed), ByConnection::default());
        Self { overlays, attached, by_instance: BTreeSet::new(), ids, usage, names, stopped: false }
    }

    /// Attaches the logons that are open in `sessions` to [`INHERITED`].
    pub fn inherit(&mut self, sessions: &Sessions) {
        for (id, _) in sessions.iter().filter(|(_, session)| session.open) {
            let Some(overlay) = self.overlays.get_mut(id) else { continue };
            let QuotaHolder { user, tenant } = overlay.holder;
            // The log does not record who has authenticated.
            (overlay.connection, overlay.principals) = (INHERITED, [user, user, tenant.unwrap_or(OPERATOR)]);
            self.attached.transfer(id, 0, INHERITED);
        }
    }

    /// Returns true if the client of an inherited logon has not reconnected yet.
    pub fn has_inherited(&self) -> bool {
        self.attached.contains(INHERITED)
    }

    /// Decides on a command received over `connection`.
    pub fn check_command(&mut self, connection: ConnectionId, frame: &CommandFrame, sessions: &Sessions) -> Verdict {
        let Some(overlay) = self.overlays.get_mut(frame.session) else {
            return Verdict::Refuse { reason: RefusalReason::NotLoggedOn, expected: 0 };
        };
        match overlay.check(connection, frame) {
            Err(reason) if overlay.connection != connection => {
                let refused = Refused { connection, number: frame.number };
                refuse(&mut overlay.others_refused, refused, reason, overlay.next_number)
            }
            Err(reason) => overlay.refuse(frame.number, reason),
            Ok(()) if self.stopped && (frame.number >= overlay.next_number || frame.number == 0) => {
                overlay.refuse(frame.number, RefusalReason::IntakeStopped)
            }
            Ok(()) if frame.number == overlay.next_number => {
                let verdict = overlay.take(frame);
                if overlay.connection == 0 {
                    self.attached.transfer(frame.session, connection, 0);
                }
                verdict
            }
            Ok(()) if frame.number > overlay.next_number => overlay.refuse(frame.number, RefusalReason::Gap),
            Ok(()) if frame.number == 0 => overlay.query(*frame),
            Ok(()) => overlay.check_duplicate(*frame, sessions),
        }
    }

    /// Starts the fast path for consecutive commands of a session. Returns `None` if the session is unknown or intake
    /// is stopped.
    #[inline]
    pub fn start_run(&mut self, connection: ConnectionId, session: u32) -> Option<CommandRun<'_>> {
        let overlay = self.overlays.get_mut(session).filter(|_| !self.stopped)?;
        Some(CommandRun { overlay, connection, session })
    }

    /// Records that a refusal could not be sent, so that the next command of the burst is refused explicitly.
    #[cold]
    pub fn mark_refusal_unsent(&mut self, session: u32) {
        if let Some(overlay) = self.overlays.get_mut(session) {
            overlay.refused = None;
            overlay.others_refused = None;
        }
    }

    /// Stops or resumes the intake of new commands. Duplicates still get their responses.
    #[inline]
    pub fn set_stopped(&mut self, stopped: bool) {
        self.stopped = stopped;
    }

    /// Drops the session's overlay entries for commands that `sessions` now shows as executed.
    #[inline]
    pub fn prune_executed(&mut self, session: u32, sessions: &Sessions) {
        if let (Some(overlay), Some(Session { next_number, .. })) =
            (self.overlays.get_mut(session), sessions.get(session))
        {
            if *next_number >= overlay.next_number {
                overlay.crcs.clear();
                if overlay.connection == 0 {
                    overlay.crcs.shrink_to_fit();
                }
            } else {
                overlay.crcs.drain(..next_number.saturating_sub(overlay.first_unexecuted()) as usize);
            }
        }
    }

    /// Attaches a session to a connection under a new session epoch, replacing any previous connection.
    pub fn attach(&mut self, claim: Claim, connection: ConnectionId) -> Result<Attached, RefusalReason> {
        let session = match claim.session {
            0 if claim.resumes => return Err(RefusalReason::UnknownSession),
            0 => self.find_by_name(&claim).map_or_else(|| self.create(&claim), Ok)?,
            session => session,
        };
        let was_removed = self.overlays.was_removed(session);
        let missing_reason = if was_removed { RefusalReason::SessionExpired } else { RefusalReason::UnknownSession };
        let overlay = self.overlays.get_mut(session).ok_or(missing_reason)?;
        let holder = claim.holder(overlay.holder.user);
        let is_other_tenant = holder.tenant.zip(overlay.holder.tenant).is_some_and(|(new, old)| new != old);
        if !claim.user.may_access(holder.user) || is_other_tenant {
            return Err(RefusalReason::AnotherUsers);
        }
        if claim.resumes && claim.instance != overlay.instance {
            return Err(RefusalReason::StaleEpoch);
        }
        if claim.yields && !matches!(overlay.connection, 0 | INHERITED) && claim.instance != overlay.instance {
            return Err(RefusalReason::SessionInUse);
        }
        let replaced = std::mem::replace(&mut overlay.connection, connection);
        if holder.tenant.is_some() {
            self.usage.remove(std::mem::replace(&mut overlay.holder, holder));
            self.usage.add(holder);
        }
        overlay.principals = claim.principals();
        overlay.awaits_replies = false;
        overlay.epoch += 1;
        self.by_instance.remove(&(overlay.instance, session));
        self.by_instance.insert((claim.instance, session));
        overlay.instance = claim.instance;
        overlay.refused = None;
        overlay.others_refused = None;
        self.attached.transfer(session, replaced, connection);
        Ok(Attached { session, epoch: overlay.epoch, replaced, is_moved: false })
    }

    /// Moves an active logon to the same client's new connection, without an entry in the log. Returns `None` if a new
    /// logon is needed.
    pub fn move_logon(&mut self, claim: &Claim, connection: ConnectionId, sessions: &Sessions) -> Option<Attached> {
        let overlay = self.overlays.get_mut(claim.session).filter(|overlay| overlay.connection != 0)?;
        let logon = sessions.get(claim.session).filter(|logon| logon.open && logon.epoch == overlay.epoch)?;
        let QuotaHolder { user, tenant } = overlay.holder;
        let is_same_user = match overlay.connection {
            INHERITED => claim.user.may_access(user) && [None, tenant].contains(&claim.holder(user).tenant),
            _ => claim.user.name == user && claim.principals() == overlay.principals,
        };
        let is_same_logon =
            claim.resumes && claim.instance == overlay.instance && claim.user.roles == logon.roles && is_same_user;
        if !is_same_logon || overlay.connection == connection {
            return None;
        }
        let replaced = std::mem::replace(&mut overlay.connection, connection);
        overlay.principals = claim.principals();
        overlay.awaits_replies = false;
        overlay.refused = None;
        overlay.others_refused = None;
        self.by_instance.insert((claim.instance, claim.session));
        self.attached.transfer(claim.session, replaced, connection);
        Some(Attached { session: claim.session, epoch: overlay.epoch, replaced, is_moved: true })
    }

    /// Detaches the first session of a closed connection, and returns its id and epoch.
    pub fn detach(&mut self, connection: ConnectionId) -> Option<(u32, u32)> {
        let session = self.attached.take(connection)?;
        let overlay = self.overlays.get_mut(session)?;
        overlay.detach();
        Some((session, overlay.epoch))
    }

    /// Detaches one session from a connection that stays open. Returns false if this logon is not attached to it.
    pub fn leave(&mut self, connection: ConnectionId, session: u32, epoch: u32) -> bool {
        match self.overlays.get_mut(session) {
            Some(overlay) if (overlay.connection, overlay.epoch) == (connection, epoch) => overlay.detach(),
            _ => return false,
        }
        self.attached.transfer(session, connection, 0);
        true
    }

    /// Notes that a connection wants a session's replies, if this logon is attached to it.
    pub fn await_replies(&mut self, connection: ConnectionId, session: u32, epoch: u32) {
        if let Some(overlay) = self.overlays.get_mut(session) {
            overlay.awaits_replies |= (overlay.connection, overlay.epoch) == (connection, epoch);
        }
    }

    /// Calls `forward` with the connection that awaits a session's replies, if any. It awaits no more unless that
    /// returns true.
    pub fn forward_reply(&mut self, session: u32, forward: impl FnOnce(ConnectionId) -> bool) {
        if let Some(overlay) = self.overlays.get_mut(session).filter(|it| it.awaits_replies && it.connection != 0) {
            overlay.awaits_replies = forward(overlay.connection);
        }
    }

    /// Returns connection, session and epoch of each logon whose connection and principals match.
    pub fn logons_of(&self, matches: impl Fn(ConnectionId, &[UserName; 3]) -> bool) -> Vec<(ConnectionId, u32, u32)> {
        let matching_logon = |(connection, session)| {
            let overlay = self.overlays.get(session)?;
            matches(connection, &overlay.principals).then_some((connection, session, overlay.epoch))
        };
        self.attached.iter().filter_map(matching_logon).collect()
    }

    /// Returns a session's logon, unless it has no connection.
    pub fn logon_of(&self, session: u32) -> Option<SessionLogon> {
        let overlay = self.overlays.get(session).filter(|overlay| !matches!(overlay.connection, 0 | INHERITED))?;
        let Overlay { connection, epoch, holder, .. } = *overlay;
        let sender = match holder.tenant.unwrap_or(holder.user) {
            OPERATOR => Sender::Operator(connection),
            owner => Sender::Owner(owner),
        };
        let is_gateways = holder.tenant.is_some() || overlay.principals[0] != overlay.principals[1];
        Some(SessionLogon {
            connection,
            epoch,
            sender,
            is_shared: is_gateways || self.attached.has_several(connection),
        })
    }

    /// Records the credentials that use a session's logon.
    pub fn set_credentials(&mut self, session: u32, credentials: &[Credential]) {
        if let Some(overlay) = self.overlays.get_mut(session) {
            overlay.credentials = credentials.into();
        }
    }

    /// Returns the session to which the claim's client instance is logged on over `connection`.
    pub fn held_by(&self, connection: ConnectionId, claim: &Claim) -> Option<u32> {
        let is_held = |overlay: &Overlay| overlay.connection == connection;
        let mut sessions = self.by_instance.range((claim.instance, 0)..=(claim.instance, u32::MAX)).map(|(_, id)| *id);
        sessions.find(|session| self.overlays.get(*session).is_some_and(is_held))
    }

    /// Returns connection, session and epoch of each logon that has a revoked credential.
    pub fn revoked_logons(&self, rules: &CredentialRules) -> Vec<(ConnectionId, u32, u32)> {
        let mut logons = self.logons_of(|_, _| true);
        logons.retain(|(_, id, _)| self.overlays.get(*id).is_some_and(|overlay| rules.refuses(&overlay.credentials)));
        logons
    }

    /// Returns connection, session and epoch of each logon whose user and credentials match, among the named sessions
    /// of the users from `first` to `last`.
    pub fn named_logons(
        &self,
        first: UserName,
        last: UserName,
        matches: impl Fn(&UserName, &[Credential]) -> bool,
    ) -> impl Iterator<Item = (ConnectionId, u32, u32)> {
        self.names.range((first, [0; _])..=(last, [u8::MAX; _])).filter_map(move |((user, _), &session)| {
            let logon = self.overlays.get(session).filter(|overlay| overlay.connection != 0)?;
            matches(user, &logon.credentials).then_some((logon.connection, session, logon.epoch))
        })
    }

    /// Expires a session. Returns false if it is attached, has logged on after `epoch`, or has already expired.
    pub fn expire(&mut self, session: u32, epoch: u32) -> bool {
        let is_detached = |overlay: &&mut Overlay| overlay.connection == 0 && overlay.epoch == epoch;
        let Some(overlay) = self.overlays.get_mut(session).filter(is_detached) else { return false };
        let (holder, name) = (overlay.holder, overlay.name.take());
        self.by_instance.remove(&(overlay.instance, session));
        if let Some(name) = name {
            self.names.remove(&(holder.user, *name));
        }
        self.overlays.remove(session);
        self.usage.remove(holder);
        true
    }

    /// Returns the number of unexpired sessions.
    pub fn count(&self) -> u32 {
        self.overlays.count()
    }

    /// Returns the number of ids left for new sessions.
    pub fn ids_left(&self) -> u32 {
        self.ids.1 - self.ids.0
    }

    /// Returns the exclusive end of the available ids.
    pub fn ids_end(&self) -> u32 {
        self.ids.1
    }

    /// Extends the available ids up to `end`, exclusive.
    pub fn grant(&mut self, end: u32) {
        self.ids.1 = end;
    }

    /// Returns the id of the session that has the claim's user and name.
    pub fn find_by_name(&self, claim: &Claim) -> Option<u32> {
        self.names.get(&(claim.user.name, claim.name?)).copied()
    }

    fn create(&mut self, claim: &Claim) -> Result<u32, RefusalReason> {
        let owner = claim.user.name;
        let holder = claim.holder(owner);
        let reserved = if owner == OPERATOR && holder.tenant.is_none() { 0 } else { SESSION_QUOTA.reserved };
        match self.usage.check(SESSION_QUOTA, holder, self.overlays.count()) {
            QuotaStatus::Available if self.ids.1 - self.ids.0 > reserved => {}
            QuotaStatus::UserLimit => return Err(RefusalReason::ShareUsed),
            _ => return Err(RefusalReason::TooManySessions),
        }
        self.usage.add(holder);
        let id = self.ids.0;
        self.ids.0 += 1;
        self.names.extend(claim.name.map(|name| ((owner, name), id)));
        self.overlays
            .push(id, Overlay { holder, name: claim.name.map(Box::new), next_number: 1, ..Overlay::default() });
        Ok(id)
    }
}

/// Fast path that accepts consecutive commands of one session until one needs a verdict other than `Stamp`.
pub struct CommandRun<'a> {
    overlay: &'a mut Overlay,
    connection: ConnectionId,
    session: u32,
}

impl CommandRun<'_> {
    /// Returns true if the command is to be stamped. Otherwise nothing has changed, and [`Intake::check_command`]
    /// decides.
    #[inline(always)]
    pub fn take(&mut self, frame: &CommandFrame) -> bool {
        let is_next = (frame.session, frame.number) == (self.session, self.overlay.next_number)
            && self.overlay.check(self.connection, frame).is_ok()
            && check_window(frame).is_ok()
            && frame.template() != logoff_codec::SBE_TEMPLATE_ID;
        if is_next {
            self.overlay.advance(frame);
        }
        is_next
    }
}

/// Result of a successful logon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Attached {
    /// Session id.
    pub session: u32,
    /// Session epoch of the logon.
    pub epoch: u32,
    /// The session's previous connection, [`INHERITED`], or 0.
    pub replaced: ConnectionId,
    /// True if an existing logon moved to another connection.
    pub is_moved: bool,
}

impl Overlay {
    fn from_executed(session: &Session) -> Self {
        let Session { epoch, instance, next_number, .. } = *session;
        let (name, closed) = (session.name.clone(), session.closed().collect());
        Self { holder: session.holder(), name, epoch, instance, next_number, closed, ..Self::default() }
    }

    /// Ends the logon, and frees the capacity that its bursts have needed.
    fn detach(&mut self) {
        self.connection = 0;
        self.crcs.shrink_to_fit();
    }

    #[inline(always)]
    fn check(&self, connection: ConnectionId, frame: &CommandFrame) -> Result<(), RefusalReason> {
        if frame.session_epoch < self.epoch {
            Err(RefusalReason::StaleEpoch)
        } else if self.connection != connection || frame.session_epoch != self.epoch {
            Err(RefusalReason::NotLoggedOn)
        } else if crc::of_body(frame.body) != frame.crc {
            Err(RefusalReason::BadCrc)
        } else {
            Ok(())
        }
    }

    /// Accepts the session's next command for stamping, unless it is outside the window.
    fn take(&mut self, frame: &CommandFrame) -> Verdict {
        if let Err(reason) = check_window(frame) {
            return self.refuse(frame.number, reason);
        }
        self.advance(frame);
        if frame.template() == logoff_codec::SBE_TEMPLATE_ID {
            self.connection = 0;
        }
        Verdict::Stamp
    }

    /// Records the next command as stamped.
    #[inline(always)]
    fn advance(&mut self, frame: &CommandFrame) {
        self.next_number += 1;
        self.crcs.push_back(Some(frame.crc));
        self.refused = None;
        if !self.closed.is_empty() {
            self.skip_closed();
        }
    }

    /// Decides on an outcome query. Unless the queried command is already stamped, its number is closed immediately, so
    /// the result is fixed before the query is executed.
    #[cold]
    fn query(&mut self, frame: CommandFrame) -> Verdict {
        let Some(number) = frame.queried().filter(|_| frame.acked_through < self.next_number) else {
            return self.refuse(0, RefusalReason::BadFrame);
        };
        if number >= self.next_number {
            if number - frame.acked_through > SESSION_WINDOW {
                return self.refuse(0, RefusalReason::WindowFull);
            }
            self.closed.insert(number);
            self.skip_closed();
        }
        Verdict::Stamp
    }

    #[cold]
    fn skip_closed(&mut self) {
        while self.closed.remove(&self.next_number) {
            self.crcs.push_back(None);
            self.next_number += 1;
            self.refused = None; // the client's next burst begins at the new number
        }
    }

    /// Returns the number of the oldest command that is stamped and not yet executed, or the next number if there is
    /// none.
    #[inline]
    fn first_unexecuted(&self) -> u64 {
        self.next_number - self.crcs.len() as u64
    }

    #[cold]
    fn refuse(&mut self, number: u64, reason: RefusalReason) -> Verdict {
        refuse(&mut self.refused, Refused { connection: self.connection, number }, reason, self.next_number)
    }

    #[cold]
    fn check_duplicate(&mut self, frame: CommandFrame, sessions: &Sessions) -> Verdict {
        let index = frame.number.checked_sub(self.first_unexecuted());
        let stamped_crc = index.and_then(|index| self.crcs.get(usize::try_from(index).ok()?));
        let executed = sessions.get(frame.session).and_then(|session| session.outcome(frame.number));
        match (stamped_crc, executed) {
            (Some(crc), _) if crc.is_none_or(|crc| crc == frame.crc) => Verdict::InFlight,
            (None, Some(outcome)) if outcome.matches_crc(frame.crc) => Verdict::Repeat(*outcome),
            (None, None) => self.refuse(frame.number, RefusalReason::OutcomeForgotten),
            _ => self.refuse(frame.number, RefusalReason::NumberReused),
        }
    }
}

/// Checks that the command lies within the session's window of unacknowledged commands.
#[inline(always)]
fn check_window(frame: &CommandFrame) -> Result<(), RefusalReason> {
    match frame.number.saturating_sub(frame.acked_through) {
        0 => Err(RefusalReason::BadFrame),
        1..=SESSION_WINDOW => Ok(()),
        _ => Err(RefusalReason::WindowFull),
    }
}

/// Refuses only the first command of a burst: a client may send a full window before it sees the refusal. A query has
/// no number, and is always refused explicitly.
#[cold]
fn refuse(last: &mut Option<Refused>, refused: Refused, reason: RefusalReason, expected: u64) -> Verdict {
    if refused.number == 0 {
        return Verdict::Refuse { reason, expected };
    }
    let is_burst = |last: &Refused| last.connection == refused.connection && refused.number > last.number;
    if last.as_ref().is_some_and(is_burst) {
        return Verdict::Drop;
    }
    *last = Some(refused);
    Verdict::Refuse { reason, expected }
}
