//! The snapshot sections of idempotency keys. `docs/internals/snapshot-format.md` has the byte format.

use super::page::{PAGE_BYTES_MAX, Page};
use super::pages::IndexEntry;
use super::{IdempotencyKeys, KeyLimits, KeyedOutcome};
use crate::limits::{FORMER_IDEMPOTENCY_KEYS_MAX, IDEMPOTENCY_KEYS_MAX, KEY_PAGE_BYTES};
use crate::session::outcome::Outcome;
use crate::session::table::Sessions;
use crate::session::tenants::QuotaHolder;
use crate::session::users::OPERATOR;
use engine::logic::TENANTS;
use engine::snapshot::{Reader, SnapshotError, Writer};

impl IdempotencyKeys {
    /// Writes the keys from before logic version `COMPACT_KEYS`.
    pub(crate) fn save_tree(&self, logic_version: u32, out: &mut Writer) {
        for ((session, key), entry) in self.tree.iter() {
            out.u32(*session);
            out.bytes(key);
            save_holder(entry.holder, logic_version >= TENANTS, out);
            out.i64(entry.ends_ns);
            entry.outcome.save(out);
        }
    }

    /// Reads what [`Self::save_tree`] wrote. The keys of expired sessions are queued for eviction.
    pub(crate) fn load_tree(
        sessions: &Sessions,
        logic_version: u32,
        reader: &mut Reader,
    ) -> Result<Self, SnapshotError> {
        let (mut keys, mut previous) = (Self::default(), None);
        while !reader.is_empty() {
            let key = (reader.u32()?, reader.name()?);
            reader.check(previous.replace(key) < Some(key), "keys out of order")?;
            let holder = load_holder(sessions, key.0, logic_version >= TENANTS, reader)?;
            keys.insert(key, KeyedOutcome { holder, ends_ns: reader.i64()?, outcome: Outcome::load(reader)? });
            reader.check(keys.count() <= FORMER_IDEMPOTENCY_KEYS_MAX, "too many keys")?;
            if sessions.get(key.0).is_none() {
                keys.forget(key.0);
            }
        }
        Ok(keys)
    }

    /// Returns true if [`Self::save_pages`] would write more than the default settings.
    pub(crate) fn has_pages_or_settings(&self) -> bool {
        self.pages.count() != 0 || self.limits.is_some_and(|limits| limits != KeyLimits::DEFAULT)
    }

    /// Writes the settings, and the pages as they are in memory.
    pub(crate) fn save_pages(&self, out: &mut Writer) {
        out.u32(self.limits().keys_max);
        out.i64(self.limits().default_life_ns);
        for page in self.pages.iter() {
            out.u32(page.session);
            save_holder(page.holder, true, out);
            page.base.iter().for_each(|number| out.u64(*number));
            out.flag(page.open_from_ns.is_some());
            out.count(page.bytes.len() - page.head);
            out.bytes(&page.bytes[page.head..]);
        }
    }

    /// Reads what [`Self::save_pages`] wrote. The keys of expired sessions are queued for eviction.
    pub(crate) fn load_pages(&mut self, sessions: &Sessions, reader: &mut Reader) -> Result<(), SnapshotError> {
        self.set_limits(KeyLimits { keys_max: reader.u32()?, default_life_ns: reader.i64()? });
        reader.check(self.limits().is_valid(), "invalid settings of keys")?;
        let (mut index, mut previous) = (Vec::new(), None);
        while !reader.is_empty() {
            let (mut page, is_open) = load_page(sessions, reader)?;
            let (mut records, mut offset) = (Vec::new(), 0);
            while let Some((record, next)) = page.read(offset) {
                records.push((std::mem::replace(&mut offset, next), record));
            }
            let is_valid = offset == page.bytes.len() && records.is_sorted_by_key(|(_, record)| record.ends_ns);
            let ends = records.first().zip(records.last()).filter(|_| is_valid);
            let ((_, first), (_, last)) = ends.ok_or_else(|| reader.invalid("invalid page of keys"))?;
            page.open_from_ns = is_open.then_some(last.ends_ns);
            let (session, order) = (page.session, (page.session, page.open_from_ns, page.base[0]));
            reader.check(previous.replace(order) < Some(order), "pages out of order")?;
            self.charge(page.holder, records.len() as u32);
            let id = self.pages.add(page, first.ends_ns);
            index.extend(records.iter().map(|(offset, record)| IndexEntry::new(&record.fingerprint, id, *offset)));
            reader.check(index.len() <= IDEMPOTENCY_KEYS_MAX as usize, "too many keys")?;
            if sessions.get(session).is_none() {
                self.pages.forget(session);
            }
        }
        self.pages.restore_index(index);
        self.schedule_eviction();
        reader.check(self.has_pages_or_settings(), "the section has neither keys nor settings")
    }
}

/// Returns a page whose records are not checked yet, and whether it is open.
fn load_page(sessions: &Sessions, reader: &mut Reader) -> Result<(Page, bool), SnapshotError> {
    let session = reader.u32()?;
    let holder = load_holder(sessions, session, true, reader)?;
    let base = [reader.u64()?, reader.u64()?, reader.u64()?, reader.u64()?, reader.u64()?, reader.u64()?];
    let (is_open, length) = (reader.flag()?, reader.u32()? as usize);
    reader.check(length < if is_open { KEY_PAGE_BYTES } else { PAGE_BYTES_MAX }, "a page of keys is too long")?;
    Ok((Page { session, holder, base, open_from_ns: None, bytes: reader.bytes(length)?.to_vec(), head: 0 }, is_open))
}

fn save_holder(holder: QuotaHolder, has_tenants: bool, out: &mut Writer) {
    out.bytes(&holder.user);
    if has_tenants {
        out.bytes(&holder.tenant.unwrap_or(OPERATOR));
    }
}

/// Reads the holder of a key, which must agree with the key's session.
fn load_holder(
    sessions: &Sessions,
    session: u32,
    has_tenants: bool,
    reader: &mut Reader,
) -> Result<QuotaHolder, SnapshotError> {
    reader.check(sessions.is_known(session), "a key belongs to an unknown session")?;
    let (user, live) = (reader.name()?, sessions.get(session));
    reader.check(live.is_none_or(|session| session.owner == user), "a key's user differs from its session's")?;
    let tenant = if has_tenants { reader.name()? } else { OPERATOR };
    let holder = QuotaHolder { user, tenant: (tenant != OPERATOR).then_some(tenant) };
    let is_same_holder = holder.tenant.is_none() || live.is_none_or(|session| session.holder() == holder);
    reader.check(is_same_holder, "a key's tenant differs from its session's")?;
    Ok(holder)
}
