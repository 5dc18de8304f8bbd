//! A replica's services, with the fields of `ServiceEntry` in `recorder/service_table.py`.

use pyo3::prelude::*;
use sequencer::log::service_record::Callback;
use sequencer::replica::Replica;
use sequencer::replica::services::{Service, key_of};
use sequencer::session::names::{SERVICE_PREFIX, text_of};
use std::collections::BTreeMap;

#[derive(IntoPyObject)]
pub struct ServiceFields {
    name: String,
    user: String,
    new_name: String,
    session: u32,
    outputs: u64,
    is_listed: bool,
    is_retired: bool,
    holder: String,
    version: u32,
    version_seq: u64,
    start_seq: u64,
    from_seq: u64,
    settled_seq: u64,
    state_seq: u64,
    state_part_seq: u64,
    state_bytes: u64,
    failure: Option<(Callback, String)>,
    skips: Vec<Callback>,
    stops: Vec<u64>,
    reserved: Vec<String>,
}

/// Returns the table's entries, and a blank one for each other session of a service, as of an earlier release.
pub fn service_table(replica: &Replica) -> Vec<ServiceFields> {
    let (sessions, blank) = (replica.sessions(), Service::default());
    let mut table: BTreeMap<_, _> = replica.services().iter().map(|(key, entry)| (*key, (Some(entry), 0))).collect();
    for id in sessions.find_named(&[SERVICE_PREFIX.as_bytes()]) {
        if let Some(key) = sessions.get(id).and_then(key_of) {
            table.entry(key).or_default().1 = id;
        }
    }
    let entries = table.into_iter().map(|((user, name), (entry, id))| {
        let (service, session) = (entry.unwrap_or(&blank), sessions.get(id));
        let is_held = session.is_some_and(|session| session.open && service.is_held_by(session));
        ServiceFields {
            name: text_of(&name).into(),
            user: text_of(&user).into(),
            new_name: service.new_name.map(|name| text_of(&name).into()).unwrap_or_default(),
            session: id,
            outputs: session.map_or(0, |session| session.numbers.next_in - 1),
            is_listed: entry.is_some(),
            is_retired: service.is_retired,
            holder: if is_held { service.holder.clone() } else { String::new() },
            version: service.version,
            version_seq: service.version_seq,
            start_seq: service.start_seq,
            from_seq: service.from_seq,
            settled_seq: service.settled.seq,
            state_seq: service.state.seq,
            state_part_seq: service.state.first_part,
            state_bytes: service.state.bytes,
            failure: service.failure.clone(),
            skips: service.skips.clone(),
            stops: service.stops.clone(),
            reserved: service.reserved.clone(),
        }
    });
    entries.collect()
}
