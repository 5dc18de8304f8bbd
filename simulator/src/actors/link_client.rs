//! The production client, a [`Link`], on a simulated wire. Simulated applications or a test drive its sessions.

use crate::actors::application::Application;
use crate::actors::workload::{AdminRole, Workload};
use crate::checkers::checker::Checker;
use crate::context::Context;
use crate::environment::random::Random;
use crate::environment::transport::{SimulatedLink, SimulatedTransport};
use crate::environment::wire::Wire;
use crate::report::Count;
use crate::timing::CLOCK_RATE;
use client::config::{Config, SECOND_NS};
use client::link::{Link, Notice, QUIET_INTERVAL_NS, Slot};
use client::transport::Endpoint;
use messages::durability::Durability;
use sequencer::session::users::User;

/// Longer than the outages of a run.
const RECONNECT_NS: i64 = 120 * SECOND_NS;
/// With the fault `cut`, a path or a recorder is disturbed once in this many steps, for a duration in `DISTURBED_NS`.
const DISTURBED_ONE_IN: u64 = 400;
const DISTURBED_NS: (i64, i64) = (1_000_000, 8 * SECOND_NS / CLOCK_RATE);

/// A link, its wire, and the applications that generate its commands.
pub struct LinkClient {
    /// The production code.
    pub link: SimulatedLink,
    /// Its simulated network paths.
    pub wire: Wire,
    /// The numbers and bodies of a controlled client's commands, until the timeline takes them.
    pub sent: Vec<(u64, Vec<u8>)>,
    /// Empty for a *controlled* client, which a test drives directly.
    applications: Vec<Application>,
    random: Random,
    /// Time at which the link's periodic work is due, on its clock.
    due_ns: i64,
    /// Replaces `due_ns` under production timing while the link is quiet.
    quiet_due_ns: i64,
    endpoint: Option<Endpoint>,
}

impl LinkClient {
    /// Creates a closed link without sessions.
    pub fn new(mut random: Random, config: Config) -> Self {
        let wire = Wire::new(Random::new(random.next_u64()), config.recorders);
        let link = Link::new(config, SimulatedTransport::new(Random::new(random.next_u64())));
        Self {
            link,
            wire,
            sent: Vec::new(),
            applications: Vec::new(),
            random,
            due_ns: 0,
            quiet_due_ns: 0,
            endpoint: None,
        }
    }

    /// Creates a client with random settings, whose applications generate their own commands.
    pub fn with_workload(
        mut random: Random,
        user: User,
        role: AdminRole,
        nodes: usize,
        durability: Durability,
    ) -> Self {
        // Only a recorder can tell that a crash has replaced events.
        let may_miss_events = durability != Durability::Relaxed && random.one_in(3);
        let is_shared = random.one_in(3);
        let config = Config {
            members: (1..=nodes).map(|id| format!("node {id}")).collect(),
            is_cluster: nodes > 1,
            recorders: if may_miss_events && random.one_in(2) { 0 } else { nodes },
            has_fallback: nodes == 1 && !is_shared && !random.one_in(4),
            is_shared,
            user: user.name,
            timeout_ns: if may_miss_events { SECOND_NS } else { 10 * SECOND_NS },
            reconnect_ns: if may_miss_events { SECOND_NS } else { RECONNECT_NS },
            ..Config::default()
        };
        let mut client = Self::new(random, config);
        for _ in 0..if is_shared { 3 } else { 1 } {
            let mut random = Random::new(client.random.next_u64());
            let workload = Workload::new(&mut random, user.roles, role);
            client.applications.push(Application::new(random, workload, may_miss_events, &mut client.link));
        }
        client
    }

    /// Returns true if a test drives this client directly.
    pub fn is_controlled(&self) -> bool {
        self.applications.is_empty()
    }

    /// Slow consumer fault: until `end_ns` the applications make no call, and a controlled client receives nothing.
    pub fn stall(&mut self, end_ns: i64) {
        self.applications.iter_mut().for_each(|application| application.idle_until_ns = end_ns);
        self.wire.stalled_until_ns = if self.is_controlled() { end_ns } else { 0 };
    }

    /// Occasionally injects a fault into one of its network paths or recorders.
    pub fn disturb(&mut self, context: &mut Context) {
        if self.random.one_in(DISTURBED_ONE_IN) {
            self.wire.disturb(context.now_ns + self.random.between(DISTURBED_NS.0, DISTURBED_NS.1), context);
        }
    }

    /// Returns the time of the next step under production timing.
    pub fn due_ns(&self, context: &Context) -> i64 {
        if !self.link.transport.opened.is_empty() {
            return context.now_ns;
        }
        let clock_ns = context.client_clock_ns();
        let timer_ns = if self.link.is_quiet(clock_ns) { self.quiet_due_ns } else { self.due_ns };
        self.wire.due_ns(context).min(context.now_ns + timer_ns - clock_ns)
    }

    /// Makes a step due.
    pub fn wake(&mut self) {
        (self.due_ns, self.quiet_due_ns) = (0, 0);
    }

    /// Returns true if the link is closed, and the wire has taken its last messages.
    pub fn is_closed(&self) -> bool {
        !self.link.is_open() && self.wire.is_unused()
    }

    /// Returns true while the link makes its first connection, or a session its first logon.
    pub fn awaits_first_logon(&self) -> bool {
        let mut sessions = self.link.slots().map(|slot| self.link.session(slot));
        self.link.is_open() && self.link.endpoint().is_none() && !self.link.config().connects_on_demand
            || sessions.any(|session| session.is_logging_on() && session.next_number().is_err())
    }

    /// Returns true if a session lacks the response to a committed command.
    pub fn awaits_committed(&self, checker: &Checker) -> bool {
        let mut sessions = self.link.slots().map(|slot| self.link.session(slot)).filter(|it| it.is_logged_on());
        sessions.any(|session| match (session.logon(), session.acked_through()) {
            (Ok(logon), Ok(acked)) => checker.is_committed((logon.session, acked + 1)),
            _ => false,
        })
    }

    /// Runs one step: the link's periodic work if that is due, and one call of each application.
    pub fn step(&mut self, context: &mut Context, generates_commands: bool) {
        let now_ns = context.client_clock_ns();
        self.carry(context);
        if now_ns >= self.due_ns || context.timing.is_production() {
            self.quiet_due_ns = now_ns + QUIET_INTERVAL_NS;
            self.due_ns = now_ns + self.link.do_work(now_ns);
        }
        for application in &mut self.applications {
            application.step(&mut self.link, context, generates_commands);
        }
        if self.is_controlled() {
            // As if another thread were waiting for events, so that a test need not poll to make progress.
            self.link.slots().collect::<Vec<_>>().into_iter().for_each(|it| self.link.receive(it, usize::MAX, now_ns));
        }
        self.carry(context);
        self.count_changes(context);
    }

    fn carry(&mut self, context: &mut Context) {
        let is_controlled = self.is_controlled();
        self.wire.carry(&mut self.link.transport, context, |command, context| {
            if is_controlled {
                context.checker.pending_discarded(command.session); // a test may discard commands at any time
                self.sent.push((command.number, command.body.to_vec()));
            }
            context.checker.submitted((command.session, command.number), command.body);
        });
    }

    fn count_changes(&mut self, context: &mut Context) {
        for notice in self.link.notices.drain(..) {
            match notice {
                Notice::FellBack(_) => context.report.count(Count::Fallbacks),
                Notice::ReturnedToUdp => context.report.count(Count::ReturnsToUdp),
                _ => {}
            }
        }
        let before = std::mem::replace(&mut self.endpoint, self.link.endpoint());
        if let (Some(Endpoint::Member(before)), Some(Endpoint::Member(now))) = (before, self.endpoint) {
            context.report.add(Count::LeadersFollowed, u64::from(before != now));
        }
    }

    /// Returns the id of one of its sessions that is logged on.
    pub fn session(&self) -> Option<u32> {
        let mut sessions = self.link.slots().map(|slot| self.link.session(slot));
        Some(sessions.find(|session| session.is_logged_on())?.logon().ok()?.session)
    }

    /// Describes a session that still awaits a logon, a response or an event. `epoch` is the log's epoch.
    pub fn unsettled(&self, checker: &Checker, epoch: u32) -> Option<String> {
        let awaited_by = |slot| match self.applications.iter().find(|application| application.slot == slot) {
            Some(application) if application.is_locked_out => None,
            Some(_) if !self.link.session(slot).is_logged_on() => Some("a logon"),
            Some(_) if !self.link.session(slot).events().is_empty() => Some("a poll"),
            _ => self.awaited(slot, checker, epoch),
        };
        let (slot, awaited) = self.link.slots().find_map(|slot| Some((slot, awaited_by(slot)?)))?;
        let session = self.link.session(slot).logon().map_or(0, |logon| logon.session);
        Some(format!("session {session} awaits {awaited}"))
    }

    fn awaited(&self, slot: Slot, checker: &Checker, epoch: u32) -> Option<&'static str> {
        let session = self.link.session(slot);
        let (true, Ok(logon)) = (session.is_logged_on(), session.logon()) else {
            return session.is_logging_on().then_some("a logon");
        };
        let logged = checker.session_log().events(logon.session).count() as u64;
        let conditions = [
            (logon.relaxed_epoch != 0 && logon.relaxed_epoch != epoch, "notice of a crash"),
            (session.is_catching_up(), "a recorder"),
            (session.acked_through().map(|number| number + 1) != session.next_number(), "a response"),
            (session.events().last_received().number != logged, "an event"),
        ];
        conditions.into_iter().find_map(|(is_pending, awaited)| is_pending.then_some(awaited))
    }

    /// Runs the final checks of a settled client.
    pub fn check_end(&self, checker: &mut Checker) {
        self.applications.iter().for_each(|application| application.check(checker));
        for session in self.link.slots().map(|slot| self.link.session(slot)).filter(|session| session.is_logged_on()) {
            if let (Ok(logon), Ok(acked @ 1..)) = (session.logon(), session.acked_through()) {
                let id = (logon.session, acked);
                checker.require(checker.is_committed(id), || format!("command {id:?} was acknowledged and is lost"));
            }
        }
    }
}
