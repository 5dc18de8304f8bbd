//! Checks the write-ahead log against a model, under torn writes and bit flips.

use journal::membership::{Membership, MembershipVersion};
use journal::rebuild::{LostBlocks, rebuild, salvageable_blocks};
use journal::record::{HEADER_BYTES, HardState, PAGE_BYTES};
use journal::recovery::{Damage, recover};
use journal::ring::{Record, Ring};
use proptest::prelude::*;

const SIZE_BYTES: usize = 33 * PAGE_BYTES;
const SECTOR_BYTES: usize = 512;

/// The durable state that a file must hold.
#[derive(Clone, Debug, Default, PartialEq)]
struct Model {
    state: HardState,
    /// All blocks, from index 1.
    log: Vec<Vec<u8>>,
}

struct Wal {
    ring: Ring,
    file: Vec<u8>,
    model: Model,
    checkpointed: u64,
}

impl Wal {
    fn new() -> Self {
        let (ring, mut file) = Ring::create(SIZE_BYTES, 0x5a17_c3d2_9e64_b8f1, HardState::default(), 0);
        file.resize(SIZE_BYTES, 0);
        Self { ring, file, model: Model::default(), checkpointed: 0 }
    }

    /// Encodes a record in a new term that replaces up to `replaced` blocks. Also returns the resulting model.
    fn encode(&mut self, replaced: u64, lengths: &[usize]) -> Option<(Record, Model)> {
        let (mut record, mut next) = (Record::default(), self.model.clone());
        let kept = (next.log.len() as u64).saturating_sub(replaced).max(self.checkpointed);
        next.state = HardState {
            term: next.state.term + 1,
            vote: replaced,
            commit: self.checkpointed,
            membership: Membership {
                version: MembershipVersion { term: !replaced, number: 3 },
                ..Membership::first([1, 2].into_iter().collect(), [replaced + 3].into_iter().collect())
            },
            participants: [replaced, 65_535].into_iter().collect(),
        };
        next.log.truncate(kept as usize);
        next.log.extend(lengths.iter().map(|length| vec![next.state.term as u8 | 1; *length]));
        let after = |index: u64| next.log[index as usize..].iter().map(Vec::as_slice);
        self.ring.checkpointed(self.checkpointed);
        let first_index = if self.ring.append(next.state, kept + 1, after(kept), &mut record) {
            kept + 1
        } else if self.ring.rewrite(next.state, after(self.checkpointed), kept, &mut record) {
            self.checkpointed + 1
        } else {
            return None;
        };
        next.log.truncate(first_index as usize - 1 + record.locations.len());
        Some((record, next))
    }

    /// Writes sector n of the record if bit n % 64 of `sectors` is set.
    fn write(&mut self, record: &Record, sectors: u64) {
        for (number, sector) in record.bytes.chunks(SECTOR_BYTES).enumerate() {
            if sectors >> (number % 64) & 1 == 1 {
                self.file[record.offset + number * SECTOR_BYTES..][..SECTOR_BYTES].copy_from_slice(sector);
            }
        }
    }

    fn append(&mut self, lengths: &[usize]) -> Record {
        let (record, next) = self.encode(0, lengths).expect("the ring has space");
        self.write(&record, u64::MAX);
        self.model = next;
        record
    }

    fn recover(&mut self) -> Result<Model, Damage> {
        let recovered = recover(&self.file, self.checkpointed)?;
        let mut log = self.model.log[..self.checkpointed as usize].to_vec();
        for block in &recovered.blocks {
            assert_eq!(block.index, log.len() as u64 + 1);
            log.push(self.file[block.offset as usize..][..block.length as usize].to_vec());
        }
        self.ring = recovered.ring;
        Ok(Model { state: recovered.state, log })
    }
}

proptest! {
    #[test]
    fn a_crash_keeps_every_durable_record_and_all_or_nothing_of_a_torn_one(
        steps in prop::collection::vec(
            (0..4u64, prop::collection::vec(1..7000usize, 0..4), prop::option::weighted(0.2, any::<u64>()), 0..3u64),
            1..120,
        ),
    ) {
        // A torn write can complete an earlier attempt at the same record. Neither was acknowledged.
        let (mut wal, mut attempts) = (Wal::new(), Vec::new());
        for (replaced, lengths, torn_sectors, checkpoint_advance) in steps {
            wal.checkpointed = (wal.checkpointed + checkpoint_advance / 2).min(wal.model.log.len() as u64);
            let Some((record, next)) = wal.encode(replaced / 2, &lengths) else { continue };
            wal.write(&record, torn_sectors.unwrap_or(u64::MAX));
            if torn_sectors.is_some() {
                let recovered = wal.recover().expect("a torn write is not damage");
                attempts.push(next);
                let is_recovered = |model: &Model| {
                    let skipped = wal.checkpointed as usize;
                    model.state == recovered.state && model.log.iter().skip(skipped).eq(&recovered.log[skipped..])
                };
                prop_assert!(recovered == wal.model || attempts.iter().any(is_recovered));
                wal.model = recovered;
            } else {
                wal.model = next;
                attempts.clear();
            }
        }
        prop_assert_eq!(wal.recover(), Ok(wal.model));
    }

    #[test]
    fn a_flipped_bit_before_the_newest_record_is_reported_or_harmless(bit in 0..8 * 6 * PAGE_BYTES) {
        let mut wal = Wal::new();
        wal.append(&[5000, 3000]);
        wal.append(&[8000]);
        prop_assert_eq!(wal.append(&[]).offset, 6 * PAGE_BYTES);
        wal.file[bit / 8] ^= 1 << (bit % 8);
        if let Ok(recovered) = wal.recover() {
            prop_assert_eq!(recovered, wal.model);
        }
    }
}

#[test]
fn votes_do_not_fill_the_ring_behind_an_uncommitted_block() {
    let mut wal = Wal::new();
    wal.append(&[6000, 6000]);
    for _ in 0..200 {
        wal.append(&[]);
        assert_eq!(wal.recover().as_ref(), Ok(&wal.model));
    }
}

#[test]
fn a_corrupt_record_before_a_torn_one_is_damage() {
    let mut wal = Wal::new();
    let offsets = [wal.append(&[100]).offset, wal.append(&[100]).offset];
    offsets.iter().for_each(|offset| wal.file[offset + HEADER_BYTES + 50] ^= 1);
    assert_eq!(wal.recover(), Err(Damage::HardState));
}

#[test]
fn a_truncated_or_zeroed_file_is_damage() {
    let mut wal = Wal::new();
    wal.file[PAGE_BYTES..].fill(0);
    assert_eq!(wal.recover(), Err(Damage::HardState));
    wal.file.truncate(SIZE_BYTES - PAGE_BYTES);
    assert_eq!(wal.recover(), Err(Damage::Size));
    wal.file.clear();
    assert_eq!(wal.recover(), Err(Damage::FileHeader));
}

#[test]
fn a_block_larger_than_a_record_is_refused() {
    let mut wal = Wal::new();
    let block = vec![0; wal.ring.body_bytes_max()];
    assert!(!wal.ring.append(HardState::default(), 1, [block.as_slice()].into_iter(), &mut Record::default()));
}

proptest! {
    #[test]
    fn a_rebuild_keeps_the_vote_and_bounds_every_block_that_a_flipped_bit_costs(
        page in 1..=6_usize,
        bit in prop_oneof![0..8 * HEADER_BYTES, 0..8 * PAGE_BYTES],
    ) {
        let mut wal = Wal::new();
        let offsets = [&[5000, 3000][..], &[], &[4000], &[100]].map(|lengths| wal.append(lengths).offset);
        wal.file[(page + 1) * PAGE_BYTES + bit / 8] ^= 1 << (bit % 8);
        let mut lost = LostBlocks::default();
        if let Some(mut rebuilt) = rebuild(&wal.file, 0, 0).expect("the newest header is readable") {
            rebuilt.start.resize(SIZE_BYTES, 0);
            (wal.file, lost) = (rebuilt.start, rebuilt.lost);
        }
        let recovered = wal.recover().expect("a valid log");
        prop_assert_eq!(recovered.state, wal.model.state);
        prop_assert!(wal.model.log.starts_with(&recovered.log));
        let durable_index = if (page + 1) * PAGE_BYTES == offsets[3] { 0 } else { 4 };
        let expected = LostBlocks { term: 4, index: 4, durable_index };
        prop_assert_eq!(lost, if recovered.log.len() == 4 { LostBlocks::default() } else { expected });
    }
}

#[test]
fn a_log_whose_newest_header_is_lost_is_not_rebuilt() {
    let mut wal = Wal::new();
    let offset = wal.append(&[100]).offset;
    [offset, offset + PAGE_BYTES - HEADER_BYTES].into_iter().for_each(|header| wal.file[header + 40] ^= 0xff);
    assert_eq!(rebuild(&wal.file, 0, 0).err(), Some(Damage::HardState));
    wal.file[offset..].fill(0);
    assert_eq!(rebuild(&wal.file, 0, 1).err(), Some(Damage::HardState), "its block was published");
    assert!(matches!(rebuild(&wal.file, 0, 0), Ok(None)), "it may never have been written");
}

#[test]
fn a_flipped_bit_in_a_length_costs_no_block() {
    let mut wal = Wal::new();
    for location in wal.append(&[300, 5000, 100]).locations {
        for bit in 0..32 {
            let mut file = wal.file.clone();
            file[location.offset as usize - 4 + bit / 8] ^= 1 << (bit % 8);
            assert!(salvageable_blocks(&file, 0) == wal.model.log, "bit {bit} before block {}", location.index);
        }
    }
}

#[test]
fn the_newest_record_keeps_its_vote_and_its_bound_without_its_first_sector() {
    for (length, garbage) in [(100, 0), (9000, 0xa5)] {
        let mut wal = Wal::new();
        let offset = wal.append(&[length]).offset;
        wal.file[offset..][..SECTOR_BYTES].fill(garbage);
        let mut rebuilt = rebuild(&wal.file, 0, 0).unwrap().expect("a record is unreadable");
        rebuilt.start.resize(SIZE_BYTES, 0);
        assert_eq!(recover(&rebuilt.start, 0).unwrap().state, wal.model.state);
        assert_eq!(rebuilt.lost, LostBlocks { term: 1, index: 1, durable_index: 0 });
    }
}

#[test]
fn a_corrupt_first_page_is_rebuilt_but_not_that_of_a_later_format() {
    let mut wal = Wal::new();
    wal.append(&[100, 5000]);
    wal.file["seriatim wal ".len()] += 1;
    let rebuilt = rebuild(&wal.file, 0, 0).unwrap().expect("the header is corrupt");
    let checksum = crc32c::crc32c(&wal.file[..32]);
    wal.file[32..36].copy_from_slice(&checksum.to_le_bytes());
    assert_eq!(rebuild(&wal.file, 0, 0).err(), Some(Damage::FileHeader));
    wal.file = rebuilt.start;
    wal.file.resize(SIZE_BYTES, 0);
    assert_eq!((wal.recover(), rebuilt.lost), (Ok(wal.model), LostBlocks::default()));
}

#[test]
fn the_copy_of_a_header_does_not_adopt_an_older_block_with_the_same_checksum() {
    let sealed = |byte| [[byte; 100].as_slice(), &crc32c::crc32c(&[byte; 100]).to_le_bytes()].concat();
    let mut wal = Wal::new();
    let mut record = Record::default();
    assert!(wal.ring.append(HardState::default(), 1, [sealed(1).as_slice()].into_iter(), &mut record));
    wal.write(&record, u64::MAX);
    wal.file[record.offset..][..HEADER_BYTES].fill(0);
    wal.file[record.locations[0].offset as usize..][..104].copy_from_slice(&sealed(2));
    let mut rebuilt = rebuild(&wal.file, 0, 0).unwrap().expect("a record is unreadable");
    rebuilt.start.resize(SIZE_BYTES, 0);
    assert_eq!((recover(&rebuilt.start, 0).unwrap().blocks.len(), rebuilt.lost.index), (0, 1));
}
