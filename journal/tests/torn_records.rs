//! Two torn writes must not combine into a valid record.

use journal::record::{HardState, PAGE_BYTES};
use journal::recovery::recover;
use journal::ring::{Record, Ring};
use std::ops::Range;

const FILE_BYTES: usize = 17 * PAGE_BYTES;
const SECTOR_BYTES: usize = 512;

/// Recovers `file`, and writes the part of the next record that lies within `written`. Returns the record's offset.
fn write(file: &mut [u8], state: HardState, blocks: &[&[u8]], written: Range<usize>) -> usize {
    let (mut ring, mut record) = (recover(file, 0).expect("an intact log").ring, Record::default());
    assert!(ring.append(state, 1, blocks.iter().copied(), &mut record));
    let written = written.start..written.end.min(record.bytes.len());
    file[record.offset..][written.clone()].copy_from_slice(&record.bytes[written]);
    record.offset
}

#[test]
fn a_torn_record_that_began_a_lap_cannot_replace_a_later_vote() {
    let before = HardState { term: 1, ..HardState::default() };
    let voted = HardState { vote: 2, ..before };
    let (_, mut file) = Ring::create(FILE_BYTES, 7, before, 0);
    file.resize(FILE_BYTES, 0);
    while write(&mut file, before, &[], 0..PAGE_BYTES) < FILE_BYTES - 2 * PAGE_BYTES {}
    let block = [9; PAGE_BYTES];
    assert_eq!(write(&mut file, before, &[&block], 0..SECTOR_BYTES), PAGE_BYTES);
    write(&mut file, voted, &[], 0..PAGE_BYTES);
    write(&mut file, voted, &[&block], SECTOR_BYTES..usize::MAX);
    assert_eq!(recover(&file, 0).expect("a log with a torn end").state, voted);
}
