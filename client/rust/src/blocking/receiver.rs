//! A client's way to the market data of its cluster.

use super::Client;
use crate::marketdata::{Cluster, Receiver, ReceiverConfig, ReceiverError};

impl Client {
    /// Returns a receiver of the publishers that the members of this client's cluster advertise. It follows their
    /// changes while the client is open. `config` names no publishers, and its media driver is by default the client's.
    pub fn receiver(&self, config: &ReceiverConfig) -> Result<Receiver, ReceiverError> {
        if !config.publishers.is_empty() {
            let text = "publishers is set, but a client's receiver learns them; omit either publishers or the client";
            return Err(ReceiverError::InvalidArgument(text.into()));
        }
        let own_dir = self.link.lock()?.transport.aeron_dir.clone();
        let config = ReceiverConfig { aeron_dir: config.aeron_dir.clone().or(Some(own_dir)), ..config.clone() };
        Receiver::open(&config, Some(Cluster::new(self.link.clone(), config.response_channel.clone())))
    }
}
