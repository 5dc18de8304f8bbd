//! Checks the free list, which LMDB trusts when it writes: a wrong number there overwrites a page that is in use.

use super::{DEPTH_MAX, Database, NO_PAGE, Tree, Value, damaged};
use std::collections::BTreeSet;
use std::io;

/// The flags that select a kind of database, and those of the free list. Its other flags are the environment's.
const KIND_FLAGS: usize = 0x7E;
const INTEGER_KEYS: usize = 0x08;
const META_PAGES: u64 = 2;

impl Tree<'_> {
    /// Returns the pages that are free, or hold the free list.
    pub(crate) fn free_pages(&self) -> io::Result<BTreeSet<u64>> {
        let (mut pages, mut free, mut previous_id) = (BTreeSet::new(), Vec::new(), 0);
        let invalid = || io::Error::other("the free list is invalid");
        if self.commit.free.flags & KIND_FLAGS != INTEGER_KEYS {
            return Err(invalid());
        }
        // A key is a transaction's id. Its value is a count, and that many page numbers.
        self.claim_database(self.commit.free, &mut pages, |key, value| {
            let (id, bytes) = (u64::from_le_bytes(key.try_into().map_err(|_| invalid())?), self.copy(value)?);
            let words: Vec<_> = bytes.as_chunks().0.iter().copied().map(u64::from_le_bytes).collect();
            let numbers = words.split_first().and_then(|(count, numbers)| numbers.get(..*count as usize));
            let is_in_order = std::mem::replace(&mut previous_id, id) < id && id <= self.commit.id;
            free.extend_from_slice(numbers.filter(|_| is_in_order).ok_or_else(invalid)?);
            Ok(())
        })?;
        free.into_iter().try_for_each(|number| self.claim(number, &mut pages))?;
        Ok(pages)
    }

    /// Checks that the file holds all its pages.
    pub(crate) fn check_length(&self) -> io::Result<()> {
        match self.file.metadata()?.len() / self.page_bytes as u64 > self.commit.last_page {
            true => Ok(()),
            false => Err(io::Error::other("the file was cut short")),
        }
    }

    /// Checks that the tree has all its entries, and that no page has two uses.
    pub(crate) fn check_allocation(&self) -> io::Result<()> {
        self.claim_database(self.commit.main, &mut self.free_pages()?, |_, _| Ok(()))
    }

    /// Adds a database's pages to `pages`, and visits its entries in order.
    fn claim_database(
        &self,
        database: Database,
        pages: &mut BTreeSet<u64>,
        mut visit: impl FnMut(&[u8], Value<'_>) -> io::Result<()>,
    ) -> io::Result<()> {
        let (mut pending, mut entries) = (Vec::from_iter((database.root != NO_PAGE).then_some((database.root, 1))), 0);
        while let Some((number, level)) = pending.pop() {
            self.claim(number, pages)?;
            let page = self.page(number)?;
            if !page.is_complete() || page.is_leaf != (level == database.depth) || level > DEPTH_MAX {
                return Err(damaged(number, "has invalid nodes"));
            }
            if !page.is_leaf {
                pending.extend((0..page.keys.len()).rev().map(|slot| (page.child(slot), level + 1)));
                continue;
            }
            for slot in 0..page.keys.len() {
                let value = page.value(slot).expect("a complete page has valid nodes");
                if let Value::Overflow(first, size_bytes) = value {
                    let count = self.overflow_pages(first, size_bytes)?;
                    (0..count).try_for_each(|offset| self.claim(first + offset, pages))?;
                }
                visit(page.key(slot), value)?;
                entries += 1;
            }
        }
        match entries == database.entries {
            true => Ok(()),
            false => Err(io::Error::other(format!("they hold {entries} of {} entries", database.entries))),
        }
    }

    fn claim(&self, number: u64, pages: &mut BTreeSet<u64>) -> io::Result<()> {
        match (META_PAGES..=self.commit.last_page).contains(&number) && pages.insert(number) {
            true => Ok(()),
            false => Err(damaged(number, "does not exist, or has two uses")),
        }
    }
}
