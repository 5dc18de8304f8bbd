//! Snapshots and checkpoints. `tests/forked.rs` tests the jobs that encode them in a child.

use crate::fixtures::{FEED, Follower, Log, Seq};
use recorder::checkpoint::SessionCheckpoint;
use recorder_io::FixLedger;
use recorder_io::follower::capture::{Attachment, Capture};
use recorder_io::market::Market;
use sequencer::replica::Replica;
use sequencer::replica::snapshot::ClusterId;

const CLUSTER: ClusterId = [7; 16];

#[test]
fn the_snapshots_of_one_capture_have_its_position_and_both_logs_have_a_record_that_ends_there() {
    let (mut log, follower) = (Log::new(), Follower::new());
    follower.execute(log.buy().buy());
    let (seq, hash) = (log.seq(), log.node.replayed().state_hash());
    let next_number = follower.market.lock().unwrap().packets.next_number();
    let attachments =
        [Some(Attachment::Ledger(follower.ledger.clone())), Some(Attachment::Market(follower.market.clone())), None];
    let capture = || Capture::<Seq>::snapshots(&follower.replica, &CLUSTER, &attachments);
    let capture = follower.agent.between_records(capture).unwrap();
    follower.execute(log.sell());

    let [public, plain] = capture.take(1..3).unwrap().try_into().unwrap();
    let (market, replica) = Market::load(&public, &CLUSTER, FEED).unwrap();
    assert_eq!((market.packets.next_number(), replica.state_hash()), (next_number, hash));
    assert_eq!(Replica::load(&plain, &CLUSTER).unwrap().state_hash(), hash);
    let private = capture.take(0..1).unwrap().remove(0);
    let (replica, ledger) = Replica::load_with_ledger(&private, &CLUSTER).unwrap();
    let orders = FixLedger::decode(ledger.unwrap(), 0).unwrap().order_count(log.logon.session);
    assert_eq!((replica.state_hash(), orders, capture.summary), (hash, 2, Seq(seq)));
    for records in [follower.events.take_records(), follower.packets.take_records()] {
        assert_eq!(Vec::from_iter(records.iter().map(|record| record.next_seq)), [seq + 1, log.seq() + 1]);
    }
}

#[test]
fn checkpoints_come_with_the_records_up_to_their_position() {
    let (mut log, follower) = (Log::new(), Follower::new());
    follower.execute(log.buy().buy());
    let (records, sessions, capture) = follower.events.capture_checkpoints::<Seq>(&follower.replica, true).unwrap();
    let event = log.node.sequencer.replica().sessions().get(log.logon.session).unwrap().event_count;
    assert_eq!((records.len(), records[0].next_seq, &capture.summary), (1, log.seq() + 1, &Seq(log.seq())));
    assert_eq!(sessions, [(log.logon.session, event)]);
    follower.execute(log.sell());

    let [session, instruments, ledger, _funds] = capture.take(0..4).unwrap().try_into().unwrap();
    assert_eq!(SessionCheckpoint::decode(&session).unwrap().last_event, event);
    assert!(instruments.windows(3).any(|symbol| symbol == b"OAK"));
    assert_eq!(FixLedger::decode(&ledger, 0).unwrap().order_count(log.logon.session), 2);
}
