//! Each session event takes the session's next event number, and a client's count matches the log's.

use crate::client::Frames;
use crate::drop_copies::drop_copy;
use crate::egress_harness::{EgressHarness, decode_logon};
use crate::harness::{TestSequencer, command, instrument, logoff, new_order, sell_order, takeover};
use crate::recipients::bust;
use engine::logic::EVENT_NUMBERS;
use messages::durability::Durability::Fsync;
use sequencer::client::ClientSession;
use sequencer::client::missed::{LastEvent, Missed};
use sequencer::client::rows::RowCallback;
use sequencer::ingress::intake::{Attached, Claim};

/// A client with a connection of its own.
struct TestClient {
    connection: u32,
    logon: Attached,
    core: ClientSession,
    next_number: u64,
}

impl TestClient {
    fn new(harness: &mut EgressHarness, connection: u32) -> Self {
        let logon = harness.log_on(Claim::default(), connection);
        harness.run_for(1);
        let core = ClientSession::new(decode_logon(&harness.frames(connection)[0]));
        Self { connection, logon, core, next_number: 1 }
    }

    fn send(&mut self, harness: &mut EgressHarness, body: &[u8]) {
        harness.send(self.connection, &command(self.logon, self.next_number, body));
        self.next_number += 1;
        harness.run_for(1);
    }

    fn read(&mut self, harness: &mut EgressHarness) {
        for frame in harness.frames(self.connection) {
            self.core.read(&frame, 0, &mut RowCallback::new(|_| {}));
        }
    }

    /// Logs on again over a new connection, and returns the missed events.
    fn reconnect(&mut self, harness: &mut EgressHarness, connection: u32) -> Option<Missed> {
        self.logon = harness.log_on(takeover(self.logon.session), connection);
        self.connection = connection;
        harness.run_for(1);
        let logon = decode_logon(&harness.frames(connection)[0]);
        self.core.resume(logon, &mut Frames::default()).expect("nothing is lost");
        self.core.take_missed()
    }
}

fn event_count(harness: &EgressHarness, client: &TestClient) -> u64 {
    harness.node.sequencer.replica().sessions().get(client.logon.session).expect("a session").event_count
}

/// Returns a harness with two traders, an administrator, and a subscriber to all three.
fn harness() -> (EgressHarness, [TestClient; 4]) {
    let mut harness = EgressHarness::new(TestSequencer::new(Fsync));
    let mut clients = [1, 2, 3, 4].map(|connection| TestClient::new(&mut harness, connection));
    clients[2].send(&mut harness, &instrument());
    for source in 0..3 {
        let body = drop_copy(clients[source].logon.session, true);
        clients[3].send(&mut harness, &body);
    }
    (harness, clients)
}

#[test]
fn a_client_counts_its_events_as_the_log_does() {
    let (mut harness, mut clients) = harness();
    let steps: [(usize, Vec<u8>); 9] = [
        (0, new_order(1)),
        (1, sell_order(1)), // a trade
        (0, new_order(2)),
        (0, sell_order(3)), // a self-trade: delivered twice
        (2, bust(1)),       // the sender was not in the trade, but gets the response
        (1, bust(2)),       // busts the other trader's self-trade
        (0, bust(2)),       // already busted
        (0, b"nonsense".to_vec()),
        (1, logoff()),
    ];
    for (sender, body) in steps {
        clients[sender].send(&mut harness, &body);
        for client in &mut clients {
            client.read(&mut harness);
            assert_eq!(
                client.core.last_event().number,
                event_count(&harness, client),
                "session {}",
                client.logon.session
            );
        }
    }
    let counts = clients.each_ref().map(|client| event_count(&harness, client));
    assert_eq!(counts, [11, 4, 2, 3]);
}

#[test]
fn a_reconnecting_client_learns_its_missed_events_once() {
    let (mut harness, [mut maker, mut taker, ..]) = harness();
    for id in 1..=3 {
        maker.send(&mut harness, &new_order(id));
    }
    maker.read(&mut harness);
    harness.disconnect(maker.connection);
    taker.send(&mut harness, &sell_order(1));
    taker.send(&mut harness, &sell_order(2));
    assert_eq!(maker.reconnect(&mut harness, 5), Some(Missed { first: 4, last: 5, epoch: 0 }));
    assert_eq!(maker.reconnect(&mut harness, 6), None, "reported once");
    taker.send(&mut harness, &sell_order(3));
    maker.read(&mut harness);
    assert_eq!(maker.core.last_event(), LastEvent { number: 6, epoch: 0 });
}

#[test]
fn events_sent_but_not_read_count_as_missed() {
    let (mut harness, [mut maker, mut taker, ..]) = harness();
    maker.send(&mut harness, &new_order(1));
    taker.send(&mut harness, &sell_order(1));
    let missed = maker.reconnect(&mut harness, 5);
    assert_eq!(missed, Some(Missed { first: 1, last: 2, epoch: 0 }), "the old connection was never read");
}

#[test]
fn the_missed_range_depends_on_the_relaxed_epoch() {
    let missed = |number, epoch, next_event, relaxed_epoch| {
        LastEvent { number, epoch }.missed(next_event, relaxed_epoch).map(|missed| (missed.first, missed.last))
    };
    assert_eq!(missed(7, 0, 8, 0), None);
    assert_eq!(missed(7, 0, 10, 0), Some((8, 9)));
    assert_eq!(missed(7, 3, 8, 3), None, "the same epoch");
    assert_eq!(missed(7, 3, 8, 4), Some((8, 7)), "the same count, but perhaps different events");
    assert_eq!(missed(7, 3, 6, 4), Some((8, 5)), "events were lost");
    assert_eq!(missed(7, 3, 0, 4), None, "a logic version without event numbers");
}

#[test]
fn events_are_numbered_from_the_first_epoch_whose_logic_version_requires_it() {
    let mut node =
        TestSequencer::with_logic_version(EVENT_NUMBERS - 1, Fsync, sequencer::replica::Replica::default(), Vec::new());
    let logon = node.log_on();
    node.advance_and_settle();
    let _ = node.send(&command(logon, 1, &instrument()));
    node.advance_and_settle();
    assert_eq!(node.sequencer.replica().sessions().get(logon.session).expect("a session").event_count, 0);
    node.settle();
    let mut harness = EgressHarness::new(node.restarted(Fsync));
    let logon = harness.log_on(takeover(logon.session), 1);
    harness.run_for(1);
    assert_eq!(decode_logon(&harness.frames(1)[0]).next_event, 1);
    harness.send(1, &command(logon, 2, &new_order(1)));
    harness.run_for(1);
    assert_eq!(harness.node.sequencer.replica().sessions().get(logon.session).expect("a session").event_count, 1);
}
