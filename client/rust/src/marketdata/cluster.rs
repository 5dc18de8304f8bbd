//! The publishers that the members of a cluster advertise to a client.

use super::config::PublisherChannels;
use super::error::ReceiverError;
use client::directory::Addresses;
use client::error::Error;
use client_io::shared::SharedLink;
use marketdata::limits::CHECK_INTERVAL_NS;
use marketdata::reader::transport::LineChannels;
use std::time::{Duration, Instant};

/// The interval at which the first list is awaited. It is requested before the logon, so it has usually arrived.
const FIRST_LIST_CHECK: Duration = Duration::from_millis(2);

/// Watches a client's directory.
pub struct Cluster {
    link: SharedLink,
    response_channel: Option<String>,
    /// The link's count of changes at the last check.
    changes: u64,
    check_ns: i64,
}

impl Cluster {
    pub fn new(link: SharedLink, response_channel: Option<String>) -> Self {
        Self { link, response_channel, changes: 0, check_ns: 0 }
    }

    /// Waits up to `timeout` for the members' list, and returns its lines.
    pub(super) fn first_lines(&mut self, timeout: Duration) -> Result<Vec<LineChannels>, ReceiverError> {
        let start = Instant::now();
        loop {
            let link = self.link.lock()?;
            if !link.is_open() {
                return Err(Error::NotConnected.into());
            }
            let addresses = link.addresses();
            self.changes = link.address_changes;
            drop(link);
            match self.lines_of(&addresses) {
                Some(lines) => return Ok(lines),
                None if addresses.is_pending && start.elapsed() < timeout => std::thread::sleep(FIRST_LIST_CHECK),
                None if addresses.is_pending => {
                    let text = format!("no member has sent its addresses within {timeout:?}; check the cluster");
                    return Err(ReceiverError::Disconnected(text));
                }
                None => {
                    let text = "the venue advertises no publisher. Only a cluster does, to a client with a key that \
                                reaches it over UDP, if its members have a market-channel; otherwise name the \
                                publishers in the receiver's settings";
                    return Err(ReceiverError::InvalidArgument(text.into()));
                }
            }
        }
    }

    /// Returns the lines if the addresses may have changed. The last ones stay after the client is closed.
    #[inline]
    pub(super) fn poll(&mut self, now_ns: i64) -> Option<Vec<LineChannels>> {
        if now_ns < self.check_ns {
            return None;
        }
        self.check_ns = now_ns + CHECK_INTERVAL_NS;
        let link = self.link.lock().ok().filter(|link| link.address_changes != self.changes)?;
        self.changes = link.address_changes;
        self.lines_of(&link.addresses())
    }

    /// Returns `None` if no member advertises a publisher.
    fn lines_of(&self, addresses: &Addresses) -> Option<Vec<LineChannels>> {
        let mut lines: Vec<LineChannels> = Vec::new();
        // The newest entry of a member is its last.
        for (index, (member, _)) in addresses.advertised.iter().enumerate() {
            let is_newest = addresses.advertised[index + 1..].iter().all(|(later, _)| later.member != member.member);
            let channel = member.market_channel.clone();
            if is_newest && !channel.is_empty() && lines.iter().all(|line| line.channel != channel) {
                let requests = Some(member.market_requests.clone()).filter(|requests| !requests.is_empty());
                lines.push(PublisherChannels { channel, requests }.line(self.response_channel.as_deref()));
            }
        }
        Some(lines).filter(|lines| !lines.is_empty())
    }
}
