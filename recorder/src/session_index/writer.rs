//! Turns the runs of each commit into chunks and anchors.

use super::chunk::{self, Chunk};
use super::run::{RecordIndex, Run};
use super::{BY_COMMAND, BY_EVENT, Entry, Result, session_key};
use sequencer::collections::by_session::BySession;
use std::ops::Range;

/// The commits that an anchor covers. A longer window needs fewer anchors, and lengthens the search for a rare event.
const WINDOW_COMMITS: u8 = 32;
/// A session with this many events in a commit gets anchors anyway: they cost little per event, and end its search.
const BUSY_EVENTS: u64 = 512;

/// Indexes the commits of one segment. After a failed commit, continue with a new writer.
#[derive(Default)]
pub struct IndexWriter {
    commits: u32,
    next_seq: u64,
    /// The first commit that each session's last anchor does not cover.
    event_windows: BySession,
    command_windows: BySession,
}

impl IndexWriter {
    /// Returns the entries to commit with these consecutive records.
    pub fn append(&mut self, records: &[&RecordIndex]) -> Vec<Entry> {
        let Some((first, last)) = records.first().zip(records.last()) else { return Vec::new() };
        let mut runs = Vec::new();
        records.iter().for_each(|record| runs.extend(record.runs()));
        self.commit(first.seqs.start..last.seqs.end, &runs)
    }

    /// Returns the entries for the records of `kept`, given the chunks of one commit of another segment.
    pub fn append_part(&mut self, chunks: &[Vec<u8>], kept: Range<u64>) -> Result<Vec<Entry>> {
        let (mut runs, mut seqs) = (Vec::new(), 0..0);
        for value in chunks {
            let chunk = Chunk::decode(value)?;
            seqs = chunk.seqs.start.max(kept.start)..chunk.seqs.end.min(kept.end);
            runs.append(&mut chunk.collect::<Result<_>>()?);
        }
        runs.retain(|run| kept.contains(&run.record_seq));
        Ok(if seqs.is_empty() { Vec::new() } else { self.commit(seqs, &runs) })
    }

    fn commit(&mut self, seqs: Range<u64>, runs: &[Run]) -> Vec<Entry> {
        if seqs.start != self.next_seq {
            *self = Self::default(); // a reader's window ends at a gap
        }
        let (runs, mut entries) = (by_session(runs), Vec::new());
        for runs in runs.chunk_by(|run, next| run.session == next.session) {
            let Run { session, first_event, .. } = *runs[0];
            let is_busy = runs[runs.len() - 1].next_event >= first_event + BUSY_EVENTS;
            let mut anchor = |windows: &mut BySession, kind, number| {
                if is_busy || windows.get(session) <= self.commits {
                    windows.replace(session, self.commits + u32::from(WINDOW_COMMITS));
                    let value = [&seqs.start.to_be_bytes()[..], &[WINDOW_COMMITS]].concat();
                    entries.push((session_key(kind, session, number), value));
                }
            };
            anchor(&mut self.event_windows, BY_EVENT, first_event);
            if let Some(run) = runs.iter().find(|run| run.first_number > 0) {
                anchor(&mut self.command_windows, BY_COMMAND, run.first_number);
            }
        }
        chunk::encode(&seqs, &runs, &mut entries);
        (self.commits, self.next_seq) = (self.commits + 1, seqs.end);
        entries
    }
}

/// Sorts runs by session, and otherwise keeps their order.
fn by_session<'a>(runs: &'a [Run<'a>]) -> Vec<&'a Run<'a>> {
    let mut order = Vec::from_iter(runs.iter().zip(0..).map(|(run, at)| u64::from(run.session) << u32::BITS | at));
    order.sort_unstable();
    order.into_iter().map(|key| &runs[key as u32 as usize]).collect()
}
