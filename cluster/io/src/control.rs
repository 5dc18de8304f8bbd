//! The state that a member's agent shares with the threads that supervise it.

use crate::disk::DiskState;
use crate::peers::Credentials;
use crate::prober::Prober;
use aeron_io::parking::Unparker;
use cluster::config::MemberId;
use cluster::consensus::ConsensusCounts;
use cluster::problem::Problem;
use cluster::request::{Refusal, Request};
use cluster::wire::Status;
use journal_io::RetainedBlocks;
use sequencer::ingress::credentials::CredentialRules;
use sequencer::node::addresses::MemberAddresses;
use sequencer::replica::settings::{SettingChanges, Settings};
use sequencer::sequencer::KeyLimits;
use sequencer::session::users::UserName;
use sequencer_io::mailbox::Mailbox;
use sequencer_io::node::notices::Notices;
use sequencer_io::node::users::UserList;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, SyncSender};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// Limit on log events that the supervisor has not read yet. Further ones are dropped.
const EVENTS_MAX: usize = 1024;

/// Time that a supervisor waits for the agent to take a request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

/// Work for the agent's next housekeeping.
#[derive(Default)]
pub(crate) struct Inbox {
    /// New addresses of the members.
    pub endpoints: Option<Vec<(MemberId, String)>>,
    /// New addresses for clients.
    pub advertised: Option<Vec<MemberAddresses>>,
    /// Members that seem dead, each with the length of silence that confirms the suspicion.
    pub suspects: Vec<(MemberId, i64)>,
    /// Changes of the settings, each with the revision on which it is based.
    pub proposals: Vec<(u64, SettingChanges)>,
    /// An operator's request, and the channel for its result.
    pub request: Option<(Request, SyncSender<Result<(), Refusal>>)>,
}

/// The users that a member is to accept.
pub struct NewUsers {
    /// Their keys, roles and accounts.
    pub list: UserList,
    /// Time without a logon after which a session expires; 0 for never.
    pub session_expiry_ns: i64,
    /// Number and default lifetime of idempotency keys.
    pub key_limits: KeyLimits,
    /// The API keys and FIX clients to refuse.
    pub rules: CredentialRules,
    /// A digest of the settings that must be equal on all members.
    pub digest: u64,
    /// The revision of the log's settings that the list reflects.
    pub revision: u64,
}

/// A line for the member's log.
pub struct LogEvent {
    /// True for a warning.
    pub is_warning: bool,
    /// The constant text that names the event.
    pub text: &'static str,
    /// Variable details; may be empty.
    pub detail: String,
    /// The member's term at the time.
    pub term: u64,
    /// The leader known at the time, or 0.
    pub leader: MemberId,
}

/// A peer, as this member sees it.
#[derive(Clone, Copy, Default)]
pub struct PeerProgress {
    /// Its id.
    pub id: MemberId,
    /// True if it has reported recently.
    pub is_connected: bool,
    /// Its last report; zeros before the first.
    pub status: Status,
}

/// A member's progress.
#[derive(Default)]
pub struct Progress {
    /// Its own status.
    pub status: Status,
    /// The reason why it does not do its job.
    pub problem: Option<Problem>,
    /// True while it serves clients.
    pub is_serving: bool,
    /// True if this member leads, and a majority has stored the current membership.
    pub is_membership_committed: bool,
    /// The logic version at the last executed block.
    pub logic_version: u32,
    /// The settings at the last executed command.
    pub settings: Settings,
    /// Their changes that the supervisor has yet to take.
    pub setting_changes: SettingChanges,
    /// The revision of the settings whose users the member accepts.
    pub enforced_revision: u64,
    /// The users that were removed before the log held any settings.
    pub removed_users: Vec<UserName>,
    /// Percentage of the write-ahead log that is in use.
    pub wal_used_percent: u64,
    /// Raft's counters since the member started.
    pub counts: ConsensusCounts,
    /// The other members.
    pub peers: Vec<PeerProgress>,
}

/// Requests to the agent, and its reports. The agent locks only in its housekeeping, or to queue a warning.
pub struct Control {
    /// The disk's state.
    pub disk: DiskState,
    /// Warnings about clients.
    pub notices: Notices,
    pub(crate) users: Mailbox<NewUsers>,
    /// Reloaded certificates for the connections to the peers.
    pub credentials: Mailbox<Credentials>,
    /// The failure detector's prober, for which the agent names the leader.
    pub prober: Prober,
    pub(crate) agent: Unparker,
    pub(crate) progress: Mutex<Progress>,
    pub(crate) inbox: Mutex<Inbox>,
    events: Mutex<VecDeque<LogEvent>>,
    event_logged: Condvar,
    is_stopping: AtomicBool,
    /// True if the supervisor must not wait for its next report.
    has_news: AtomicBool,
}

impl Control {
    /// Creates the shared state. `agent` wakes the agent's thread; see [`DiskState::new`] for the others.
    pub fn new(agent: Unparker, checkpointed: u64, retained: Arc<RetainedBlocks>) -> Self {
        let (notices, progress, inbox, events, is_stopping) = Default::default();
        let (users, credentials, prober, event_logged, has_news) = Default::default();
        Self {
            disk: DiskState::new(checkpointed, retained),
            notices,
            users,
            credentials,
            prober,
            agent,
            progress,
            inbox,
            events,
            event_logged,
            is_stopping,
            has_news,
        }
    }

    /// Asks the agent to hand over and end.
    pub fn stop(&self) {
        self.is_stopping.store(true, Ordering::Relaxed);
        self.agent.unpark_local();
        self.wake_supervisor();
    }

    pub(crate) fn wake_supervisor(&self) {
        self.has_news.store(true, Ordering::Relaxed);
        let _events = self.events.lock(); // a supervisor has either not checked yet, or is waiting
        self.event_logged.notify_all();
    }

    /// Reports that the blocks through `index` are durable in segments, for which a full log may be waiting.
    pub fn checkpointed(&self, index: u64) {
        if self.disk.checkpointed.swap(index, Ordering::Release) != index {
            self.agent.unpark_local();
        }
    }

    /// Gives the agent new addresses of the members.
    pub fn set_endpoints(&self, endpoints: Vec<(MemberId, String)>) {
        self.inbox().endpoints = Some(endpoints);
    }

    /// Gives the agent the addresses that clients learn.
    pub fn advertise(&self, members: Vec<MemberAddresses>) {
        self.inbox().advertised = Some(members);
    }

    /// Gives the agent new users, and waits up to `timeout` until it accepts them.
    pub fn replace_users(&self, users: NewUsers, timeout: Duration) {
        self.users.send(users, Duration::ZERO);
        self.agent.unpark_local();
        self.users.wait(timeout);
    }

    /// Passes a change to [`cluster::member::Member::change_settings`]. The next revision shows whether it was taken.
    pub fn propose(&self, revision: u64, changes: SettingChanges) {
        self.inbox().proposals.push((revision, changes));
        self.agent.unpark_local();
    }

    /// Passes evidence of a peer's failure to [`cluster::consensus::Consensus::suspect`].
    pub fn suspect(&self, member: MemberId, silence_ns: i64) {
        self.inbox().suspects.push((member, silence_ns));
        self.agent.unpark_local();
    }

    /// Passes an operator's request to the agent, and waits for the result.
    pub fn request(&self, request: Request) -> Result<(), Refusal> {
        let (sender, result) = mpsc::sync_channel(1);
        self.inbox().request = Some((request, sender));
        self.agent.unpark_local();
        result.recv_timeout(REQUEST_TIMEOUT).unwrap_or_else(|_| {
            self.inbox().request = None;
            result.try_recv().unwrap_or(Err(Refusal::NotLeader))
        })
    }

    fn inbox(&self) -> MutexGuard<'_, Inbox> {
        self.inbox.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns true after [`Control::stop`].
    pub fn is_stopping(&self) -> bool {
        self.is_stopping.load(Ordering::Relaxed)
    }

    /// Returns the progress as of the agent's last report.
    pub fn progress(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until there is an event, the settings change, or the member is asked to stop.
    pub fn await_event(&self, timeout: Duration) {
        let events = self.events.lock().unwrap_or_else(PoisonError::into_inner);
        drop(self.event_logged.wait_timeout_while(events, timeout, |events| {
            !self.has_news.swap(false, Ordering::Relaxed) && events.is_empty() && !self.is_stopping()
        }));
    }

    /// Takes the oldest event.
    pub fn take_event(&self) -> Option<LogEvent> {
        self.events.lock().unwrap_or_else(PoisonError::into_inner).pop_front()
    }

    #[cold]
    pub(crate) fn log(&self, event: LogEvent) {
        let mut events = self.events.lock().unwrap_or_else(PoisonError::into_inner);
        if events.len() < EVENTS_MAX {
            events.push_back(event);
        }
        self.event_logged.notify_all();
    }
}
