//! The entries that lead from a request's seq to the records with replies to it. A reply usually follows its request
//! closely, so they are inserted near the end of their kind, and a record needs few.

use super::{BY_REQUEST, Entry};

/// The consecutive seqs that share an entry, with one bit each. The entry's checksum covers no longer value.
const GROUP_SEQS: u64 = u128::BITS as u64;

/// Returns the entries of the record at `record_seq`, which has replies to these requests.
pub fn entries(record_seq: u64, mut requests: Vec<u64>) -> Vec<Entry> {
    requests.sort_unstable();
    let groups = requests.chunk_by(|seq, next| seq / GROUP_SEQS == next / GROUP_SEQS);
    let entry = |group: &[u64]| {
        let (bits, record) =
            (group.iter().fold(0u128, |bits, seq| bits | 1 << (seq % GROUP_SEQS)), record_seq.to_be_bytes());
        let key = [&[BY_REQUEST][..], &(group[0] / GROUP_SEQS).to_be_bytes(), &record].concat();
        (key, [&record[..], &bits.to_be_bytes()].concat())
    };
    groups.map(entry).collect()
}
