//! Reads the B+ tree of an LMDB file (data version 1, 64 bits) without trusting it.
//!
//! LMDB follows the offsets in its mapped pages unchecked, so a flipped bit or a bad sector kills the reader. Here each
//! page is copied and validated, and damage is an error. LMDB still writes the file, and the caller holds one of its
//! read transactions, which keeps the pages of its own and all later trees from being reused.

mod allocation;
pub mod cursor;

use std::borrow::Cow;
use std::fs::File;
use std::io;
use std::ops::{ControlFlow, Range};
use std::os::unix::fs::FileExt;

/// Length of a page's header: its number, padding, flags, and the bounds of its free space.
pub(crate) const PAGE_HEADER_BYTES: usize = 16;
/// Length of a node's header: the size of its value or the number of its child, flags, and the size of its key.
pub(crate) const NODE_HEADER_BYTES: usize = 8;
/// Page flags.
const BRANCH: usize = 1;
const LEAF: usize = 2;
const OVERFLOW: usize = 4;
/// The flag of a node whose value is in overflow pages.
const BIG_VALUE: usize = 1;
/// Offset in a meta page of its two databases, of six words each. The last used page and the transaction id follow.
const DATABASES_OFFSET: u64 = 40;
const NO_PAGE: u64 = u64::MAX;
/// Maximum depth of a tree, as in LMDB.
const DEPTH_MAX: usize = 32;

/// A database, as a meta page describes it.
#[derive(Clone, Copy, PartialEq)]
struct Database {
    flags: usize,
    depth: usize,
    entries: u64,
    root: u64,
}

/// The content of a meta page.
#[derive(Clone, Copy, PartialEq)]
struct Commit {
    free: Database,
    main: Database,
    last_page: u64,
    id: u64,
}

impl Commit {
    /// Returns the older and the newer meta page.
    fn read_both(file: &File, page_bytes: usize) -> io::Result<[Self; 2]> {
        let read = || io::Result::Ok([Self::read(file, 0)?, Self::read(file, page_bytes)?]);
        // A read that overlaps a commit is torn. A commit overwrites the older page, and writes the id last.
        let mut pages = read()?;
        while std::mem::replace(&mut pages, read()?) != pages {}
        Ok(if pages[0].id < pages[1].id { pages } else { [pages[1], pages[0]] })
    }

    fn read(file: &File, start: usize) -> io::Result<Self> {
        let mut words = [[0; 8]; 14];
        file.read_exact_at(words.as_flattened_mut(), start as u64 + DATABASES_OFFSET)?;
        let word = |slot: usize| u64::from_le_bytes(words[slot]);
        let database = |slot: usize| Database {
            flags: u16_at(&words[slot], 4),
            depth: u16_at(&words[slot], 6),
            entries: word(slot + 4),
            root: word(slot + 5),
        };
        Ok(Self { free: database(0), main: database(6), last_page: word(12), id: word(13) })
    }
}

/// The unnamed database, as of one transaction.
pub struct Tree<'a> {
    file: &'a File,
    page_bytes: usize,
    commit: Commit,
    /// Number of entries, according to the meta page.
    pub entries: u64,
}

/// A value that has not been copied yet.
pub enum Value<'a> {
    /// A value in its leaf page.
    Inline(&'a [u8]),
    /// A value in overflow pages: the first page's number, and the value's size in bytes.
    Overflow(u64, usize),
}

impl Value<'_> {
    pub(crate) fn size_bytes(&self) -> usize {
        match self {
            Self::Inline(bytes) => bytes.len(),
            Self::Overflow(_, size_bytes) => *size_bytes,
        }
    }
}

/// The range of keys that a page may hold: an inclusive lower and an exclusive upper bound.
type Bounds<'a> = (&'a [u8], Option<&'a [u8]>);
/// Receives an entry, and decides whether the walk continues.
pub type Visitor<'a> = dyn FnMut(&[u8], Value<'_>) -> io::Result<ControlFlow<()>> + 'a;

impl<'a> Tree<'a> {
    /// Returns the tree of the last commit, from the newer meta page. The meta page of the caller's transaction may be
    /// overwritten by now. The transaction id in LMDB's lock file is not used: it trails the meta pages, and could
    /// select an older tree than the previous call did.
    pub fn open(file: &'a File, page_bytes: usize) -> io::Result<Self> {
        Ok(Self::of(file, page_bytes, Commit::read_both(file, page_bytes)?[1]))
    }

    fn of(file: &'a File, page_bytes: usize, commit: Commit) -> Self {
        Self { file, page_bytes, commit, entries: commit.main.entries }
    }

    /// Visits the entries in order, from the first whose key is at least `from`. A key below `lowest` is damage.
    pub fn walk(&self, lowest: &[u8], from: &[u8], visit: &mut Visitor<'_>) -> io::Result<()> {
        match self.commit.main.root {
            NO_PAGE => Ok(()),
            root => self.walk_page(root, (lowest, None), DEPTH_MAX, from, visit).map(drop),
        }
    }

    fn walk_page(
        &self,
        number: u64,
        (lower, upper): Bounds<'_>,
        levels: usize,
        from: &[u8],
        visit: &mut Visitor<'_>,
    ) -> io::Result<ControlFlow<()>> {
        let page = self.page(number).and_then(|page| match levels > 0 && page.is_within((lower, upper)) {
            true => Ok(page),
            false => Err(damaged(number, "has keys that are out of order")),
        })?;
        for slot in page.slot_of(from)..page.keys.len() {
            let flow = if page.is_leaf {
                visit(page.key(slot), page.value(slot).ok_or_else(|| damaged(number, "has an invalid node"))?)?
            } else {
                let lower = if slot == 0 { lower } else { page.key(slot) };
                let upper = if slot + 1 == page.keys.len() { upper } else { Some(page.key(slot + 1)) };
                self.walk_page(page.child(slot), (lower, upper), levels - 1, from, visit)?
            };
            if flow.is_break() {
                return Ok(flow);
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    /// Returns the greatest key, or `None` if the tree is empty.
    pub fn last_key(&self) -> io::Result<Option<Vec<u8>>> {
        let mut number = self.commit.main.root;
        if number == NO_PAGE {
            return Ok(None);
        }
        for _ in 0..DEPTH_MAX {
            let page = self.page(number)?;
            if page.is_leaf {
                return Ok(Some(page.key(page.keys.len() - 1).to_vec()));
            }
            number = page.child(page.keys.len() - 1);
        }
        Err(damaged(number, "is part of a cycle"))
    }

    /// Returns a copy of a value.
    pub fn copy(&self, value: Value<'_>) -> io::Result<Vec<u8>> {
        let (number, size_bytes) = match value {
            Value::Inline(bytes) => return Ok(bytes.to_vec()),
            Value::Overflow(number, size_bytes) => (number, size_bytes),
        };
        self.overflow_pages(number, size_bytes)?;
        let mut bytes = vec![0; size_bytes];
        self.read(number, PAGE_HEADER_BYTES, &mut bytes)?;
        Ok(bytes)
    }

    /// Returns the number of pages that an overflow value occupies, and that LMDB frees with it. It may have shrunk.
    fn overflow_pages(&self, number: u64, size_bytes: usize) -> io::Result<u64> {
        let needed = (PAGE_HEADER_BYTES + size_bytes).div_ceil(self.page_bytes);
        let mut header = [0; PAGE_HEADER_BYTES];
        self.read(number, 0, &mut header)?;
        let is_valid = has_number(&header, number) && u16_at(&header, 10) == OVERFLOW && u32_at(&header, 12) >= needed;
        if !is_valid || needed as u64 - 1 > self.commit.last_page - number {
            return Err(damaged(number, "is not an overflow page of the expected size"));
        }
        Ok(u32_at(&header, 12) as u64)
    }

    /// Returns a part of a value, which must lie within it.
    pub(crate) fn part<'v>(&self, value: Value<'v>, part: Range<usize>) -> io::Result<Cow<'v, [u8]>> {
        match value {
            Value::Inline(bytes) => Ok(bytes[part].into()),
            Value::Overflow(number, _) => {
                let mut bytes = vec![0; part.len()];
                self.read(number, PAGE_HEADER_BYTES + part.start, &mut bytes)?;
                Ok(bytes.into())
            }
        }
    }

    fn page(&self, number: u64) -> io::Result<Page> {
        let mut bytes = vec![0; self.page_bytes];
        self.read(number, 0, &mut bytes)?;
        Page::parse(bytes, number).ok_or_else(|| damaged(number, "is invalid"))
    }

    fn read(&self, number: u64, offset: usize, buffer: &mut [u8]) -> io::Result<()> {
        let start = number.checked_mul(self.page_bytes as u64).filter(|_| number <= self.commit.last_page);
        let start = start.ok_or_else(|| damaged(number, "does not exist"))?;
        let result = self.file.read_exact_at(buffer, start + offset as u64);
        result.map_err(|error| damaged(number, &format!("cannot be read: {error}")))
    }
}

/// A branch or a leaf with at least one node, whose headers and keys lie within the page.
struct Page {
    bytes: Vec<u8>,
    is_leaf: bool,
    /// The position of each node's key, which follows the node's header.
    keys: Vec<Range<usize>>,
}

impl Page {
    fn parse(bytes: Vec<u8>, number: u64) -> Option<Self> {
        let flags = u16_at(&bytes, 10);
        let keys = node_offsets(&bytes, number)?.map(|node| {
            let start = node + NODE_HEADER_BYTES;
            let key = start..start + u16_at(bytes.get(node..start)?, 6);
            (key.end <= bytes.len()).then_some(key)
        });
        let keys: Vec<_> = keys.collect::<Option<_>>()?;
        (matches!(flags, BRANCH | LEAF) && !keys.is_empty()).then_some(Self { bytes, is_leaf: flags == LEAF, keys })
    }

    fn key(&self, slot: usize) -> &[u8] {
        &self.bytes[self.keys[slot].clone()]
    }

    /// Returns a leaf's first slot whose key is at least `key`, or the slot of the child that would hold it.
    fn slot_of(&self, key: &[u8]) -> usize {
        match self.is_leaf {
            true => self.keys.partition_point(|other| &self.bytes[other.clone()] < key),
            false => self.keys[1..].partition_point(|other| &self.bytes[other.clone()] <= key),
        }
    }

    /// Returns true if the nodes are valid, and fill the page from the end of its free space, as LMDB keeps them.
    fn is_complete(&self) -> bool {
        let (lower, upper) = (u16_at(&self.bytes, 12), u16_at(&self.bytes, 14));
        // Each node begins where another ends, so that all offsets but the outer two cancel out.
        let (mut offsets, mut total_bytes) = (upper ^ self.bytes.len(), upper);
        for (slot, key) in self.keys.iter().enumerate() {
            let value_bytes = match self.is_leaf.then(|| self.value(slot)) {
                None => 0,
                Some(Some(Value::Inline(bytes))) => bytes.len(),
                Some(Some(Value::Overflow(..))) => size_of::<u64>(),
                Some(None) => return false,
            };
            let (start, end) = (key.start - NODE_HEADER_BYTES, (key.end + value_bytes).next_multiple_of(2));
            (offsets, total_bytes) = (offsets ^ start ^ end, total_bytes + end - start);
        }
        lower.is_multiple_of(2) && lower <= upper && offsets == 0 && total_bytes == self.bytes.len()
    }

    /// Returns true if the keys ascend within the bounds. A branch's first key has no meaning.
    fn is_within(&self, (lower, upper): Bounds<'_>) -> bool {
        let mut keys = (usize::from(!self.is_leaf)..self.keys.len()).map(|slot| self.key(slot)).chain(upper).peekable();
        keys.peek().is_none_or(|first| *first >= lower) && keys.is_sorted_by(|key, next| key < next)
    }

    fn node_header(&self, slot: usize) -> &[u8] {
        &self.bytes[self.keys[slot].start - NODE_HEADER_BYTES..]
    }

    fn child(&self, slot: usize) -> u64 {
        let header = self.node_header(slot);
        u32_at(header, 0) as u64 | (u16_at(header, 4) as u64) << 32
    }

    fn value(&self, slot: usize) -> Option<Value<'_>> {
        let (header, rest) = (self.node_header(slot), &self.bytes[self.keys[slot].end..]);
        match u16_at(header, 4) {
            0 => rest.get(..u32_at(header, 0)).map(Value::Inline),
            BIG_VALUE => Some(Value::Overflow(u64::from_le_bytes(*rest.first_chunk()?), u32_at(header, 0))),
            _ => None,
        }
    }
}

/// Returns the offsets of a page's nodes, or `None` if it is not the page with this number.
pub(crate) fn node_offsets(page: &[u8], number: u64) -> Option<impl Iterator<Item = usize>> {
    let header = page.get(..PAGE_HEADER_BYTES).filter(|header| has_number(header, number))?;
    Some(page.get(PAGE_HEADER_BYTES..u16_at(header, 12))?.chunks_exact(2).map(|offset| u16_at(offset, 0)))
}

/// Returns true if a page begins with this number.
pub(crate) fn has_number(page: &[u8], number: u64) -> bool {
    page.starts_with(&number.to_le_bytes())
}

fn damaged(number: u64, problem: &str) -> io::Error {
    io::Error::other(format!("page {number} {problem}"))
}

fn u16_at(bytes: &[u8], offset: usize) -> usize {
    usize::from(bytes[offset]) | usize::from(bytes[offset + 1]) << 8
}

fn u32_at(bytes: &[u8], offset: usize) -> usize {
    u16_at(bytes, offset) | u16_at(bytes, offset + 2) << 16
}
