//! The snapshot section of services, by ascending user and name.

use super::{Service, Services, StoredState};
use crate::limits::{RESERVED_TOPICS_MAX, SERVICE_HISTORY_MAX, USED_TOPICS_MAX};
use crate::log::service_record::{Callback, Settled};
use crate::session::names::{NO_NAME, SessionName, is_text, non_empty, text_of};
use engine::snapshot::{Reader, SnapshotError, Writer};

impl Services {
    pub(crate) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub(crate) fn save(&self, out: &mut Writer) {
        for ((user, name), service) in &self.entries {
            out.bytes(user);
            save_text(text_of(name), out);
            save_text(text_of(&service.new_name.unwrap_or(NO_NAME)), out);
            out.flag(service.is_retired);
            out.u32(service.version);
            let Service { version_seq, start_seq, from_seq, instance, settled, .. } = *service;
            for number in [version_seq, start_seq, from_seq, instance, settled.seq, settled.last_input] {
                out.u64(number);
            }
            out.flag(settled.hands_over);
            out.flag(settled.has_sets);
            out.flag(service.has_earlier_outputs);
            for StoredState { seq, first_part, bytes } in [service.state, service.upload] {
                [seq, first_part, bytes].into_iter().for_each(|number| out.u64(number));
            }
            save_text(&service.holder, out);
            out.flag(service.failure.is_some());
            if let Some((callback, text)) = &service.failure {
                save_callback(callback, out);
                save_text(text, out);
            }
            out.count(service.skips.len());
            service.skips.iter().for_each(|callback| save_callback(callback, out));
            out.count(service.stops.len());
            service.stops.iter().for_each(|seq| out.u64(*seq));
            out.count(service.reserved.len());
            service.reserved.iter().for_each(|topic| save_text(topic, out));
            out.count(service.used_topics.len());
            service.used_topics.iter().for_each(|topic| save_text(topic, out));
        }
    }

    pub(crate) fn load(reader: &mut Reader) -> Result<Self, SnapshotError> {
        let mut services = Self::default();
        reader.check(!reader.is_empty(), "the section of services is empty")?;
        while !reader.is_empty() {
            let key = (reader.name()?, load_name(reader)?);
            reader.check(services.entries.keys().next_back() < Some(&key), "services out of order")?;
            let service = load_service(reader)?;
            let is_free = service.reserved.iter().all(|topic| services.reservation(topic).is_none());
            reader.check(is_free && service.reserved.is_sorted_by(|a, b| a < b), "a topic is reserved twice")?;
            services.store(key, service);
        }
        Ok(services)
    }
}

fn load_service(reader: &mut Reader) -> Result<Service, SnapshotError> {
    Ok(Service {
        new_name: non_empty(load_name(reader)?),
        is_retired: reader.flag()?,
        version: reader.u32()?,
        version_seq: reader.u64()?,
        start_seq: reader.u64()?,
        from_seq: reader.u64()?,
        instance: reader.u64()?,
        settled: Settled {
            seq: reader.u64()?,
            last_input: reader.u64()?,
            hands_over: reader.flag()?,
            has_sets: reader.flag()?,
        },
        has_earlier_outputs: reader.flag()?,
        state: load_state(reader)?,
        upload: load_state(reader)?,
        holder: load_text(reader)?,
        failure: if reader.flag()? { Some((load_callback(reader)?, load_text(reader)?)) } else { None },
        skips: load_list(reader, SERVICE_HISTORY_MAX, load_callback)?,
        stops: load_list(reader, SERVICE_HISTORY_MAX, |reader| reader.u64())?,
        reserved: load_list(reader, RESERVED_TOPICS_MAX, load_text)?,
        used_topics: load_list(reader, USED_TOPICS_MAX, load_text)?.into_iter().collect(),
    })
}

fn load_list<T>(
    reader: &mut Reader,
    count_max: usize,
    load: fn(&mut Reader) -> Result<T, SnapshotError>,
) -> Result<Vec<T>, SnapshotError> {
    let count = reader.u32()? as usize;
    reader.check(count <= count_max, "a list of a service is too long")?;
    (0..count).map(|_| load(reader)).collect()
}

fn load_state(reader: &mut Reader) -> Result<StoredState, SnapshotError> {
    Ok(StoredState { seq: reader.u64()?, first_part: reader.u64()?, bytes: reader.u64()? })
}

fn save_callback((seq, digest): &Callback, out: &mut Writer) {
    out.u64(*seq);
    out.u64(*digest);
}

fn load_callback(reader: &mut Reader) -> Result<Callback, SnapshotError> {
    Ok((reader.u64()?, reader.u64()?))
}

fn save_text(text: &str, out: &mut Writer) {
    out.count(text.len());
    out.bytes(text.as_bytes());
}

fn load_text(reader: &mut Reader) -> Result<String, SnapshotError> {
    let length = reader.u32()? as usize;
    let bytes = reader.bytes(length)?;
    Ok(str::from_utf8(bytes).map_err(|_| reader.invalid("a text is not UTF-8"))?.into())
}

fn load_name(reader: &mut Reader) -> Result<SessionName, SnapshotError> {
    let (text, mut name) = (load_text(reader)?, NO_NAME);
    reader.check(text.len() <= name.len() && !text.contains('\0'), "a name is too long")?;
    name[..text.len()].copy_from_slice(text.as_bytes());
    reader.check(is_text(&name), "a name is not valid text")?;
    Ok(name)
}
