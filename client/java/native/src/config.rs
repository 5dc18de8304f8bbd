//! Reads the settings of `Config.java`. It sends only those that were set, so the defaults are the Rust client's.

use crate::wire::Reader;
use seriatim_client::{Config, LastEvent};
use std::time::Duration;

pub fn read(settings: &mut Reader) -> Config {
    let mut config = Config::default();
    for _ in 0..settings.number() {
        match settings.text() {
            "aeron_dir" => config.aeron_dir = Some(settings.text().into()),
            "ingress" => config.ingress = Some(settings.text().into()),
            "members" => config.members = settings.list(|it| it.text().into()),
            "egress" => config.egress = Some(settings.text().into()),
            "recorders" => config.recorders = Some(settings.list(|it| it.text().into())),
            "user" => config.user = settings.text().into(),
            "key_file" => config.key_file = Some(settings.text().into()),
            "tls_ca_file" => config.tls_ca_file = Some(settings.text().into()),
            "timeout" => config.timeout = Duration::from_nanos(settings.number()),
            "reconnect" => config.reconnect = Duration::from_nanos(settings.number()),
            "session" => config.session = settings.number() as u32,
            "name" => config.name = settings.text().into(),
            "last_event" => {
                config.last_event = Some(LastEvent { number: settings.number(), epoch: settings.number() as u32 });
            }
            other => unreachable!("there is no setting {other}"),
        }
    }
    config
}
