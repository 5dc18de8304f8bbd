//! Turns the runs of each commit into chunks and anchors.

use super::chunk::{self, Chunk};
use super::record_index::RecordIndex;
use super::run::{Run, by_session};
use super::streams::bucket_of;
use super::{BY_BUCKET, BY_COMMAND, BY_EVENT, Entry, MESSAGE_CHUNKS, Result, SESSION_CHUNKS, session_key};
use sequencer::collections::by_session::BySession;
use std::ops::Range;

/// The commits that an anchor covers. A longer window needs fewer anchors, and lengthens the search for a rare event.
const WINDOW_COMMITS: u8 = 32;
/// A session with this many events in a commit gets anchors anyway: they cost little per event, and end its search.
const BUSY_EVENTS: u64 = 512;

/// The windows of one kind of anchor.
#[derive(Default)]
struct Windows {
    commits: u32,
    seqs: Range<u64>,
    /// The first commit that each owner's last anchor does not cover.
    ends: BySession,
}

impl Windows {
    fn begin_commit(&mut self, seqs: &Range<u64>) {
        if seqs.start != self.seqs.end {
            *self = Self::default(); // a reader's window ends at a gap
        }
        (self.commits, self.seqs) = (self.commits + 1, seqs.clone());
    }

    /// Returns an anchor for this commit if it `is_forced`, or if the owner's last one does not reach it.
    fn anchor(&mut self, kind: u8, owner: u32, number: u64, is_forced: bool) -> Option<Entry> {
        (is_forced || self.ends.get(owner) <= self.commits).then(|| {
            self.ends.replace(owner, self.commits + u32::from(WINDOW_COMMITS));
            (session_key(kind, owner, number), [&self.seqs.start.to_be_bytes()[..], &[WINDOW_COMMITS]].concat())
        })
    }
}

/// Indexes the commits of one segment. After a failed commit, continue with a new writer.
#[derive(Default)]
pub struct IndexWriter {
    events: Windows,
    commands: Windows,
    buckets: Windows,
}

impl IndexWriter {
    /// Returns the entries to commit with these consecutive records.
    pub fn append(&mut self, records: &[&RecordIndex]) -> Vec<Entry> {
        let Some((first, last)) = records.first().zip(records.last()) else { return Vec::new() };
        let (seqs, mut sessions, mut streams) = (first.seqs.start..last.seqs.end, Vec::new(), Vec::new());
        for record in records {
            sessions.extend(record.sessions.iter());
            streams.extend(record.streams.iter());
        }
        let mut entries = self.commit_sessions(&seqs, &sessions);
        entries.append(&mut self.commit_streams(&seqs, &streams));
        entries
    }

    /// Returns the entries for the records of `kept`, given the chunks of one kind and commit of another segment.
    pub fn append_part(&mut self, chunks: &[Entry], kept: Range<u64>) -> Result<Vec<Entry>> {
        let (mut runs, mut seqs) = (Vec::new(), 0..0);
        for (_, value) in chunks {
            let chunk = Chunk::decode(value)?;
            seqs = chunk.seqs.start.max(kept.start)..chunk.seqs.end.min(kept.end);
            runs.append(&mut chunk.collect::<Result<_>>()?);
        }
        runs.retain(|run| kept.contains(&run.record_seq));
        Ok(match chunks.first().filter(|_| !seqs.is_empty()) {
            Some((key, _)) if key.starts_with(&[MESSAGE_CHUNKS]) => self.commit_streams(&seqs, &runs),
            Some(_) => self.commit_sessions(&seqs, &runs),
            None => Vec::new(),
        })
    }

    fn commit_sessions(&mut self, seqs: &Range<u64>, runs: &[Run]) -> Vec<Entry> {
        self.events.begin_commit(seqs);
        self.commands.begin_commit(seqs);
        let (runs, mut entries) = (by_session(runs, |run| run.session), Vec::new());
        for runs in runs.chunk_by(|run, next| run.session == next.session) {
            let Run { session, first_event, .. } = *runs[0];
            let is_busy = runs[runs.len() - 1].next_event >= first_event + BUSY_EVENTS;
            entries.extend(self.events.anchor(BY_EVENT, session, first_event, is_busy));
            if let Some(run) = runs.iter().find(|run| run.first_number > 0) {
                entries.extend(self.commands.anchor(BY_COMMAND, session, run.first_number, is_busy));
            }
        }
        chunk::encode(SESSION_CHUNKS, seqs, &runs, &mut entries);
        entries
    }

    /// A commit without messages gets no entry, and so ends all windows.
    fn commit_streams(&mut self, seqs: &Range<u64>, runs: &[Run]) -> Vec<Entry> {
        let (runs, mut entries) = (by_session(runs, |run| run.session), Vec::new());
        if !runs.is_empty() {
            self.buckets.begin_commit(seqs);
            let buckets = runs.iter().map(|run| bucket_of(run.session));
            entries.extend(buckets.filter_map(|bucket| self.buckets.anchor(BY_BUCKET, bucket, seqs.start, false)));
            chunk::encode(MESSAGE_CHUNKS, seqs, &runs, &mut entries);
        }
        entries
    }
}
