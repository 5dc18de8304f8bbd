//! A cluster's settings, such as its users. The replica orders and stores them; only members can decrypt the values.

use crate::log::frame::MESSAGE_HEADER_BYTES;
use engine::message;
use engine::snapshot::{Reader, SnapshotError, Writer};
use messages::boolean::Boolean;
use messages::{ReadBuf, SBE_SCHEMA_VERSION, change_setting_codec};
use std::collections::BTreeMap;

/// Bytes of a value that one `ChangeSetting` carries.
const PART_BYTES: usize = 112;

/// Zero-padded text.
pub type SettingName = [u8; 64];

/// New values of distinct entries. An empty value deletes its entry.
pub type SettingChanges = BTreeMap<SettingName, Vec<u8>>;

/// The settings at one position of the log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Settings {
    /// Seq of the last change; 0 if the log holds no settings.
    pub revision: u64,
    /// The values, none of which is empty.
    pub entries: BTreeMap<SettingName, Vec<u8>>,
}

impl Settings {
    /// Makes this copy equal to `newer`, and returns the changes.
    pub fn follow(&mut self, newer: &Self) -> SettingChanges {
        let (mut changes, mut own) = (Vec::new(), self.entries.iter().peekable());
        for (name, value) in &newer.entries {
            while let Some((deleted, _)) = own.next_if(|(other, _)| *other < name) {
                changes.push((*deleted, Vec::new()));
            }
            if own.next_if(|(other, _)| *other == name).is_none_or(|(_, old)| old != value) {
                changes.push((*name, value.clone()));
            }
        }
        changes.extend(own.map(|(deleted, _)| (*deleted, Vec::new())));
        if 2 * changes.len() > newer.entries.len() {
            self.entries = newer.entries.clone(); // quicker than as many insertions
        } else {
            for (name, value) in &changes {
                match value.is_empty() {
                    true => self.entries.remove(name),
                    false => self.entries.insert(*name, value.clone()),
                };
            }
        }
        self.revision = newer.revision;
        changes.into_iter().collect()
    }
}

/// The fields of a `ChangeSetting`.
pub(crate) struct SettingPart {
    name: SettingName,
    sealed: Vec<u8>,
    completes: bool,
}

impl SettingPart {
    /// Splits a change into parts.
    pub fn split(changes: &SettingChanges) -> Vec<Self> {
        let mut parts = Vec::new();
        for (name, value) in changes {
            let chunks = value.chunks(PART_BYTES).chain(value.is_empty().then_some(&[][..]));
            parts.extend(chunks.map(|chunk| Self { name: *name, sealed: chunk.to_vec(), completes: false }));
        }
        if let Some(last) = parts.last_mut() {
            last.completes = true;
        }
        parts
    }

    /// Decodes a message, unless it is invalid.
    pub fn read(body: &[u8]) -> Option<Self> {
        let body = body.get(..MESSAGE_HEADER_BYTES + usize::from(change_setting_codec::SBE_BLOCK_LENGTH))?;
        let fields = change_setting_codec::ChangeSettingDecoder::default();
        let fields = fields.wrap(ReadBuf::new(body), MESSAGE_HEADER_BYTES, 0, SBE_SCHEMA_VERSION);
        let sealed = fields.part().get(..fields.part_bytes().into())?.to_vec();
        Some(Self { name: fields.name(), sealed, completes: fields.completes() == Boolean::True })
    }

    /// Encodes the message, and returns its length.
    pub fn write(&self, body: &mut [u8]) -> usize {
        let mut padded = [0; PART_BYTES];
        padded[..self.sealed.len()].copy_from_slice(&self.sealed);
        let completes = if self.completes { Boolean::True } else { Boolean::False };
        message!(change_setting_codec::ChangeSettingEncoder, body, |fields| {
            fields.name(&self.name).part(&padded).part_bytes(self.sealed.len() as u8).completes(completes)
        })
    }
}

/// The settings, and the change whose last part is still to come.
#[derive(Default)]
pub(crate) struct SettingsState {
    pub current: Settings,
    /// A new epoch discards it, because its leader has gone.
    pub incomplete: SettingChanges,
}

impl SettingsState {
    #[cold]
    pub fn apply(&mut self, seq: u64, part: SettingPart) {
        self.incomplete.entry(part.name).or_default().extend(part.sealed);
        if !part.completes {
            return;
        }
        self.current.revision = seq;
        let entries = &mut self.current.entries;
        for (name, value) in std::mem::take(&mut self.incomplete) {
            match value.is_empty() {
                true => entries.remove(&name),
                false => entries.insert(name, value),
            };
        }
    }

    pub fn save(&self, out: &mut Writer) {
        out.u64(self.current.revision);
        save_values(&self.current.entries, out);
        save_values(&self.incomplete, out);
    }

    /// Decodes the state of a log that ends with `seq`.
    pub fn load(reader: &mut Reader, seq: u64) -> Result<Self, SnapshotError> {
        let revision = reader.u64()?;
        reader.check(revision <= seq, "the settings are newer than the log")?;
        let entries = load_values(reader)?;
        reader.check(entries.values().all(|value| revision != 0 && !value.is_empty()), "a setting was never set")?;
        Ok(Self { current: Settings { revision, entries }, incomplete: load_values(reader)? })
    }
}

fn save_values(values: &SettingChanges, out: &mut Writer) {
    out.count(values.len());
    for (name, value) in values {
        out.bytes(name);
        out.count(value.len());
        out.bytes(value);
    }
}

fn load_values(reader: &mut Reader) -> Result<SettingChanges, SnapshotError> {
    let mut values = BTreeMap::new();
    for _ in 0..reader.u32()? {
        let name: SettingName = reader.bytes(size_of::<SettingName>())?.try_into().expect("a name's length");
        reader.check(values.keys().next_back() < Some(&name), "settings out of order")?;
        let length = reader.u32()? as usize;
        values.insert(name, reader.bytes(length)?.into());
    }
    Ok(values)
}
