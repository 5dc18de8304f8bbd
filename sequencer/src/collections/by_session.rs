//! Sparse map from session id to `u32`. It is paged, because `relaxed` starts and restores leave gaps in the ids.

use super::pages::{PAGE_LEN, Pages, split};

/// A `u32` per session, 0 by default.
#[derive(Default)]
pub struct BySession {
    pages: Pages<Option<Box<Page>>>,
}

/// The values of consecutive sessions. It exists only while one of them is not 0.
struct Page {
    values: [u32; PAGE_LEN],
    used: usize,
}

impl BySession {
    /// Returns the session's value.
    #[inline]
    pub fn get(&self, session: u32) -> u32 {
        let (page, index) = split(session);
        self.pages.get(page).and_then(Option::as_deref).map_or(0, |page| page.values[index])
    }

    /// Sets the session's value and returns the previous one.
    pub fn replace(&mut self, session: u32, value: u32) -> u32 {
        let (page, index) = split(session);
        let slot = self.pages.get_or_default(page);
        let page = slot.get_or_insert_with(|| Box::new(Page { values: [0; PAGE_LEN], used: 0 }));
        let previous = std::mem::replace(&mut page.values[index], value);
        page.used = page.used + usize::from(value != 0) - usize::from(previous != 0);
        slot.take_if(|page| page.used == 0);
        previous
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_is_freed_with_its_last_value() {
        let mut table = BySession::default();
        let steps = [(1, 7), (1, 8), (2, 9), (1, 0), (1, 0)].map(|(session, value)| table.replace(session, value));
        assert_eq!((steps, table.get(2), table.replace(2, 0)), ([0, 7, 0, 8, 0], 9, 9));
        assert!(table.pages.iter().all(|(_, page)| page.is_none()));
    }
}
