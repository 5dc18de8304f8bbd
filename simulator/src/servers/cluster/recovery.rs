//! `cluster recover`: a new cluster continues the whole log of one survivor, under a new generation.

use super::{Cluster, Condition};
use crate::checkers::consensus::ConsensusChecker;
use crate::context::{Context, START_NS};
use crate::environment::member_disk::{DiskImage, History};
use crate::environment::peer_network::PeerNetwork;
use crate::environment::random::Random;
use cluster::config::MemberId;
use journal::membership::Membership;
use journal::record::HardState;
use journal::ring::Ring;
use messages::durability::Durability;
use sequencer::log::end::LogEnd;
use sequencer::log::stored::BlockCodec;
use sequencer::replica::Replica;
use sequencer::sequencer::{Sequencer, SequencerConfig};

/// Terms that the new cluster skips, as in production.
const SKIPPED_TERMS: u64 = 1_000_000;

impl Cluster {
    /// Returns the blocks on a random intact disk, including uncommitted ones, followed by the block with which a
    /// single node opens a generation. `None` if that disk has no command yet.
    pub fn surviving_log(&self, context: &mut Context) -> Option<Vec<Vec<u8>>> {
        let host = &self.hosts[context.random.below(self.hosts.len() as u64) as usize];
        let image = Some(&host.disk.image).filter(|_| matches!(host.condition, Condition::Intact))?;
        if !image.history.damaged.is_empty() {
            return None;
        }
        let (mut blocks, mut codec) =
            (self.checker.log()[..image.checkpointed as usize].to_vec(), BlockCodec::default());
        let mut end = self.checker.end_at(image.checkpointed);
        for location in image.recover().ok()?.blocks {
            let block = codec.unpack(image.read(location)).ok()?;
            // A block that does not continue the segments was replaced while the member was copying segments.
            if !end.advance(block) {
                break;
            }
            blocks.push(block.to_vec());
        }
        let mut replica = Replica::default();
        blocks.iter().try_for_each(|block| replica.apply_block(block, |_, _, _| {}).map(drop)).ok()?;
        replica.plan_generation(START_NS, context.now_ns).filter(|_| end.next_seq > 1)?;
        let config = SequencerConfig { durability: Durability::Fsync, ..self.sequencer };
        let mut sequencer = Sequencer::in_term(config, replica, context.now_ns, end.term);
        blocks.push(sequencer.next_block()?.1.to_vec());
        Some(blocks)
    }

    /// Replaces all members with new ones. The first has `blocks` and is the only voter; the others are empty learners.
    pub fn continue_from(&mut self, blocks: &[Vec<u8>], context: &mut Context) {
        let (machines, highest) = (self.hosts.len(), self.hosts.iter().map(|host| host.id).max().unwrap_or(0));
        let first_id = highest.next_multiple_of(machines as MemberId) + 1;
        let membership =
            Membership::first([first_id].into_iter().collect(), (first_id + 1..).take(machines - 1).collect());
        self.profile.initial_logic_version = engine::LOGIC_VERSION;
        self.network = PeerNetwork::new(machines, self.profile.fault_duration_ns.1 / 2);
        self.checker = ConsensusChecker::continuing(machines, membership, blocks);
        let mut random = Random::new(context.random.next_u64());
        self.hosts = super::new_hosts(&self.profile, membership, context.now_ns, &mut random);
        self.hosts[0].disk.image = founder_disk(self.checker.end(), self.profile.wal_bytes, random.next_u64());
        for index in 0..machines {
            self.checker.provisioned(index, self.hosts[index].id);
        }
        self.check_disk(0, context);
    }
}

fn founder_disk(end: LogEnd, wal_bytes: usize, salt: u64) -> DiskImage {
    let state = HardState { term: end.term + SKIPPED_TERMS, commit: end.index, ..HardState::default() };
    let (_, mut file) = Ring::create(wal_bytes, salt, state, end.index);
    file.resize(wal_bytes, 0);
    DiskImage {
        file,
        lost: Default::default(),
        salvaged: Vec::new(),
        checkpointed: end.index,
        history: History::default(),
    }
}
