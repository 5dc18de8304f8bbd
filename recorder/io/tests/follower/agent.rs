//! The agent: following a ring, pauses, and a block that fails.

use crate::fixtures::{Folder, Follower, Log, header, wait_for};
use journal_io::broadcast::Transmitter;
use sequencer_io::error::Code;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::Duration;

/// The ring of a node's journal, which a follower has opened.
struct Ring(Transmitter, #[expect(dead_code, reason = "it is removed with the ring")] Folder);

impl Ring {
    fn new(name: &str, last_index: u64, follower: &Follower) -> Self {
        let folder = Folder::new(name);
        assert!(!follower.agent.open_ring(&folder.0));
        let transmitter = Transmitter::create(&folder.0, 1 << 20, last_index).unwrap();
        assert!(follower.agent.open_ring(&folder.0));
        Self(transmitter, folder)
    }

    /// Transmits the blocks that the ring lacks.
    fn transmit(&mut self, log: &Log) {
        for block in &log.node.log[self.0.last_key() as usize..] {
            self.0.transmit(self.0.last_key() + 1, &[block]);
        }
        self.0.wake();
    }
}

/// Runs `test` while another thread follows. A ring that is dropped, as by a panic, ends that thread too.
fn while_following(follower: &Follower, name: &str, test: impl FnOnce(&mut Ring)) {
    thread::scope(|scope| {
        let mut ring = Ring::new(name, 0, follower);
        let following = scope.spawn(|| follower.agent.follow());
        test(&mut ring);
        assert!(!following.is_finished());
        follower.agent.interrupt();
        wait_for(|| following.is_finished());
        following.join().unwrap().unwrap();
    });
}

#[test]
fn the_agent_executes_blocks_as_they_arrive_and_publishes_its_seq() {
    let (mut log, counter, follower) = (Log::new(), AtomicU64::new(0), Follower::new());
    // SAFETY: the counter outlives the agent.
    unsafe { follower.agent.set_seq_counter(counter.as_ptr() as usize) };
    assert!(!follower.replica.is_live());
    while_following(&follower, "arrive", |ring| {
        for _ in 0..3 {
            ring.transmit(log.buy().sell());
            wait_for(|| counter.load(Ordering::Relaxed) == log.seq());
        }
    });
    assert!(follower.replica.is_live());
    assert_eq!(follower.replica.lock().as_ref().unwrap().state_hash(), log.node.replayed().state_hash());
}

#[test]
fn no_record_spans_two_epochs_of_one_term_whether_the_blocks_come_from_the_ring_or_the_journal() {
    let (mut log, from_ring, from_journal) = (Log::new(), Follower::new(), Follower::new());
    let first_end = log.buy().seq();
    let mut log = log.restart();
    Ring::new("epochs", 0, &from_ring).transmit(&log);
    from_ring.agent.follow().unwrap();
    from_journal.execute(&mut log);
    for records in [from_ring, from_journal].iter().flat_map(|it| [it.events.take_records(), it.packets.take_records()])
    {
        let spans = Vec::from_iter(records.iter().map(|record| (header(&record.data).epoch(), record.next_seq - 1)));
        assert_eq!(spans, [(1, first_end), (2, log.seq())]);
    }
}

#[test]
fn the_agent_returns_if_the_ring_lacks_the_next_block() {
    let (mut log, follower) = (Log::new(), Follower::new());
    let mut ring = Ring::new("gap", 1, &follower);
    ring.transmit(log.buy());
    follower.agent.follow().unwrap();
    assert_eq!(follower.seq(), 0);
}

#[test]
fn the_agent_executes_no_block_of_another_history() {
    let (mut own, mut other, follower) = (Log::new(), Log::new(), Follower::new());
    follower.execute(own.buy());
    let mut ring = Ring::new("history", 0, &follower);
    ring.transmit(other.sell().sell());
    follower.agent.follow().unwrap();
    assert_eq!(follower.seq(), own.seq());
}

#[test]
fn the_agent_executes_nothing_while_a_backlog_is_full() {
    let (mut log, follower) = (Log::new(), Follower::with_backlog(1, 1));
    follower.execute(&mut log);
    let (record, seq) = (follower.events.take_records().remove(0), log.seq());
    Ring::new("full", 0, &follower).transmit(log.buy());
    follower.agent.follow().unwrap();
    assert_eq!((follower.agent.is_full(), follower.seq()), (true, seq));

    follower.backlog.release(record.size_bytes);
    Ring::new("full", 0, &follower).transmit(&log);
    follower.agent.follow().unwrap();
    assert_eq!((follower.agent.is_full(), follower.seq()), (false, log.seq()));
}

#[test]
fn the_agent_continues_only_when_every_pause_has_ended() {
    let (log, follower) = (Log::new(), Follower::new());
    while_following(&follower, "pauses", |ring| {
        follower.agent.pause();
        follower.agent.pause();
        ring.transmit(&log);
        follower.agent.resume();
        thread::sleep(Duration::from_millis(50));
        let paused_seq = follower.seq();
        follower.agent.resume();
        assert_eq!(paused_seq, 0);
        wait_for(|| follower.seq() == log.seq());
    });
}

#[test]
fn a_block_that_fails_closes_the_replica_and_discards_the_open_record() {
    let (mut log, follower) = (Log::new(), Follower::new());
    follower.execute(&mut log);
    follower.feed.take();
    let mut blocks = log.buy().sell().take();
    *blocks.last_mut().unwrap() ^= 1;
    assert_eq!(follower.agent.execute(&blocks).unwrap_err().code, Code::BadBlock);
    assert!(follower.events.take_records().is_empty() && follower.feed.take().is_empty());
    assert_eq!(follower.agent.execute(&log.buy().take()).unwrap_err().code, Code::Closed);
}
