//! Opens a line to each publisher, and replaces the outdated ones. A line that cannot be opened yet is skipped.

use super::line::{Line, Lookups};
use super::transport::{LineChannels, LookupStatus, Refusal, Status, Transport};
use crate::limits::{NOTICES_MAX, REOPEN_NS};
use std::collections::BTreeMap;

/// An incident that a program may want to log. The reader has dealt with it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Notice {
    /// A publisher is skipped until its channel opens.
    Skipped {
        /// The publisher's feed channel.
        channel: String,
        /// The cause.
        reason: String,
    },
    /// The media driver has ended, or has timed the reader out.
    DriverLost,
    /// There is a media driver again.
    DriverFound,
}

/// The progress of the opening of the first lines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Opening {
    /// A lookup or the media driver has yet to respond.
    Pending,
    /// A line is open and only slow lookups remain, or a line was refused for a reason that may pass.
    Done,
    /// No line can be opened. This is the first one's reason.
    Refused(String),
}

/// A reader's lines, in each stage.
pub struct Lines<T: Transport> {
    pub open: Vec<Line<T>>,
    pub notices: Vec<Notice>,
    channels: Vec<LineChannels>,
    looking_up: Vec<Lookups<T>>,
    opening: Vec<Line<T>>,
    /// The lines whose last attempt has failed.
    refusals: Vec<(LineChannels, Refusal)>,
    /// The publishers' sessions that closed lines have read, by channel. Such a run needs no proof again, and would
    /// fail it: a new IPC subscription joins at the slowest one, and so may get heartbeats that the books are past.
    sessions: BTreeMap<String, Vec<i32>>,
    reopen_ns: i64,
    next_index: u32,
}

impl<T: Transport> Lines<T> {
    pub fn new(channels: Vec<LineChannels>) -> Self {
        let (open, notices, looking_up, opening, refusals, sessions) = Default::default();
        Self { open, notices, channels, looking_up, opening, refusals, sessions, reopen_ns: i64::MIN, next_index: 0 }
    }

    pub fn channels(&self) -> &[LineChannels] {
        &self.channels
    }

    pub fn set_channels(&mut self, channels: Vec<LineChannels>) {
        self.open.retain(|line| channels.contains(&line.lookups.channels));
        self.opening.retain(|line| channels.contains(&line.lookups.channels));
        self.looking_up.retain(|lookups| channels.contains(&lookups.channels));
        self.refusals.retain(|(refused, _)| channels.contains(refused));
        self.sessions.retain(|channel, _| channels.iter().any(|each| each.channel == *channel));
        (self.channels, self.reopen_ns) = (channels, i64::MIN);
    }

    /// Closes all lines.
    pub fn close(&mut self) {
        self.sessions.extend(self.open.drain(..).map(|line| (line.lookups.channels.channel, line.sessions)));
        (self.opening, self.looking_up, self.refusals) = Default::default();
        self.reopen_ns = i64::MIN;
    }

    pub fn notify(&mut self, notice: Notice) {
        if self.notices.len() < NOTICES_MAX {
            self.notices.push(notice);
        }
    }

    /// Checks the flows of the open lines, and begins to replace those that are outdated or missing.
    pub fn check(&mut self, transport: &mut T, polled_ns: i64, now_ns: i64) {
        for line in &mut self.open {
            line.is_outdated = !line.check_flows(transport, polled_ns, now_ns);
        }
        if now_ns >= self.reopen_ns {
            self.look_up_missing(transport);
        }
    }

    pub fn look_up_missing(&mut self, transport: &mut T) {
        for channels in &self.channels {
            let lines = self.open.iter().chain(&self.opening).filter(|line| !line.is_outdated);
            if !lines.map(|line| &line.lookups).chain(&self.looking_up).any(|it| it.channels == *channels) {
                self.looking_up.push(Lookups::new(transport, channels.clone()));
            }
        }
    }

    /// Moves each line that is not open on to its next stage. Returns true if a lookup is about to end.
    #[inline]
    pub fn advance(&mut self, transport: &mut T, now_ns: i64) -> bool {
        if self.looking_up.is_empty() && self.opening.is_empty() {
            return false;
        }
        for lookups in self.looking_up.extract_if(.., |lookups| lookups.status() == LookupStatus::Done) {
            let replaced = self.open.extract_if(.., |line| line.lookups.channels == lookups.channels);
            self.sessions.extend(replaced.map(|line| (line.lookups.channels.channel, line.sessions)));
            let sessions = self.sessions.get(&lookups.channels.channel).cloned().unwrap_or_default();
            self.opening.push(Line::new(transport, lookups, self.next_index, sessions));
            self.next_index = self.next_index.wrapping_add(1);
        }
        for mut line in std::mem::take(&mut self.opening) {
            match line.unopened() {
                Some(Status::Refused(refusal)) => self.on_refusal(line.lookups.channels, refusal, now_ns),
                Some(_) => self.opening.push(line),
                None => {
                    self.refusals.retain(|(refused, _)| *refused != line.lookups.channels);
                    self.open.push(line);
                }
            }
        }
        self.looking_up.iter_mut().any(|lookups| lookups.status() != LookupStatus::Slow)
    }

    fn on_refusal(&mut self, channels: LineChannels, refusal: Refusal, now_ns: i64) {
        self.reopen_ns = now_ns + REOPEN_NS;
        if !self.refusals.iter().any(|(refused, _)| *refused == channels) {
            self.notify(Notice::Skipped { channel: channels.channel.clone(), reason: refusal.reason.clone() });
            self.refusals.push((channels, refusal));
        }
    }

    pub fn opening(&mut self) -> Opening {
        let has_line = !self.open.is_empty();
        let is_awaited = |lookups: &mut Lookups<T>| !has_line || lookups.status() != LookupStatus::Slow;
        if !self.opening.is_empty() || self.looking_up.iter_mut().any(is_awaited) {
            return Opening::Pending;
        }
        let may_work = has_line || self.refusals.iter().any(|(_, refusal)| refusal.is_temporary);
        let first = self.refusals.first().filter(|_| !may_work);
        first.map_or(Opening::Done, |(_, refusal)| Opening::Refused(refusal.reason.clone()))
    }
}
