//! The event output: records, the backlog, the event log's ring, and awaited positions.

use crate::fixtures::{Folder, Follower, Log, events_of, seqs};
use journal_io::broadcast::{Received, Receiver};

#[test]
fn the_records_hold_each_event_of_the_node_once() {
    let (mut log, follower) = (Log::new(), Follower::new());
    follower.execute(log.buy());
    follower.execute(log.sell());
    let (mut records, seq) = (follower.events.take_records(), log.seq());
    assert!(follower.events.take_records().is_empty());
    follower.execute(log.buy().publish("news"));
    records.extend(follower.events.take_records());

    assert_eq!(Vec::from_iter(records.iter().map(|record| seqs(&record.data))), [1..seq + 1, seq + 1..log.seq() + 1]);
    assert_eq!(Vec::from_iter(records.iter().flat_map(|record| events_of(&record.data))), log.events());
    assert_eq!(follower.events.events(), log.events().len());
    assert_eq!(follower.backlog.block_bytes(), log.node.log.concat().len());
    assert_eq!(follower.ledger.lock().unwrap().order_count(log.logon.session), 1);
}

#[test]
fn a_record_is_sealed_at_48_kib_of_blocks_and_a_due_commit_wakes_the_waiter() {
    let (mut log, follower) = (Log::new(), Follower::with_backlog(1, usize::MAX));
    let mut block_bytes = 0;
    while block_bytes < 48 << 10 {
        assert!(!follower.backlog.is_due() && !follower.take_wakeup());
        let blocks = log.buy().take();
        follower.agent.execute(&blocks).unwrap();
        block_bytes += blocks.len();
    }
    assert!(follower.backlog.is_due() && follower.take_wakeup());
    follower.execute(log.buy());
    let records = follower.events.take_records();
    assert_eq!((records.len(), follower.take_wakeup()), (2, false));
    records.iter().for_each(|record| follower.backlog.release(record.size_bytes));
    assert!(!follower.backlog.is_due());
}

#[test]
fn a_local_reader_gets_each_run_before_its_record_is_sealed() {
    let (mut log, follower, folder) = (Log::new(), Follower::new(), Folder::new("events"));
    follower.execute(&mut log);
    let (seq, earlier) = (log.seq(), log.events().len());
    follower.events.open_ring(&folder.0, seq).unwrap();
    let (ring, mut message) = (Receiver::open(&folder.0).unwrap(), Vec::new());
    follower.execute(log.buy().sell());
    assert_eq!(ring.receive(seq + 1, &mut message), Received::Message(log.seq()));
    let record = &message[8..][..u32::from_le_bytes(*message.first_chunk().unwrap()) as usize];
    assert_eq!((seqs(record), &events_of(record)[..]), (seq + 1..log.seq() + 1, &log.events()[earlier..]));
    follower.events.close_ring();
    assert_eq!(ring.receive(log.seq() + 1, &mut message), Received::Closed);
}

#[test]
fn the_waiter_is_woken_once_for_each_position_when_it_is_reached() {
    let (mut log, follower) = (Log::new(), Follower::new());
    follower.execute(&mut log);
    let (session, seq) = (log.logon.session, log.seq());
    let event = log.node.sequencer.replica().sessions().get(session).unwrap().event_count;
    let wakeups = || (follower.take_wakeup(), follower.events.take_wakeups().0);

    follower.events.wake_at(&follower.replica, vec![(0, seq), (0, seq + 2), (session, event + 1), (session + 1, 0)]);
    assert_eq!(wakeups(), (true, vec![(0, seq)]));
    follower.execute(log.buy());
    assert_eq!(wakeups(), (true, vec![(session, event + 1)]));
    follower.execute(log.buy());
    assert_eq!(wakeups(), (true, vec![(0, seq + 2)]));
    follower.execute(log.buy());
    assert_eq!(wakeups(), (false, vec![]));
}
