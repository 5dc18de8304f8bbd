//! Checks that a replica loaded from a snapshot continues like one that replayed the whole log.

use sequencer::replica::Replica;

/// Blocks between two snapshots.
const SNAPSHOT_INTERVAL_BLOCKS: usize = 7;

const CLUSTER: [u8; 16] = *b"of the simulator";

/// Replays `log` twice, saving and reloading one replica every few blocks, and compares hashes and snapshots. Returns
/// the reloaded replica.
pub fn check(log: &[Vec<u8>]) -> Result<Replica, String> {
    let (mut replayed, mut loaded) = (Replica::default(), Replica::default());
    for (index, block) in log.iter().enumerate() {
        for replica in [&mut replayed, &mut loaded] {
            replica.apply_block(block, |_, _, _| {}).map_err(|error| format!("{error:?} at block {}", index + 1))?;
        }
        let hashes = [&replayed, &loaded].map(|replica| (replica.state_hash(), replica.engine().outcome_hash()));
        if hashes[0] != hashes[1] {
            return Err(format!("after block {} its hashes differ from a replay's", index + 1));
        }
        if index % SNAPSHOT_INTERVAL_BLOCKS == 0 {
            let bytes = loaded.save(&CLUSTER);
            if bytes != replayed.save(&CLUSTER) {
                return Err(format!("after block {} its bytes differ from a replay's", index + 1));
            }
            loaded = Replica::load(&bytes, &CLUSTER).map_err(|error| format!("{error}, after block {}", index + 1))?;
        }
    }
    Ok(loaded)
}
