//! Subscribes to published messages.

use crate::config::{Config, nanoseconds};
use crate::running_read::RunningRead;
use client::error::Error;
use client::reader::{Batch, Content, Message, Messages, Output, Position, Read, ReadError, Subscriber};
use client::wait::Goal;
use client_io::shared::SharedLink;
use sequencer::event_log::selection::Selection;
use sequencer::log::publish::check_topic;
use std::time::Duration;

/// A position in the log. Store all its fields: by them a recorder notices a position that is not on its history, as
/// after a restore.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogPosition {
    /// The journal's id; zeros if it is unknown.
    pub journal: [u8; 16],
    /// The next seq to read.
    pub next_seq: u64,
    /// The epoch of the last command that was read; 0 if it is unknown.
    pub epoch: u32,
    /// That command's timestamp, if it is known.
    pub time_ns: Option<i64>,
}

/// The first message of a subscription.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Start {
    /// The oldest one that is retained.
    Beginning,
    /// The first one that is published after the subscription is opened.
    Now,
    /// The first one with this seq or a later one.
    Seq(u64),
    /// The first one at or after this time, in nanoseconds since the Unix epoch.
    TimeNs(i64),
    /// The next one of an earlier subscription; see [`Subscription::position`].
    Position(LogPosition),
}

/// Receives each message of some topics once, in log order, also through failovers. It reads from a recorder, and needs
/// the role `observe`, or these topics among the user's `read-topics`. Dropping it disconnects.
pub struct Subscription {
    read: RunningRead,
    selection: Selection,
    messages: Messages,
    /// The number of `messages` that were returned or skipped.
    taken: usize,
    /// The position before `messages`.
    start: Option<Position>,
    /// Messages before this time are skipped; 0 once it is reached.
    from_time_ns: i64,
    /// The error of a batch that could not be read. It is repeated, so that no message is skipped.
    failure: Option<Error>,
}

impl Subscription {
    /// Connects, and waits until a recorder has accepted `start`. Without topics, it receives all messages and replies.
    /// The settings of a session in `config` do not apply.
    pub fn open(config: &Config, topics: &[&str], start: Start) -> Result<Self, ReadError> {
        for topic in topics {
            check_topic(topic).map_err(|it| Error::InvalidArgument(format!("cannot subscribe to {topic:?}: {it}")))?;
        }
        let topics = (!topics.is_empty()).then(|| topics.iter().map(|topic| (*topic).to_owned()).collect());
        let (mut settings, channels) = config.link().map_err(Error::InvalidArgument)?;
        (settings.is_shared, settings.connects_on_demand) = (true, true);
        let (timeout_ns, link) = (settings.timeout_ns, SharedLink::new(settings, channels));
        link.open()?;
        let (selection, mut position) = (Selection { topics, recipient: 0 }, first_position(&link, start, timeout_ns)?);
        let from_time_ns = if let Start::TimeNs(time_ns) = start { time_ns.max(1) } else { 0 };
        let read = loop {
            let content = Content::Messages(Subscriber {
                selection: Some(selection.clone()),
                from_time_ns,
                ..Default::default()
            });
            let read = RunningRead::start(&link, Read::stream(content, position, timeout_ns))?;
            match read.output() {
                Err(ReadError::Gone { oldest, .. }) if start == Start::Beginning && oldest > position.next_seq => {
                    position.next_seq = oldest;
                }
                opened => break opened.map(|_| read)?,
            }
        };
        position.journal = link.lock()?.stream_status(read.id).map_or(position.journal, |status| status.journal);
        let start = Some(position).filter(|_| from_time_ns == 0);
        Ok(Self { read, selection, messages: Messages::default(), taken: 0, start, from_time_ns, failure: None })
    }

    /// Waits up to `timeout` for the next message. With zero it only polls.
    ///
    /// After [`Error::Disconnected`], which follows an outage longer than [`Config::reconnect`], it may be called
    /// again.
    pub fn receive(&mut self, timeout: Duration) -> Result<Option<Message<'_>>, ReadError> {
        if self.taken == self.messages.count() && !self.fill(nanoseconds(timeout))? {
            return Ok(None);
        }
        self.taken += 1;
        Ok(self.messages.get(self.taken - 1))
    }

    /// Returns the position at which another subscription continues after the last message that was returned. It also
    /// advances while this one waits on a quiet topic. It is `None` until a start time has been reached.
    pub fn position(&self) -> Option<LogPosition> {
        let Position { journal, next_seq, epoch, time_ns, .. } = self.next_position()?;
        Some(LogPosition { journal, next_seq, epoch, time_ns })
    }

    fn next_position(&self) -> Option<Position> {
        self.messages.position_after(self.taken).or(self.start).filter(|_| self.from_time_ns == 0)
    }

    /// Returns true once there is a message.
    fn fill(&mut self, timeout_ns: i64) -> Result<bool, ReadError> {
        let deadline_ns = self.read.link.now_ns() + timeout_ns;
        self.failure.clone().map_or(Ok(()), Err)?;
        loop {
            if let Some(Output::Batch(batch)) = self.read.next(Goal::Read, deadline_ns - self.read.link.now_ns())? {
                self.set_batch(batch)?;
            }
            if self.taken < self.messages.count() || self.read.link.now_ns() >= deadline_ns {
                return Ok(self.taken < self.messages.count());
            }
        }
    }

    fn set_batch(&mut self, batch: Batch) -> Result<(), Error> {
        let (start, end, from_time_ns) = (self.next_position(), batch.end, self.from_time_ns);
        let messages = Messages::select(batch, &self.selection).inspect_err(|it| self.failure = Some(it.clone()))?;
        let skipped = (0..).map_while(|index| messages.get(index)).take_while(|it| it.time_ns < from_time_ns).count();
        let before_first =
            messages.get(0).map(|first| Position { journal: end.journal, next_seq: first.seq, ..Position::default() });
        (self.messages, self.taken, self.start) = (messages, skipped, start.or(before_first));
        if end.time_ns >= Some(from_time_ns) {
            self.from_time_ns = 0;
        }
        Ok(())
    }
}

fn first_position(link: &SharedLink, start: Start, timeout_ns: i64) -> Result<Position, ReadError> {
    let next_seq = match start {
        Start::Position(LogPosition { journal, next_seq: next_seq @ 1.., epoch, time_ns }) => {
            return Ok(Position { journal, next_seq, next_index: 0, epoch, time_ns });
        }
        Start::Seq(0) | Start::Position(_) => {
            return Err(Error::InvalidArgument("the first seq is 1, not 0".into()).into());
        }
        Start::Seq(seq) => seq,
        Start::Beginning | Start::TimeNs(_) => 1,
        // A recorder may lag, so the end of the log is the node's.
        Start::Now => {
            match RunningRead::start(link, Read::state("the end of the log".into(), [0; 16], timeout_ns))?.output()? {
                Output::State(state) => {
                    let (epoch, time_ns) = state.stamp.unzip();
                    let epoch = epoch.unwrap_or_default();
                    return Ok(Position { next_seq: state.seq + 1, epoch, time_ns, ..Position::default() });
                }
                other => unreachable!("a state query has the output {other:?}"),
            }
        }
    };
    Ok(Position { next_seq, ..Position::default() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_error_of_an_unreadable_batch_is_repeated() {
        let config = Config { aeron_dir: Some("/no/driver".into()), ..Config::default() };
        let (settings, channels) = config.link().unwrap();
        let link = SharedLink::new(settings, channels);
        link.open().unwrap();
        let stream = Read::stream(Content::Commands, Position::default(), nanoseconds(config.timeout));
        let (read, selection) = (RunningRead::start(&link, stream).unwrap(), Selection { topics: None, recipient: 0 });
        let (messages, taken, start, from_time_ns, failure) = Default::default();
        let mut subscription = Subscription { read, selection, messages, taken, start, from_time_ns, failure };
        let error = subscription.set_batch(Batch { attribution: vec![1], ..Batch::default() }).unwrap_err();
        assert_eq!(subscription.receive(Duration::ZERO), Err(error.into()));
    }
}
