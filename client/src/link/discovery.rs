//! Keeps a link's routes to members and recorders in step with its directory.

use super::Link;
use crate::config::Config;
use crate::directory::Addresses;
use crate::transport::Transport;

impl<T: Transport> Link<T> {
    /// Adopts the members, the recorders and the key in `config`. The connection to the leader stays.
    pub fn reconfigure(&mut self, config: Config) {
        self.directory.configure(&config);
        self.update_routes();
        self.set_key(config.key);
    }

    /// Returns the configured and the learned addresses.
    pub fn addresses(&self) -> Addresses {
        self.directory.addresses(self.endpoint(), &self.config)
    }

    /// Passes the news of all connections to the directory.
    #[inline(never)]
    pub(super) fn learn_addresses(&mut self, now_ns: i64) {
        let Some(connector) = self.connector.as_mut().filter(|_| self.directory.is_learning) else { return };
        let in_use = self.active.as_ref().map(|peer| peer.handshake.endpoint);
        let handshakes = self.active.iter_mut().chain(connector.peers()).map(|peer| {
            peer.subscribe(&self.config, now_ns);
            &mut peer.handshake
        });
        self.directory.observe(handshakes, in_use, now_ns);
        if self.directory.has_changed {
            self.update_routes();
        }
    }

    #[cold]
    pub(super) fn update_routes(&mut self) {
        let Self { connector: Some(connector), directory, config, .. } = self else { return };
        let in_use = self.active.as_ref().map(|peer| peer.handshake.endpoint);
        let (members, recorders) = (directory.update_routes([connector.chosen, in_use]), directory.recorders());
        self.transport.set_routes(&members, &recorders);
        connector.replace_members(&config.members, &members);
        config.members = members;
        config.is_cluster |= directory.cluster.is_some();
        if recorders != config.recorder_channels {
            (config.recorders, config.uses_default_recorder) = (recorders.len(), false);
            config.recorder_channels = recorders;
            self.recorders.on_new_list();
            self.catch_ups.next_discovery_ns = 0;
            for slot in &self.catching_up {
                if let Some(catch_up) = &mut self.sessions.get(*slot).catch_up {
                    catch_up.pause();
                }
            }
        }
        // The leader's recorder lags least, and the old leader's may be stuck.
        if let Some(index) = directory.recorder_of(connector.chosen, config) {
            self.recorders.preferred = index;
        }
        self.recorders.follow_hint(config);
        self.address_changes += 1;
    }
}
