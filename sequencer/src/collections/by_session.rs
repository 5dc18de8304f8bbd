//! Sparse map from session id to `u32`. It is paged, because `relaxed` starts and restores leave gaps in the ids.

use super::pages::{PAGE_LEN, Pages, split};

/// A `u32` per session, 0 by default.
#[derive(Default)]
pub struct BySession {
    pages: Pages<Option<Box<[u32; PAGE_LEN]>>>,
}

impl BySession {
    /// Returns the session's value.
    #[inline]
    pub fn get(&self, session: u32) -> u32 {
        let (page, index) = split(session);
        self.pages.get(page).and_then(Option::as_deref).map_or(0, |page| page[index])
    }

    /// Sets the session's value and returns the previous one.
    pub fn replace(&mut self, session: u32, value: u32) -> u32 {
        let (page, index) = split(session);
        let page = self.pages.get_or_default(page).get_or_insert_with(|| Box::new([0; PAGE_LEN]));
        std::mem::replace(&mut page[index], value)
    }
}
