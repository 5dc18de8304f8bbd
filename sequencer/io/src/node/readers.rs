//! Samples the recorders and publishers that have asked for back pressure. Each has an Aeron counter with its seq.

use aeron_io::counters::Counters;
use sequencer::limits::THROTTLE_INTERVAL_NS;
use sequencer::throttle::reader_pace::{IntakeLimit, ReaderPace, Sample};
use std::sync::atomic::Ordering::Relaxed;

/// Type of such a counter. Its key is the journal's cluster id.
pub const READER_SEQ_TYPE_ID: i32 = 5312;

struct Reader {
    counter_id: i32,
    /// Tells the counter from a later one with the same id.
    registration_id: i64,
    pace: ReaderPace,
}

/// The readers of one journal on the node's media driver.
pub struct Readers {
    counters: Counters,
    journal_id: Vec<u8>,
    readers: Vec<Reader>,
    next_sample_ns: i64,
    limit: IntakeLimit,
}

impl Readers {
    /// Watches the readers of the journal with this cluster id.
    pub fn new(counters: Counters, journal_id: Vec<u8>) -> Self {
        Self { counters, journal_id, readers: Vec::new(), next_sample_ns: i64::MIN, limit: None }
    }

    /// Returns the limit that the slowest working reader needs. `log_seq` is the last seq that readers can get.
    pub fn intake_limit(&mut self, log_seq: u64, time_ns: i64) -> IntakeLimit {
        if time_ns < self.next_sample_ns {
            return self.limit;
        }
        self.next_sample_ns = time_ns + THROTTLE_INTERVAL_NS;
        let has_changed = self.counters.have_changed();
        let (counters, readers) = (&self.counters, &mut self.readers);
        let sample = |id| Sample { time_ns, reader_seq: counters.get(id).value.load(Relaxed) as u64, log_seq };
        let registration_id = |id| counters.get(id).registration_id.load(Relaxed);
        readers.retain(|reader| {
            counters.has_type(reader.counter_id, READER_SEQ_TYPE_ID)
                && registration_id(reader.counter_id) == reader.registration_id
        });
        self.limit = readers.iter_mut().filter_map(|reader| reader.pace.update(sample(reader.counter_id))).min();
        if has_changed {
            for id in counters.with_key(READER_SEQ_TYPE_ID, &self.journal_id) {
                if readers.iter().all(|reader| reader.counter_id != id) {
                    let pace = ReaderPace::new(sample(id));
                    readers.push(Reader { counter_id: id, registration_id: registration_id(id), pace });
                }
            }
        }
        self.limit
    }
}
