//! The clock of a backtest, and the order of work within an instant.

use crate::clients::Clients;
use crate::earlier_day::EarlierDay;
use crate::log::{Log, Spool};
use crate::node::InstantNode;
use crate::recorded::RecordedTraders;
use crate::recorder::LazyRecorder;
use client::config::{Claim, SECOND_NS};
use client::link::Slot;
use dataset::log_writer::LogWriter;
use dataset::play::Step;
use dataset::play::fills::StepExecutor;
use engine::rows::LiveOrderRow;
use marketdata::message::Statistics;
use sequencer::client::missed::LastEvent;
use sequencer::replica::Replica;
use simulator::environment::transport::SimulatedLink;
use simulator::host::Host;
use std::collections::{BTreeMap, VecDeque};
use std::io;

/// The longest jump of one step, which bounds its work.
const STEP_NS_MAX: i64 = 86_400 * SECOND_NS;
/// Round trips within one instant after which a program without latency counts as stuck in a loop.
const ROUND_TRIPS_MAX: u32 = 20_000;

/// The settings of a backtest.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// The time at which the books are set up, and the program starts.
    pub start_ns: i64,
    /// The time from a client to the node, and from the node to a client.
    pub order_latency_ns: i64,
    /// The time from the node to market data receivers and followers.
    pub market_data_latency_ns: i64,
    /// The number of the recording's sessions.
    pub sessions: u32,
    /// The tag with which an import states the part of the book that it covers. The result repeats it.
    pub book_tag: [u8; 16],
}

/// The venue of a backtest. Its alarm asks the caller for more of the recording, or to store the result's blocks.
pub struct BacktestHost {
    settings: Settings,
    node: InstantNode,
    clients: Clients,
    traders: RecordedTraders,
    recorder: LazyRecorder,
    /// The recording's next steps, with their times.
    pub steps: VecDeque<(i64, Step)>,
    /// True once `steps` reaches to the end of the recording.
    pub has_all_steps: bool,
    /// The alarm is due from this time on.
    pub alarm_ns: i64,
    /// The number of steps at this instant in which a client's message has arrived.
    round_trips: u32,
    /// The recorder's violation, as of the last step.
    violation: Option<String>,
    /// The statistics with which instruments are listed.
    pub carried: Vec<(u32, Statistics)>,
}

impl BacktestHost {
    /// Creates a venue without instruments. `replica` and `result` must be empty.
    pub fn new(settings: Settings, replica: Replica, result: LogWriter, spool: Box<dyn Spool>) -> Self {
        let mut node = InstantNode::new(replica, Log::new(result, spool), settings.start_ns);
        let traders = RecordedTraders::new(&mut node, settings.sessions, settings.book_tag);
        let (clients, (recorder, steps)) = (Clients::new(settings.order_latency_ns), Default::default());
        Self {
            settings,
            node,
            clients,
            traders,
            recorder,
            steps,
            has_all_steps: false,
            alarm_ns: i64::MAX,
            round_trips: 0,
            violation: None,
            carried: Vec::new(),
        }
    }

    /// Lets the feed continue the statistics of the day before the start.
    pub fn carry_over(&mut self, earlier: &EarlierDay) {
        self.carried = earlier.statistics();
        self.node.log.get_mut().feed.builder.carry_over(&self.carried);
    }

    /// Returns true if a step of the next recorded instant, or of the start, may be missing.
    pub fn needs_steps(&self) -> bool {
        let times = self.steps.front().zip(self.steps.back());
        !self.has_all_steps && times.is_none_or(|(first, last)| last.0 <= first.0.max(self.settings.start_ns))
    }

    /// Sets up the instruments and the books, which the program sees without delay, and plays the first instant.
    pub fn start(&mut self) {
        self.play_through(0);
        self.node.log.get_mut().unpublished.clear();
        self.step_until(self.now_ns());
    }

    /// Closes the program's connections, as the end of its process would.
    pub fn close_clients(&mut self) {
        for client in 0..self.clients() {
            self.link_mut(client).close();
            self.observe(client);
        }
    }

    /// Ends the log.
    pub fn finish(&mut self) {
        self.node.log_off();
    }

    /// Returns the resulting log, and the state after it. Fails once for each write that the spool has refused.
    pub fn result(&mut self) -> io::Result<(&mut LogWriter, &Replica)> {
        let log = self.node.log.get_mut();
        log.error.take().map_or(Ok((&mut log.result, self.node.core.sequencer.replica())), Err)
    }

    /// Passes the packets of the published blocks after the first `skipped` to `receive`, and returns the number of
    /// published blocks. Does nothing if some of those packets are no longer kept.
    pub fn publish(&mut self, skipped: usize, receive: impl FnMut(&[u8])) -> Option<usize> {
        let count = self.block_count();
        self.node.log.get_mut().feed.packets(skipped..count)?.for_each(receive);
        Some(count)
    }

    /// Returns true, once, if the program keeps time from advancing.
    pub fn take_stuck(&mut self) -> bool {
        self.round_trips > ROUND_TRIPS_MAX && std::mem::take(&mut self.round_trips) > 0
    }

    /// Returns the number of recorded commands that had no effect, by reject reason; `None` for a lost session.
    pub fn rejects(&self) -> &BTreeMap<Option<u8>, u64> {
        &self.traders.rejects
    }

    /// Returns the state from which a recorder would respond to queries.
    pub fn recorded(&mut self) -> &Replica {
        let delivered_ns = self.delivered_ns();
        self.recorder.replica(self.node.log.get_mut(), delivered_ns)
    }

    /// Returns a session's live orders in that state, and its last event.
    pub fn orders(&mut self, session: u32) -> (Vec<LiveOrderRow>, u64) {
        let delivered_ns = self.delivered_ns();
        self.recorder.orders(self.node.log.get_mut(), delivered_ns, session)
    }

    fn play_through(&mut self, time_ns: i64) {
        while self.steps.front().is_some_and(|(step_ns, _)| *step_ns <= time_ns)
            && let Some((_, step)) = self.steps.pop_front()
        {
            self.traders.at(&mut self.node).play(step);
        }
    }

    /// Returns the time of the next work. Heartbeats do not count: they are sent when there is other work.
    fn due_ns(&mut self) -> i64 {
        let published_ns =
            self.node.log.get_mut().unpublished.front().map(|it| it + self.settings.market_data_latency_ns);
        let times = [self.steps.front().map(|(time_ns, _)| *time_ns), self.node.engine().next_due(), published_ns];
        times.into_iter().flatten().fold(self.clients.due_ns().min(self.alarm_ns), i64::min)
    }

    /// Returns the time of the newest event that can have reached a client.
    fn delivered_ns(&self) -> i64 {
        self.now_ns() - self.settings.order_latency_ns
    }
}

impl Host for BacktestHost {
    fn now_ns(&self) -> i64 {
        self.node.now_ns
    }

    fn clock_rate(&self) -> i64 {
        1
    }

    fn client_clock_ns(&self) -> i64 {
        self.now_ns() - self.settings.start_ns
    }

    fn add_client(&mut self, _has_fallback: bool, timeout_ns: i64, reconnect_ns: i64) -> usize {
        self.traders.admit_program(&mut self.node);
        self.clients.add(timeout_ns, reconnect_ns)
    }

    fn clients(&self) -> usize {
        self.clients.links.len()
    }

    fn add_session(&mut self, client: usize, claim: Claim, last_event: Option<LastEvent>) -> Slot {
        self.link_mut(client).add_session(claim, last_event)
    }

    fn link(&self, client: usize) -> &SimulatedLink {
        &self.clients.links[client]
    }

    fn link_mut(&mut self, client: usize) -> &mut SimulatedLink {
        self.clients.link_mut(client)
    }

    fn observe(&mut self, client: usize) {
        self.clients.send(client, self.node.now_ns);
    }

    fn step_until(&mut self, limit_ns: i64) {
        let before_ns = self.now_ns();
        self.clients.flush_used(before_ns);
        let now_ns = self.due_ns().min(limit_ns).clamp(before_ns, before_ns + STEP_NS_MAX);
        self.node.advance(now_ns);
        self.play_through(now_ns);
        self.round_trips =
            if now_ns > before_ns { 0 } else { self.round_trips + u32::from(self.clients.up.due_ns() <= now_ns) };
        while let Some(transit) = self.clients.up.receive(now_ns) {
            self.node.duty_cycle(Some(transit));
        }
        if self.node.core.due_ns() <= now_ns {
            self.node.duty_cycle(None);
        }
        self.node.core.flush();
        for (_, channel, message) in self.node.core.egress.connections.sent.drain(..) {
            self.clients.respond(channel, message, now_ns);
        }
        let (clock_ns, delivered_ns) = (self.client_clock_ns(), self.delivered_ns());
        let (log, recorder) = (self.node.log.get_mut(), &mut self.recorder);
        self.clients.run(now_ns, clock_ns, |replay, socket| {
            let other = replay.serve(socket, recorder.events(log, delivered_ns));
            assert!(other.is_none(), "a backtest reads the log directly, except for missed events");
        });
        self.violation.clone_from(&recorder.violation);
        while log.unpublished.front().is_some_and(|it| it + self.settings.market_data_latency_ns <= now_ns) {
            log.unpublished.pop_front();
        }
    }

    fn is_alarm_due(&self) -> bool {
        let log = self.node.log.borrow();
        self.now_ns() >= self.alarm_ns
            || self.needs_steps()
            || !log.result.blocks.is_empty()
            || log.error.is_some()
            || self.round_trips > ROUND_TRIPS_MAX
    }

    fn violation(&self) -> Option<&str> {
        self.violation.as_deref()
    }

    fn block_count(&self) -> usize {
        let log = self.node.log.borrow();
        log.count() - log.unpublished.len()
    }

    fn block(&mut self, index: usize) -> &[u8] {
        self.node.log.get_mut().block(index)
    }
}
