//! The table of compact keys. It consists of small pages and B-trees, so it grows and shrinks in small steps, and an
//! empty one holds no memory.

use super::page::{Fingerprint, Page, Record, fingerprint};
use super::{KeyedOutcome, SessionKey};
use crate::session::outcome::Outcome;
use crate::session::tenants::QuotaHolder;
use std::collections::{BTreeMap, BTreeSet};

/// The number of a page in this process. Nothing replicated depends on it.
pub(super) type PageId = u32;

/// The location of a record, ordered by the first 48 bits of its fingerprint. Each key that a client wants under
/// the same bits as another costs it 2^48 hashes, so it cannot make a search long.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct IndexEntry {
    high: u32,
    low: u16,
    offset: u16,
    page: PageId,
}

const _: () = assert!(size_of::<IndexEntry>() == 12, "the manual states the memory per key");

impl IndexEntry {
    pub fn new(&[a, b, c, d, e, f, ..]: &Fingerprint, page: PageId, offset: usize) -> Self {
        Self { high: u32::from_le_bytes([a, b, c, d]), low: u16::from_le_bytes([e, f]), offset: offset as u16, page }
    }
}

/// A page's session, [`Page::open_from_ns`], first seq and id.
type SessionEntry = (u32, Option<i64>, u64, PageId);

/// The pages of all sessions.
#[derive(Default)]
pub(super) struct KeyPages {
    pages: BTreeMap<PageId, Page>,
    last_id: PageId,
    index: BTreeSet<IndexEntry>,
    /// The expiry of each page's first record, the page's first seq, and its id.
    by_expiry: BTreeSet<(i64, u64, PageId)>,
    by_session: BTreeSet<SessionEntry>,
    /// Expired sessions whose keys have not been evicted yet.
    expired_ids: BTreeSet<u32>,
}

impl KeyPages {
    pub fn count(&self) -> u32 {
        self.index.len() as u32
    }

    /// Iterates over the pages by session; within one, the closed pages by age, and then the open ones by expiry.
    pub fn iter(&self) -> impl Iterator<Item = &Page> {
        self.by_session.iter().map(|(.., id)| &self.pages[id])
    }

    pub fn find(&self, key: &SessionKey, now_ns: i64) -> Option<Outcome> {
        let fingerprint = fingerprint(key);
        let (first, last) = (IndexEntry::new(&fingerprint, 0, 0), IndexEntry::new(&fingerprint, u32::MAX, usize::MAX));
        self.index.range(first..=last).find_map(|entry| {
            let page = &self.pages[&entry.page];
            let (record, _) = page.read(entry.offset.into())?;
            let is_match = page.session == key.0 && record.fingerprint == fingerprint && record.ends_ns > now_ns;
            is_match.then_some(record.outcome)
        })
    }

    /// Appends a key to the session's open page that expires last, but not after it. Keys with one lifetime thus fill
    /// one page after the other. An expired record of the same key stays until its eviction.
    pub fn insert(&mut self, key: &SessionKey, &KeyedOutcome { holder, ends_ns, outcome }: &KeyedOutcome) {
        let (session, record) = (key.0, Record { fingerprint: fingerprint(key), ends_ns, outcome });
        let mut open =
            self.by_session.range((session, Some(i64::MIN), 0, 0)..=(session, Some(ends_ns), u64::MAX, u32::MAX));
        let (id, offset) = match open.next_back().copied().filter(|(.., id)| self.pages[id].holder == holder) {
            Some((.., id)) => (id, self.change(id, |page| page.push(&record))),
            None => {
                let (base, bytes) = (record.numbers(), Vec::new());
                let mut page = Page { session, holder, base, open_from_ns: None, bytes, head: 0 };
                let offset = page.push(&record);
                (self.add(page, ends_ns), offset)
            }
        };
        self.index.insert(IndexEntry::new(&record.fingerprint, id, offset));
    }

    /// Adds a page whose first record expires at `ends_ns`. The caller indexes its records.
    pub fn add(&mut self, page: Page, ends_ns: i64) -> PageId {
        while self.pages.contains_key(&self.last_id) {
            self.last_id = self.last_id.wrapping_add(1);
        }
        let id = self.last_id;
        self.last_id = id.wrapping_add(1);
        self.by_expiry.insert((ends_ns, page.base[0], id));
        self.by_session.insert(session_entry(&page, id));
        self.pages.insert(id, page);
        id
    }

    /// Sets the index of the pages of a snapshot.
    pub fn restore_index(&mut self, entries: Vec<IndexEntry>) {
        self.index = entries.into_iter().collect();
    }

    fn change<T>(&mut self, id: PageId, change: impl FnOnce(&mut Page) -> T) -> T {
        let page = self.pages.get_mut(&id).expect("the sets name only pages that exist");
        self.by_session.remove(&session_entry(page, id));
        let result = change(page);
        self.by_session.insert(session_entry(page, id));
        result
    }

    /// Queues the keys of an expired session for eviction.
    pub fn forget(&mut self, session: u32) {
        if self.first_page_of(session).is_some() {
            self.expired_ids.insert(session);
        }
    }

    /// Returns the time at which the next eviction is due.
    pub fn due_ns(&self) -> i64 {
        let next_ns = self.by_expiry.first().map_or(i64::MAX, |(ends_ns, ..)| *ends_ns);
        if self.expired_ids.is_empty() { next_ns } else { i64::MIN }
    }

    /// Evicts one due key, and returns its holder.
    pub fn evict(&mut self, now_ns: i64) -> Option<QuotaHolder> {
        let expired = || self.by_expiry.first().filter(|(ends_ns, ..)| *ends_ns <= now_ns).map(|(.., id)| *id);
        let id = self.expired_ids.first().and_then(|session| self.first_page_of(*session)).or_else(expired)?;
        if self.pages[&id].open_from_ns.is_some() {
            self.change(id, Page::close); // or a slow session would fill it with evicted records
        }
        let page = self.pages.get_mut(&id)?;
        let (session, holder, (record, next)) = (page.session, page.holder, page.read(page.head)?);
        self.index.remove(&IndexEntry::new(&record.fingerprint, id, page.head));
        self.by_expiry.remove(&(record.ends_ns, page.base[0], id));
        page.head = next;
        if let Some((record, _)) = page.read(next) {
            self.by_expiry.insert((record.ends_ns, page.base[0], id));
            return Some(holder);
        }
        self.by_session.remove(&session_entry(page, id));
        self.pages.remove(&id);
        if self.expired_ids.contains(&session) && self.first_page_of(session).is_none() {
            self.expired_ids.remove(&session);
        }
        Some(holder)
    }

    fn first_page_of(&self, session: u32) -> Option<PageId> {
        self.by_session.range((session, None, 0, 0)..).next().filter(|entry| entry.0 == session).map(|entry| entry.3)
    }
}

fn session_entry(page: &Page, id: PageId) -> SessionEntry {
    (page.session, page.open_from_ns, page.base[0], id)
}
