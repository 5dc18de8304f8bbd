//! A follower or a subscriber that idles, restarts from its position, and sometimes changes what it reads.

use crate::checkers::committed_log::CommittedLog;
use crate::checkers::reads::{check_batch, is_on_history};
use crate::context::Context;
use crate::environment::random::Random;
use crate::environment::transport::SimulatedLink;
use crate::report::Count;
use client::error::Error;
use client::link::Slot;
use client::reader::{Content, Output, Position, Read, ReadError, ReadId, Subscriber};
use sequencer::event_log::selection::Selection;

const RESTARTS_ONE_IN: u64 = 300;
const IDLES_ONE_IN: u64 = 200;
const IDLE_NS_MAX: i64 = 50_000_000;

pub struct StreamReader {
    stream: Option<(ReadId, Content)>,
    position: Position,
    idle_until_ns: i64,
    /// The end of the log when the faults have ended.
    target_seq: Option<u64>,
}

impl Default for StreamReader {
    fn default() -> Self {
        Self { stream: None, position: at(1), idle_until_ns: 0, target_seq: None }
    }
}

impl StreamReader {
    pub fn restart_at(&mut self, position: Position, link: &mut SimulatedLink) {
        self.stream.take().inspect(|(id, _)| link.end_read(*id));
        self.position = position;
    }

    pub fn step(
        &mut self,
        link: &mut SimulatedLink,
        slot: Option<Slot>,
        random: &mut Random,
        context: &mut Context,
        is_active: bool,
    ) {
        let (now_ns, last_seq) = (context.client_clock_ns(), context.checker.committed_log().last_seq());
        self.target_seq = self.target_seq.or(Some(last_seq)).filter(|_| !is_active);
        if is_active && random.one_in(IDLES_ONE_IN) {
            self.idle_until_ns = context.now_ns + random.between(0, IDLE_NS_MAX);
        }
        if is_active && context.now_ns < self.idle_until_ns {
            return;
        }
        if is_active && random.one_in(RESTARTS_ONE_IN) {
            let earlier = at(last_seq.saturating_sub(random.below(100)).max(1));
            let earlier = Position { next_index: random.below(2) as u32, ..earlier };
            self.restart_at(if random.one_in(2) { self.position } else { earlier }, link);
        }
        let (id, content) = self.stream.get_or_insert_with(|| {
            let session = slot.and_then(|slot| link.session(slot).logon().ok()).map_or(0, |logon| logon.session);
            let content = choose_content(session, self.position.next_index == 0, random);
            let read = Read::stream(content.clone(), self.position, link.config().timeout_ns);
            (link.start_read(read, now_ns).expect("the link is open"), content)
        });
        if !link.poll_read(*id, now_ns) {
            return;
        }
        let log = context.checker.committed_log();
        match link.take_read(*id) {
            Ok(Some(Output::Batch(batch))) => {
                let start = std::mem::replace(&mut self.position, batch.end);
                let checked = check_batch(content, &start, batch, log);
                context.report.count(Count::BatchesRead);
                context.checker.record(checked.map(|count| context.report.add(Count::MessagesRead, count as u64)));
            }
            Ok(Some(Output::Interrupted(_))) => context.report.count(Count::StreamsInterrupted),
            Ok(Some(Output::Opened)) | Err(ReadError::Client(Error::Disconnected(_) | Error::NoResponse(_))) => {}
            Err(ReadError::Rewound(seq)) if seq < self.position.next_seq && !is_on_history(&self.position, log) => {
                context.report.count(Count::RewindsFound);
                self.restart_at(at(seq), link);
            }
            other => context.checker.report_violation(|| format!("a stream at {:?} has {other:?}", self.position)),
        }
    }

    pub fn unsettled(&self, link: &SimulatedLink, log: &CommittedLog) -> Option<String> {
        let has_all = self.target_seq.is_some_and(|seq| self.position.next_seq > seq);
        (!has_all || !is_on_history(&self.position, log)).then(|| {
            let status = self.stream.as_ref().and_then(|(id, _)| link.stream_status(*id));
            format!("seq {} of a stream: {status:?}", self.position.next_seq)
        })
    }
}

fn at(next_seq: u64) -> Position {
    Position { next_seq, ..Position::default() }
}

/// Only a stream of events can begin within a command.
fn choose_content(session: u32, is_between_commands: bool, random: &mut Random) -> Content {
    let messages = |selection: Option<_>| {
        Content::Messages(Subscriber { with_events: selection.is_none(), selection, ..Subscriber::default() })
    };
    let topics = |topics: &[&str]| Some(topics.iter().map(|topic| topic.to_string()).collect());
    match random.below(if is_between_commands { 8 } else { 2 }) {
        0 => Content::Events { is_attributed: random.one_in(2) },
        1 => messages(None),
        2 => Content::Commands,
        3 => messages(Some(Selection { topics: None, recipient: 0 })),
        4 => messages(Some(Selection { topics: topics(&["b"]), recipient: session })),
        _ => messages(Some(Selection { topics: topics(&["a", "ask"]), recipient: 0 })),
    }
}
