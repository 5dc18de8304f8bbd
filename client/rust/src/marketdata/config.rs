//! The settings of a receiver, and their checks.

use crate::config::{IPC, check_channels};
use aeron_io::route::parameter;
use marketdata::reader::transport::LineChannels;
use std::path::PathBuf;
use std::time::Duration;

/// The channels at which a receiver reaches a publisher.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PublisherChannels {
    /// The channel on which the publisher sends the feed.
    pub channel: String,
    /// The channel on which it receives requests; by default IPC if `channel` is IPC. Without one, a lost packet
    /// invalidates all books until the next snapshots.
    pub requests: Option<String>,
}

/// The settings of a receiver. Start from the defaults, which follow the publisher on this machine.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReceiverConfig {
    /// Directory of the media driver, as in [`Config`](crate::Config).
    pub aeron_dir: Option<PathBuf>,
    /// The publishers; by default the one on `aeron:ipc`. Each message is applied from whichever delivers it first.
    pub publishers: Vec<PublisherChannels>,
    /// Aeron channel for responses; by default they return the way that requests go, also through NAT.
    pub response_channel: Option<String>,
    /// A receiver that misses a message and is more than this many behind takes snapshots, instead of requesting all.
    pub gap_max: Option<u64>,
    /// Timeout for opening the first streams.
    pub timeout: Duration,
}

impl Default for ReceiverConfig {
    fn default() -> Self {
        let timeout = crate::Config::default().timeout;
        Self { aeron_dir: None, publishers: Vec::new(), response_channel: None, gap_max: None, timeout }
    }
}

impl ReceiverConfig {
    /// Returns the channels of the lines, or describes an invalid setting.
    pub(super) fn lines(&self) -> Result<Vec<LineChannels>, String> {
        if self.timeout.is_zero() {
            return Err("timeout is 0; it must be positive".into());
        }
        let local = [PublisherChannels { channel: IPC.into(), requests: None }];
        let publishers = if self.publishers.is_empty() { &local } else { &self.publishers[..] };
        check_channels("publishers", &publishers.iter().map(|each| each.channel.clone()).collect::<Vec<_>>())?;
        check_channels("response_channel", self.response_channel.as_slice())?;
        for PublisherChannels { channel, requests } in publishers {
            check_channels("publishers", requests.as_slice())?;
            requests.iter().chain([channel]).try_for_each(|channel| check_fixed_port(channel))?;
        }
        Ok(publishers.iter().map(|publisher| publisher.line(self.response_channel.as_deref())).collect())
    }
}

impl PublisherChannels {
    pub(super) fn line(&self, response_channel: Option<&str>) -> LineChannels {
        let requests = self.requests.clone().or_else(|| self.channel.starts_with(IPC).then(|| IPC.into()));
        LineChannels { channel: self.channel.clone(), requests, response: response_channel.map(String::from) }
    }
}

fn check_fixed_port(channel: &str) -> Result<(), String> {
    match parameter(channel, "control").or(parameter(channel, "endpoint")) {
        Some(address) if address.ends_with(":0") => {
            Err(format!("publishers has {channel:?}, whose port would be unknown to the other side; name a port"))
        }
        _ => Ok(()),
    }
}
