//! Reports on their way to the thread that reads them. They go in batches, as a node's events do: a queue that shows each at once has
//! both cores take one cache line from each other for every report.

use crate::messages::Report;
use prefetch::prefetch_to_write;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

const BATCH: usize = 256;
/// How many reports ahead their place is asked for.
const AHEAD: usize = 16;

struct Batch {
    reports: Box<[Report; BATCH]>,
    count: usize,
}

/// The matcher's end.
#[repr(align(128))]
pub struct Writer {
    batch: Batch,
    full: SyncSender<Batch>,
    empty: Receiver<Batch>,
}

/// The other end.
#[repr(align(128))]
pub struct Reader {
    batch: Batch,
    read: usize,
    full: Receiver<Batch>,
    empty: SyncSender<Batch>,
}

/// A queue with room for so many reports.
pub fn queue(capacity: usize) -> (Writer, Reader) {
    let batches = capacity.div_ceil(BATCH).max(1);
    let batch = || Batch { reports: Box::new([Report { seq: 1, ..Report::default() }; BATCH]), count: 0 }; // zeros would get their pages later
    let ((give_full, full), (give_empty, empty)) = (sync_channel(batches), sync_channel(batches));
    (0..batches).for_each(|_| give_empty.send(batch()).expect("both ends are here"));
    (Writer { batch: batch(), full: give_full, empty }, Reader { batch: batch(), read: 0, full, empty: give_empty })
}

impl Writer {
    /// Adds a report; waits while the queue is full.
    #[inline(always)]
    pub fn push(&mut self, report: Report) {
        let Batch { reports, count } = &mut self.batch;
        prefetch_to_write(&reports[(*count + AHEAD) % BATCH]);
        reports[*count] = report;
        *count += 1;
        if *count == BATCH {
            self.flush();
        }
    }

    /// Lets the reader have all that was pushed.
    #[cold]
    pub fn flush(&mut self) {
        if self.batch.count > 0 {
            let next = Batch { count: 0, ..self.empty.recv().expect("the reader lives") };
            next.reports[..AHEAD].iter().for_each(prefetch_to_write);
            self.full.send(std::mem::replace(&mut self.batch, next)).expect("the reader lives");
        }
    }
}

impl Reader {
    /// The next reports, so many at most; none if there are none.
    pub fn take(&mut self, count_max: usize) -> &[Report] {
        if self.read == self.batch.count
            && let Ok(next) = self.full.try_recv()
        {
            self.empty.send(std::mem::replace(&mut self.batch, next)).ok();
            self.read = 0;
        }
        let first = self.read;
        self.read = self.batch.count.min(first + count_max);
        &self.batch.reports[first..self.read]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn more_reports_than_there_is_room_for_come_once_and_in_order() {
        let ((mut writer, mut reader), count) = (queue(BATCH), 5 * BATCH as u64 + 3);
        let writing = std::thread::spawn(move || {
            (0..count).for_each(|seq| writer.push(Report { seq, ..Report::default() }));
            writer.flush();
        });
        let mut seqs = Vec::new();
        loop {
            let (has_ended, reports) = (writing.is_finished(), reader.take(100));
            seqs.extend(reports.iter().map(|report| report.seq));
            if has_ended && reports.is_empty() {
                break;
            }
        }
        assert!(seqs.into_iter().eq(0..count));
    }
}
