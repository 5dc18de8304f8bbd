//! Runs the cores on golden files for `../test_arm.py`, and writes the result to standard output. The arguments are
//! steps, which run in order on one replica. Any error is a panic.

use engine::Engine;
use fix::client::SessionState;
use journal_io::pages::Tree;
use journal_io::read::committed_blocks;
use journal_io::segment::stored_blocks;
use recorder::ledger::Ledger;
use sequencer::log::end::LogEnd;
use sequencer::log::stored::BlockCodec;
use sequencer::replica::Replica;
use sequencer::replica::snapshot::ClusterId;
use std::fs::{self, File};
use std::io::Write;
use std::path::Path;

/// The page size of the machines that wrote the golden journals.
const PAGE_BYTES: usize = 4_096;

fn main() {
    let (mut replica, mut cluster, mut ledger) = (Replica::default(), ClusterId::default(), None);
    let read = |path: &str| fs::read(path).expect("the file is readable");
    let output = |bytes: &[u8]| std::io::stdout().write_all(bytes).expect("the output is open");
    for step in std::env::args().skip(1) {
        match step.splitn(3, ',').collect::<Vec<_>>()[..] {
            ["cluster", id] => cluster = u128::from_str_radix(id, 16).expect("a hexadecimal id").to_be_bytes(),
            ["skip", seq, crc] => replica.skip(seq.parse().expect("a seq"), crc.parse().expect("a CRC")),
            ["replay", seq, folder] => replay(&mut replica, Path::new(folder), seq.parse().expect("a seq")),
            ["load", path] => (replica, ledger) = load(&read(path), &cluster),
            ["load-ledger", path] => (_, ledger) = load(&read(path), &cluster),
            ["save"] => output(&replica.save_with_ledger(&cluster, ledger.as_deref())),
            ["results"] => print_results(&replica),
            ["rewrite-engine", path] => output(&Engine::load(&read(path)).expect("a valid snapshot").snapshot()),
            ["rewrite-publisher", path] => output(&rewrite_publisher(&read(path), &cluster)),
            ["checksums", path] => print_checksums(&read(path)),
            _ => panic!("unknown step {step}"),
        }
    }
}

/// Returns the stored blocks of a journal's segments and write-ahead log.
fn read_blocks(folder: &Path) -> Vec<Vec<u8>> {
    let paths = fs::read_dir(folder).expect("a directory").map(|entry| entry.expect("an entry").path());
    let first_index = |path: &Path| path.file_name()?.to_str()?.strip_suffix(".lmdb")?.parse::<u64>().ok();
    let mut segments: Vec<_> = paths.filter_map(|path| Some((first_index(&path)?, path))).collect();
    segments.sort();
    let (mut blocks, mut end) = (Vec::new(), LogEnd::START);
    for (first, path) in segments {
        let file = File::open(path).expect("the segment is readable");
        let on_block = |block: Vec<u8>| {
            end = end.after(&block).expect("the block continues the log");
            blocks.push(block);
            true
        };
        let tree = Tree::open(&file, PAGE_BYTES).expect("valid meta pages");
        stored_blocks(&tree, first, first..u64::MAX, on_block).expect("valid pages");
    }
    let damage = committed_blocks(folder, end, |block| blocks.push(block.to_vec())).expect("the log is readable");
    assert!(damage.is_none(), "{damage:?}");
    blocks
}

/// Executes the next blocks, through the one that contains `seq`. Each also passes through today's packing.
fn replay(replica: &mut Replica, folder: &Path, seq: u64) {
    let [mut reader, mut packer, mut unpacker] = <[BlockCodec; 3]>::default();
    for stored in &read_blocks(folder)[replica.log_position().index as usize..] {
        if replica.position().seq >= seq {
            return;
        }
        let block = reader.unpack(stored).and_then(|block| unpacker.unpack(packer.pack(block)));
        block.and_then(|block| replica.apply_block(block, |_, _, _| {})).expect("a valid block");
    }
}

/// Returns a snapshot's replica, and its ledger, decoded and encoded again.
fn load(snapshot: &[u8], cluster: &ClusterId) -> (Replica, Option<Vec<u8>>) {
    let (replica, ledger) = Replica::load_with_ledger(snapshot, cluster).expect("a valid snapshot");
    (replica, ledger.map(|bytes| Ledger::<SessionState>::decode(bytes, 0).expect("a valid ledger").encode(true)))
}

fn rewrite_publisher(snapshot: &[u8], cluster: &ClusterId) -> Vec<u8> {
    let feed = u64::from_le_bytes(*cluster.first_chunk().expect("an id has 16 bytes"));
    let (mut builder, packets, replica) = marketdata::load(snapshot, feed).expect("a valid snapshot");
    let (replica, _) = load(replica, cluster);
    builder.link_amendments(replica.engine()).expect("the books match");
    marketdata::save(&builder, &packets, &replica.save(cluster))
}

fn print_results(replica: &Replica) {
    let (position, engine) = (replica.position(), replica.engine());
    println!("seq {}\nepoch {}\nlogic_version {}", position.seq, position.epoch, replica.logic_version());
    println!("sessions {}\nlive_orders {}", replica.sessions().count(), engine.live_orders());
    println!("last_order_id {}", engine.last_order_id());
    println!("outcome_hash {:016x}\nstate_hash {:016x}", engine.outcome_hash(), replica.state_hash());
}

/// Prints the CRC of each suffix, which covers every length and alignment. It also runs both prefetch instructions.
fn print_checksums(bytes: &[u8]) {
    for (start, byte) in bytes.iter().enumerate() {
        prefetch::prefetch(byte);
        prefetch::prefetch_to_write(byte);
        println!("{}", crc::of_body(&bytes[start..]));
    }
}
