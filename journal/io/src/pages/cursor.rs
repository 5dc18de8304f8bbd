//! Lookups in a tree whose keys are not consecutive, so that its reader would not notice a missing entry. They also
//! detect a page that has lost nodes, and a link that leads to an outdated page or skips a level.

use super::{Commit, NO_PAGE, Page, Tree, Value, damaged};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io;
use std::sync::Arc;
use std::time::Duration;

/// Contradicting meta pages are read again, because the writer may have been descheduled within its write.
const META_READS: usize = 5;
const META_PAUSE: Duration = Duration::from_millis(5);

/// The validated pages of one commit of an append-only file.
pub struct PageCache {
    pages_max: usize,
    commit: Option<Commit>,
    free: BTreeSet<u64>,
    pages: RefCell<BTreeMap<u64, Arc<Page>>>,
}

impl PageCache {
    /// Returns an empty cache.
    pub fn new(pages_max: usize) -> Self {
        Self { pages_max, commit: None, free: BTreeSet::new(), pages: RefCell::default() }
    }

    /// Moves to the last commit. Each read transaction begins with this.
    pub fn refresh(&mut self, file: &File, page_bytes: usize) -> io::Result<()> {
        for _ in 0..META_READS {
            let [older, commit] = Commit::read_both(file, page_bytes)?;
            if commit.id - older.id <= 1 && commit.main.entries >= older.main.entries {
                if self.commit.replace(commit) != Some(commit) {
                    self.pages.get_mut().clear();
                    // A damaged free list matters only to a writer.
                    self.free = Tree::of(file, page_bytes, commit).free_pages().unwrap_or_default();
                }
                return Ok(());
            }
            std::thread::sleep(META_PAUSE);
        }
        Err(io::Error::other("the meta pages contradict each other"))
    }

    /// Returns the tree of the last `refresh`.
    pub fn tree<'a>(&'a self, file: &'a File, page_bytes: usize) -> CachedTree<'a> {
        CachedTree { tree: Tree::of(file, page_bytes, self.commit.expect("the cache was refreshed")), cache: self }
    }
}

/// A tree and its cache.
pub struct CachedTree<'a> {
    pub(crate) tree: Tree<'a>,
    cache: &'a PageCache,
}

impl CachedTree<'_> {
    /// Returns a cursor just before the first key that is at least `key`.
    pub(crate) fn seek(&self, key: &[u8]) -> io::Result<Cursor<'_>> {
        let (main, mut cursor) = (self.tree.commit.main, Cursor { tree: self, path: Vec::new() });
        if main.root != NO_PAGE || main.entries > 0 {
            cursor.descend(main.root, |page| page.slot_of(key))?;
        }
        Ok(cursor)
    }

    fn page(&self, number: u64) -> io::Result<Arc<Page>> {
        let mut pages = self.cache.pages.borrow_mut();
        if let Some(page) = pages.get(&number) {
            return Ok(page.clone());
        }
        let page = Arc::new(self.tree.page(number)?);
        if self.cache.free.contains(&number) || !page.is_complete() || !page.is_within((&[], None)) {
            return Err(damaged(number, "is outdated or has invalid nodes"));
        }
        if pages.len() >= self.cache.pages_max {
            pages.retain(|_, page| Arc::strong_count(page) > 1);
        }
        pages.insert(number, page.clone());
        Ok(page)
    }
}

/// A key and its value, in their leaf.
pub(crate) struct Node(Arc<Page>, usize);

impl Node {
    pub(crate) fn key(&self) -> &[u8] {
        self.0.key(self.1)
    }

    pub(crate) fn value(&self) -> Value<'_> {
        self.0.value(self.1).expect("a complete page has valid nodes")
    }
}

/// A position between two entries.
#[derive(Clone)]
pub(crate) struct Cursor<'a> {
    tree: &'a CachedTree<'a>,
    /// The pages from the root to a leaf, each with a slot.
    path: Vec<(Arc<Page>, usize)>,
}

impl Cursor<'_> {
    /// Steps over the next entry, and returns it.
    pub(crate) fn forward(&mut self) -> io::Result<Option<Node>> {
        let has_more = |(page, slot): &(Arc<Page>, usize)| slot + usize::from(!page.is_leaf) < page.keys.len();
        let Some(level) = self.path.iter().rposition(has_more) else { return Ok(None) };
        self.path.truncate(level + 1);
        let (page, slot) = &mut self.path[level];
        *slot += 1;
        if page.is_leaf {
            return Ok(Some(Node(page.clone(), *slot - 1)));
        }
        let child = page.child(*slot);
        self.descend(child, |_| 0)?;
        self.forward()
    }

    /// Steps over the previous entry, and returns it.
    pub(crate) fn back(&mut self) -> io::Result<Option<Node>> {
        let Some(level) = self.path.iter().rposition(|(_, slot)| *slot > 0) else { return Ok(None) };
        self.path.truncate(level + 1);
        let (page, slot) = &mut self.path[level];
        *slot -= 1;
        if page.is_leaf {
            return Ok(Some(Node(page.clone(), *slot)));
        }
        let child = page.child(*slot);
        self.descend(child, |page| page.keys.len() - usize::from(!page.is_leaf))?;
        self.back()
    }

    fn descend(&mut self, mut number: u64, choose: impl Fn(&Page) -> usize) -> io::Result<()> {
        loop {
            let page = self.tree.page(number)?;
            if page.is_leaf != (self.path.len() + 1 >= self.tree.tree.commit.main.depth) || !self.may_hold(&page) {
                return Err(damaged(number, "belongs elsewhere in the tree"));
            }
            let (slot, is_leaf) = (choose(&page), page.is_leaf);
            number = if is_leaf { number } else { page.child(slot) };
            self.path.push((page, slot));
            if is_leaf {
                return Ok(());
            }
        }
    }

    /// Returns true if a page's keys lie within the bounds that the branches on the path set.
    fn may_hold(&self, page: &Page) -> bool {
        let (first, last) = (usize::from(!page.is_leaf), page.keys.len() - 1);
        first > last
            || self.path.iter().all(|(branch, slot)| {
                (*slot == 0 || branch.key(*slot) <= page.key(first))
                    && (slot + 1 == branch.keys.len() || page.key(last) < branch.key(slot + 1))
            })
    }
}
