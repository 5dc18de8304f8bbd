//! Reads the entries of a derived log's segment: see docs/internals/event-log-format.md.
//!
//! Records and large values have their own checksums, which the caller verifies. Keys and index entries are verified
//! here, against the segment's checksum entries. So are the two entries next to a result, because a damaged key would
//! otherwise hide its entry from the lookup.

use crate::pages::cursor::{CachedTree, Node};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry::{Occupied, Vacant};
use std::io;
use std::ops::Range;

/// A key and its value.
pub type Entry = (Vec<u8>, Vec<u8>);

const MESSAGE_CHUNKS: u8 = b'p';
const BY_REQUEST: u8 = b'q';
const RECORD: u8 = b'r';
const CHECKSUMS: u8 = b'z';
const STATEMENTS: u8 = b'{';
const STATEMENT_HEADS: u8 = b'|';
const SESSION_CHUNKS: u8 = b'}';
const SEQ_BYTES: usize = size_of::<u64>();
/// The part of a value that its checksum entry covers. In a record, it ends with the first seq.
const HEAD_BYTES: usize = 24;
/// A seq's checksums are grouped by session, so that a lookup reads few of them.
const SESSIONS_PER_GROUP: u32 = 64;
/// Parts of a value with at most this gap are read together: copying the gap costs less than a system call.
const GAP_BYTES_MAX: usize = 2_048;

/// One commit of a segment of an event log or a public log.
pub struct DerivedSegment<'a>(pub CachedTree<'a>);

impl DerivedSegment<'_> {
    /// Returns the entries from `first` to `last` inclusive: as many as have `bytes_max` of values, but at least one.
    pub fn entries(&self, first: &[u8], last: &[u8], bytes_max: usize) -> io::Result<Vec<Entry>> {
        let (mut cursor, mut entries, mut total_bytes) = (self.0.seek(first)?, Vec::new(), 0);
        let mut before = cursor.clone();
        while let Some(node) = self.checked(cursor.forward()?)?.filter(|node| node.key() <= last) {
            total_bytes += node.value().size_bytes();
            if entries.is_empty() || total_bytes <= bytes_max {
                entries.push(self.copy(&node)?);
            }
            if total_bytes >= bytes_max || node.key() == last {
                break;
            }
        }
        if entries.first().is_none_or(|(key, _)| key != first) {
            self.checked(before.back()?)?;
        }
        Ok(entries)
    }

    /// Returns the last entry from `first` to `last` inclusive.
    pub fn last(&self, first: &[u8], last: &[u8]) -> io::Result<Option<Entry>> {
        let mut cursor = self.0.seek(last)?;
        let node = match self.checked(cursor.clone().forward()?)? {
            Some(node) if node.key() == last => Some(node),
            _ => self.checked(cursor.back()?)?,
        };
        node.filter(|node| node.key() >= first).map(|node| self.copy(&node)).transpose()
    }

    /// Appends ascending parts of a value to `out`. They count from `offset`, and the caller verifies them.
    pub fn read_parts(&self, key: &[u8], offset: usize, parts: &[Range<usize>], out: &mut Vec<u8>) -> io::Result<()> {
        let end = offset + parts.last().map_or(0, |part| part.end);
        let node = self.0.seek(key)?.forward()?.filter(|node| node.key() == key && end <= node.value().size_bytes());
        let node = node.ok_or_else(|| io::Error::other("a record that the index names is missing"))?;
        for parts in parts.chunk_by(|part, next| next.start <= part.end + GAP_BYTES_MAX) {
            let (start, end) = (parts[0].start, parts[parts.len() - 1].end);
            let bytes = self.0.tree.part(node.value(), offset + start..offset + end)?;
            parts.iter().for_each(|part| out.extend_from_slice(&bytes[part.start - start..part.end - start]));
        }
        Ok(())
    }

    /// Checks that LMDB can safely write to the file.
    pub fn check_allocation(&self) -> io::Result<()> {
        self.0.tree.check_allocation()
    }

    /// Checks every key and index entry.
    pub fn check_entries(&self) -> io::Result<()> {
        let mut cursor = self.0.seek(&[])?;
        while self.checked(cursor.forward()?)?.is_some() {}
        Ok(())
    }

    /// Validates the pages that LMDB reads to commit `entries`, and returns the checksum entries to commit with them.
    pub fn prepare(&self, entries: &[(&[u8], &[u8])]) -> io::Result<Vec<Entry>> {
        self.0.tree.check_length()?;
        self.0.tree.free_pages()?;
        let mut lists = BTreeMap::new();
        for &(key, value) in entries {
            self.0.seek(key)?;
            let Some((seq, session)) = subject(key, value) else { continue };
            let list = match lists.entry(checksums_key(seq, session).to_vec()) {
                Occupied(list) => list.into_mut(),
                Vacant(list) => list.insert(self.checksums(seq, session)?.unwrap_or_else(|| seq.to_vec())),
            };
            list.extend(checksum(key, value));
        }
        Ok(lists.into_iter().collect())
    }

    fn copy(&self, node: &Node) -> io::Result<Entry> {
        Ok((node.key().to_vec(), self.0.tree.copy(node.value())?))
    }

    fn head<'n>(&self, node: &'n Node) -> io::Result<Cow<'n, [u8]>> {
        self.0.tree.part(node.value(), 0..node.value().size_bytes().min(HEAD_BYTES))
    }

    fn checked(&self, node: Option<Node>) -> io::Result<Option<Node>> {
        match node {
            Some(node) if !self.is_valid(&node)? => {
                let kind = match node.key().first() {
                    Some(&RECORD) => "a record",
                    Some(b'x' | b'y') => "a checkpoint",
                    _ => "an index entry",
                };
                Err(io::Error::other(format!("{kind} does not match its key or its checksum")))
            }
            _ => Ok(node),
        }
    }

    fn is_valid(&self, node: &Node) -> io::Result<bool> {
        let (key, head) = (node.key(), self.head(node)?);
        let Some((seq, _)) = subject(key, &head) else {
            // Higher kinds are left to later releases, unless one of the last entries has a damaged first byte.
            let was = |kind: u8| self.has_checksum(&[&[kind], &key[1..]].concat(), &head);
            let is_later = key.first() > Some(&SESSION_CHUNKS);
            return Ok(is_later && !was(STATEMENTS)? && !was(STATEMENT_HEADS)? && !was(SESSION_CHUNKS)?);
        };
        Ok(match key[0] {
            RECORD => head.ends_with(&u64::from_be_bytes(seq).to_le_bytes()),
            CHECKSUMS => head.starts_with(&seq),
            _ => self.has_checksum(key, &head)? || self.predates_checksums(seq)?,
        })
    }

    fn has_checksum(&self, key: &[u8], head: &[u8]) -> io::Result<bool> {
        let Some((seq, session)) = subject(key, head) else { return Ok(false) };
        let list = self.checksums(seq, session)?.unwrap_or_default();
        Ok(list.get(SEQ_BYTES..).is_some_and(|list| list.as_chunks().0.contains(&checksum(key, head))))
    }

    fn checksums(&self, seq: [u8; SEQ_BYTES], session: u32) -> io::Result<Option<Vec<u8>>> {
        let key = checksums_key(seq, session);
        let node = self.0.seek(&key)?.forward()?.filter(|node| node.key() == key);
        node.map(|node| self.0.tree.copy(node.value())).transpose()
    }

    /// Returns true if the record nearest to `seq` has no checksum, because an earlier release wrote it.
    fn predates_checksums(&self, seq: [u8; SEQ_BYTES]) -> io::Result<bool> {
        let mut key = checksums_key(seq, 0);
        key[0] = RECORD;
        let mut cursor = self.0.seek(&key)?;
        let record = cursor.back()?.map_or_else(|| cursor.forward(), |node| Ok(Some(node)))?;
        let Some(record) = record else { return Ok(false) };
        Ok(!self.has_checksum(record.key(), &self.head(&record)?)?)
    }
}

/// Returns the seq and the session, or else 0, that an entry belongs to; `None` for an unknown kind of entry.
fn subject(key: &[u8], value: &[u8]) -> Option<([u8; SEQ_BYTES], u32)> {
    let (kind, rest) = key.split_first()?;
    match (*kind, rest.len()) {
        (RECORD | b'u' | b'v' | b'w' | b'y' | STATEMENT_HEADS, 8)
        | (CHECKSUMS, 9)
        | (STATEMENTS, 12)
        | (SESSION_CHUNKS | MESSAGE_CHUNKS, 20) => Some((*rest.first_chunk()?, 0)),
        (BY_REQUEST, 16) => Some((*value.first_chunk()?, 0)),
        (b'm' | b's' | b't' | b'x', 12) => Some((*value.first_chunk()?, u32::from_be_bytes(*rest.first_chunk()?))),
        _ => None,
    }
}

fn checksums_key(seq: [u8; SEQ_BYTES], session: u32) -> [u8; SEQ_BYTES + 2] {
    let mut key = [CHECKSUMS; SEQ_BYTES + 2];
    key[1..=SEQ_BYTES].copy_from_slice(&seq);
    key[SEQ_BYTES + 1] = (session / SESSIONS_PER_GROUP) as u8;
    key
}

fn checksum(key: &[u8], value: &[u8]) -> [u8; 4] {
    crc32c::crc32c_append(crc32c::crc32c(key), &value[..value.len().min(HEAD_BYTES)]).to_le_bytes()
}
