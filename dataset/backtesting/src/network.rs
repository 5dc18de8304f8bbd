//! A network without faults, in which every message takes the same time and none overtakes another.

use sequencer::node::ingress::{Ingress, PollAction};
use simulator::environment::network::ChannelId;
use std::collections::VecDeque;

/// A message in transit.
pub struct Transit {
    pub due_ns: i64,
    pub channel: ChannelId,
    /// `None` closes the connection.
    pub message: Option<Vec<u8>>,
}

/// The messages of all connections in one direction, in the order of their arrival.
#[derive(Default)]
pub struct DelayLine(VecDeque<Transit>);

impl DelayLine {
    pub fn send(&mut self, due_ns: i64, channel: ChannelId, message: Option<Vec<u8>>) {
        self.0.insert(self.0.partition_point(|other| other.due_ns <= due_ns), Transit { due_ns, channel, message });
    }

    pub fn due_ns(&self) -> i64 {
        self.0.front().map_or(i64::MAX, |first| first.due_ns)
    }

    pub fn receive(&mut self, now_ns: i64) -> Option<Transit> {
        if self.due_ns() <= now_ns { self.0.pop_front() } else { None }
    }
}

/// The node's ingress. It holds one message at a time, so the order in which the node polls its streams has no effect.
#[derive(Default)]
pub struct Arrivals {
    channels: Vec<ChannelId>,
    next: Option<Transit>,
}

impl Arrivals {
    pub fn put(&mut self, transit: Transit) {
        match (self.channels.binary_search(&transit.channel), &transit.message) {
            (Err(index), Some(_)) => self.channels.insert(index, transit.channel),
            (Ok(index), None) => _ = self.channels.remove(index),
            _ => {}
        }
        self.next = Some(transit);
    }
}

impl Ingress for Arrivals {
    fn refresh(&mut self) -> usize {
        self.channels.len()
    }

    fn stream_id(&self, index: usize) -> i64 {
        self.channels[index].into()
    }

    fn receive(&mut self, index: usize, on_message: &mut dyn FnMut(&[u8]) -> PollAction) -> Result<usize, String> {
        let transit = self.next.take_if(|next| next.channel == self.channels[index]);
        match transit.and_then(|transit| transit.message).map(|message| on_message(&message)) {
            Some(PollAction::Abort) => Err("an idle node has no capacity".into()),
            action => Ok(action.is_some().into()),
        }
    }
}
